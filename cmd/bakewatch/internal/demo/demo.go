package demo

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/month"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/shop"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/control"
)

// Config says what the demo shows.
type Config struct {
	BadBehavior              shop.VersionBehavior // of the second version
	SimulateOutage           bool                 // both versions fail during the second deployment
	ShowsControls            bool                 // instead of the bad version, one has a late bug, and one meets an outage
	SendsNoEvents            bool                 // Bakewatch discovers the versions
	VotingOptions            *VotingOptions       // a person decides about the second version; nil: Bakewatch does
	ExitAfterBothDeployments bool                 // after both deployments; otherwise add a month of history, and run until the context ends
	StoryOutput              io.Writer            // what happens, for people
	ComponentCatalog         configs.ComponentCatalog
	Log                      *slog.Logger
}

// Report is the demo's result.
type Report struct {
	Deployments []DeploymentReport `json:"deployments"`
	// WentAsExpected means that the good version passed and the bad one was rolled back. In an
	// outage nothing may be rolled back, and a person's vote must be followed.
	WentAsExpected bool `json:"ok"`
}

// DeploymentReport says how the watch of one deployment ended.
type DeploymentReport struct {
	EventID          string `json:"id"`
	Service          string `json:"service"`
	Version          string `json:"version"`
	Outcome          string `json:"outcome"` // empty: the watch goes on
	BreachedRuleName string `json:"rule"`    // empty: no rule was breached
	RulingPower      string `json:"ruling"`  // "auto", … or "none"
	OutcomeReason    string `json:"reason"`  // with the figures
	BreachCause      string `json:"blame"`   // empty: no rule was breached
	// PersonVote is the person's vote, "roll-back" or "keep"; empty without a vote.
	PersonVote authority.VoteChoice `json:"answer,omitempty"`
	// ControlResult is what the last control has shown, such as "fine" or "as-bad"; empty: nothing.
	ControlResult control.Result `json:"control,omitempty"`
	// Seconds from the deployment to the decision and to the verified recovery; null without a
	// rollback.
	SecondsFromDeployToRollbackDecision *float64 `json:"detected_seconds"`
	SecondsFromDeployToRecovery         *float64 `json:"recovered_seconds"`
}

// Enough requests for meaningful rates, but few enough for a laptop.
const (
	shopInstanceCount   = 3
	canaryInstanceCount = 1 // that get a new version first
	requestsPerSecond   = 150
	discoveryInterval   = 2 * time.Second
	watchTimeout        = 90 * time.Second
)

// Run runs the demo. It returns after both deployments or, without ExitAfterBothDeployments, when the context
// ends.
func Run(ctx context.Context, cfg Config) (report Report, err error) {
	folder, err := os.MkdirTemp("", "bakewatch-demo-")
	if err != nil {
		return report, err
	}
	tell := newStoryPrinter(cfg)
	defer removeFolderDespiteSignals(ctx, folder, tell)()
	ctx, stop := context.WithCancel(ctx)

	logs, err := serveShopLogs(ctx)
	if err != nil {
		stop()
		return report, err
	}
	s, err := openShopWithTraffic(ctx, cfg, logs, tell)
	if err != nil {
		stop()
		return report, err
	}
	defer s.WaitUntilStopped()
	defer stop()
	screen := newTerminalQuestionNotifier(tell)
	cfg.ComponentCatalog.ChannelKinds = append(slices.Clip(cfg.ComponentCatalog.ChannelKinds), screen.channelKind())
	cfg.ComponentCatalog.ExecutorKinds = append(slices.Clip(cfg.ComponentCatalog.ExecutorKinds), month.NewExecutorKind(), newShopExecutorKind(s))
	d, err := writeConfigAndStartDaemon(ctx, cfg, s, logs.url, folder)
	if err != nil {
		return report, err
	}
	running := make(chan error, 1)
	serving, end := context.WithCancel(ctx)
	go func() { running <- d.Run(serving) }()
	defer func() {
		end()
		err = errors.Join(err, <-running)
	}()
	tell.printDashboardAddress(d.HTTPAddress())
	if report, err = deployInTurn(ctx, cfg, d, s, screen); err != nil || cfg.ExitAfterBothDeployments {
		return report, err
	}
	tell.printWhatToTry(d.HTTPAddress(), filepath.Join(folder, "nats"))
	if !cfg.ShowsControls {
		tell.printLine("To see it tell a late bug from an outage: bakewatch demo --control")
	}
	<-ctx.Done()
	return report, nil
}

func openShopWithTraffic(ctx context.Context, cfg Config, logs *shopLogs, tell *storyPrinter) (*shop.Shop, error) {
	s, err := shop.OpenShopWithoutVersion(ctx, shop.Config{ServiceName: "shop", InstanceCount: shopInstanceCount, Logger: cfg.Log, OnLogLine: logs.addLine})
	if err != nil {
		return nil, err
	}
	if err := s.Deploy("1.0.0", shop.BehaviorUncached); err != nil {
		return nil, err
	}
	customers, err := s.NewTrafficGenerator(requestsPerSecond)
	if err != nil {
		return nil, err
	}
	customers.UsesRoutes = cfg.BadBehavior == shop.BehaviorRoute
	go customers.Run(ctx)
	tell.printLine("A shop opens: %d instances of version 1.0.0, with %d requests per second.", shopInstanceCount, requestsPerSecond)
	return s, nil
}
