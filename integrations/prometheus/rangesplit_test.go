package prometheus_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/rules"
)

const testRangeStartUnixSeconds = 1_000_001

// findFailedTimestampIndexes queries count seconds and returns the indexes of the failed ones.
func findFailedTimestampIndexes(t *testing.T, server *fakeRampServer, count int, want rules.QueryErrorReason) (failed []int) {
	t.Helper()
	s := newSampler(t, prometheus.Config{URL: "http://fake", TransportOverride: newFakeServerTransport(server.ServeHTTP), MaxResponseBytes: 1 << 18})
	from := time.Unix(testRangeStartUnixSeconds, 0)
	results := s.QueryRange(t.Context(), from, from.Add(time.Duration(count-1)*time.Second), time.Second, []rules.Query{newQuery("a")})[0]
	for i, got := range results {
		if got.Err != nil {
			assertFailure(t, got, want, "")
			failed = append(failed, i)
		} else if (len(got.Samples) == 0) != ((testRangeStartUnixSeconds+i)%10 == 0) {
			t.Fatalf("result %d: got samples %v", i, got.Samples)
		}
	}
	return failed
}

func TestOnlyFailingTimestampsHaveErrors(t *testing.T) {
	for name, fault := range map[string]struct {
		handler http.HandlerFunc
		want    rules.QueryErrorReason
	}{
		"a many-to-many match": {newAPIErrorHandler(422, "execution", "found duplicate series"), rules.QueryInvalid},
		"a warning":            {newSuccessHandler("matrix", "[]", `,"warnings":["store 3 is down"]`), rules.QueryResultPartial},
		"a native histogram":   {newSuccessHandler("matrix", `[{"metric":{},"histograms":[[1,{"count":"1","sum":"1","buckets":[]}]]}]`, ""), rules.QueryResultWrongType},
		"too many series":      {newFixedReplyHandler(413, ""), rules.QueryResultTooLarge},
		"too many bytes":       {newFixedReplyHandler(200, strings.Repeat("x", 1<<19)), rules.QueryResultTooLarge},
	} {
		for _, failing := range [][]int{{0}, {7}, {499}, {249, 250}, {0, 499}, {3, 100, 101, 102, 400}} {
			t.Run(name, func(t *testing.T) {
				server := &fakeRampServer{failureHandler: fault.handler, isFailingTimestamp: func(at int) bool { return slices.Contains(failing, at-testRangeStartUnixSeconds) }}
				if failed := findFailedTimestampIndexes(t, server, 500, fault.want); !slices.Equal(failed, failing) {
					t.Fatalf("got errors for %v, want %v", failed, failing)
				}
				if maxRequests := 4 + 18*len(failing); len(server.requestPointCounts) > maxRequests {
					t.Fatalf("got %d requests, want at most %d", len(server.requestPointCounts), maxRequests)
				}
			})
		}
	}
}

func TestInvalidQueryIsNotSplit(t *testing.T) {
	server := &fakeRampServer{failureHandler: newAPIErrorHandler(400, "bad_data", "parse error"), isFailingTimestamp: func(int) bool { return true }}
	if failed := findFailedTimestampIndexes(t, server, 500, rules.QueryInvalid); len(failed) != 500 {
		t.Fatalf("got %d errors, want 500", len(failed))
	}
	if !slices.Equal(server.requestPointCounts, []int{500, 1, 1, 1, 1}) { // one tests the age of the server
		t.Fatalf("got requests with %v points", server.requestPointCounts)
	}
}

func TestSearchForFailingTimestampsIsLimited(t *testing.T) {
	isBad := func(at int) bool { return (at-testRangeStartUnixSeconds)%2 == 1 }
	server := &fakeRampServer{failureHandler: newAPIErrorHandler(422, "execution", "found duplicate series"), isFailingTimestamp: isBad}
	failed := findFailedTimestampIndexes(t, server, 5001, rules.QueryInvalid)
	if len(failed) < 4900 || failed[0] != 1 || failed[1] != 3 {
		t.Fatalf("got %d errors, the first ones for %v", len(failed), failed[:2])
	}
	if len(server.requestPointCounts) > 110 {
		t.Fatalf("got %d requests, want at most 110", len(server.requestPointCounts))
	}
}

func TestSlowRangeIsHalved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &fakeRampServer{maxPointsWithoutTimeout: 30}
		queryAndAssertRampValues(t, newFakeServerTransport(server.ServeHTTP).newSampler(t), 100)
		if !slices.Equal(server.requestPointCounts, []int{100, 50, 25, 25, 25, 25}) {
			t.Fatalf("got requests with %v points", server.requestPointCounts)
		}
	})
}

func TestHangingServerGetsFewRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newFakeServerTransport(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		from := time.Unix(testRangeStartUnixSeconds, 0)
		results := server.newSampler(t).QueryRange(t.Context(), from, from.Add(499*time.Second), time.Second, []rules.Query{newQuery("a")})[0]
		for _, got := range results {
			assertFailure(t, got, rules.QueryServerUnreachable, "after 6 failures in a row")
		}
		if got := server.requestCount.Load(); got != 6 {
			t.Fatalf("got %d requests, want five and a probe", got)
		}
	})
}
