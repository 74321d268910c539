package readyprobe

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/rules"
)

const maxEvaluatedInstants = 60

// trial evaluates rules over their last window, for all versions together.
type trial struct {
	plan      rules.Plan
	live      rules.Deployment
	end       time.Time
	step      time.Duration
	query     judge.Querier
	readsDays bool
}

func (r Request) newTrial(ctx context.Context, live rules.Deployment) trial {
	t := trial{plan: r.Plan, live: live, step: time.Duration(r.Plan.EvaluationInterval)}
	selection := &t.plan.SeriesSelection
	selection.VersionLabel, selection.VersionJoin, selection.SlotMatchers = "", nil, nil
	t.end = judge.Grid{Interval: t.step}.Latest(r.Now.Add(-time.Duration(r.Plan.IngestionDelay)))
	t.query = func(q rules.BaselineRequest) [][]rules.QueryResult {
		return r.Sampler.QueryRange(ctx, q.From, q.To, q.Step, q.Queries)
	}
	return t
}

// choose turns rules into plain limits. Those that only compare have none, and stay as they are.
func (t trial) choose(isWanted func(rules.RuleSpec) bool) (specs []rules.RuleSpec) {
	for _, spec := range t.plan.Rules {
		if !isWanted(spec) {
			continue
		}
		spec.ControlGroups, spec.WarmUpDuration = nil, 0
		for _, spec.EvaluationMethod = range []string{"threshold", ""} {
			if built, err := probe.BuildRule(t.plan, spec); err == nil && !probe.LacksValues(built, t.live) {
				specs = append(specs, spec)
				break
			}
		}
	}
	return specs
}

// evaluate leaves out the rules that need a value from the event.
func (t trial) evaluate(specs []rules.RuleSpec) (all []rules.Evaluation) {
	var asking sync.WaitGroup
	started, seen := t.start(specs), make([]rules.QueryResult, len(specs))
	for i, rule := range started {
		asking.Go(func() {
			if onlyCompares(specs[i]) {
				seen[i] = t.lookForData(rule)
				return
			}
			if rule.JudgesPicture() {
				rule.ReadBaseline(t.query, nil)
			}
			rule.AddRange(t.firstInstant(specs[i]), t.end, t.step, t.query)
		})
	}
	asking.Wait()
	for i, rule := range started {
		switch {
		case probe.FailedFor(cmp.Or(rule.Err, seen[i].Err), rules.QueryPlaceholderUnbound), !rule.JudgesPicture() && len(rule.Queries) == 0:
		case onlyCompares(specs[i]):
			all = append(all, describeData(rule.Name, seen[i]))
		default:
			all = append(all, rule.Last)
		}
	}
	return all
}

func onlyCompares(spec rules.RuleSpec) bool { return spec.EvaluationMethod == "" }

func (t trial) firstInstant(spec rules.RuleSpec) time.Time {
	if onlyCompares(spec) {
		return t.end
	}
	return t.end.Add(-min(time.Duration(spec.Window+spec.MinBreachDuration), maxEvaluatedInstants*t.step).Truncate(t.step))
}

// start lets the limits that begin at the same instant share their reading.
func (t trial) start(specs []rules.RuleSpec) (started []*judge.Rule) {
	waiting := map[time.Time][]*judge.Rule{}
	for _, spec := range specs {
		first := t.firstInstant(spec)
		if onlyCompares(spec) {
			started = append(started, t.startAt(first, spec)...)
			continue
		}
		if waiting[first] == nil {
			isApart := func(other rules.RuleSpec) bool { return onlyCompares(other) || !t.firstInstant(other).Equal(first) }
			waiting[first] = t.startAt(first, slices.DeleteFunc(slices.Clone(specs), isApart)...)
		}
		started = append(started, waiting[first][0])
		waiting[first] = waiting[first][1:]
	}
	return started
}

func (t trial) startAt(first time.Time, specs ...rules.RuleSpec) []*judge.Rule {
	c := probe.NewTrial(t.plan, t.live, specs...)
	c.Deployment.OccurredAt, c.SkipsDays = first.Add(-t.step), !t.readsDays
	return judge.Start(c).Rules
}

// lookForData returns the result of a required query that failed, or else any that has samples.
func (t trial) lookForData(rule *judge.Rule) (found rules.QueryResult) {
	rule.SkipBaseline(t.query)
	queries := rule.ExpandQueries()
	for i, result := range slices.Concat(t.query(rules.BaselineRequest{Queries: queries, From: t.end, To: t.end, Step: t.step})...) {
		if result.Err != nil && !queries[i].IsOptional {
			return result
		}
		if len(result.Samples) > 0 {
			found = result
		}
	}
	return found
}

func describeData(ruleName string, result rules.QueryResult) rules.Evaluation {
	switch {
	case result.Err != nil:
		return rules.Evaluation{RuleName: ruleName, Verdict: rules.VerdictForError(result.Err), Reason: rules.DescribeQueryError(result.Err)}
	case len(result.Samples) == 0:
		return rules.Evaluation{RuleName: ruleName, Verdict: rules.VerdictNoData, Reason: "Its queries return nothing."}
	}
	return rules.Evaluation{RuleName: ruleName, Verdict: rules.VerdictInconclusive}
}
