package latency_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// newServerWithRequests has data for ten evaluations of 300 requests each. The slow ones take
// longer than 500ms.
func newServerWithRequests(t *testing.T, slow float64, isNative bool) *promtest.InProcessServer {
	t.Helper()
	server := promtest.NewInProcessServer(t)
	if isNative {
		for i := range 11 {
			server.AddHistogramSample(t, "d_seconds", float64(15*i)-5, newNativeHistogram(float64(i)*(300-slow), float64(i)*slow))
		}
		return server
	}
	var counts [][2]float64
	for i := range 11 {
		counts = append(counts, [2]float64{float64(i) * (300 - slow), float64(i) * slow})
	}
	addClassicHistogram(t, server, "a", "0.5", counts...)
	return server
}

func TestComparisonWithALoadTest(t *testing.T) {
	for name, test := range map[string]struct {
		slow     float64
		max      string
		native   bool
		controls []rules.ControlGroupKind
		want     rules.Verdict
		why      string
	}{
		"slower than the load test's p99": {
			60, "", false,
			[]rules.ControlGroupKind{rules.ControlLoadTest},
			rules.VerdictBreached,
			"20% of requests take longer than 500ms, the p99 of the load test (600 of 3,000). Load test: 1%.",
		},
		"slower than the load test's p99, native histogram": {
			60, "", true,
			[]rules.ControlGroupKind{rules.ControlLoadTest},
			rules.VerdictBreached,
			"20% of requests take longer than 500ms, the p99 of the load test (600 of 3,000). Load test: 1%.",
		},
		"slower than max": {
			60, "500ms", false,
			[]rules.ControlGroupKind{rules.ControlLoadTest},
			rules.VerdictBreached,
			"20% of requests take longer than 500ms (600 of 3,000). Load test: 1%. Your p99 limit allows 1%.",
		},
		"as fast as in the load test": {
			2, "", false,
			[]rules.ControlGroupKind{rules.ControlLoadTest},
			rules.VerdictHealthy,
			"(20 of 3,000). Load test: 1%.",
		},
		"the limit is from a missing baseline": {
			60, "", false,
			[]rules.ControlGroupKind{rules.ControlBeforeDeployment, rules.ControlLoadTest},
			rules.VerdictNoData,
			"It is unknown what counts as slow. There is too little history.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			server, o, setting := newServerWithRequests(t, test.slow, test.native), newOptions(), promtest.NewRuleSettings("slow")
			o.Quantile, o.MaxLatencyAtQuantile = 0.99, quantity.Quantity{}
			if test.max != "" {
				o.MaxLatencyAtQuantile = quantity.MustParse(test.max)
			}
			setting.BakeDuration, setting.ControlGroups = rules.Duration(30*time.Minute), test.controls
			setting.LoadTestSummary = &rules.LoadTestSummary{File: "k6.json", RequestCount: 100000, LatencyQuantiles: []rules.LatencyQuantile{{Quantile: 0.9, Seconds: 0.2}, {Quantile: 0.99, Seconds: 0.5}}}
			evaluations := server.EvaluateRuleRepeatedly(t, promtest.BuildRule(t, o, setting), 10)
			rules.CombineTestsAndMarkBreaches(evaluations[9:], 0)
			if got := evaluations[9]; got.Verdict != test.want || !strings.Contains(got.Reason, test.why) {
				t.Errorf("%v, %q; want %v, %q", got.Verdict, got.Reason, test.want, test.why)
			}
		})
	}
}

func TestReportedLoadTestWithOddPercentilesIsNoErrorAndNoBreach(t *testing.T) {
	for _, quantiles := range [][]rules.LatencyQuantile{nil, {{Quantile: 0.95, Seconds: 0.6}}, {{Quantile: 0.99, Seconds: 1e-6}}, {{Quantile: 0.99, Seconds: 0.01}}} {
		for _, limit := range []quantity.Quantity{{}, quantity.MustParse("500ms")} {
			o, setting := newOptions(), promtest.NewRuleSettings("slow")
			o.Quantile, o.MaxLatencyAtQuantile = 0.99, limit
			setting.BakeDuration, setting.ControlGroups = rules.Duration(30*time.Minute), []rules.ControlGroupKind{rules.ControlLoadTest}
			setting.LoadTestSummary = &rules.LoadTestSummary{RequestCount: 1e6, LatencyQuantiles: quantiles, IsReported: true}
			evaluations := newServerWithRequests(t, 1, false).EvaluateRuleRepeatedly(t, promtest.BuildRule(t, o, setting), 10)
			if rules.CombineTestsAndMarkBreaches(evaluations[9:], 0); evaluations[9].Verdict == rules.VerdictBreached {
				t.Errorf("%v, max %s: %s", quantiles, limit, evaluations[9].Reason)
			}
		}
	}
}
