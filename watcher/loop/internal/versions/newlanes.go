package versions

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// pollNewLanesIfDue asks executors about services that were never deployed under watch, one lane a tick at most. Once the
// first deployment is announced, it is too late to ask what it replaced. Other lanes have a liveVersionTracker.
func (f *Follower) pollNewLanesIfDue() {
	if f.PlansAndEnvironments == nil || time.Now().Before(f.nextNewLanesAt) {
		return
	}
	f.nextNewLanesAt = evaluate.Never
	f.Loop.Go(func() {
		lanes, pause := listPlannedLanes(f.PlansAndEnvironments())
		for _, id := range lanes {
			if f.askAboutNewLane(id) && !f.Loop.Pause(tasks.TickInterval) {
				return
			}
		}
		f.Loop.Send(func(context.Context) { f.nextNewLanesAt = time.Now().Add(pause) })
	})
}

// askAboutNewLane reports whether an executor was asked. It runs outside the loop.
func (f *Follower) askAboutNewLane(id rules.LaneID) bool {
	if lane, _ := f.Lanes.Snapshot(id); lane.Ledger.History().Expected().Version != "" {
		return false
	}
	plan := f.PlanForDeployment(rules.Deployment{Service: id.Service, Environment: id.Environment})
	if plan == nil { // of another partition
		return false
	}
	rollback, isPolled := findPolledRollback(plan)
	if !isPolled {
		return false
	}
	askedAt := f.Loop.Now()
	version, err := f.QueryLiveVersion(f.Loop.Ctx, rollback, actions.RollbackSubject{Service: id.Service, Environment: id.Environment})
	if err == nil {
		f.Loop.Send(func(context.Context) { f.recordLiveVersion(id, version, askedAt) })
	}
	return !errors.Is(err, actions.ErrLiveVersionNotConfigured)
}

// findPolledRollback returns the rollback whose executor is asked about a new lane.
func findPolledRollback(plan *rules.Plan) (rules.RollbackSpec, bool) {
	for _, r := range plan.Rollbacks {
		if !slices.Contains(r.DeploymentStrategies, rules.StrategyFeatureToggle) {
			return r, plan.Discovery != rules.DiscoverNothing
		}
	}
	return rules.RollbackSpec{}, false
}

// listPlannedLanes also returns the time between two rounds, which is shorter for quick plans.
func listPlannedLanes(plans []rules.Plan, knownEnvironments []string) (lanes []rules.LaneID, pause time.Duration) {
	if pause = routineLiveQueryInterval; len(knownEnvironments) == 0 {
		knownEnvironments = []string{defaultEnvironment}
	}
	for _, plan := range plans {
		if plan.Discovery == rules.DiscoverNothing {
			continue
		}
		environments := plan.CoveredEnvironments
		if len(environments) == 0 {
			environments = knownEnvironments
		}
		for _, environment := range environments {
			lanes = append(lanes, rules.LaneID{Service: plan.Service, Environment: environment})
		}
		pause = min(pause, 4*time.Duration(plan.EvaluationInterval))
	}
	return lanes, pause
}
