package prometheus_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/rules"
)

// fakeServerTransport is an http.RoundTripper, for tests with a fake clock.
type fakeServerTransport struct {
	handler      atomic.Pointer[http.HandlerFunc]
	requestCount atomic.Int64
}

func newFakeServerTransport(h http.HandlerFunc) *fakeServerTransport {
	f := &fakeServerTransport{}
	f.handler.Store(&h)
	return f
}

func (f *fakeServerTransport) setHandler(h http.HandlerFunc) { f.handler.Store(&h) }

func (f *fakeServerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	f.requestCount.Add(1)
	w := httptest.NewRecorder()
	(*f.handler.Load())(w, r)
	if r.Context().Err() != nil {
		return nil, r.Context().Err()
	}
	return w.Result(), nil
}

func (f *fakeServerTransport) newSampler(t *testing.T) *prometheus.Sampler {
	t.Helper()
	return newSampler(t, prometheus.Config{URL: "http://fake", TransportOverride: f, QueryTimeout: time.Second})
}

func queryUpMetric(t *testing.T, s *prometheus.Sampler) rules.QueryResult {
	t.Helper()
	return s.QueryInstant(t.Context(), time.Now(), []rules.Query{newQuery("up")})[0]
}

// tripCircuitBreaker sends five queries and a probe that fail.
func tripCircuitBreaker(t *testing.T, s *prometheus.Sampler) {
	t.Helper()
	for range 5 {
		assertFailure(t, queryUpMetric(t, s), rules.QueryServerError, "")
	}
	assertFailure(t, queryUpMetric(t, s), rules.QueryServerUnreachable, "after 6 failures in a row")
}

func TestBreakerPausesQueriesUntilServerIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newFakeServerTransport(newAPIErrorHandler(500, "internal", "down"))
		s := server.newSampler(t)
		tripCircuitBreaker(t, s)
		before := server.requestCount.Load()
		assertFailure(t, queryUpMetric(t, s), rules.QueryServerUnreachable, "the server returned status 500 Internal Server Error: internal: down; queries are paused until")
		if server.requestCount.Load() != before {
			t.Fatal("a query was sent during the pause")
		}
		<-time.After(time.Minute)
		assertFailure(t, queryUpMetric(t, s), rules.QueryServerUnreachable, "7 failures in a row")
		if got := server.requestCount.Load() - before; got != 1 {
			t.Fatalf("got %d requests after the pause, want one probe", got)
		}
		server.setHandler(newSuccessHandler("vector", singleSeriesResultListJSON, ""))
		assertFailure(t, queryUpMetric(t, s), rules.QueryServerUnreachable, "paused")
		<-time.After(time.Minute)
		if got := queryUpMetric(t, s); got.Err != nil {
			t.Fatalf("query after the server is back: %v", got.Err)
		}
		server.setHandler(newAPIErrorHandler(500, "internal", "down"))
		tripCircuitBreaker(t, s) // the failures are counted from 0 again
	})
}

func TestOneProbeAllowsAllQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newFakeServerTransport(newAPIErrorHandler(500, "internal", "down"))
		s := server.newSampler(t)
		tripCircuitBreaker(t, s)
		<-time.After(time.Minute)
		server.setHandler(func(w http.ResponseWriter, r *http.Request) {
			<-time.After(100 * time.Millisecond)
			newSuccessHandler("vector", singleSeriesResultListJSON, "")(w, r)
		})
		before := server.requestCount.Load()
		for i, got := range s.QueryInstant(t.Context(), time.Now(), newDistinctQueries(30)) {
			if got.Err != nil {
				t.Fatalf("query %d: %v", i, got.Err)
			}
		}
		if got := server.requestCount.Load() - before; got != 31 {
			t.Fatalf("got %d requests, want 30 and one probe", got)
		}
	})
}

