package loop

import (
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/latency"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

func newLatencyRuleState(t *testing.T, o latency.Options, referenceCount int) *ruleState {
	t.Helper()
	const interval = 15 * time.Second
	spec := rules.RuleSpec{Name: "latency", Window: rules.Duration(5 * time.Minute)}
	o.HistogramSelector, o.Quantile = "d_seconds", 0.9
	rule, err := o.BuildRule(rules.RuleSettings{RuleSpec: spec, EvaluationInterval: rules.Duration(interval), PrometheusName: "main"})
	if err != nil {
		t.Fatal(err)
	}
	rule, err = rule.(*compare.Rule).WithReferenceServices(slices.Repeat([]compare.ReferenceRule{{Service: "search", Rule: rule}}, referenceCount))
	if err != nil {
		t.Fatal(err)
	}
	s := &watchEvaluator{evaluationSchedule: evaluationSchedule{interval: interval}}
	return s.newRuleState(spec, rule, rules.Deployment{Service: "checkout", Version: "2", OccurredAt: time.Unix(1_700_000_000, 0)})
}

func TestRuleWithAllReferenceServicesAndYoungHistoriesLearnsItsBaseline(t *testing.T) {
	for r := newLatencyRuleState(t, latency.Options{}, 5).pendingBaseline; r != nil; {
		answers := slices.Repeat([]rules.QueryResult{{Samples: []rules.Sample{{Value: 0.2}}}}, r.currentRequest.InstantCount())
		if len(answers) > 1 {
			answers[0] = rules.QueryResult{} // after a gap, the next part is probed first
		}
		var err error
		if r, err = r.learnAndGetNextRequest(slices.Repeat([][]rules.QueryResult{answers}, len(r.currentRequest.Queries)), nil); err != nil {
			t.Fatal(err)
		}
	}
}

// Otherwise the other rules would need less evidence while this one reads its history.
func TestLatencyRuleKeepsItsShareOfFalseAlarmsWhileItReadsItsBaseline(t *testing.T) {
	f := newLatencyRuleState(t, latency.Options{MaxLatencyAtQuantile: quantity.MustParse("500ms")}, 0)
	if f.pendingBaseline == nil || f.lastEvaluationUnlessBehind(time.Time{}).SequentialTest == nil {
		t.Error("the rule isn't among the tests that are combined")
	}
}
