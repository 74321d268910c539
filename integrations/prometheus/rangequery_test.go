package prometheus_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/rules"
)

// formatSamples returns the samples as sorted text.
func formatSamples(samples []rules.Sample) string {
	var lines []string
	for _, s := range samples {
		var b strings.Builder
		for _, name := range slices.Sorted(maps.Keys(s.Labels)) {
			fmt.Fprintf(&b, "%s=%q ", name, s.Labels[name])
		}
		lines = append(lines, fmt.Sprint(b.String(), s.Value))
	}
	slices.Sort(lines)
	return strings.Join(lines, "; ")
}

// fakeRampServer returns the Unix time as value. Every tenth second has no sample.
type fakeRampServer struct {
	mu                            sync.Mutex
	requestPointCounts            []int // of all requests so far
	maxPointsWithoutTooLargeError int
	maxPointsWithoutTimeout       int
	roundsTimestamps              bool
	failureHandler                http.HandlerFunc  // for ranges that contain a failing timestamp
	isFailingTimestamp            func(at int) bool // may be nil
}

func (s *fakeRampServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if text := r.PostFormValue("time"); text != "" {
		at, _ := strconv.Atoi(text)
		s.newCountedInstantQueryHandler(at)(w, r)
		return
	}
	from, _ := strconv.ParseFloat(r.PostFormValue("start"), 64)
	to, _ := strconv.ParseFloat(r.PostFormValue("end"), 64)
	step, _ := strconv.ParseFloat(r.PostFormValue("step"), 64)
	count := int((to-from)/step+0.5) + 1
	s.mu.Lock()
	s.requestPointCounts = append(s.requestPointCounts, count)
	s.mu.Unlock()
	if s.maxPointsWithoutTooLargeError > 0 && count > s.maxPointsWithoutTooLargeError {
		hugeBodyHandler(w, r)
		return
	}
	if s.maxPointsWithoutTimeout > 0 && count > s.maxPointsWithoutTimeout {
		<-r.Context().Done()
		return
	}
	s.newRangeQueryHandler(int(from), int(step), count)(w, r)
}

func (s *fakeRampServer) newRangeQueryHandler(from, step, count int) http.HandlerFunc {
	var points []string
	for i := range count {
		at := from + i*step
		if s.isFailingTimestamp != nil && s.isFailingTimestamp(at) {
			return s.failureHandler
		}
		if s.roundsTimestamps {
			points = append(points, fmt.Sprintf(`[%d.5,"0"]`, at))
		} else if at%10 != 0 {
			points = append(points, fmt.Sprintf(`[%d,"%d"]`, at, at))
		}
	}
	return newSuccessHandler("matrix", `[{"metric":{"a":"b"},"values":[`+strings.Join(points, ",")+`]}]`, "")
}

func (s *fakeRampServer) newCountedInstantQueryHandler(at int) http.HandlerFunc {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requestPointCounts = append(s.requestPointCounts, 1)
	if at%10 == 0 {
		return newSuccessHandler("vector", "[]", "")
	}
	return newSuccessHandler("vector", fmt.Sprintf(`[{"metric":{"a":"b"},"value":[%d,"%d"]}]`, at, at), "")
}

// queryAndAssertRampValues queries a range of count seconds and checks all values.
func queryAndAssertRampValues(t *testing.T, s *prometheus.Sampler, count int) {
	t.Helper()
	from := time.Unix(1_000_001, 0)
	results := s.QueryRange(t.Context(), from, from.Add(time.Duration(count-1)*time.Second), time.Second, []rules.Query{newQuery("a"), newQuery("a")})
	for q, result := range results {
		if len(result) != count {
			t.Fatalf("query %d: got %d results, want %d", q, len(result), count)
		}
		for i, got := range result {
			at, want := from.Add(time.Duration(i)*time.Second).Unix(), ""
			if at%10 != 0 {
				want = fmt.Sprintf(`a="b" %v`, float64(at))
			}
			if got.Err != nil || formatSamples(got.Samples) != want {
				t.Fatalf("at %d: got %+v, want %q", at, got, want)
			}
		}
	}
}

func TestLongRangeIsSplit(t *testing.T) {
	server := &fakeRampServer{}
	queryAndAssertRampValues(t, newFakeServerTransport(server.ServeHTTP).newSampler(t), 25_001)
	if !slices.Equal(server.requestPointCounts, []int{10_000, 10_000, 5_001}) {
		t.Fatalf("got requests with %v points", server.requestPointCounts)
	}
}

