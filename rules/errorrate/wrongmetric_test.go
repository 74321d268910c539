package errorrate_test

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
)

// A wrong selector must never look like a service without errors, however it is judged.
func TestAWrongErrorsSelectorIsNoData(t *testing.T) {
	for name, test := range map[string]struct {
		errorsSelector string
		series         []string // of version 2
		want           rules.Verdict
		why            string
	}{
		"a label that the metric doesn't have": {
			`r_total{code=~"5.."}`,
			[]string{`r_total{v="2",status="200",uri="/"}`, `r_total{v="2",status="500",uri="/"}`},
			rules.VerdictNoData, "No series of r_total has the label code, by which the plan selects errors. Their labels are status, uri and v.",
		},
		"the same, without any error yet": {
			`r_total{code=~"5.."}`,
			[]string{`r_total{v="2",status="200"}`},
			rules.VerdictNoData, "No series of r_total has the label code",
		},
		"errors are under another label": {
			`r_total{status=~"5.."}`,
			[]string{`r_total{v="2",status="ok",code="200"}`, `r_total{v="2",status="failed",code="503"}`},
			rules.VerdictNoData, `The plan selects no series as errors, but there are server errors: r_total has series with code="503".`,
		},
		"errors have another metric, which doesn't exist": {
			`failures_total`,
			[]string{`r_total{v="2",code="200"}`, `r_total{v="2",code="500"}`},
			rules.VerdictNoData, `r_total has series with code="500"`,
		},
		"a class where the metric has codes":  {`r_total{code="5xx"}`, []string{`r_total{v="2",code="500"}`}, rules.VerdictNoData, `series with code="500"`},
		"codes where the metric has classes":  {`r_total{code=~"5[0-9]+"}`, []string{`r_total{v="2",code="5xx"}`}, rules.VerdictNoData, `series with code="5xx"`},
		"another code on purpose":             {`r_total{code="429"}`, []string{`r_total{v="2",code="500"}`}, rules.VerdictHealthy, "0% of requests fail"},
		"another class on purpose":            {`r_total{code="4xx"}`, []string{`r_total{v="2",code="5xx"}`}, rules.VerdictHealthy, "0% of requests fail"},
		"no error yet":                        {`r_total{code=~"5.."}`, []string{`r_total{v="2",code="200"}`}, rules.VerdictHealthy, "0% of requests fail"},
		"no error yet in a metric of its own": {`failures_total`, []string{`r_total{v="2",code="200"}`}, rules.VerdictHealthy, "0% of requests fail"},
		"a label that only errors have":       {`r_total{error_type!=""}`, []string{`r_total{v="2"}`}, rules.VerdictHealthy, "0% of requests fail"},
		"errors of one path are left out":     {`r_total{code=~"5..",uri!="/health"}`, []string{`r_total{v="2",code="500",uri="/health"}`, `r_total{v="2",code="200",uri="/"}`}, rules.VerdictHealthy, "0% of requests fail"},
		"errors of another version only":      {`r_total{code=~"5.."}`, []string{`r_total{v="2",code="200"}`, `r_total{v="1",code="500"}`}, rules.VerdictHealthy, "0% of requests fail"},
	} {
		for _, method := range []string{"threshold", ""} {
			t.Run(name+", judge "+method, func(t *testing.T) {
				server, setting, o := promtest.NewInProcessServer(t), promtest.NewRuleSettings("5xx"), newOptions()
				for _, series := range test.series {
					addGrowingCounter(t, server, series, 4, 200)
				}
				o.ErrorsSelector, o.RequestsSelector = test.errorsSelector, "r_total"
				setting.SeriesSelection.VersionLabel, setting.EvaluationMethod = "v", method
				got := server.EvaluateRuleRepeatedly(t, promtest.BuildRule(t, o, setting), 4)[3]
				isRight := got.Verdict == test.want || method == "" && test.want == rules.VerdictHealthy && got.Verdict != rules.VerdictNoData
				if !isRight || !strings.Contains(got.Reason, test.why) {
					t.Errorf("%v, %q; want %v, %q", got.Verdict, got.Reason, test.want, test.why)
				}
			})
		}
	}
}

// evaluateWithHalfHourHistory evaluates version 2 twice. The service has had a sample of one series every 15s before.
func evaluateWithHalfHourHistory(t *testing.T, method string, valueOfSample func(i int) float64) rules.Evaluation {
	t.Helper()
	server, setting := promtest.NewInProcessServer(t), promtest.NewRuleSettings("5xx")
	for i := range 122 {
		for _, code := range []string{"200", "500"} {
			server.AddSamples(t, `http_requests_total{v="1",code="`+code+`"}`, promtest.Sample{SecondsAfterDeployment: float64(15*(i-120)) + 4, Value: valueOfSample(i)})
		}
	}
	addGrowingCounter(t, server, `http_requests_total{v="2",code="500"}`, 2, 500)
	setting.SeriesSelection.VersionLabel, setting.EvaluationMethod = "v", method
	return server.EvaluateRuleRepeatedly(t, promtest.BuildRule(t, newOptions(), setting), 2)[1]
}

func TestWhatIsNoCounterIsNotJudged(t *testing.T) {
	for name, test := range map[string]struct {
		valueOfSample func(i int) float64
		isCounter     bool
	}{
		"two processes behind one address": {func(i int) float64 { return []float64{1000, 400}[i*i%3%2] + float64(10*i) }, false},
		"a gauge":                          {func(i int) float64 { return float64(50 + i*37%20) }, false},
		"a recorded rate":                  {func(i int) float64 { return 3 + float64(i*7%10)/10 }, false},
		"a counter":                        {func(i int) float64 { return float64(10 * i) }, true},
		"a restart":                        {func(i int) float64 { return float64(10 * (i % 90)) }, true},
		"a crash loop":                     {func(i int) float64 { return float64(10 * (i % 12)) }, true},
	} {
		for _, method := range []string{"threshold", ""} {
			t.Run(name+", judge "+method, func(t *testing.T) {
				got := evaluateWithHalfHourHistory(t, method, test.valueOfSample)
				if isNoCounter := got.Verdict == rules.VerdictNoData && strings.Contains(got.Reason, "no counter of one process"); isNoCounter == test.isCounter {
					t.Errorf("%v, %s", got.Verdict, got.Reason)
				}
			})
		}
	}
}

// A steady or rising rate never falls, so only its name shows what it is.
func TestRecordedRateIsRecognizedByItsName(t *testing.T) {
	for metric, isRate := range map[string]bool{
		"job:requests:rate1m": true, "job:requests:sum_irate": true, "job:requests:increase5m": true,
		"job:requests:sum": false, "job:rate_limited_total": false, "job:requests:migrate": false,
	} {
		server, o := promtest.NewInProcessServer(t), newOptions()
		addGrowingCounter(t, server, metric+`{code="500"}`, 4, 200)
		o.ErrorsSelector, o.RequestsSelector = metric+`{code="500"}`, metric
		got := server.EvaluateRuleRepeatedly(t, promtest.BuildRule(t, o, promtest.NewRuleSettings("5xx")), 4)[3]
		if isRate != (got.Verdict == rules.VerdictNoData && strings.Contains(got.Reason, "not a counter")) {
			t.Errorf("%s: %v, %s", metric, got.Verdict, got.Reason)
		}
	}
}
