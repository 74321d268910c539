// Package protection forecasts what would happen to a release that fails every request, and names the line that takes the
// next step towards a rollback. It decides nothing itself: a copy of the lane opens the watch and takes a target from the
// loop's search, livecheck tries the rules and the executor, and the authority rules. What can't be asked becomes a condition.
// It never proposes to lift a policy or reversible = false.
//
// Start reading at Forecaster.Forecast.
package protection

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Lanes are where a release would arrive. *loop.Owner implements them.
type Lanes interface {
	PreviewWatch(rules.Deployment, *rules.Plan) watcher.WatchPreview
	PreviewTargetSearch(context.Context, watcher.WatchPreview) ([]watcher.ServedVersion, error)
}

// Forecaster is for one daemon's file. It is safe for concurrent use, and must not be copied.
type Forecaster struct {
	Daemon *configs.DaemonConfig
	// Checker may lack its Prometheus or its executors, which aren't asked then.
	Checker *livecheck.Checker
	Lanes   Lanes // nil outside the daemon

	searches                         memo[[]watcher.ServedVersion]
	ruleObstacles, executorObstacles memo[string]
}

var errNotAsked = errors.New("it wasn't asked")

// Subject is a lane with its plan.
type Subject struct {
	Lane rules.LaneID
	Plan *rules.Plan // nil: it has none
	// Obstacle is why its executor would fail, if that is known without asking it.
	Obstacle string
}

// ForecastAll makes the forecasts side by side, and waits for other servers for maxWait at most.
func (fc *Forecaster) ForecastAll(ctx context.Context, subjects []Subject, maxWait time.Duration) []watcher.Protection {
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	const maxAtOnce = 100 // each opens its plan's file
	forecasts, slots := make([]watcher.Protection, len(subjects)), make(chan struct{}, maxAtOnce)
	var all sync.WaitGroup
	for i, s := range subjects {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			defer panics.Recover(func(err error) { // no handler would catch it here
				forecasts[i] = watcher.Protection{Outcome: "has no forecast", Reason: fmt.Sprintf("Please report this bug: %v.", err)}
			})
			forecasts[i] = fc.Forecast(ctx, s)
		})
	}
	all.Wait()
	return forecasts
}

// Forecast waits for other servers until ctx ends.
func (fc *Forecaster) Forecast(ctx context.Context, s Subject) watcher.Protection {
	if s.Plan == nil {
		return watcher.Protection{Outcome: "wouldn't be watched", NextStep: "Write a plan", Line: "bakewatch init"}
	}
	preview := fc.lanes().PreviewWatch(newRelease(*s.Plan, s.Lane), s.Plan)
	if preview.SuspendedReason != "" {
		return watcher.Protection{Outcome: "wouldn't be watched", Reason: preview.SuspendedReason}
	}
	f := facts{RulingInput: preview.RulingInput, unconfirmedJobs: preview.Opened.Ledger.DescribeUnconfirmedJobs(), Daemon: fc.Daemon, Switches: fc.Daemon.ReadPlanSwitches(*s.Plan), lacksJournal: fc.Lanes == nil}
	f.Plan = f.Plan.WithoutGuesses()
	// The executor is first, so that its obstacle is known even if Prometheus takes all the time.
	f.executor = check{obstacle: s.Obstacle}
	if s.Obstacle == "" {
		f.executor = fc.checkExecutor(ctx, f, preview.RollbackSubject)
	}
	f.RollbackTarget, f.targetCondition = fc.findTarget(ctx, f, s, preview)
	f.errorRules = fc.checkErrorRules(ctx, f)
	return f.describe()
}

func (fc *Forecaster) lanes() Lanes {
	if fc.Lanes == nil {
		return newLanes{fc.Checker}
	}
	return fc.Lanes
}

// check is what trying a rule or an executor has shown. Its zero value means that it works.
type check struct {
	obstacle string // why it can't work
	err      error  // why that isn't known
}

func (fc *Forecaster) checkErrorRules(ctx context.Context, f facts) map[string]check {
	checks := map[string]check{}
	for _, spec := range f.listRules(countsErrors) {
		c := check{err: errNotAsked}
		if fc.Checker.Prometheus != nil {
			c.obstacle, c.err = fc.ruleObstacles.get(ctx, f.Plan.PrometheusName, f.newKey(spec.Name), func(ctx context.Context) (string, error) {
				return fc.Checker.FindErrorRuleObstacle(ctx, f.Plan, spec, f.Deployment.Environment)
			})
		}
		checks[spec.Name] = c
	}
	return checks
}

// checkExecutor leaves half of the time to Prometheus.
func (fc *Forecaster) checkExecutor(ctx context.Context, f facts, subject actions.RollbackSubject) (c check) {
	rollback := f.findAction()
	if rollback.ExecutorName == "" {
		return check{}
	}
	checker := fc.Checker
	if checker.FindExecutorFactory == nil {
		script, isScript := fc.Daemon.Executors[rollback.ExecutorName].Options.(*exec.Options)
		if !isScript {
			return check{err: errNotAsked}
		}
		checker = newProgramChecker(*script)
	}
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	subject.FromVersion, subject.TargetVersion = "", "" // as in the daily check: the executor can't know the next version
	c.obstacle, c.err = fc.executorObstacles.get(ctx, rollback.ExecutorName, f.newKey(rollback.ExecutorName), func(ctx context.Context) (string, error) {
		return checker.FindExecutorObstacle(ctx, rollback, subject)
	})
	return c
}

func (f facts) newKey(question string) string {
	return fmt.Sprintf("%q %q %q", f.Deployment.LaneID(), f.Plan.Hash, question)
}
