package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/shop"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

type demoDeployment struct {
	version, previousVersion string
	shopBehavior             shop.VersionBehavior
	simulatesOutage          bool
	hasLateTrouble           bool // it is no canary, so no old instance is left by then
	votingOptions            *VotingOptions
	introduction             string
}

func listDeployments(cfg Config) []demoDeployment {
	good := demoDeployment{
		version: "1.1.0", previousVersion: "1.0.0", shopBehavior: shop.BehaviorGood, votingOptions: cfg.VotingOptions,
		introduction: "Version 1.1.0 is deployed to one instance, as a canary. It has a new cache, and no problems.",
	}
	if cfg.ShowsControls { // only a version that has passed can be a control
		return []demoDeployment{good, deploymentWithLateBug, deploymentBeforeOutage}
	}
	bad := demoDeployment{
		version: "1.2.0", previousVersion: "1.1.0", shopBehavior: cfg.BadBehavior, simulatesOutage: cfg.SimulateOutage, votingOptions: cfg.VotingOptions,
		introduction: "Version 1.2.0 is deployed to one instance. " + behaviorDescriptions[cfg.BadBehavior],
	}
	return []demoDeployment{good, bad}
}

// deployInTurn follows the watch of each deployment before it begins the next.
func deployInTurn(ctx context.Context, cfg Config, d *daemon.Daemon, s *shop.Shop, screen *terminalQuestionNotifier) (Report, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	tell := screen.storyPrinter
	if cfg.VotingOptions != nil {
		p := demoVoter{voteSourceOptions: *cfg.VotingOptions, desk: nats.NewUnsignedDeskClient(d.NATSConn().RawConn()), storyPrinter: tell}
		var sitting sync.WaitGroup
		sitting.Go(func() { p.voteOnQuestions(ctx, screen.deliveredQuestionsCh) })
		defer func() {
			cancel()
			sitting.Wait()
		}()
	}
	entries := make(chan watcher.Entry, 1000)
	tailing := make(chan error, 1)
	go func() {
		tailing <- d.Journal().FollowEntries(ctx, 1, func(e watcher.Entry) error {
			if e.Lane.Environment == storyEnvironment {
				entries <- e
			}
			return nil
		})
	}()
	if cfg.SendsNoEvents {
		tell.printLine("Prometheus scrapes 1.0.0 for a few seconds, so that later versions are new to it.")
		select {
		case <-time.After(4 * discoveryInterval):
		case <-ctx.Done():
		}
	}
	report := Report{WentAsExpected: true}
	for _, a := range listDeployments(cfg) {
		tell.printLine("%s", a.introduction)
		result, err := a.deployAndFollow(ctx, cfg, d, s, entries, screen)
		if err != nil {
			return report, err
		}
		if result.Outcome == string(watcher.OutcomePassed) && !a.hasLateTrouble { // continue like a deployment tool
			if err := s.SwitchAllToKnownVersion(a.version); err != nil {
				return report, err
			}
			tell.printLine("Version %s is deployed to the other instances.", a.version)
		}
		report.Deployments = append(report.Deployments, result)
		report.WentAsExpected = report.WentAsExpected && a.wentAsExpected(result, s.LiveVersion())
	}
	cancel()
	return report, <-tailing
}

var behaviorDescriptions = map[shop.VersionBehavior]string{
	shop.BehaviorGood:       "It has no problems either.",
	shop.BehaviorErrors:     "8% of its responses are errors.",
	shop.BehaviorSlow:       "30% of its responses take 400ms.",
	shop.BehaviorCrash:      "Its instances crash at their hundredth request.",
	shop.BehaviorVulnerable: "A scanner found two critical vulnerabilities.",
	shop.BehaviorHang:       "It hangs: it is up and reports no errors, but answers no customer.",
	shop.BehaviorDead:       "It never starts.",
	shop.BehaviorRoute:      "One of its four routes always fails.",
}

// expectedOutcome returns how the watch must end. An outage of all versions must not lead to a
// rollback.
func (a demoDeployment) expectedOutcome(was DeploymentReport) watcher.WatchOutcome {
	switch {
	case a.shopBehavior != shop.BehaviorGood && a.votingOptions != nil:
		return a.votingOptions.expectedOutcome(was.PersonVote)
	case a.shopBehavior != shop.BehaviorGood:
		return watcher.OutcomeRolledBack
	case a == deploymentBeforeOutage:
		return ""
	case a.simulatesOutage:
		return watcher.OutcomeBreachedButLeftLive
	}
	return watcher.OutcomePassed
}

// wentAsExpected also checks the live version, that a person who should decide was asked, and that a control has answered.
func (a demoDeployment) wentAsExpected(was DeploymentReport, live string) bool {
	expected, stays := a.expectedOutcome(was), a.version
	if expected == watcher.OutcomeRolledBack {
		stays = a.previousVersion
	}
	asked := a.votingOptions == nil || a.shopBehavior == shop.BehaviorGood || was.RulingPower == rules.PowerAsk.String()
	compared := !a.hasLateTrouble || was.ControlResult != ""
	return asked && compared && was.Outcome == string(expected) && live == stays
}

