package latency_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"

	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/latency"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

func newOptions() *latency.Options {
	return &latency.Options{HistogramSelector: "d_seconds", Quantile: 0.9, MaxLatencyAtQuantile: quantity.MustParse("500ms")}
}

func buildRule(t *testing.T, o *latency.Options, s rules.SeriesSelection) rules.Rule {
	t.Helper()
	if err := o.Check(); err != nil {
		t.Fatal(err)
	}
	rule, err := o.BuildRule(rules.RuleSettings{
		RuleSpec:           rules.RuleSpec{Name: "latency", EvaluationMethod: "threshold", Window: rules.Duration(5 * time.Minute)},
		EvaluationInterval: rules.Duration(15 * time.Second), SeriesSelection: s,
	})
	if err != nil {
		t.Fatal(err)
	}
	return rule
}

// evaluateAndReturnLast evaluates the rule n times.
func evaluateAndReturnLast(t *testing.T, server *promtest.InProcessServer, rule rules.Rule, n int) (evaluation rules.Evaluation) {
	t.Helper()
	d := rules.Deployment{Version: "2", OccurredAt: promtest.DeploymentTime}
	evidence := rule.NewEvidence(d)
	for i := 1; i <= n; i++ {
		at := promtest.TimeAfterDeployment(float64(15 * i))
		evaluation = evidence.AddQueryResultsAndEvaluate(at, server.RunQueries(t, at, rule.Queries(d)))
	}
	evaluation.PromQL = counting.ShownQueryText(evaluation, rules.CompactQueries(rule.Queries(d)))
	return evaluation
}

// addClassicHistogram stores scrapes, 15s apart, of an instance's fast and slow requests.
func addClassicHistogram(t *testing.T, server *promtest.InProcessServer, instance string, edge string, counts ...[2]float64) {
	t.Helper()
	for i, c := range counts {
		second := float64(15*i) - 5
		series := func(le string) string { return fmt.Sprintf(`d_seconds_bucket{instance=%q,le=%q}`, instance, le) }
		server.AddSamples(t, series("0.1"), promtest.Sample{SecondsAfterDeployment: second, Value: 0})
		server.AddSamples(t, series(edge), promtest.Sample{SecondsAfterDeployment: second, Value: c[0]})
		server.AddSamples(t, series("30"), promtest.Sample{SecondsAfterDeployment: second, Value: c[0] + c[1]})
		server.AddSamples(t, series("+Inf"), promtest.Sample{SecondsAfterDeployment: second, Value: c[0] + c[1]})
	}
}

