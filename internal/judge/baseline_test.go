package judge_test

import (
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/latency"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

func TestRuleLearnsItsPastAfterAFailure(t *testing.T) {
	fake := &fakeRule{baselinesLeft: 2}
	c := newConfig(fake)
	c.Startups = func(name string) []rules.StartupRecord { return map[string][]rules.StartupRecord{"a": {{}}}[name] }
	r := judge.Start(c).Rules[0]
	if r.FailBaseline(errDown); r.Last.Verdict != rules.VerdictBlind {
		t.Errorf("after the failure: %+v", r.Last)
	}
	r.ReadBaseline(answerNothing, []rules.TimeRange{{To: noon}})
	if r.Err != nil || r.Last.Verdict != rules.VerdictInconclusive || fake.baselinesLeft != 0 || len(fake.excluded) != 1 || len(fake.startups) != 1 {
		t.Errorf("%+v, rule: %+v", r.Last, fake)
	}
}

func startLatencyRule(t *testing.T, o latency.Options, referenceCount int) *judge.Plan {
	t.Helper()
	spec := rules.RuleSpec{Name: "latency", Window: rules.Duration(5 * time.Minute)}
	o.HistogramSelector, o.Quantile = "d_seconds", 0.9
	rule, err := o.BuildRule(rules.RuleSettings{RuleSpec: spec, EvaluationInterval: rules.Duration(15 * time.Second), PrometheusName: "main"})
	if err != nil {
		t.Fatal(err)
	}
	rule, err = rule.(*compare.Rule).WithReferenceServices(slices.Repeat([]compare.ReferenceRule{{Service: "search", Rule: rule}}, referenceCount))
	if err != nil {
		t.Fatal(err)
	}
	c := newConfig(rule)
	c.Deployment = rules.Deployment{Service: "checkout", Version: "2", OccurredAt: noon}
	return judge.Start(c)
}

func TestRuleWithAllReferenceServicesAndYoungHistoriesLearnsItsBaseline(t *testing.T) {
	r := startLatencyRule(t, latency.Options{}, 5).Rules[0]
	r.ReadBaseline(func(request rules.BaselineRequest) [][]rules.QueryResult {
		answers := slices.Repeat([]rules.QueryResult{{Samples: []rules.Sample{{Value: 0.2}}}}, request.InstantCount())
		if len(answers) > 1 {
			answers[0] = rules.QueryResult{} // after a gap, the next part is probed first
		}
		return slices.Repeat([][]rules.QueryResult{answers}, len(request.Queries))
	}, nil)
	if r.Err != nil {
		t.Error(r.Err)
	}
}

// Otherwise the other rules would need less evidence while this one reads its history.
func TestLatencyRuleKeepsItsShareOfFalseAlarmsWhileItReadsItsBaseline(t *testing.T) {
	p := startLatencyRule(t, latency.Options{MaxLatencyAtQuantile: quantity.MustParse("500ms")}, 0)
	if p.Rules[0].Baseline == nil || p.Combine(nil)[0].SequentialTest == nil {
		t.Error("the rule isn't among the tests that are combined")
	}
}