// deployAndFollow deploys the version, announces it like any deployment tool, and follows its watch.
func (a demoDeployment) deployAndFollow(ctx context.Context, cfg Config, d *daemon.Daemon, s *shop.Shop, entries <-chan watcher.Entry, screen *terminalQuestionNotifier) (DeploymentReport, error) {
	tell := screen.storyPrinter
	places := canaryInstanceCount
	if a.hasLateTrouble {
		places = shopInstanceCount
	}
	if err := s.DeployCanary(a.version, a.shopBehavior, places); err != nil {
		return DeploymentReport{}, err
	}
	deployment := rules.Deployment{
		EventID: "shop-" + a.version, Service: "shop", Environment: storyEnvironment, Version: a.version, PreviousVersion: a.previousVersion,
		Step: rules.DeploymentFinished, Strategy: rules.StrategyCanary, OccurredAt: time.Now().UTC(), DeployedBy: "ana",
	}
	var scenes []scene
	if a.hasLateTrouble {
		deployment.Step, deployment.Strategy = rules.DeploymentStarted, rules.StrategyRolling
		scenes = a.listLateScenes(ctx, d, s, deployment)
	}
	if !cfg.SendsNoEvents {
		if err := announce(ctx, d, deployment); err != nil {
			return DeploymentReport{}, fmt.Errorf("announce %s: %w", a.version, err)
		}
	}
	if a.simulatesOutage {
		tell.printLine("An outage begins: 8%% of the responses of every version are errors.")
		s.SetOutage(true)
	}
	defer s.SetOutage(false)
	result := DeploymentReport{EventID: deployment.EventID, Service: deployment.Service, Version: a.version, RulingPower: rules.PowerNone.String()}
	patient := watchTimeout + a.votingOptions.extraWatchTimeout()
	late := time.NewTimer(patient)
	defer late.Stop()
	nextScene := awaitFirst(scenes)
	for {
		select {
		case <-nextScene:
			tell.printLine("%s", scenes[0].text)
			if err := scenes[0].play(); err != nil {
				return result, err
			}
			scenes = scenes[1:]
			nextScene = awaitFirst(scenes)
			late.Reset(patient)
		case e := <-entries:
			tell.printEntry(a.version, e)
			screen.passDeliveredQuestionToVoter(e)
			if result.recordEntry(deployment.OccurredAt, e); e.Kind == watcher.EntryWatchClosed {
				return result, nil
			}
			if len(scenes) == 0 && a.hasOutlastedOutage(e) {
				tell.printLine("%s stays live, and its watch goes on. Without the control, it would have been rolled back.", a.version)
				return result, nil
			}
		case <-late.C:
			return result, fmt.Errorf("the watch of %s did not end within %s", a.version, patient)
		case <-ctx.Done():
			return result, errors.New("the demo was stopped")
		}
	}
}

func announce(ctx context.Context, d *daemon.Daemon, deployment rules.Deployment) error {
	subject, event, err := events.Encode(deployment)
	if err == nil {
		_, err = d.NATSConn().JetStream().Publish(ctx, subject, event)
	}
	return err
}

func (r *DeploymentReport) recordEntry(deployed time.Time, e watcher.Entry) {
	after := e.At.Sub(deployed).Round(time.Millisecond).Seconds()
	switch {
	case e.Kind == watcher.EntryRollbackDecided, e.Kind == watcher.EntryRulingChanged && e.Ruling.DecidingRuleName != "":
		r.BreachedRuleName, r.RulingPower = e.Ruling.DecidingRuleName, e.Ruling.Power.String()
		r.OutcomeReason, r.BreachCause = e.Ruling.Reasons[0], string(e.Ruling.BreachAttribution().Cause)
		if e.Kind == watcher.EntryRollbackDecided {
			r.SecondsFromDeployToRollbackDecision = &after
		}
	case e.Control != nil:
		r.ControlResult = cmp.Or(e.Control.Result, r.ControlResult)
	case e.Kind == watcher.EntryWatchOpened:
		r.EventID = e.Deployment.EventID
	case e.Kind == watcher.EntryVoted && e.Vote.Choice != authority.ChoiceMoreVotingTime:
		r.PersonVote = e.Vote.Choice
	case e.Kind == watcher.EntryRollbackVerification && e.ServiceRecovered:
		r.SecondsFromDeployToRecovery = &after
	case e.Kind == watcher.EntryWatchClosed:
		r.Outcome = string(e.Outcome)
		if r.OutcomeReason == "" {
			r.OutcomeReason = e.Text
		}
	}
}
