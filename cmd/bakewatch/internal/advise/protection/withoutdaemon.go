package protection

import (
	"context"
	"log/slog"
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// newLanes are those of a daemon at its first start. They stand in where the journal can't be read.
type newLanes struct{ checker *livecheck.Checker }

func (n newLanes) PreviewWatch(d rules.Deployment, plan *rules.Plan) watcher.WatchPreview {
	event := &watcher.DeploymentEventWithPlan{Deployment: d, Plan: plan}
	return watcher.Lane{ID: d.LaneID()}.PreviewWatch(watcher.LaneInput{Now: n.checker.Now(), DeploymentEvent: event})
}

func (n newLanes) PreviewTargetSearch(ctx context.Context, p watcher.WatchPreview) ([]watcher.ServedVersion, error) {
	plan := p.RulingInput.Plan
	needsUnaskedExecutor := n.checker.FindExecutorFactory == nil && !hasVersionLabel(plan)
	if n.checker.Prometheus == nil || needsUnaskedExecutor || followsCluster(plan) {
		return nil, errNotAsked
	}
	return loop.PreviewFirstTargetSearch(ctx, p, n.checker.Prometheus, actions.RollbackRunner{FindExecutorFactoryByName: n.findExecutor})
}

func (n newLanes) findExecutor(name string) (actions.ExecutorFactory, bool) {
	if n.checker.FindExecutorFactory == nil {
		return nil, false
	}
	factory, err := n.checker.FindExecutorFactory(name)
	return factory, err == nil
}

// followsCluster reports whether a cluster names the target, with each rollout.
func followsCluster(plan rules.Plan) bool {
	return plan.SeriesSelection.PodLabel != "" || slices.ContainsFunc(plan.Rules, func(s rules.RuleSpec) bool { return s.Kind == rules.KindPods })
}

// newProgramChecker returns a checker that looks for a script's program, and runs nothing.
func newProgramChecker(script exec.Options) *livecheck.Checker {
	script.LiveVersionCommand = nil
	return &livecheck.Checker{FindExecutorFactory: func(name string) (actions.ExecutorFactory, error) {
		return script.BuildExecutorFactory(name, slog.New(slog.DiscardHandler))
	}}
}
