package prometheus_test

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/rules"
)

// readLast returns how long it takes, and an error if there is any.
func readLast(ctx context.Context, s *prometheus.Sampler, length time.Duration, queries []rules.Query) (_ time.Duration, err error) {
	began, to := time.Now(), time.Now().Truncate(time.Hour)
	for _, results := range s.QueryRange(ctx, to.Add(-length), to, 30*time.Minute, queries) {
		if results[0].Err != nil {
			err = results[0].Err
		}
	}
	return time.Since(began), err
}

func TestThePastIsReadAtThePaceOfTheServer(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		response, want time.Duration
		isArchive      bool
	}{
		"healthy: two at a time":           {response: time.Second, want: 3 * time.Second},
		"slow: then one, after a pause":    {response: 3 * time.Second, want: (3 + 4*6) * time.Second},
		"slower: the pauses are longer":    {response: 5 * time.Second, want: (5 + 4*10) * time.Second},
		"an archive: all at once, if slow": {response: 5 * time.Second, want: 5 * time.Second, isArchive: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSampler(t, prometheus.Config{URL: "http://fake", IsArchive: c.isArchive, TransportOverride: newFakeServerTransport(func(w http.ResponseWriter, r *http.Request) {
				<-time.After(c.response)
				answerWithServiceNumbers(w, r)
			})})
			if took, err := readLast(t.Context(), s, 48*time.Hour, newDistinctQueries(6)); took != c.want || err != nil {
				t.Errorf("%s: took %v, want %v: %v", name, took, c.want, err)
			}
		})
	}
}

func refuseWith(status int, retryAfter string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", retryAfter)
		w.WriteHeader(status)
	}
}

func TestThePresentNeverWaitsForThePast(t *testing.T) {
	t.Parallel()
	for name, past := range map[string]http.HandlerFunc{"hangs": hangingHandler, "is refused": refuseWith(429, "30"), "wants the whole rate": answerWithServiceNumbers} {
		synctest.Test(t, func(t *testing.T) {
			s := newSampler(t, prometheus.Config{URL: "http://fake", MaxQueriesPerSecond: 10, TransportOverride: newFakeServerTransport(spoilQueriesAbout("nns", past))})
			ctx, cancel := context.WithCancel(t.Context())
			var reading sync.WaitGroup
			reading.Go(func() { _, _ = readLast(ctx, s, 48*time.Hour, newServiceQueries(3, 200, "nn")) })
			for range 5 {
				<-time.After(7 * time.Second)
				if took, err := readLast(ctx, s, time.Hour, newServiceQueries(3, 2, "")); took > 0 || err != nil {
					t.Errorf("the past %s: the last hour took %v: %v", name, took, err)
				}
			}
			cancel()
			reading.Wait()
		})
	}
}

func TestThePastYieldsButDoesNotStarve(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSampler(t, prometheus.Config{URL: "http://fake", MaxQueriesPerSecond: 10, TransportOverride: newFakeServerTransport(answerWithServiceNumbers)})
		var evaluating sync.WaitGroup
		evaluating.Go(func() { s.QueryInstant(t.Context(), time.Now(), newDistinctQueries(300)) })
		synctest.Wait()
		if took, err := readLast(t.Context(), s, 48*time.Hour, newDistinctQueries(10)); took < 7*time.Second || took > 15*time.Second || err != nil {
			t.Errorf("took %v: %v", took, err)
		}
		evaluating.Wait()
	})
}

func TestRetryAfterIsObeyedUpToAMinute(t *testing.T) {
	t.Parallel()
	for header, want := range map[string]time.Duration{
		"7": 7 * time.Second, "Sat, 01 Jan 2000 00:00:20 GMT": 20 * time.Second, "99999999999999999999": time.Minute, "-1": 0, "soon": 0,
	} {
		for _, status := range []int{429, 503} {
			synctest.Test(t, func(t *testing.T) {
				s, server := newSamplerOfFakeServer(t, refuseWith(status, header))
				queryUpMetric(t, s)
				server.setHandler(answerWithServiceNumbers)
				hurried, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				if took, err := readLast(hurried, s, time.Hour, newDistinctQueries(1)); took > 0 || (err != nil) != (want > 0) {
					t.Errorf("%d, %s: a query with a deadline took %v: %v", status, header, took, err)
				}
				if took, err := readLast(t.Context(), s, time.Hour, newDistinctQueries(1)); took != want || err != nil {
					t.Errorf("%d, %s: took %v: %v", status, header, took, err)
				}
			})
		}
	}
}

func TestBatchesOfSmallAndLargeServicesFitAfterOneTick(t *testing.T) {
	t.Parallel()
	seriesOf := func(service int) int {
		if service%100 < 3 {
			return 400
		}
		return 10
	}
	for _, cfg := range []prometheus.Config{{MaxSeriesPerResponse: 1000, MaxResponseBytes: 1 << 30}, {MaxSeriesPerResponse: 1e6, MaxResponseBytes: 80_000}} {
		synctest.Test(t, func(t *testing.T) {
			var asked atomic.Int64
			server := newFakeServerTransport(func(w http.ResponseWriter, r *http.Request) {
				var series []string
				for _, name := range serviceNamePattern.FindAllStringSubmatch(r.FormValue("query"), -1) {
					asked.Add(1)
					service, _ := strconv.Atoi(name[1])
					for pod := range seriesOf(service) {
						series = append(series, fmt.Sprintf(`{"metric":{"job":%q,"pod":"%d"},"value":[1,"1"]}`, name[0], pod))
					}
				}
				newSuccessHandler("vector", "["+strings.Join(series, ",")+"]", "")(w, r)
			})
			cfg.URL, cfg.TransportOverride = "http://fake", server
			s, queries := newSampler(t, cfg), newServiceQueries(300, 1, "")
			for tick := range 3 {
				got := runTick(t, s, server, queries, 0)
				for i, r := range got.results {
					if len(r.Samples) != seriesOf(i) {
						t.Fatalf("service %d has %d series: %v", i, len(r.Samples), r.Err)
					}
				}
				if count := asked.Swap(0); tick > 0 && (count != 300 || got.requestCount > 20) {
					t.Errorf("tick %d: %d requests named %d services", tick, got.requestCount, count)
				}
				<-time.After(time.Duration(tick) * time.Hour)
			}
		})
	}
}