func TestClassicHistograms(t *testing.T) {
	for name, test := range map[string]struct {
		fill       func(*testing.T, *promtest.InProcessServer)
		max        string
		want       rules.Verdict
		bad, total float64
		why        string
	}{
		"slow requests": {
			func(t *testing.T, s *promtest.InProcessServer) {
				addClassicHistogram(t, s, "a", "0.5", [2]float64{1000, 9}, [2]float64{1070, 39})
			},
			"500ms", rules.VerdictBreached, 30, 100, "30% of requests take longer than 500ms (30 of 100). Your p90 limit allows 10%.",
		},
		"a limit between two buckets": {
			func(t *testing.T, s *promtest.InProcessServer) {
				addClassicHistogram(t, s, "a", "0.6", [2]float64{1000, 9}, [2]float64{1099, 10})
			},
			"500ms", rules.VerdictHealthy, 1, 100, "Measured at 600ms, the next bucket of the histogram.",
		},
		"the same edge, written differently": {
			func(t *testing.T, s *promtest.InProcessServer) {
				addClassicHistogram(t, s, "a", "0.50", [2]float64{0, 0}, [2]float64{50, 0})
				addClassicHistogram(t, s, "b", "0.5", [2]float64{0, 0}, [2]float64{50, 0})
			},
			"500ms", rules.VerdictHealthy, 0, 100, "",
		},
		"an edge that only some series have": {
			func(t *testing.T, s *promtest.InProcessServer) {
				addClassicHistogram(t, s, "a", "0.5", [2]float64{0, 0}, [2]float64{50, 0})
				addClassicHistogram(t, s, "b", "0.7", [2]float64{0, 0}, [2]float64{50, 0})
			},
			"500ms", rules.VerdictHealthy, 0, 100, "Measured at 30s, the next bucket of the histogram.",
		},
		"a restart": {
			func(t *testing.T, s *promtest.InProcessServer) {
				addClassicHistogram(t, s, "a", "0.5", [2]float64{10, 90}, [2]float64{50, 0})
			},
			"500ms", rules.VerdictHealthy, 0, 50, "",
		},
		"a restart during a gap, after which some buckets are higher than before": {
			func(t *testing.T, s *promtest.InProcessServer) {
				for le, counts := range map[string][2]float64{"0.5": {10, 50}, "+Inf": {100, 50}} {
					series := fmt.Sprintf(`d_seconds_bucket{le=%q}`, le)
					s.AddSamples(t, series, promtest.Sample{SecondsAfterDeployment: -310, Value: counts[0]}, promtest.Sample{SecondsAfterDeployment: 10, Value: counts[1]})
				}
			},
			"500ms", rules.VerdictHealthy, 0, 50, "",
		},
		"a limit above all edges": {
			func(t *testing.T, s *promtest.InProcessServer) {
				addClassicHistogram(t, s, "a", "0.5", [2]float64{0, 0}, [2]float64{100, 0})
			},
			"1m", rules.VerdictBlind, 0, 0, "no common bucket",
		},
		"no series": {
			func(*testing.T, *promtest.InProcessServer) {}, "500ms", rules.VerdictNoData, 0, 0, "There is no series of the histogram.",
		},
		"too few requests": {
			func(t *testing.T, s *promtest.InProcessServer) {
				addClassicHistogram(t, s, "a", "0.5", [2]float64{0, 0}, [2]float64{0, 19})
			},
			"500ms", rules.VerdictLowTraffic, 19, 19, "19 requests in 15s, 20 are needed.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := promtest.NewInProcessServer(t)
			test.fill(t, server)
			o := newOptions()
			o.MaxLatencyAtQuantile = quantity.MustParse(test.max)
			got := evaluateAndReturnLast(t, server, buildRule(t, o, rules.SeriesSelection{}), 1)
			if got.Verdict != test.want || got.BadEvents != test.bad || got.TotalEvents != test.total || !strings.Contains(got.Reason, test.why) {
				t.Errorf("%v, %v of %v: %s", got.Verdict, got.BadEvents, got.TotalEvents, got.Reason)
			}
		})
	}
}

// newNativeHistogram has fast requests of about 0.3s and slow ones of about 3s.
func newNativeHistogram(fast, slow float64) *histogram.FloatHistogram {
	return &histogram.FloatHistogram{ // schema 0: bucket i is (2^(i-1), 2^i]
		Schema: 0, Count: fast + slow,
		PositiveSpans:   []histogram.Span{{Offset: -1, Length: 1}, {Offset: 2, Length: 1}},
		PositiveBuckets: []float64{fast, slow},
	}
}

func TestNativeHistograms(t *testing.T) {
	empty := &histogram.FloatHistogram{Schema: 0}
	for name, test := range map[string]struct {
		scrapes    []*histogram.FloatHistogram
		want       rules.Verdict
		bad, total float64
	}{
		"increase":              {[]*histogram.FloatHistogram{newNativeHistogram(1000, 500), newNativeHistogram(1070, 530)}, rules.VerdictBreached, 30, 100},
		"an increase from zero": {[]*histogram.FloatHistogram{empty, newNativeHistogram(95, 5)}, rules.VerdictHealthy, 5, 100},
		"no requests":           {[]*histogram.FloatHistogram{empty, empty}, rules.VerdictLowTraffic, 0, 0},
		"a restart":             {[]*histogram.FloatHistogram{newNativeHistogram(10, 90), newNativeHistogram(50, 0)}, rules.VerdictHealthy, 0, 50},
		// 49 * (1/49) is less than 1.
		"a rounding error": {[]*histogram.FloatHistogram{newNativeHistogram(1, 0), newNativeHistogram(1, 48)}, rules.VerdictBreached, 48, 48},
	} {
		t.Run(name, func(t *testing.T) {
			server := promtest.NewInProcessServer(t)
			for i, h := range test.scrapes {
				server.AddHistogramSample(t, "d_seconds", float64(15*i)-5, h)
			}
			got := evaluateAndReturnLast(t, server, buildRule(t, newOptions(), rules.SeriesSelection{}), 1)
			if got.Verdict != test.want || differsBeyondRounding(got.BadEvents, test.bad) || differsBeyondRounding(got.TotalEvents, test.total) {
				t.Errorf("%v, %v of %v: %s", got.Verdict, got.BadEvents, got.TotalEvents, got.Reason)
			}
		})
	}
}

