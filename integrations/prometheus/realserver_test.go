package prometheus_test

import (
	"context"
	"math"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	client "github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/rules"
)

type scrapeTarget struct {
	requestsTotal            *client.CounterVec
	requestDurationHistogram client.Histogram
	address                  string
}

func startScrapeTarget(t *testing.T) *scrapeTarget {
	t.Helper()
	s := &scrapeTarget{
		requestsTotal: client.NewCounterVec(client.CounterOpts{Name: "shop_requests_total"}, []string{"version", "code"}),
		requestDurationHistogram: client.NewHistogram(client.HistogramOpts{
			Name: "shop_seconds", Buckets: []float64{0.1, 0.5, 1}, NativeHistogramBucketFactor: 1.1,
		}),
	}
	registry := client.NewRegistry()
	registry.MustRegister(s.requestsTotal, s.requestDurationHistogram)
	server := httptest.NewServer(promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	t.Cleanup(server.Close)
	s.address = strings.TrimPrefix(server.URL, "http://")
	return s
}

func startEmbeddedPrometheus(t *testing.T, s *scrapeTarget) *embedded.Server {
	t.Helper()
	server, err := embedded.Open(embedded.Config{StoreDir: t.TempDir(), ScrapeTargets: []string{s.address}, ScrapeInterval: 100 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ran := make(chan error, 1)
	go func() { ran <- server.RunScraping(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ran; err != nil {
			t.Error(err)
		}
		if err := server.Close(); err != nil {
			t.Error(err)
		}
	})
	return server
}

func newSampler(t *testing.T, cfg prometheus.Config) *prometheus.Sampler {
	t.Helper()
	source, err := prometheus.NewSource("main", cfg)
	if err != nil {
		t.Fatal(err)
	}
	s, err := prometheus.NewSampler(client.NewPedanticRegistry(), source)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// waitForValue repeats the query until it returns one sample with this value, and returns its time.
func waitForValue(t *testing.T, s *prometheus.Sampler, expr string, want float64) time.Time {
	t.Helper()
	deadline := time.Now().Add(3 * time.Minute)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		at := time.Now().Truncate(time.Millisecond)
		got := s.QueryInstant(t.Context(), at, []rules.Query{newQuery(expr)})[0]
		if got.Err == nil && len(got.Samples) == 1 && math.Abs(got.Samples[0].Value-want) < 1e-9 {
			return at
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: got %+v, want %v", expr, got, want)
		}
		<-tick.C
	}
}

func newQuery(template string) rules.Query {
	return rules.Query{PrometheusName: "main", PromQLTemplate: template}
}

func TestQueriesToEmbeddedPrometheus(t *testing.T) {
	shop := startScrapeTarget(t)
	shop.requestsTotal.WithLabelValues("2.4.0", "200").Add(90)
	shop.requestsTotal.WithLabelValues("2.4.0", "500").Add(10)
	shop.requestsTotal.WithLabelValues("2.3.9", "200").Add(50)
	for range 30 {
		shop.requestDurationHistogram.Observe(0.05)
	}
	for range 10 {
		shop.requestDurationHistogram.Observe(0.7)
	}
	server := startEmbeddedPrometheus(t, shop)
	network := httptest.NewServer(server.Handler())
	t.Cleanup(network.Close)
	for name, s := range map[string]*prometheus.Sampler{
		"over the network":   newSampler(t, prometheus.Config{URL: network.URL + "/prometheus/"}),
		"within the process": newSampler(t, prometheus.Config{URL: server.URLForTransport(), TransportOverride: server.Transport()}),
	} {
		t.Run(name, func(t *testing.T) {
			at := waitForValue(t, s, `up{job="bakewatch"}`, 1)
			version := map[string]string{"version": "2.4.0"}
			queries := []rules.Query{
				{PrometheusName: "main", PromQLTemplate: `sum by (code) (shop_requests_total{version="$version"})`, PlaceholderValues: version},
				newQuery(`sum(shop_requests_total)`),
				newQuery(`sum by (le) (shop_seconds_bucket{le="0.5"})`),
				newQuery(`sum(histogram_count(shop_seconds))`),
				newQuery(`sum(histogram_count(shop_seconds) * histogram_fraction(-Inf, 0.25, shop_seconds))`),
				{PrometheusName: "main", PromQLTemplate: `shop_requests_total{version="$version"}`, PlaceholderValues: map[string]string{"version": `"} or up{job=~".+`}},
				newQuery(`2 + 3`),
			}
			for i, want := range []string{`code="200" 90; code="500" 10`, "150", `le="0.5" 30`, "40", "30", "", "5"} {
				if got := s.QueryInstant(t.Context(), at, queries)[i]; got.Err != nil || formatSamples(got.Samples) != want {
					t.Errorf("%s: got %q, %v, want %q", queries[i].PromQLTemplate, formatSamples(got.Samples), got.Err, want)
				}
			}
			assertFailure(t, s.QueryInstant(t.Context(), at, []rules.Query{newQuery(`shop_seconds`)})[0], rules.QueryResultWrongType, "native histogram")
			assertFailure(t, s.QueryInstant(t.Context(), at, []rules.Query{newQuery(`shop_requests_total[1m]`)})[0], rules.QueryResultWrongType, "matrix")
			assertFailure(t, s.QueryInstant(t.Context(), at, []rules.Query{newQuery(`shop_requests_total * on() shop_requests_total`)})[0], rules.QueryInvalid, "duplicate series")
		})
	}
}

func TestRangeQueryEqualsInstantQueries(t *testing.T) {
	shop := startScrapeTarget(t)
	good, bad := shop.requestsTotal.WithLabelValues("1", "200"), shop.requestsTotal.WithLabelValues("1", "500")
	s := func() *prometheus.Sampler {
		server := startEmbeddedPrometheus(t, shop)
		return newSampler(t, prometheus.Config{URL: server.URLForTransport(), TransportOverride: server.Transport(), MaxQueriesPerSecond: 1e6})
	}()
	began := waitForValue(t, s, "up", 1).Add(-300 * time.Millisecond) // before the first sample
	for i := range 5 {
		good.Add(10)
		if i > 2 {
			bad.Inc() // a series that starts later
		}
		waitForValue(t, s, `shop_requests_total{code="200"}`, float64(10*(i+1)))
	}
	step := 50 * time.Millisecond
	last := waitForValue(t, s, `shop_requests_total{code="500"}`, 2)
	queries := []rules.Query{newQuery("shop_requests_total"), newQuery("sum by (code) (shop_requests_total)"), newQuery(`shop_requests_total{code="500"} > 1`), newQuery("1"), newQuery("up")}
	results := s.QueryRange(t.Context(), began, last, step, queries)
	samples, empty := 0, 0
	for j := range results[0] {
		at := began.Add(time.Duration(j) * step)
		for i, got := range s.QueryInstant(t.Context(), at, queries) {
			result := results[i][j]
			if got.Err != nil || result.Err != nil || formatSamples(got.Samples) != formatSamples(result.Samples) {
				t.Fatalf("%s at %v: instant %q, %v; range %q, %v", queries[i].PromQLTemplate, at, formatSamples(got.Samples), got.Err, formatSamples(result.Samples), result.Err)
			}
			samples += len(result.Samples)
			if len(result.Samples) == 0 {
				empty++
			}
		}
	}
	if samples == 0 || empty == 0 {
		t.Fatalf("got %d samples and %d empty results, want some of both", samples, empty)
	}
}

func TestMetrics(t *testing.T) {
	registry := client.NewPedanticRegistry()
	server := newFakeServerTransport(newSuccessHandler("vector", singleSeriesResultListJSON, ""))
	source, err := prometheus.NewSource("eu", prometheus.Config{URL: "http://fake", TransportOverride: server})
	if err != nil {
		t.Fatal(err)
	}
	s, err := prometheus.NewSampler(registry, source)
	if err != nil {
		t.Fatal(err)
	}
	query := []rules.Query{{PrometheusName: "eu", PromQLTemplate: "up"}}
	s.QueryInstant(t.Context(), time.Now(), query)
	server.setHandler(newAPIErrorHandler(500, "internal", "down"))
	for range 6 {
		s.QueryInstant(t.Context(), time.Now(), query)
	}
	want := `# HELP bakewatch_prometheus_breaker_open 1 while queries are paused because the server is unavailable, else 0.
# TYPE bakewatch_prometheus_breaker_open gauge
bakewatch_prometheus_breaker_open{source="eu"} 1
# HELP bakewatch_prometheus_queries_total Queries to a Prometheus server by result: ok, or the reason of the failure.
# TYPE bakewatch_prometheus_queries_total counter
bakewatch_prometheus_queries_total{result="ok",source="eu"} 1
bakewatch_prometheus_queries_total{result="server-error",source="eu"} 6
bakewatch_prometheus_queries_total{result="unreachable",source="eu"} 1
`
	if err := testutil.GatherAndCompare(registry, strings.NewReader(want), "bakewatch_prometheus_breaker_open", "bakewatch_prometheus_queries_total"); err != nil {
		t.Error(err)
	}
	if n, err := testutil.GatherAndCount(registry, "bakewatch_prometheus_query_duration_seconds"); n != 1 || err != nil {
		t.Errorf("got %d duration histograms, %v, want 1", n, err)
	}
	if _, err := prometheus.NewSampler(nil, source, source); err == nil {
		t.Error("two sources with the same name were accepted")
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if left, err := registry.Gather(); len(left) != 0 || err != nil {
		t.Errorf("%d metric families are left, %v", len(left), err)
	}
}
