//go:build long

package servertest

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

const liveMetric = "http_server_request_duration_seconds"

// liveShop has a sample for each second. Its version 1.1 fails every request to /pay.
type liveShop struct {
	releasedAt time.Time
	isNative   bool
}

// series counts its seconds from the release.
func (s liveShop) series(version string, from, to int) (all []prompb.TimeSeries) {
	for route, rate := range map[string]int{"/list": 400, "/pay": 10} {
		name, status, age := liveMetric+"_count", "200", 3600
		if s.isNative {
			name = liveMetric
		}
		if version == "1.1" {
			age = 0
		}
		if version == "1.1" && route == "/pay" {
			status = "500"
		}
		names := labels.FromStrings("__name__", name, "job", "shop", "instance", version, "version", version, "http_route", route, "http_response_status_code", status)
		series := prompb.TimeSeries{Labels: prompb.FromLabels(names, nil)}
		for second := from; second <= to; second++ {
			at, count := s.releasedAt.Add(time.Duration(second)*time.Second).UnixMilli(), float64(rate*(age+second))
			if status == "500" { // its share grows, so that the window matters
				count += float64(second * second / 8)
			}
			if !s.isNative {
				series.Samples = append(series.Samples, prompb.Sample{Timestamp: at, Value: count})
				continue
			}
			h := histogram.Histogram{Count: uint64(count), Sum: count / 10, PositiveSpans: []histogram.Span{{Offset: -3, Length: 1}}, PositiveBuckets: []int64{int64(count)}}
			series.Histograms = append(series.Histograms, prompb.FromIntHistogram(at, &h))
		}
		all = append(all, series)
	}
	return all
}

// A server may treat its newest seconds apart, which no backfilled test shows.
func TestReleaseThatBeginsNowIsJudgedOnEachServer(t *testing.T) {
	for name, c := range map[string]struct {
		start    func(*testing.T, []prompb.TimeSeries) prometheus.Config
		isNative bool
	}{"Prometheus": {startPrometheus2, false}, "native histograms": {startPrometheus2, true}, "VictoriaMetrics": {startVictoriaMetrics, false}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := c.start(t, nil)
			sampler := newSampler(t, server)
			limit := watchUntilPayIsBlamed(t, server.URL+"/api/v1/write", sampler, liveShop{time.Now().Truncate(time.Second), c.isNative})
			increase := func(matchers string) string {
				return fmt.Sprintf("sum(%[1]s_count{%[2]s} - %[1]s_count{%[2]s} offset 10s)", liveMetric, matchers)
			}
			same := increase(`http_response_status_code="500"`) + " / " + increase(`version="1.1"`)
			got := sampler.QueryInstant(t.Context(), limit.EvaluatedInstant, []rules.Query{{PrometheusName: "main", PromQLTemplate: same}})[0]
			if len(got.Samples) != 1 || math.Abs(got.Samples[0].Value / *limit.MeasuredValue - 1) > 0.01 {
				t.Errorf("the threshold has %v, and PromQL %+v", *limit.MeasuredValue, got)
			}
		})
	}
}

// watchUntilPayIsBlamed returns the threshold's evaluation of that moment.
func watchUntilPayIsBlamed(t *testing.T, writeURL string, sampler rules.Sampler, shop liveShop) rules.Evaluation {
	t.Helper()
	writeSeries(t, writeURL, http.Header{}, shop.series("1.0", -3000, 0))
	retryUntilNoError(t, func() error {
		got := sampler.QueryInstant(t.Context(), shop.releasedAt, []rules.Query{{PrometheusName: "main", PromQLTemplate: `count({job="shop"})`}})[0]
		if len(got.Samples) == 0 || got.Samples[0].Value < 2 {
			return fmt.Errorf("the past isn't stored: %+v", got)
		}
		return nil
	})
	daemon, err := simulation.New(t.Context(), simulation.Config{Start: shop.releasedAt, Plans: loadLivePlan(t), Sampler: sampler, BuildRules: kinds.BuildRules})
	must(t, err)
	d := rules.Deployment{
		EventID: "1", Service: "shop", Environment: "production", Version: "1.1", PreviousVersion: "1.0",
		Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: shop.releasedAt,
	}
	must(t, daemon.Announce(t.Context(), d))
	ticks, byRule := time.Tick(time.Second), map[string]rules.Evaluation{}
	for second := 1; second < 200; second++ {
		<-ticks
		writeSeries(t, writeURL, http.Header{}, shop.series("1.1", second, second))
		must(t, daemon.AdvanceTo(t.Context(), shop.releasedAt.Add(time.Duration(second)*time.Second)))
		for _, e := range daemon.Evaluations(d.LaneID()) {
			byRule[e.RuleName] = e
		}
		if e := byRule["error-rate"]; e.Verdict == rules.VerdictBreached && strings.Contains(e.Reason, "/pay") && byRule["limit"].MeasuredValue != nil {
			return byRule["limit"]
		}
	}
	t.Fatalf("/pay isn't blamed: %s The threshold: %s", byRule["error-rate"].Reason, byRule["limit"].Reason)
	return rules.Evaluation{}
}

func loadLivePlan(t *testing.T) []rules.Plan {
	t.Helper()
	catalog := configs.ComponentCatalog{RuleKinds: kinds.AllRuleKinds(), BuildRules: kinds.BuildRules}
	daemon, problems := configs.ParseDaemonConfig("testdata/bakewatch.toml", []byte("plans = ['live.toml']\nprometheus.main.url = 'http://127.0.0.1:9'"), catalog)
	if daemon == nil {
		t.Fatal(problems)
	}
	plans, problems := configs.LoadConfiguredPlans(daemon, catalog)
	if problems.HasErrors() {
		t.Fatal(problems)
	}
	return plans
}