func TestClassicAndNativeHistogramsAreCountedTogether(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	addClassicHistogram(t, server, "a", "0.5", [2]float64{0, 0}, [2]float64{60, 40}) // classic only
	addClassicHistogram(t, server, "b", "0.5", [2]float64{0, 0}, [2]float64{0, 100}) // both: the native one counts
	server.AddHistogramSample(t, `d_seconds{instance="b"}`, -5, newNativeHistogram(0, 0))
	server.AddHistogramSample(t, `d_seconds{instance="b"}`, 10, newNativeHistogram(95, 5))
	got := evaluateAndReturnLast(t, server, buildRule(t, newOptions(), rules.SeriesSelection{}), 1)
	if got.Verdict != rules.VerdictBreached || differsBeyondRounding(got.BadEvents, 45) || differsBeyondRounding(got.TotalEvents, 200) || !strings.Contains(got.PromQL.String(), "d_seconds_bucket") {
		t.Errorf("%v, %v of %v: %s\n%s", got.Verdict, got.BadEvents, got.TotalEvents, got.Reason, got.PromQL)
	}
}

func TestTheReasonOfANativeHistogram(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	server.AddHistogramSample(t, "d_seconds", -5, newNativeHistogram(1000, 500))
	server.AddHistogramSample(t, "d_seconds", 10, newNativeHistogram(1070, 530))
	got := evaluateAndReturnLast(t, server, buildRule(t, newOptions(), rules.SeriesSelection{}), 1)
	if !strings.Contains(got.PromQL.String(), "histogram_fraction(") || !strings.Contains(got.Reason, "(30 of 100)") {
		t.Errorf("%s\n%s", got.Reason, got.PromQL)
	}
}

// Merged buckets change the interpolated counts of the past.
func TestAReducedResolutionIsNoData(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	fine := &histogram.FloatHistogram{ // 1000 requests of about 0.6s, just above the limit
		Schema: 3, Count: 1000, PositiveSpans: []histogram.Span{{Offset: -5, Length: 1}}, PositiveBuckets: []float64{1000},
	}
	coarse := &histogram.FloatHistogram{ // and 30 more
		Schema: -1, Count: 1030, PositiveSpans: []histogram.Span{{Offset: 0, Length: 1}}, PositiveBuckets: []float64{1030},
	}
	server.AddHistogramSample(t, "d_seconds", -5, fine)
	server.AddHistogramSample(t, "d_seconds", 10, coarse)
	got := evaluateAndReturnLast(t, server, buildRule(t, newOptions(), rules.SeriesSelection{}), 1)
	if got.Verdict != rules.VerdictNoData || !strings.Contains(got.Reason, "changed its resolution") {
		t.Errorf("%v, %v of %v: %s", got.Verdict, got.BadEvents, got.TotalEvents, got.Reason)
	}
}

func differsBeyondRounding(a, b float64) bool { return a-b > 1e-6 || b-a > 1e-6 }

func TestHistogramsWithAJoin(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	addClassicHistogram(t, server, "a", "0.5", [2]float64{0, 0}, [2]float64{100, 0}, [2]float64{200, 0})
	addClassicHistogram(t, server, "b", "0.5", [2]float64{0, 0}, [2]float64{0, 100}, [2]float64{0, 200})
	for _, second := range []float64{-5, 10, 25} {
		server.AddSamples(t, `target_info{instance="a",v="2"}`, promtest.Sample{SecondsAfterDeployment: second, Value: 1})
		server.AddSamples(t, `target_info{instance="b",v="1"}`, promtest.Sample{SecondsAfterDeployment: second, Value: 1})
	}
	rule := buildRule(t, newOptions(), rules.SeriesSelection{VersionJoin: &rules.VersionJoin{MetricName: "target_info", SharedLabels: []string{"instance"}, VersionLabel: "v"}})
	if got := evaluateAndReturnLast(t, server, rule, 2); got.Verdict != rules.VerdictHealthy || got.TotalEvents != 200 || got.BadEvents != 0 {
		t.Errorf("%v, %v of %v: %s", got.Verdict, got.BadEvents, got.TotalEvents, got.Reason)
	}
}

