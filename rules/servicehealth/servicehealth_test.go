package servicehealth_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

const errorRateOptions = `{"errors":"http_requests_total{code=~\"5..$\"}","requests":"http_requests_total"}`

func newPlan(service, kind, options string) rules.Plan {
	return rules.Plan{
		Service: service, PrometheusName: "main", EvaluationInterval: rules.Duration(15 * time.Second),
		SeriesSelection: rules.SeriesSelection{LabelMatchers: map[string]string{"job": "$service"}, VersionLabel: "version"},
		Rules:           []rules.RuleSpec{{Name: kind, Kind: kind, Options: []byte(options)}},
	}
}

// addCounter stores a counter that increases by one rate up to the trouble at second 0, and by another from then on.
func addCounter(t *testing.T, s *promtest.InProcessServer, series string, perSecondBefore, perSecondAfter float64) {
	t.Helper()
	value := 0.0
	for second := -1800.0; second <= 60; second += 15 {
		rate := perSecondBefore
		if second > 0 {
			rate = perSecondAfter
		}
		if value += 15 * rate; value > 0 { // the first error creates the series
			s.AddSamples(t, series, promtest.Sample{SecondsAfterDeployment: second, Value: value})
		}
	}
}

func TestServicesThatGotWorseAreFoundWithOneQuery(t *testing.T) {
	s := promtest.NewInProcessServer(t)
	for service, failedPerSecond := range map[string][2]float64{"fails": {0, 9}, "fine": {0, 0}, "always-bad": {2, 2}, "hiccup": {0, 0.3}} {
		addCounter(t, s, fmt.Sprintf(`http_requests_total{job=%q,version="1",code="200"}`, service), 10-failedPerSecond[0], 10-failedPerSecond[1])
		addCounter(t, s, fmt.Sprintf(`http_requests_total{job=%q,version="1",code="500"}`, service), failedPerSecond[0], failedPerSecond[1])
	}
	for service, secondsPerRequest := range map[string][2]float64{"slow": {0.1, 2}, "fast": {0.1, 0.1}} {
		addCounter(t, s, fmt.Sprintf(`request_seconds_sum{job=%q}`, service), 10*secondsPerRequest[0], 10*secondsPerRequest[1])
		addCounter(t, s, fmt.Sprintf(`request_seconds_count{job=%q}`, service), 10, 10)
	}
	for second := -1800.0; second <= 60; second += 15 {
		count := 10 * (second + 1800)
		s.AddHistogramSample(t, `request_seconds{job="slow-native"}`, second, &histogram.FloatHistogram{Count: count, ZeroCount: count, Sum: count/10 + 20*max(0, second)})
	}
	var plans []rules.Plan
	for _, service := range []string{"fails", "fine", "always-bad", "hiccup", "without-data"} {
		plans = append(plans, newPlan(service, "error-rate", errorRateOptions))
	}
	for _, service := range []string{"slow", "fast", "slow-native"} {
		plans = append(plans, newPlan(service, "latency", `{"histogram":"request_seconds","quantile":0.99}`))
	}
	plans = append(plans, newPlan("needs-a-version", "error-rate", `{"errors":"e{v=\"$version\"}","requests":"r"}`), newPlan("other", "crash", `{}`))
	c := servicehealth.NewComparison(plans, "production", servicehealth.ComparedPeriods{TroubleAge: time.Minute})
	if len(c.Queries) != 1 {
		t.Fatalf("%d queries", len(c.Queries))
	}
	changes := c.ReadChanges(s.RunQueries(t, promtest.TimeAfterDeployment(60), c.Queries))
	for _, test := range []struct {
		errorShare float64 // of the deployed service
		want       []string
	}{{0.02, []string{"fails", "hiccup", "slow", "slow-native"}}, {1, []string{"fails", "slow", "slow-native"}}} {
		var got []string
		for _, change := range changes {
			if change.GotWorse(test.errorShare) {
				got = append(got, change.Service)
			}
		}
		slices.Sort(got)
		if got = slices.Compact(got); !slices.Equal(got, test.want) {
			t.Errorf("with %g of errors: %q, want %q", test.errorShare, got, test.want)
		}
	}
}

func TestFailedQueryMakesNoServiceWorse(t *testing.T) {
	c := servicehealth.NewComparison([]rules.Plan{newPlan("fails", "error-rate", errorRateOptions)}, "production", servicehealth.ComparedPeriods{})
	changes := c.ReadChanges([]rules.QueryResult{{Err: rules.NewQueryError(rules.QueryTimedOut, "slow")}})
	if len(changes) != 1 || changes[0].IsKnown() || changes[0].GotWorse(0) {
		t.Errorf("%+v", changes)
	}
}

func TestQueryStaysSmallWithThousandsOfPlans(t *testing.T) {
	var plans []rules.Plan
	for i := range 5000 {
		plans = append(plans, newPlan(fmt.Sprint("service-", i), "error-rate", errorRateOptions))
	}
	c := servicehealth.NewComparison(plans, "production", servicehealth.ComparedPeriods{})
	text := ""
	for _, q := range c.Queries {
		if text += q.PromQLTemplate; len(q.PromQLTemplate) > 15<<10 {
			t.Errorf("a query of %d bytes is too long for VictoriaMetrics", len(q.PromQLTemplate))
		}
	}
	if len(text) > 64<<10 || !strings.Contains(text, "service-0") || !strings.Contains(text, "service-4900") {
		t.Errorf("%d bytes", len(text))
	}
}
