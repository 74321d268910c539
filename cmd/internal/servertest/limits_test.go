//go:build servers

package servertest

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

// checkManyLongNames asks for 10,000 services with names of 128 characters, also through a proxy that refuses POST and long URLs.
func checkManyLongNames(t *testing.T, cfg prometheus.Config) {
	target, err := url.Parse(cfg.URL)
	must(t, err)
	queries := make([]rules.Query, 10_000)
	for i := range queries {
		service := fmt.Sprintf("m%0127d", i)
		if i == 0 {
			service = "mail"
		}
		queries[i] = rules.Query{
			PrometheusName: "main", PlaceholderValues: map[string]string{"service": service},
			PromQLTemplate: `count(up{job="$service"} unless histogram_count(seconds{job="$service"}))`,
		}
	}
	for _, method := range []string{http.MethodPost, http.MethodGet} {
		var requestCount atomic.Int64
		forward := httputil.NewSingleHostReverseProxy(target)
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Method != method:
				w.WriteHeader(http.StatusMethodNotAllowed)
			case len(r.RequestURI) > 32<<10:
				w.WriteHeader(http.StatusRequestURITooLong)
			default:
				requestCount.Add(1)
				forward.ServeHTTP(w, r)
			}
		}))
		defer proxy.Close()
		cfg.URL = proxy.URL
		for i, got := range newSampler(t, cfg).QueryInstant(t.Context(), samplesEnd, queries) {
			if got.Err != nil || i == 0 && (len(got.Samples) != 1 || got.Samples[0].Value != 2) || i > 0 && len(got.Samples) > 0 {
				t.Fatalf("%s, query %d: %+v", method, i, got)
			}
		}
		if t.Logf("%s: %d requests", method, requestCount.Load()); requestCount.Load() > int64(len(queries))/10 {
			t.Error("the queries were hardly widened")
		}
	}
}

// checkComparisonOfManyServices sends the longest queries that Bakewatch can't divide when they are refused.
func checkComparisonOfManyServices(t *testing.T, server *prometheus.Sampler) {
	comparison := servicehealth.NewComparison(slices.Repeat(loadPlans(t), 8), "production", servicehealth.ComparedPeriods{TroubleAge: 4 * time.Minute})
	results := server.QueryInstant(t.Context(), samplesEnd, comparison.Queries)
	for _, got := range results {
		must(t, got.Err)
	}
	var worse []string
	for _, change := range comparison.ReadChanges(results) {
		if change.GotWorse(0.3) {
			worse = append(worse, change.Service)
		}
	}
	if slices.Sort(worse); !slices.Equal(slices.Compact(worse), []string{"mail-eu", "shop-v1"}) {
		t.Errorf("these got worse: %q", worse)
	}
}

func checkRatesOfNeighbors(t *testing.T, server, reference *prometheus.Sampler) {
	for _, plan := range loadPlans(t) {
		for _, source := range servicehealth.SourcesOf(plan, "production") {
			var rates read.Rates
			rates.Add(source, 0)
			if source.Measure == picture.MeanDuration {
				rates.Add(source, 0.25)
			}
			ask := func(s *prometheus.Sampler) []read.Rate {
				result := s.QueryInstant(t.Context(), samplesEnd, []rules.Query{rates.Query})[0]
				must(t, result.Err)
				return rates.Read(result.Samples)
			}
			got, want := fmt.Sprintf("%.3g", ask(server)), fmt.Sprintf("%.3g", ask(reference))
			if got != want {
				t.Errorf("%s, %s: got %s, want %s", plan.Service, source.Total, got, want)
			}
		}
	}
}

func TestThanosShowsOnlyTheTenantsSeries(t *testing.T) {
	thanos := startThanos(t, generateSeries(), true)
	waitUntilAllSeriesAreVisible(t, thanos.configOfTenant(t, "shop"))
	for _, tenant := range []string{"", "other"} {
		if got := queryOnce(t, thanos.configOfTenant(t, tenant), "up"); got.Err != nil || len(got.Samples) > 0 {
			t.Errorf("tenant %q: %+v", tenant, got)
		}
	}
}

// Thanos forgets a store that is down, unless its endpoint is strict. Then nothing shows that series are missing.
func TestThanosWithAStoreThatIsDown(t *testing.T) {
	all := generateSeries()
	strict, lenient := startThanos(t, all, true), startThanos(t, all, false)
	for _, thanos := range []testThanos{strict, lenient} {
		waitUntilAllSeriesAreVisible(t, thanos.configOfTenant(t, "shop"))
		thanos.killStore()
	}
	retryUntilNoError(t, func() error { return queryOnce(t, lenient.configOfTenant(t, "shop"), "up").Err })

	var queries []rules.Query
	for service := range templateByService {
		queries = append(queries, rules.Query{PrometheusName: "main", PromQLTemplate: `sum(up{job="$service"})`, PlaceholderValues: map[string]string{"service": service}})
	}
	sampler := newSampler(t, strict.configOfTenant(t, "shop"))
	results := append(sampler.QueryInstant(t.Context(), samplesEnd, queries), sampler.QueryInstant(t.Context(), samplesEnd, queries[:1])...)
	for _, series := range newSampler(t, strict.configOfTenant(t, "shop")).QueryRange(t.Context(), samplesEnd.Add(-4*scrapeInterval), samplesEnd, scrapeInterval, queries) {
		results = append(results, series...)
	}
	for _, got := range results {
		if failed, ok := errors.AsType[*rules.QueryError](got.Err); !ok || failed.Reason != rules.QueryResultPartial || len(got.Samples) > 0 {
			t.Fatalf("got %+v, want a partial result", got)
		}
	}
}
