package latency_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/latency"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// addRouteDurations stores requests that took up to a second, and others that took up to eight.
func addRouteDurations(t *testing.T, s *promtest.InProcessServer, layout, path string, second, fast, slow float64) {
	t.Helper()
	add := func(bucket string, count float64) {
		s.AddSamples(t, fmt.Sprintf(`seconds_bucket{job="checkout",path=%q,%s=%q}`, path, layout, bucket), promtest.Sample{SecondsAfterDeployment: second, Value: count})
	}
	switch layout {
	case "le":
		add("1", fast)
		add("+Inf", fast+slow)
	case "vmrange":
		add("8.799e-01...1.000e+00", fast)
		add("6.813e+00...7.743e+00", slow)
	default:
		s.AddHistogramSample(t, fmt.Sprintf(`seconds{job="checkout",path=%q}`, path), second, &histogram.FloatHistogram{
			Count: fast + slow, Sum: fast + 5*slow, PositiveSpans: []histogram.Span{{Length: 4}}, PositiveBuckets: []float64{fast, 0, 0, slow},
		})
	}
}

func TestSlowRouteIsNamedInEveryKindOfHistogram(t *testing.T) {
	for _, layout := range []string{"le", "vmrange", "native"} {
		t.Run(layout, func(t *testing.T) {
			s := promtest.NewInProcessServer(t)
			for i := 0.0; i <= 90; i++ {
				addRouteDurations(t, s, layout, "/list", 15*(i-80), 9950*i, 50*i)
				addRouteDurations(t, s, layout, "/pay", 15*(i-80), 10*min(i, 80), 10*max(0, i-80))
			}
			settings := promtest.NewRuleSettings("latency")
			settings.BakeDuration, settings.JudgesRoutes = rules.Duration(30*time.Minute), true
			settings.SeriesSelection = rules.SeriesSelection{LabelMatchers: map[string]string{"job": "$service"}, RouteLabels: []string{"path"}}
			rule := promtest.BuildRule(t, &latency.Options{HistogramSelector: "seconds", Quantile: 0.99}, settings)
			d := rules.Deployment{Service: "checkout", Version: "2", OccurredAt: promtest.DeploymentTime}
			evidence := rule.NewEvidence(d)
			s.AnswerBaselineRequests(t, evidence, promtest.TimeAfterDeployment(-1200))
			queries := append(rule.Queries(d), evidence.(interface{ FurtherQueries() []rules.Query }).FurtherQueries()...)
			for _, q := range queries {
				if shape, _ := new(promql.ShapeCache).AppendValues(nil, q.PromQLTemplate, q.PlaceholderValues); shape == nil && strings.HasPrefix(q.PromQLTemplate, "topk") {
					t.Errorf("watches can't share %s", q.PromQLTemplate)
				}
			}
			var e rules.Evaluation
			for i := 1.0; i <= 10; i++ {
				at := promtest.TimeAfterDeployment(15 * i)
				e = evidence.AddQueryResultsAndEvaluate(at, s.RunQueries(t, at, queries))
			}
			if !strings.HasPrefix(e.Reason, "/pay takes over 1s for 100% of requests (100 of 100).") || e.SequentialTest.EValue < 300 {
				t.Errorf("got %+v: %s", e.SequentialTest, e.Reason)
			}
		})
	}
}