func TestRangeWithTooLargeResponseIsHalved(t *testing.T) {
	server := &fakeRampServer{maxPointsWithoutTooLargeError: 30}
	queryAndAssertRampValues(t, newFakeServerTransport(server.ServeHTTP).newSampler(t), 100)
	if !slices.Equal(server.requestPointCounts, []int{100, 50, 25, 25, 25, 25}) {
		t.Fatalf("got requests with %v points", server.requestPointCounts)
	}
}

func TestOutageDuringRangeQuery(t *testing.T) {
	server := &fakeRampServer{}
	requests := 0
	s := newFakeServerTransport(func(w http.ResponseWriter, r *http.Request) {
		if requests++; requests == 2 {
			newAPIErrorHandler(500, "internal", "gone")(w, r)
			return
		}
		server.ServeHTTP(w, r)
	}).newSampler(t)
	from := time.Unix(1_000_000, 0)
	got := s.QueryRange(t.Context(), from, from.Add(25_000*time.Second), time.Second, []rules.Query{newQuery("a")})[0]
	for i, got := range got {
		if i >= 10_000 {
			assertFailure(t, got, rules.QueryServerError, "gone")
		} else if got.Err != nil {
			t.Fatalf("result %d from before the outage: %v", i, got.Err)
		}
	}
	if requests != 2 {
		t.Fatalf("got %d requests, want none after the outage", requests)
	}
}

func TestEmptyRange(t *testing.T) {
	server := newFakeServerTransport(newSuccessHandler("matrix", "[]", ""))
	now := time.Now()
	got := server.newSampler(t).QueryRange(t.Context(), now, now.Add(-time.Second), time.Second, []rules.Query{newQuery("a")})
	if len(got) != 1 || len(got[0]) != 0 || server.requestCount.Load() != 0 {
		t.Fatalf("got %v after %d requests, want an empty result without a request", got, server.requestCount.Load())
	}
}

func TestInstantQueriesReplaceRoundedRange(t *testing.T) {
	server := &fakeRampServer{roundsTimestamps: true}
	queryAndAssertRampValues(t, newFakeServerTransport(server.ServeHTTP).newSampler(t), 100)
	if !slices.Equal(server.requestPointCounts, slices.Concat([]int{100}, slices.Repeat([]int{1}, 100))) {
		t.Fatalf("got requests with %v points", server.requestPointCounts)
	}
}

func TestRangeWithTooManySeries(t *testing.T) {
	var b strings.Builder
	for i := range 11 {
		fmt.Fprintf(&b, `,{"metric":{"i":"%d"},"values":[]}`, i)
	}
	s := newSamplerForHandler(t, newSuccessHandler("matrix", "["+b.String()[1:]+"]", ""))
	got := s.QueryRange(t.Context(), time.Unix(0, 0), time.Unix(0, 0), time.Second, []rules.Query{newQuery("a")})
	assertFailure(t, got[0][0], rules.QueryResultTooLarge, "11 series")
}

func TestRangeWithNativeHistogram(t *testing.T) {
	s := newFakeServerTransport(newSuccessHandler("matrix", `[{"metric":{},"histograms":[[1,{"count":"1","sum":"1","buckets":[]}]]}]`, "")).newSampler(t)
	got := s.QueryRange(t.Context(), time.Unix(1, 0), time.Unix(1, 0), time.Second, []rules.Query{newQuery("a")})
	assertFailure(t, got[0][0], rules.QueryResultWrongType, "native histogram")
}

func TestOnlyVictoriaMetricsGetsItsParameters(t *testing.T) {
	const plain, uncached = "x a ", "x a 11"
	for name, c := range map[string]struct {
		hostname, field string
		want            []string
	}{
		"Prometheus":               {want: []string{plain, plain}},
		"VictoriaMetrics":          {hostname: "vm", want: []string{plain, uncached, uncached}},
		"a cluster behind a proxy": {field: `"isPartial":false,`, want: []string{plain, uncached, uncached}},
	} {
		var got []string
		server := newFakeServerTransport(func(w http.ResponseWriter, r *http.Request) {
			got = append(got, r.FormValue("extra_label")+" "+r.FormValue("query")+" "+r.FormValue("nocache")+r.FormValue("deny_partial_response"))
			w.Header().Set("X-Server-Hostname", c.hostname)
			newFixedReplyHandler(200, `{"status":"success",`+c.field+`"data":{"resultType":"matrix","result":[]}}`)(w, r)
		})
		s := newSampler(t, prometheus.Config{URL: "http://fake?extra_label=x", TransportOverride: server})
		for range 2 {
			s.QueryRange(t.Context(), time.Unix(0, 0), time.Unix(9, 0), time.Second, []rules.Query{newQuery("a")})
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