func TestBreakerPausesGrowTo30Seconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newFakeServerTransport(newAPIErrorHandler(500, "internal", "down"))
		s := server.newSampler(t)
		tripCircuitBreaker(t, s)
		before := server.requestCount.Load()
		for range 3600 {
			<-time.After(time.Second)
			queryUpMetric(t, s)
		}
		if probes := server.requestCount.Load() - before; probes < 70 || probes > 200 {
			t.Fatalf("got %d probes in an hour, want about 120", probes)
		}
		server.setHandler(newSuccessHandler("vector", singleSeriesResultListJSON, ""))
		<-time.After(time.Minute)
		queryUpMetric(t, s)
		server.setHandler(newAPIErrorHandler(500, "internal", "down"))
		tripCircuitBreaker(t, s)
		server.setHandler(newSuccessHandler("vector", singleSeriesResultListJSON, ""))
		<-time.After(2 * time.Second) // the first pause is short again
		if got := queryUpMetric(t, s); got.Err != nil {
			t.Fatalf("query after the first short pause: %v", got.Err)
		}
	})
}

func TestInvalidQueryDoesNotTripBreaker(t *testing.T) {
	for name, broken := range map[string]http.HandlerFunc{
		"an invalid query":           newAPIErrorHandler(400, "bad_data", "wrong"),
		"a query with a warning":     newSuccessHandler("vector", singleSeriesResultListJSON, `,"warnings":["partial"]`),
		"a query with too much data": newFixedReplyHandler(413, ""),
	} {
		t.Run(name, func(t *testing.T) {
			server := newFakeServerTransport(func(w http.ResponseWriter, r *http.Request) {
				if strings.Contains(r.PostFormValue("query"), "bad") {
					broken(w, r)
					return
				}
				newSuccessHandler("vector", singleSeriesResultListJSON, "")(w, r)
			})
			s := server.newSampler(t)
			for range 20 {
				if got := s.QueryInstant(t.Context(), time.Now(), []rules.Query{newQuery("bad")})[0]; got.Err == nil {
					t.Fatal("the invalid query has a result")
				}
			}
			if got := queryUpMetric(t, s); got.Err != nil {
				t.Fatalf("valid query after 20 invalid ones: %v", got.Err)
			}
		})
	}
}

func TestSlowQueriesDoNotPauseOthers(t *testing.T) {
	for name, slow := range map[string]http.HandlerFunc{
		"the server's own timeout": newAPIErrorHandler(503, "timeout", "query timed out in expression evaluation"),
		"a server error":           newAPIErrorHandler(500, "internal", "too much for one query"),
		"no response":              func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newFakeServerTransport(func(w http.ResponseWriter, r *http.Request) {
					if strings.Contains(r.PostFormValue("query"), "slow") {
						slow(w, r)
						return
					}
					newSuccessHandler("vector", singleSeriesResultListJSON, "")(w, r)
				})
				s := server.newSampler(t)
				for range 20 {
					if got := s.QueryInstant(t.Context(), time.Now(), []rules.Query{newQuery("slow")})[0]; got.Err == nil {
						t.Fatal("the slow query has a result")
					}
				}
				if got := queryUpMetric(t, s); got.Err != nil {
					t.Fatalf("fast query after 20 slow ones: %v", got.Err)
				}
				if got := server.requestCount.Load(); got != 25 {
					t.Fatalf("got %d requests, want 21 and a probe after every fifth failure", got)
				}
			})
		})
	}
}

func TestCanceledQueriesDoNotTripBreaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newFakeServerTransport(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		s := server.newSampler(t)
		for range 10 {
			ctx, cancel := newContextCancelledAfter(t, 10*time.Millisecond)
			assertFailure(t, s.QueryInstant(ctx, time.Now(), []rules.Query{newQuery("up")})[0], rules.QueryTimedOut, "stopped")
			cancel()
		}
		server.setHandler(newSuccessHandler("vector", singleSeriesResultListJSON, ""))
		if got := queryUpMetric(t, s); got.Err != nil {
			t.Fatalf("query after ten canceled ones: %v", got.Err)
		}
	})
}

func TestBreakerWithRealConnections(t *testing.T) {
	var healthy atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = r.ParseForm() // reads the body, so that the connection can be reused
		if !healthy.Load() {
			panic(http.ErrAbortHandler)
		}
		newSuccessHandler("vector", singleSeriesResultListJSON, "")(w, r)
	}))
	t.Cleanup(server.Close)
	s := newSampler(t, prometheus.Config{URL: server.URL})
	for range 5 {
		assertFailure(t, queryUpMetric(t, s), rules.QueryServerUnreachable, "")
	}
	assertFailure(t, queryUpMetric(t, s), rules.QueryServerUnreachable, "paused")
	healthy.Store(true)
	waitForValue(t, s, "up", 7)
}
