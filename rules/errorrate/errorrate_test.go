package errorrate_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/errorrate"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

func newOptions() *errorrate.Options {
	return &errorrate.Options{ErrorsSelector: `http_requests_total{code=~"5.."}`, RequestsSelector: "http_requests_total", MaxErrorRatio: quantity.MustParse("1%")}
}

// addGrowingCounter stores a counter that begins at the first evaluation and grows by step at each.
func addGrowingCounter(t *testing.T, server *promtest.InProcessServer, series string, count int, step float64) {
	t.Helper()
	for i := 1; i <= count; i++ {
		server.AddSamples(t, series, promtest.Sample{SecondsAfterDeployment: float64(15*i) - 4, Value: step * float64(i)})
	}
}

func TestErrorRate(t *testing.T) {
	for name, test := range map[string]struct {
		fill   func(*testing.T, *promtest.InProcessServer)
		change func(*rules.RuleSettings)
		count  int
		want   rules.Verdict
		why    string
	}{
		"errors of the new version": {
			func(t *testing.T, s *promtest.InProcessServer) {
				addGrowingCounter(t, s, `http_requests_total{v="2",code="200"}`, 1, 959)
				addGrowingCounter(t, s, `http_requests_total{v="2",code="500"}`, 1, 41)
			},
			nil, 1, rules.VerdictBreached, "4.1% of requests fail (41 of 1,000). Limit: 1%.",
		},
		"errors of another version": {
			func(t *testing.T, s *promtest.InProcessServer) {
				addGrowingCounter(t, s, `http_requests_total{v="2",code="200"}`, 1, 1000)
				addGrowingCounter(t, s, `http_requests_total{v="1",code="500"}`, 1, 1000)
			},
			nil, 1, rules.VerdictHealthy, "0% of requests fail (0 of 1,000). Limit: 1%.",
		},
		"versions that can't be told apart": {
			func(t *testing.T, s *promtest.InProcessServer) {
				addGrowingCounter(t, s, `http_requests_total{v="2",code="200"}`, 1, 1000)
				addGrowingCounter(t, s, `http_requests_total{v="1",code="500"}`, 1, 1000)
			},
			func(s *rules.RuleSettings) { s.SeriesSelection = rules.SeriesSelection{} }, 1, rules.VerdictBreached, "1,000 of 2,000",
		},
		"errors without requests": {
			func(t *testing.T, s *promtest.InProcessServer) {
				addGrowingCounter(t, s, `errors_total{v="2"}`, 1, 1000)
			},
			nil, 1, rules.VerdictNoData, "There is no series of requests.",
		},
		"little traffic": {
			func(t *testing.T, s *promtest.InProcessServer) {
				addGrowingCounter(t, s, `http_requests_total{v="2",code="200"}`, 1, 95)
				addGrowingCounter(t, s, `http_requests_total{v="2",code="500"}`, 1, 4)
			},
			nil, 1, rules.VerdictLowTraffic, "99 requests in 15s, 100 are needed.",
		},
		"little traffic that a looser limit would judge": {
			func(t *testing.T, s *promtest.InProcessServer) {
				addGrowingCounter(t, s, `http_requests_total{v="2",code="500"}`, 1, 99)
			},
			nil, 1, rules.VerdictBreached, "100% of requests fail (99 of 99). Limit: 1%.",
		},
		"a breach with for": {
			func(t *testing.T, s *promtest.InProcessServer) {
				addGrowingCounter(t, s, `http_requests_total{v="2",code="500"}`, 5, 100)
			},
			func(s *rules.RuleSettings) { s.MinBreachDuration = rules.Duration(time.Minute) }, 5, rules.VerdictBreached, "100% of requests fail (500 of 500). Limit: 1%. This has lasted 1m.",
		},
		"a version that is gone": {
			func(t *testing.T, s *promtest.InProcessServer) {
				addGrowingCounter(t, s, `http_requests_total{v="2",code="500"}`, 1, 100)
				s.AddSamples(t, `http_requests_total{v="2",code="500"}`, promtest.Sample{SecondsAfterDeployment: 20, Value: promtest.StaleMarker})
			},
			nil, 2, rules.VerdictNoData, "There is no series of requests.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			server, setting := promtest.NewInProcessServer(t), promtest.NewRuleSettings("5xx")
			setting.SeriesSelection.VersionLabel, setting.EvaluationMethod = "v", "threshold"
			if test.change != nil {
				test.change(&setting)
			}
			test.fill(t, server)
			evaluations := server.EvaluateRuleRepeatedly(t, promtest.BuildRule(t, newOptions(), setting), test.count)
			if got := evaluations[test.count-1]; got.Verdict != test.want || !strings.Contains(got.Reason, test.why) {
				t.Errorf("%v, %q; want %v, %q", got.Verdict, got.Reason, test.want, test.why)
			}
		})
	}
}

func TestOptionsAreChecked(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*errorrate.Options)
		key    string
		offset int
	}{
		"no errors":                {func(o *errorrate.Options) { o.ErrorsSelector = "" }, "errors", 0},
		"requests that are a rate": {func(o *errorrate.Options) { o.RequestsSelector = "rate(x[5m])" }, "requests", 0},
		"a wrong placeholder":      {func(o *errorrate.Options) { o.RequestsSelector = `x{v="$vers"}` }, "requests", 5},
		"negative min_requests":    {func(o *errorrate.Options) { o.MinRequests = -1 }, "min_requests", 0},
		"a limit of 100%":          {func(o *errorrate.Options) { o.MaxErrorRatio = quantity.MustParse("100%") }, "max", 0},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOptions()
			test.change(o)
			fieldErr, ok := errors.AsType[*rules.ConfigKeyError](o.Check())
			if !ok || fieldErr.Key != test.key || fieldErr.InvalidValueOffset != test.offset {
				t.Errorf("got %v", o.Check())
			}
		})
	}
}

func TestOnlyAThresholdNeedsALimit(t *testing.T) {
	o, setting := newOptions(), promtest.NewRuleSettings("5xx")
	o.MaxErrorRatio = quantity.Quantity{}
	if _, err := o.BuildRule(setting); err != nil {
		t.Errorf("a comparison without a limit: %v", err)
	}
	setting.EvaluationMethod = "threshold"
	_, err := o.BuildRule(setting)
	if fieldErr, ok := errors.AsType[*rules.ConfigKeyError](err); !ok || fieldErr.Key != "max" {
		t.Errorf("a threshold without a limit: %v", err)
	}
}
