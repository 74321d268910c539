package drawnplans

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// Result is what the alert and Bakewatch made of a trial.
type Result struct {
	trial   Trial
	alert   alert
	outcome harness.Outcome
}

// Judge runs the daemon's loop until the watch ends or decides on a rollback. No one answers questions.
// The lines of TOML are added to the plan.
func (t Trial) Judge(ctx context.Context, planLines string) (Result, error) {
	sampler := harness.NewSampler(t.play(), 10*time.Minute)
	r := Result{trial: t, alert: t.plan.runAlert(ctx, sampler), outcome: harness.NewOutcome(service)}
	plans, err := harness.LoadPlans(map[string]string{service: t.plan.toml() + planLines})
	if err != nil {
		return r, err
	}
	daemon, err := simulation.New(ctx, simulation.Config{
		Start: harness.DeployedAt, Plans: plans, Sampler: sampler, BuildRules: kinds.BuildRules, OnEntry: r.outcome.RecordEntry, OnMessage: r.outcome.RecordMessage,
	})
	if err != nil {
		return r, err
	}
	d := rules.Deployment{
		EventID: "1", Service: service, Environment: "production", Version: newVersion, DeployedBy: "eve",
		Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: harness.DeployedAt,
	}
	daemon.AssumePassed(d.LaneID(), oldVersion)
	err = daemon.Announce(ctx, d)
	for at := scrapeInterval; at <= watchLength && err == nil && r.outcome.EndedAt == harness.Never; at += scrapeInterval {
		err = daemon.AdvanceTo(ctx, harness.TimeOf(at))
	}
	return r, cmp.Or(err, sampler.Err())
}

func (r Result) isRolledBack() bool { return r.outcome.RolledBackAt < harness.Never }

func (r Result) toldAt() int { return min(r.outcome.PagedAt, r.outcome.RolledBackAt) }

// promise is something that a reader of the limit may count on.
type promise struct {
	breach            string
	applies, isBroken func(Result) bool
}

var promises = []promise{
	{
		"rolled back to a version that did worse",
		Result.isRolledBack,
		func(r Result) bool { return r.alert.target > r.alert.level[r.outcome.RolledBackAt/scrapeInterval] },
	},
	{
		"the alert fired for two windows, and no one was paged",
		func(r Result) bool { return r.alert.firedForTwoWindows() < harness.Never },
		func(r Result) bool { return r.toldAt() > r.alert.firedForTwoWindows() },
	},
	{
		"the alert always fired, and the version passed",
		func(r Result) bool { return r.alert.alwaysFires() && !r.isOnlyEstimated() },
		func(r Result) bool { return r.outcome.HasPassed },
	},
	{
		"the alert never fired, and people were paged or it was rolled back",
		Result.isQuiet,
		func(r Result) bool { return r.toldAt() < harness.Never },
	},
	{
		"the alert never fired, and the version didn't pass",
		Result.isQuiet,
		func(r Result) bool { return !r.outcome.HasPassed },
	},
}

func (r Result) isQuiet() bool { return r.alert.neverFires() }

// isOnlyEstimated is true if no bucket ends between the limit and the quantile. Such a version may pass if it is no worse than its target.
func (r Result) isOnlyEstimated() bool {
	p := r.trial.plan
	return p.quantile > 0 && !slices.ContainsFunc(p.edges, func(edge float64) bool { return edge >= p.max && margin*edge < r.alert.valueAt(bake) })
}

// isPlainlyBad says that the buckets show it too.
func (r Result) isPlainlyBad() bool { return r.trial.change == farAbove && !r.isOnlyEstimated() }

// Mistake names the first broken promise, or is empty.
func (r Result) Mistake() string {
	for _, p := range promises {
		if p.applies(r) && p.isBroken(r) {
			return p.breach
		}
	}
	return ""
}

// String says in one line what was drawn, and what became of it.
func (r Result) String() string {
	o := r.outcome
	text := fmt.Sprintf("%s: plainly bad %t, page %s, rollback %s, passed %t. %s",
		r.trial, r.isPlainlyBad(), harness.FormatSecond(o.PagedAt), harness.FormatSecond(o.RolledBackAt), o.HasPassed, o.Reason)
	return strings.TrimPrefix(r.Mistake()+": "+text, ": ")
}

// Story returns the verdicts, rulings and messages in order of time.
func (r Result) Story() string { return r.outcome.Story }

// FormatReport returns a page of Markdown.
func FormatReport(all []Result) string {
	var page strings.Builder
	fmt.Fprintf(&page, "# Drawn plans (seeds %d to %d)\n\n## Limits\n\n| mistake | made | possible |\n|---|---|---|\n", all[0].trial.seed, all[len(all)-1].trial.seed)
	for _, p := range promises {
		possible := where(all, p.applies)
		fmt.Fprintf(&page, "| %s | %d | %d |\n", p.breach, len(where(possible, p.isBroken)), len(possible))
	}
	page.WriteString("\n## Far above the limit\n\n| releases | rolled back | median |\n|---|---|---|\n")
	bad := where(all, Result.isPlainlyBad)
	fmt.Fprintf(&page, "| %d | %d | %s |\n", len(bad), len(where(bad, Result.isRolledBack)), harness.FormatSecond(medianRollback(bad)))
	return page.String()
}

func where(all []Result, is func(Result) bool) []Result {
	return slices.DeleteFunc(slices.Clone(all), func(r Result) bool { return !is(r) })
}

func medianRollback(all []Result) int {
	if len(all) == 0 {
		return harness.Never
	}
	slices.SortFunc(all, func(a, b Result) int { return a.outcome.RolledBackAt - b.outcome.RolledBackAt })
	return all[len(all)/2].outcome.RolledBackAt
}
