package loop

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
)

// newLanePoller asks executors about services that were never deployed under watch. Once the first deployment is
// announced, it is too late to ask what it replaced. Other lanes have a liveVersionTracker.
type newLanePoller struct {
	nextRoundAt time.Time // of the machine's monotonic clock
}

// startRoundIfDue asks for one lane after the other, at most once a tick.
func (p *newLanePoller) startRoundIfDue(o *Owner) {
	if o.PlansAndEnvironments == nil || time.Now().Before(p.nextRoundAt) {
		return
	}
	p.nextRoundAt = farFuture
	o.backgroundTasks.runningQueriesWaitGroup.Go(func() {
		lanes, pause := listPlannedLanes(o.PlansAndEnvironments())
		for _, id := range lanes {
			if !p.ask(o, id) {
				continue
			}
			select {
			case <-time.After(tickInterval):
			case <-o.inputClosedCh:
				return
			}
		}
		o.sendFunctionToLoop(func(context.Context) { p.nextRoundAt = time.Now().Add(pause) })
	})
}

// ask reports whether an executor was asked. It runs outside the loop.
func (*newLanePoller) ask(o *Owner, id rules.LaneID) bool {
	stored, _ := o.laneSnapshotsByID.Load(id)
	if lane, ok := stored.(*laneSnapshot); ok && lane.Ledger.LiveVersion != "" {
		return false
	}
	plan := o.PlanForDeployment(rules.Deployment{Service: id.Service, Environment: id.Environment})
	if plan == nil { // of another partition
		return false
	}
	i := slices.IndexFunc(plan.Rollbacks, func(r rules.RollbackSpec) bool {
		return !slices.Contains(r.DeploymentStrategies, rules.StrategyFeatureToggle)
	})
	if i < 0 {
		return false
	}
	askedAt := o.Now()
	version, err := o.RollbackRunner.QueryLiveVersion(o.backgroundTasks.ctx, plan.Rollbacks[i], actions.RollbackSubject{Service: id.Service, Environment: id.Environment})
	if err == nil {
		o.sendFunctionToLoop(func(context.Context) { o.targetFinder.recordLiveVersion(id, version, askedAt) })
	}
	return !errors.Is(err, actions.ErrLiveVersionNotConfigured)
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
