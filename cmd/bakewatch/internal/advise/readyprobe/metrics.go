package readyprobe

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/rules/threshold"
	"github.com/bakewatch/bakewatch/watcher/ready"
)

// comparedAge is how long ago the service is taken to have been as usual.
const comparedAge = 25 * time.Minute

// kindsAboutNewVersion say nothing about the service before that version runs.
var kindsAboutNewVersion = []string{"blackbox", "traffic", "adoption", "security-scan", "check", rules.KindPods}

// readMetrics evaluates the plan's rules for all versions together. live has the version for queries that name one.
func (r Request) readMetrics(ctx context.Context, live rules.Deployment) (m ready.Metrics) {
	plan := r.Plan
	if plan.SeriesSelection.PodLabel != "" {
		r.Sampler, live.ShouldWatchAgain = allRevisions{r.Sampler}, true // no pod is new
	}
	t := r.newTrial(ctx, live)
	var evaluations, breaches []rules.Evaluation
	var asking sync.WaitGroup
	asking.Go(func() { evaluations = t.evaluate(t.choose(isAboutService)) })
	asking.Go(func() { breaches = t.findMissingLife() })
	comparison := servicehealth.NewComparison([]rules.Plan{plan}, live.Environment, servicehealth.ComparedPeriods{TroubleAge: comparedAge})
	changes := comparison.ReadChanges(r.Sampler.QueryInstant(ctx, t.end, comparison.Queries))
	asking.Wait()
	if slices.ContainsFunc(changes, servicehealth.HealthChange.IsKnown) {
		m.IsWorseThanEarlier = new(slices.ContainsFunc(changes, func(c servicehealth.HealthChange) bool { return c.GotWorse(0) }))
	}
	m.Evaluations = slices.Concat(evaluations, breaches)
	return m
}

func isAboutService(spec rules.RuleSpec) bool {
	return !spec.WatchesLife() && !spec.IsSideRule() && !slices.Contains(kindsAboutNewVersion, spec.Kind)
}

// allRevisions asks for the workload's pods where a rule asks for a version's.
type allRevisions struct{ rules.Sampler }

func (s allRevisions) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	widen := strings.NewReplacer("$"+promql.PodsOfRevision, "$"+promql.PodsOfWorkload).Replace
	queries = slices.Clone(queries)
	for i, q := range queries {
		queries[i].PromQLTemplate, queries[i].ShortcutTemplate = widen(q.PromQLTemplate), widen(q.ShortcutTemplate)
	}
	return s.Sampler.QueryRange(ctx, from, to, step, queries)
}

// readFailedShare returns nil if there were no requests.
func (r Request) readFailedShare(ctx context.Context, q rules.Query) (share *float64, err error) {
	result := r.Sampler.QueryInstant(ctx, r.Now.Add(-time.Duration(r.Plan.IngestionDelay)), []rules.Query{q})[0]
	value, isKnown, err := threshold.ReadSingleValueIfAny(result, "the share of failed requests")
	if err = cmp.Or(result.Err, err); err == nil && isKnown {
		share = &value
	}
	return share, err
}
