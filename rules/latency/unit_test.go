package latency_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/latency"
)

func TestHistogramsInMilliseconds(t *testing.T) {
	for _, test := range []struct {
		metric string
		unit   latency.HistogramUnit
		slow   string
	}{
		{"d_milliseconds", "", "(30 of 100)"},
		{"d_ms", "", "(30 of 100)"},
		{"d", latency.UnitMilliseconds, "(30 of 100)"},
		{"d_ms", latency.UnitSeconds, "(80 of 100)"},
		{"d", "", "(80 of 100)"},
	} {
		server := promtest.NewInProcessServer(t)
		for edge, count := range map[string]float64{"5": 20, "500": 70, "+Inf": 100} {
			server.AddSamples(t, fmt.Sprintf(`%s_bucket{le=%q}`, test.metric, edge), promtest.Sample{SecondsAfterDeployment: -5}, promtest.Sample{SecondsAfterDeployment: 10, Value: count})
		}
		options := newOptions()
		options.HistogramSelector, options.HistogramUnit = test.metric+`{job!="x"}`, test.unit
		if got := evaluateAndReturnLast(t, server, buildRule(t, options, rules.SeriesSelection{}), 1); !strings.Contains(got.Reason, test.slow) {
			t.Errorf("%+v: %s", test, got.Reason)
		}
	}
}

func TestUsualLatencyIsLearnedInSeconds(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	for _, edge := range []string{"500", "+Inf"} {
		server.AddSamples(t, fmt.Sprintf(`d_ms_bucket{le=%q}`, edge), promtest.Sample{SecondsAfterDeployment: -600}, promtest.Sample{SecondsAfterDeployment: -400, Value: 100},
			promtest.Sample{SecondsAfterDeployment: -200, Value: 200}, promtest.Sample{SecondsAfterDeployment: 10, Value: 300})
	}
	rule := promtest.BuildRule(t, &latency.Options{HistogramSelector: "d_ms", Quantile: 0.5}, promtest.NewRuleSettings("latency"))
	d, at := rules.Deployment{OccurredAt: promtest.DeploymentTime}, promtest.TimeAfterDeployment(15)
	e := rule.NewEvidence(d)
	server.AnswerBaselineRequests(t, e, promtest.TimeAfterDeployment(-600))
	if got := e.AddQueryResultsAndEvaluate(at, server.RunQueries(t, at, rule.Queries(d))); !strings.Contains(got.Reason, "longer than 500ms") {
		t.Error(got.Reason)
	}
}
