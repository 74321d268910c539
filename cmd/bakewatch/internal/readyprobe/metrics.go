package readyprobe

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/probe"
	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/rules/threshold"
	"github.com/bakewatch/bakewatch/watcher/ready"
)

const (
	maxEvaluatedInstants = 60
	// comparedAge is how long ago the service is taken to have been as usual.
	comparedAge = 25 * time.Minute
)

// kindsAboutNewVersion say nothing about the service before that version runs.
var kindsAboutNewVersion = []string{"traffic", "adoption", "security-scan", "check", rules.KindPods}

// readMetrics evaluates the plan's rules for all versions together. live has the version for queries that name one.
func (r Request) readMetrics(ctx context.Context, live rules.Deployment) (m ready.Metrics) {
	plan := r.Plan
	if plan.SeriesSelection.PodLabel != "" {
		r.Sampler, live.ShouldWatchAgain = allRevisions{r.Sampler}, true // no pod is new
	}
	end := r.Now.Add(-time.Duration(plan.IngestionDelay)).Truncate(time.Duration(plan.EvaluationInterval))
	var trials []*ruleTrial
	for _, spec := range plan.Rules {
		if t, ok := newRuleTrial(plan, spec, live, end); ok && !spec.WatchesLife() && !spec.IsSideRule() && !spec.IsAddedErrorRule() {
			trials = append(trials, t)
		}
	}
	var asking sync.WaitGroup
	for _, t := range trials {
		asking.Go(func() { t.results = r.Sampler.QueryRange(ctx, t.start, end, t.step, t.queries) })
	}
	var breaches []rules.Evaluation
	asking.Go(func() { breaches = r.findMissingLife(ctx, live, end) })
	comparison := servicehealth.NewComparison([]rules.Plan{plan}, live.Environment, servicehealth.ComparedPeriods{TroubleAge: comparedAge})
	changes := comparison.ReadChanges(r.Sampler.QueryInstant(ctx, end, comparison.Queries))
	asking.Wait()
	if slices.ContainsFunc(changes, servicehealth.HealthChange.IsKnown) {
		m.IsWorseThanEarlier = new(slices.ContainsFunc(changes, func(c servicehealth.HealthChange) bool { return c.GotWorse(0) }))
	}
	for _, t := range trials {
		if e, ok := t.evaluate(); ok {
			m.Evaluations = append(m.Evaluations, e)
		}
	}
	m.Evaluations = append(m.Evaluations, breaches...)
	return m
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

// ruleTrial evaluates one rule over its last window.
type ruleTrial struct {
	name    string
	rule    *evaluate.Rule // nil: the rule only compares, so it has no limit to break
	queries []rules.Query
	start   time.Time
	step    time.Duration
	results [][]rules.QueryResult // by query and instant
}

func newRuleTrial(plan rules.Plan, spec rules.RuleSpec, live rules.Deployment, end time.Time) (*ruleTrial, bool) {
	if slices.Contains(kindsAboutNewVersion, spec.Kind) {
		return nil, false
	}
	t := &ruleTrial{name: spec.Name, step: time.Duration(plan.EvaluationInterval)}
	t.start = end.Add(-min(time.Duration(spec.Window+spec.MinBreachDuration), maxEvaluatedInstants*t.step).Truncate(t.step))
	live.OccurredAt = t.start.Add(-t.step)
	plan.SeriesSelection.VersionLabel, plan.SeriesSelection.VersionJoin, plan.SeriesSelection.SlotMatchers = "", nil, nil
	spec.ControlGroups, spec.WarmUpDuration = nil, 0
	for _, spec.EvaluationMethod = range []string{"threshold", ""} {
		built, err := probe.BuildRule(plan, spec)
		if err != nil {
			continue
		}
		if t.queries = built.Queries(live); spec.EvaluationMethod != "" {
			t.rule = evaluate.StartRule(spec, built, live)
		} else {
			t.start = end
		}
		return t, true
	}
	return nil, false
}

// evaluate returns false if the queries need a value from the event.
func (t *ruleTrial) evaluate() (e rules.Evaluation, ok bool) {
	if len(t.results) == 0 {
		return e, false
	}
	for instant := range t.results[0] {
		row := make([]rules.QueryResult, len(t.results))
		for i := range row {
			row[i] = t.results[i][instant]
			if probe.FailedFor(row[i].Err, rules.QueryPlaceholderUnbound) {
				return e, false
			}
		}
		if t.rule == nil {
			e = t.checkHasData(row)
		} else {
			t.rule.Add(t.start.Add(time.Duration(instant)*t.step), row)
			e = t.rule.Last
		}
	}
	return e, true
}

func (t *ruleTrial) checkHasData(row []rules.QueryResult) rules.Evaluation {
	e := rules.Evaluation{RuleName: t.name, Verdict: rules.VerdictNoData, Reason: "Its queries return nothing."}
	for _, result := range row {
		if result.Err != nil {
			return rules.Evaluation{RuleName: t.name, Verdict: rules.VerdictForError(result.Err), Reason: rules.DescribeQueryError(result.Err)}
		}
		if len(result.Samples) > 0 {
			e.Verdict, e.Reason = rules.VerdictInconclusive, ""
		}
	}
	return e
}