func TestOptionsAreChecked(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*latency.Options)
		key    string
	}{
		"a limit without unit":  {func(o *latency.Options) { o.MaxLatencyAtQuantile = quantity.MustParse("500") }, "max"},
		"a limit of 0s":         {func(o *latency.Options) { o.MaxLatencyAtQuantile = quantity.MustParse("0s") }, "max"},
		"a quantile in percent": {func(o *latency.Options) { o.Quantile = 99 }, "quantile"},
		"no histogram":          {func(o *latency.Options) { o.HistogramSelector = "" }, "histogram"},
		"buckets":               {func(o *latency.Options) { o.HistogramSelector = "d_seconds_bucket" }, "histogram"},
		"a bucket":              {func(o *latency.Options) { o.HistogramSelector = `d_seconds{le="1"}` }, "histogram"},
		"a rate":                {func(o *latency.Options) { o.HistogramSelector = "rate(d_seconds[5m])" }, "histogram"},
		"negative min_requests": {func(o *latency.Options) { o.MinRequests = -1 }, "min_requests"},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOptions()
			test.change(o)
			if fieldErr, ok := errors.AsType[*rules.ConfigKeyError](o.Check()); !ok || fieldErr.Key != test.key {
				t.Errorf("got %v", o.Check())
			}
		})
	}
}

// The limit alone would let requests get five times slower.
func TestRequestsThatGetSlowerBelowTheLimitAreFound(t *testing.T) {
	for name, test := range map[string]struct {
		usedBucket string // of the new version's requests
		want       rules.Verdict
	}{
		"as fast as before":  {"0.5", rules.VerdictInconclusive},
		"2s instead of 0.4s": {"2.5", rules.VerdictBreached},
	} {
		t.Run(name, func(t *testing.T) {
			server := promtest.NewInProcessServer(t)
			edges := []string{"0.25", "0.5", "1", "2.5", "5", "+Inf"}
			add := func(version, bucket string, second, requests float64) {
				isReached := false
				for _, edge := range edges {
					isReached = isReached || edge == bucket
					value := 0.0
					if isReached {
						value = requests
					}
					server.AddSamples(t, `d_bucket{version="`+version+`",le="`+edge+`"}`, promtest.Sample{SecondsAfterDeployment: second, Value: value})
				}
			}
			for minute := -120.0; minute <= 0; minute++ {
				add("1", "0.5", 60*minute-4, 600*(minute+121))
			}
			for i := 0.0; i <= 40; i++ {
				add("2", test.usedBucket, 15*i-3, 150*i)
			}
			o := &latency.Options{HistogramSelector: "d", Quantile: 0.99, MaxLatencyAtQuantile: quantity.MustParse("5s")}
			setting := promtest.NewRuleSettings("slow")
			setting.SeriesSelection = rules.SeriesSelection{VersionLabel: "version"}
			setting.BakeDuration = rules.Duration(30 * time.Minute)
			setting.ControlGroups = []rules.ControlGroupKind{rules.ControlBeforeDeployment}
			rule := promtest.BuildRule(t, o, setting)
			d := rules.Deployment{Service: "checkout", Environment: "production", Version: "2", PreviousVersion: "1", OccurredAt: promtest.DeploymentTime}
			evidence := rule.NewEvidence(d)
			server.AnswerBaselineRequests(t, evidence, promtest.DeploymentTime.Add(-2*time.Hour))
			var evaluation rules.Evaluation
			for i := range 40 {
				at := promtest.DeploymentTime.Add(time.Duration(i+1) * promtest.EvaluationInterval)
				evaluations := []rules.Evaluation{evidence.AddQueryResultsAndEvaluate(at, server.RunQueries(t, at, rule.Queries(d)))}
				rules.CombineTestsAndMarkBreaches(evaluations, 0)
				if evaluation = evaluations[0]; evaluation.Verdict == rules.VerdictBreached {
					break
				}
			}
			if evaluation.Verdict != test.want {
				t.Errorf("%v: %s", evaluation.Verdict, evaluation.Reason)
			}
		})
	}
}

