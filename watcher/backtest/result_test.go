package backtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/simulation"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// ruleByName judges a version by its name. It is also its own evidence and sampler.
type ruleByName struct{ rules.Deployment }

func (ruleByName) Queries(rules.Deployment) []rules.Query {
	return []rules.Query{{PromQLTemplate: "up"}}
}
func (ruleByName) NewEvidence(d rules.Deployment) rules.Evidence { return ruleByName{d} }

func (r ruleByName) AddQueryResultsAndEvaluate(at time.Time, _ []rules.QueryResult) rules.Evaluation {
	verdict := rules.VerdictHealthy
	switch minute := int(at.Sub(r.OccurredAt).Minutes()); {
	case r.Version == "failing" && minute >= 2:
		verdict = rules.VerdictBreached
	case r.Version == "patchy" && minute == 10, r.Version == "late" && minute < 3:
		verdict = rules.VerdictNoData
	}
	return rules.Evaluation{Verdict: verdict, MaxPower: rules.PowerAuto, Reason: "It is " + verdict.String() + "."}
}

func (ruleByName) QueryInstant(_ context.Context, _ time.Time, queries []rules.Query) []rules.QueryResult {
	return make([]rules.QueryResult, len(queries))
}

func (ruleByName) QueryRange(_ context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	return slices.Repeat([][]rules.QueryResult{make([]rules.QueryResult, to.Sub(from)/step+1)}, len(queries))
}

// listVersions reads "b 0, a 20": versions and their minutes. Version a was live before.
func listVersions(text string) (list []Deployment) {
	for line := range strings.SplitSeq("a -60, "+text, ", ") {
		d, minute := rules.Deployment{Service: "checkout", Environment: "production", Step: rules.DeploymentFinished}, 0
		fmt.Sscan(line, &d.Version, &minute)
		d.OccurredAt = atMinute(minute)
		list = append(list, Deployment{Event: d})
	}
	return list
}

func replayHour(ctx context.Context, plan *rules.Plan, list []Deployment) (Report, error) {
	c := Config{Period: rules.TimeRange{From: testStart, To: atMinute(60)}, Simulation: simulation.Config{
		Plans: []rules.Plan{*plan}, Sampler: ruleByName{}, BuildRules: func(rules.Plan) ([]rules.Rule, error) { return []rules.Rule{ruleByName{}}, nil },
	}}
	results, err := Replay(ctx, c, list)
	return NewReport(c.Period, results, nil), err
}

