package moments

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/ablation"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// findDeadline is the goal for a tripled mean.
const findDeadline = 15 * minute

var ruleCache = kinds.NewRuleCache()

// Result is what Bakewatch made of a moment.
type Result struct {
	moment  Moment
	outcome harness.Outcome
}

// Judge runs the daemon's loop until the watch ends or decides on a rollback. No one answers questions.
// The lines of TOML are added to the service's plan.
func (m Moment) Judge(ctx context.Context, planLines string) (Result, error) {
	outcome := harness.NewOutcome(service)
	daemon, sampler, err := m.deploy(ctx, planLines, &outcome)
	if err != nil {
		return Result{}, err
	}
	for t := scrapeInterval; t <= maxWatch && err == nil && outcome.EndedAt == harness.Never; t += scrapeInterval {
		err = daemon.AdvanceTo(ctx, harness.TimeOf(t))
	}
	return Result{m, outcome}, cmp.Or(err, sampler.Err())
}

// Prepare returns a function that judges the moment anew.
func (m Moment) Prepare(ctx context.Context) func() (ablation.Result, error) {
	return func() (ablation.Result, error) {
		result, err := m.Judge(ctx, "")
		return ablation.Result{Outcome: result.outcome, IsBad: !result.isHealthy()}, err
	}
}

func (m Moment) deploy(ctx context.Context, planLines string, outcome *harness.Outcome) (*simulation.Simulation, *harness.Sampler, error) {
	plans, err := harness.LoadPlans(map[string]string{service: planLines})
	if err != nil {
		return nil, nil, err
	}
	sampler := harness.NewSampler(m.play(), maxWatch*time.Second)
	daemon, err := simulation.New(ctx, simulation.Config{
		Start: harness.DeployedAt, Plans: plans, Sampler: sampler, BuildRules: ruleCache.BuildRules,
		OnEntry: outcome.RecordEntry, OnMessage: outcome.RecordMessage, LooksLater: m.fault != "",
	})
	if err != nil {
		return nil, nil, err
	}
	d := rules.Deployment{
		EventID: service, Service: service, Environment: "production", Version: "1.1",
		Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling,
	}
	daemon.AssumePassed(d.LaneID(), "1.0")
	return daemon, sampler, daemon.Announce(ctx, d)
}

func (r Result) isHealthy() bool     { return r.moment.role != tripled }
func (r Result) isBlamed() bool      { return min(r.outcome.FoundAt, r.outcome.PagedAt) < harness.Never }
func (r Result) isFoundInTime() bool { return r.outcome.FoundAt <= findDeadline }
func (r Result) isRolledBack() bool  { return r.outcome.RolledBackAt < harness.Never }
func (r Result) hasPassed() bool     { return r.outcome.HasPassed }

// Mistake says what counts against a goal, if anything.
func (r Result) Mistake() string {
	switch {
	case r.isHealthy() && r.isRolledBack():
		return "wrong rollback"
	case r.isHealthy() && r.isBlamed():
		return "false alarm"
	case !r.isHealthy() && !r.isFoundInTime():
		return "not found in time"
	}
	return ""
}

// String says in one line what was drawn, and what became of it.
func (r Result) String() string {
	o := r.outcome
	return fmt.Sprintf("%s: %s: found %s, page %s, rollback %s, passed %t. %s", cmp.Or(r.Mistake(), "right"), r.moment,
		harness.FormatSecond(o.FoundAt), harness.FormatSecond(o.PagedAt), harness.FormatSecond(o.RolledBackAt), o.HasPassed, o.Reason)
}

// Story returns the recorded rows around the deployment, and then the verdicts, rulings and messages.
func (r Result) Story() string {
	m := r.moment
	percents := func(from, until int) (rows []float64) {
		median := m.recording.median(m.series)
		for t := from; t < until; t += m.recording.rowLength {
			rows = append(rows, 100*m.recording.at(m.series, m.second+t)/median)
		}
		return rows
	}
	return fmt.Sprintf("Rows in percent of the median, before: %.0f\nafter: %.0f\n%s", percents(-calmBefore, 0), percents(0, maxWatch), r.outcome.Story)
}