// The fast bucket of every other scrape already has a request that isn't in the total yet.
func TestAHistogramReadWhileItChangesHasNoSlowRequests(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	for i := range 14 {
		second, total := float64(15*i)-5, float64(10*i)
		server.AddSamples(t, `d_seconds_bucket{le="0.5"}`, promtest.Sample{SecondsAfterDeployment: second, Value: total + float64(i%2)})
		server.AddSamples(t, `d_seconds_bucket{le="+Inf"}`, promtest.Sample{SecondsAfterDeployment: second, Value: total})
	}
	if got := evaluateAndReturnLast(t, server, buildRule(t, newOptions(), rules.SeriesSelection{}), 12); got.BadEvents != 0 || got.TotalEvents != 120 {
		t.Errorf("%v of %v are slow: %s", got.BadEvents, got.TotalEvents, got.Reason)
	}
}

func TestRequestCountedEarlyBeforeTheWindowIsNotSlow(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	for i := range 24 {
		second, total := float64(15*i)-5, float64(10*i)
		server.AddSamples(t, `d_seconds_bucket{le="0.5"}`, promtest.Sample{SecondsAfterDeployment: second, Value: total + float64(i%3%2)})
		server.AddSamples(t, `d_seconds_bucket{le="+Inf"}`, promtest.Sample{SecondsAfterDeployment: second, Value: total})
	}
	if got := evaluateAndReturnLast(t, server, buildRule(t, newOptions(), rules.SeriesSelection{}), 21); got.BadEvents != 0 {
		t.Error(got.Reason)
	}
}

func TestBothCutoffsLearnFromOneReadingOfTheHistory(t *testing.T) {
	rule := promtest.BuildRule(t, newOptions(), promtest.NewRuleSettings("latency"))
	learner := rule.NewEvidence(rules.Deployment{Version: "2", OccurredAt: promtest.DeploymentTime}).(rules.EvidenceNeedingBaseline)
	var asked []rules.BaselineRequest
	for request, more := learner.NextBaselineRequest(); more; request, more = learner.NextBaselineRequest() {
		if slices.ContainsFunc(asked, request.HasSameResultsAs) {
			t.Fatalf("asked again for %v to %v", request.From, request.To)
		}
		asked = append(asked, request)
		answer := rules.QueryResult{Samples: []rules.Sample{{Value: 0.2}}} // something at every instant
		learner.LearnBaseline(slices.Repeat([][]rules.QueryResult{slices.Repeat([]rules.QueryResult{answer}, request.InstantCount())}, len(request.Queries)), nil)
	}
}

// The usual cutoff is of the time up to the last full ten minutes, so a very young service has none.
func TestHistoryIsLearnedWithoutAUsualCutoff(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	for i := range 40 {
		server.AddSamples(t, `d_seconds_bucket{le="0.5"}`, promtest.Sample{SecondsAfterDeployment: float64(15*i - 545), Value: float64(98 * i)})
		server.AddSamples(t, `d_seconds_bucket{le="+Inf"}`, promtest.Sample{SecondsAfterDeployment: float64(15*i - 545), Value: float64(100 * i)})
	}
	rule, d := promtest.BuildRule(t, newOptions(), promtest.NewRuleSettings("latency")), rules.Deployment{Version: "2", OccurredAt: promtest.DeploymentTime}
	evidence, at := rule.NewEvidence(d), d.OccurredAt.Add(promtest.EvaluationInterval)
	server.AnswerBaselineRequests(t, evidence, d.OccurredAt.Add(-9*time.Minute))
	if got := evidence.AddQueryResultsAndEvaluate(at, server.RunQueries(t, at, rule.Queries(d))); !strings.Contains(got.Reason, "Usual: 2%") {
		t.Error(got.Reason)
	}
}