func TestGradesCompareBakewatchWithPeople(t *testing.T) {
	notifying := watchertest.NewPlan(func(p *rules.Plan) { p.Authorities[0].Power = rules.PowerNotify })
	shadow := watchertest.NewPlan(func(p *rules.Plan) {
		p.Rules[0].EnforcementMode, p.Rollbacks, p.Authorities = rules.ModeShadow, nil, nil
	})
	for name, c := range map[string]struct {
		plan     *rules.Plan
		versions string
		want     Tally
		wantText string
	}{
		"both roll back":                        {nil, "failing 0, a 20", Tally{Caught: 1}, "stopped 1 of the 1 that you rolled back, 18m sooner"},
		"pages are counted":                     {nil, "failing 0, b 20", Tally{Caught: 1, Healthy: 1}, "1 page and 1 rollback."},
		"people fix forward":                    {nil, "failing 0, b 20", Tally{Caught: 1, Healthy: 1}, "ended when you deployed b, after 20m."},
		"the fix is too young to tell":          {nil, "failing 0, b 58", Tally{FalseAlarms: 1, Unclear: 1}, "would have flagged 1."},
		"a notice is no rollback":               {notifying, "failing 0, a 20", Tally{Caught: 1}, "rolled back 0 of the 1 that it caught"},
		"only people do":                        {nil, "b 0, a 40", Tally{Missed: 1}, "You rolled it back after 40m."},
		"only Bakewatch does":                   {nil, "failing 0", Tally{FalseAlarms: 1}, "would have flagged 1."},
		"people do after the period":            {nil, "failing 0, a 90", Tally{Caught: 1}, "after 1h30m"},
		"a slow start is no gap":                {nil, "late 0", Tally{Healthy: 1}, "healthy (passed)"},
		"a gap is never healthy":                {nil, "patchy 0", Tally{Unclear: 1}, "errors has no data"},
		"replaced too soon":                     {nil, "b 0, c 3", Tally{Unclear: 1, Healthy: 1}, "It was replaced after 3m."},
		"an open watch hasn't missed it":        {nil, "b 55, a 70", Tally{Unclear: 1}, "including 1 bad"},
		"passing in shadow mode proves nothing": {shadow, "failing 0", Tally{Unclear: 1}, "ended as breached"},
		"an enforced plan rolls back":           {new(WithEnforcedRules(*shadow)), "failing 0, a 20", Tally{Caught: 1}, "stopped 1"},
	} {
		r, err := replayHour(t.Context(), cmp.Or(c.plan, watchertest.NewPlan()), listVersions(c.versions))
		if text := r.Markdown(r.Deployments); err != nil || r.Tally != c.want || !strings.Contains(text, c.wantText) {
			t.Errorf("%s: want %v and %q, got %v, %v and\n%s", name, c.want, c.wantText, err, r.Tally, text)
		}
	}
}

func TestAStoppedReplayGradesNothing(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	stop()
	if r, err := replayHour(ctx, watchertest.NewPlan(), listVersions("b 0, a 40")); !errors.Is(err, context.Canceled) || r.Tally != (Tally{Unclear: 1}) {
		t.Errorf("got %v and %v", r.Tally, err)
	}
}

func TestAVersionThatPeopleCallGoodIsNeverACatch(t *testing.T) {
	list := listVersions("failing 0, b 20")
	list[1].MarkedBad = new(false)
	if r, err := replayHour(t.Context(), watchertest.NewPlan(), list); err != nil || r.FalseAlarms != 1 {
		t.Errorf("got %v and %v", r.Tally, err)
	}
}

func TestMarksOverrideWhatRollbacksSuggest(t *testing.T) {
	list, marks := listVersions("b 0, a 10, c 20, d 30"), listVersions("b 0, c 0, d 0")[1:]
	marks[0].MarkedBad, marks[2].Event.Environment = new(false), "staging"
	notes := ApplyMarks(list, marks)
	if got := describeDeployments(list); got != "a@-60 b@0 a@10< c@20! d@30" || len(notes) != 1 || !strings.HasPrefix(notes[0], "checkout d is listed as bad") {
		t.Errorf("got %s and %q", got, notes)
	}
}

func TestARuleIsReadyAfterEnoughDeploymentsWithFewFalseAlarms(t *testing.T) {
	coverage := map[string]*ruleCoverage{"errors": {hadData: true}}
	healthy := []Result{{Service: "shop", Grade: GradeHealthy, rules: coverage}}
	blamed := []Result{{Service: "cart", Grade: GradeFalseAlarm, rules: coverage, BreachedAtByRule: map[string]time.Time{"errors": testStart}}}
	for counts, want := range map[[2]int]string{
		{19, 0}: "Not ready: it judged 19", {20, 0}: `Ready for mode = "enforce". It flagged 0 of 20`,
		{98, 1}: "Not ready: it flagged 1 of 99", {99, 1}: `Ready for mode = "enforce", except in cart.`,
	} {
		got := tallyRule("errors", slices.Concat(slices.Repeat(healthy, counts[0]), slices.Repeat(blamed, counts[1])))
		if !strings.HasPrefix(got.Proposal, want) || got.IsReady != strings.HasPrefix(want, "Ready") {
			t.Errorf("%v: got %+v, want %q", counts, got, want)
		}
	}
}
