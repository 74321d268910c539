package prometheus_test

import (
	"encoding/json"
	"errors"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/rules"
)

func newFixedReplyHandler(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

// newSuccessHandler returns the result. It replaces the timestamp 1 by the one of the query.
func newSuccessHandler(kind, result, rest string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		result := result
		if at := r.FormValue("time"); at != "" {
			result = strings.ReplaceAll(result, "[1,", "["+at+",")
		}
		newFixedReplyHandler(http.StatusOK, `{"status":"success","data":{"resultType":"`+kind+`","result":`+result+`}`+rest+`}`)(w, r)
	}
}

func newAPIErrorHandler(status int, kind, text string) http.HandlerFunc {
	body, _ := json.Marshal(map[string]string{"status": "error", "errorType": kind, "error": text})
	return newFixedReplyHandler(status, string(body))
}

const singleSeriesResultListJSON = `[{"metric":{"version":"1"},"value":[1,"7"]}]`

func newClockOffsetHandler(offset time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Date", time.Now().Add(offset).UTC().Format(http.TimeFormat))
		newSuccessHandler("vector", singleSeriesResultListJSON, "")(w, r)
	}
}

func hangingHandler(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // so that the server notices when the client disconnects
	<-r.Context().Done()
}

func truncatedBodyHandler(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Length", "1000")
	_, _ = io.WriteString(w, `{"status":"success",`)
	panic(http.ErrAbortHandler)
}

func hugeBodyHandler(w http.ResponseWriter, r *http.Request) {
	newSuccessHandler("vector", `[{"metric":{"a":"`+strings.Repeat("x", 33<<20)+`"},"value":[1,"7"]}]`, "")(w, r)
}

func endlessBodyHandler(w http.ResponseWriter, _ *http.Request) {
	_, _ = io.WriteString(w, `{"status":"success","data":"`)
	for chunk := strings.Repeat("x", 1<<16); ; {
		if _, err := io.WriteString(w, chunk); err != nil {
			return
		}
	}
}

func newSeriesResultListJSON(n int) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(`,{"metric":{"i":"` + strconv.Itoa(i) + `"},"value":[1,"1"]}`)
	}
	return "[" + b.String()[1:] + "]"
}

var serverFaultCases = map[string]struct {
	handler http.HandlerFunc
	want    rules.QueryErrorReason
	text    string
}{
	"an internal error":                  {newAPIErrorHandler(500, "internal", "the disk is on fire"), rules.QueryServerError, "the disk is on fire"},
	"an overloaded server":               {newFixedReplyHandler(503, "Service Unavailable"), rules.QueryServerError, "503"},
	"a gateway without a server":         {newFixedReplyHandler(502, "<html>Bad Gateway</html>"), rules.QueryServerError, "502"},
	"too many requests":                  {newFixedReplyHandler(429, "slow down"), rules.QueryThrottled, "429"},
	"the server's own timeout":           {newAPIErrorHandler(503, "timeout", "query timed out in expression evaluation"), rules.QueryTimedOut, "query timed out"},
	"a query cancelled at the server":    {newAPIErrorHandler(499, "canceled", "query was canceled"), rules.QueryTimedOut, "canceled"},
	"a server that hangs":                {hangingHandler, rules.QueryTimedOut, "no response within 300ms"},
	"bad data":                           {newAPIErrorHandler(400, "bad_data", "parse error: unexpected end"), rules.QueryInvalid, "parse error"},
	"an error during execution":          {newAPIErrorHandler(422, "execution", "found duplicate series"), rules.QueryInvalid, "found duplicate series"},
	"a bad request at a proxy":           {newFixedReplyHandler(400, "<html>Bad Request</html>"), rules.QueryServerUnreachable, "400"},
	"wrong credentials":                  {newFixedReplyHandler(401, "Unauthorized"), rules.QueryServerUnreachable, "401"},
	"forbidden":                          {newFixedReplyHandler(403, "no"), rules.QueryServerUnreachable, "403"},
	"a wrong path":                       {newFixedReplyHandler(404, "404 page not found"), rules.QueryServerUnreachable, "404"},
	"a redirect to a login page":         {http.RedirectHandler("/login", http.StatusFound).ServeHTTP, rules.QueryServerUnreachable, "302"},
	"a server that rejects POST and GET": {newFixedReplyHandler(405, "no"), rules.QueryServerUnreachable, "405"},
	"binary data":                        {newFixedReplyHandler(200, "\x00\x01garbage"), rules.QueryServerUnreachable, "not a response from Prometheus"},
	"an HTML page":                       {newFixedReplyHandler(200, "<!DOCTYPE html><title>Welcome</title>"), rules.QueryServerUnreachable, "not a response from Prometheus"},
	"an empty body":                      {newFixedReplyHandler(200, ""), rules.QueryServerUnreachable, "not a response from Prometheus"},
	"unexpected JSON":                    {newFixedReplyHandler(200, `{"ok":true}`), rules.QueryServerUnreachable, "not a response from Prometheus"},
	"no data":                            {newFixedReplyHandler(200, `{"status":"success"}`), rules.QueryResultWrongType, "nothing"},
	"too many samples":                   {newAPIErrorHandler(422, "execution", "query processing would load too many samples into memory"), rules.QueryResultTooLarge, "samples"},
	"Mimir's limit of chunk bytes":       {newAPIErrorHandler(422, "execution", "(err-mimir-max-chunks-bytes-per-query)"), rules.QueryResultTooLarge, "chunks"},
	"Mimir's limit of memory":            {newAPIErrorHandler(422, "execution", "(err-mimir-max-estimated-memory-consumption-per-query)"), rules.QueryResultTooLarge, "memory"},
	"Mimir's limit of a range":           {newAPIErrorHandler(400, "bad_data", "(err-mimir-max-total-query-length)"), rules.QueryResultTooLarge, "length"},
	"VictoriaMetrics' memory":            {newAPIErrorHandler(422, "422", "not enough memory for processing 900 data points"), rules.QueryResultTooLarge, "memory"},
	"VictoriaMetrics' limit of series":   {newAPIErrorHandler(422, "422", "more than -search.maxResponseSeries=5 time series"), rules.QueryResultTooLarge, "series"},
	"Cortex's limit of series":           {newAPIErrorHandler(422, "execution", "The query hit the max number of series limit (limit: 5)"), rules.QueryResultTooLarge, "series"},
	"Cortex's limit of bytes":            {newAPIErrorHandler(422, "execution", "the query hit the aggregated data size limit (limit: 5 bytes)"), rules.QueryResultTooLarge, "bytes"},
	"Cortex's limit of a range":          {newAPIErrorHandler(400, "bad_data", "the query time range exceeds the limit (query length: 168h, limit: 24h)"), rules.QueryResultTooLarge, "range"},
	"Thanos' limit as an error":          {newAPIErrorHandler(422, "execution", "exceeded bytes limit while fetching chunks: limit 9 violated (got 12)"), rules.QueryResultTooLarge, "bytes"},
	"Thanos' limit as a warning":         {newSuccessHandler("vector", singleSeriesResultListJSON, `,"warnings":["failed to send samples: limit 1 violated (got 120)"]`), rules.QueryResultTooLarge, "samples"},
	"truncated JSON":                     {newFixedReplyHandler(200, `{"status":"success","data":{"resultType":"vector","result":[{"metr`), rules.QueryServerUnreachable, "not a response from Prometheus"},
	"a truncated body":                   {truncatedBodyHandler, rules.QueryServerUnreachable, "EOF"},
	"an error with status 200":           {newAPIErrorHandler(200, "internal", "but"), rules.QueryServerUnreachable, ""},
	"partial data":                       {newSuccessHandler("vector", singleSeriesResultListJSON, `,"warnings":["PromQL info: metric might not be a counter","store 3 is down"]`), rules.QueryResultPartial, "incomplete: store 3 is down"},
	"a matrix":                           {newSuccessHandler("matrix", `[{"metric":{},"values":[[1,"2"]]}]`, ""), rules.QueryResultWrongType, "matrix"},
	"a string":                           {newSuccessHandler("string", `[1,"a"]`, ""), rules.QueryResultWrongType, "string"},
	"a native histogram":                 {newSuccessHandler("vector", `[{"metric":{},"histogram":[1,{"count":"1","sum":"1","buckets":[]}]}]`, ""), rules.QueryResultWrongType, "histogram_count"},
	"a body of 33 MiB":                   {hugeBodyHandler, rules.QueryResultTooLarge, "the limit is 32MiB"},
	"an endless body":                    {endlessBodyHandler, rules.QueryResultTooLarge, "the limit is 32MiB"},
	"413 from the server":                {newFixedReplyHandler(413, ""), rules.QueryResultTooLarge, "413"},
	"too many series":                    {newSuccessHandler("vector", newSeriesResultListJSON(11), ""), rules.QueryResultTooLarge, "has 11 series, but the limit is 10"},
	"a clock two hours behind":           {newClockOffsetHandler(-2 * time.Hour), rules.QueryServerClockSkewed, "clock is 2h behind"},
	"a clock ten seconds ahead":          {newClockOffsetHandler(10 * time.Second), rules.QueryServerClockSkewed, "s ahead of"},
}

func newSamplerForHandler(t *testing.T, handler http.HandlerFunc) *prometheus.Sampler {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return newSampler(t, prometheus.Config{URL: server.URL, QueryTimeout: 3 * time.Minute, MaxSeriesPerResponse: 10})
}

func TestErrorReasons(t *testing.T) {
	for name, fault := range serverFaultCases {
		t.Run(name, func(t *testing.T) {
			s := newSamplerForHandler(t, fault.handler)
			if strings.Contains(name, "hangs") {
				s = newSamplerWithShortTimeout(t, fault.handler)
			}
			now := time.Now()
			instant := s.QueryInstant(t.Context(), now, []rules.Query{newQuery("up")})[0]
			assertFailure(t, instant, fault.want, fault.text)
			if fault.want == rules.QueryResultWrongType || strings.Contains(fault.text, "11 series") {
				return // a range query expects a matrix
			}
			for _, result := range s.QueryRange(t.Context(), now.Add(-2*time.Second), now, time.Second, []rules.Query{newQuery("up")})[0] {
				assertFailure(t, result, fault.want, "")
			}
		})
	}
}

func newSamplerWithShortTimeout(t *testing.T, handler http.HandlerFunc) *prometheus.Sampler {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return newSampler(t, prometheus.Config{URL: server.URL, QueryTimeout: 300 * time.Millisecond})
}

func assertFailure(t *testing.T, got rules.QueryResult, want rules.QueryErrorReason, text string) {
	t.Helper()
	var failed *rules.QueryError
	if !errors.As(got.Err, &failed) || failed.Reason != want || !strings.Contains(failed.Error(), text) {
		t.Fatalf("got %v, %v, want %s with %q", got.Err, got.Samples, want, text)
	}
	if got.Samples != nil {
		t.Fatalf("got an error and samples %v", got.Samples)
	}
	verdict := rules.VerdictBlind
	if want == rules.QueryPlaceholderUnbound {
		verdict = rules.VerdictNoData
	}
	if got := rules.VerdictForError(got.Err); got != verdict {
		t.Fatalf("%s: got verdict %v, want %v", want, got, verdict)
	}
}

func TestUnusualResultsAreNoErrors(t *testing.T) {
	for name, test := range map[string]struct {
		handler http.HandlerFunc
		want    []float64
	}{
		"NaN":                          {newSuccessHandler("vector", `[{"metric":{},"value":[1,"NaN"]}]`, ""), []float64{math.NaN()}},
		"infinity":                     {newSuccessHandler("vector", `[{"metric":{},"value":[1,"-Inf"]}]`, ""), []float64{math.Inf(-1)}},
		"no series":                    {newSuccessHandler("vector", `[]`, ""), nil},
		"a scalar":                     {newSuccessHandler("scalar", `[1,"2.5"]`, ""), []float64{2.5}},
		"an info":                      {newSuccessHandler("vector", singleSeriesResultListJSON, `,"infos":["metric might not be a counter"]`), []float64{7}},
		"a clock within 5 seconds":     {newClockOffsetHandler(-4 * time.Second), []float64{7}},
		"the maximum number of series": {newSuccessHandler("vector", newSeriesResultListJSON(10), ""), []float64{1, 1, 1, 1, 1, 1, 1, 1, 1, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			results := newSamplerForHandler(t, test.handler).QueryInstant(t.Context(), time.Now(), []rules.Query{newQuery("up")})
			got := results[0]
			if got.Err != nil || len(got.Samples) != len(test.want) {
				t.Fatalf("got %+v, want %v", got, test.want)
			}
			for i, want := range test.want {
				if v := got.Samples[i].Value; v != want && !(math.IsNaN(v) && math.IsNaN(want)) {
					t.Fatalf("got %+v, want %v", got, test.want)
				}
			}
		})
	}
}

func TestWrongTimestampIsError(t *testing.T) {
	at := time.UnixMilli(1_030_000)
	for name, test := range map[string]struct {
		kind, result string
		accepted     bool
	}{
		"a vector with another time":      {"vector", `[{"metric":{},"value":[1000,"7"]}]`, false},
		"a scalar with another time":      {"scalar", `[1000,"7"]`, false},
		"a vector two milliseconds later": {"vector", `[{"metric":{},"value":[1030.002,"7"]}]`, false},
		"a vector with a rounded time":    {"vector", `[{"metric":{},"value":[1030.001,"7"]}]`, true},
		"a scalar with the right time":    {"scalar", `[1030,"7"]`, true},
	} {
		t.Run(name, func(t *testing.T) {
			got := newFakeServerTransport(newSuccessHandler(test.kind, test.result, "")).newSampler(t).QueryInstant(t.Context(), at, []rules.Query{newQuery("up")})[0]
			if !test.accepted {
				assertFailure(t, got, rules.QueryResultWrongType, "increase settle")
			} else if got.Err != nil {
				t.Fatal(got.Err)
			}
		})
	}
}

func TestRefusedConnectionIsUnreachable(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	server.Close()
	got := newSampler(t, prometheus.Config{URL: server.URL}).QueryInstant(t.Context(), time.Now(), []rules.Query{newQuery("up")})[0]
	assertFailure(t, got, rules.QueryServerUnreachable, "connection refused")
}

func TestInvalidQueriesDoNotAffectOthers(t *testing.T) {
	s := newSamplerForHandler(t, newSuccessHandler("vector", singleSeriesResultListJSON, ""))
	got := s.QueryInstant(t.Context(), time.Now(), []rules.Query{
		{PrometheusName: "elsewhere", PromQLTemplate: "up"},
		newQuery(`up{version="$version"}`),
		newQuery(`up{`),
		newQuery(`up`),
	})
	assertFailure(t, got[0], rules.QueryInvalid, "[prometheus.elsewhere] does not exist; use one of: main")
	assertFailure(t, got[1], rules.QueryPlaceholderUnbound, "version")
	assertFailure(t, got[2], rules.QueryInvalid, "")
	if got[3].Err != nil {
		t.Fatalf("valid query: %v", got[3].Err)
	}
}

func TestGETIsUsedIfServerRejectsPOST(t *testing.T) {
	for _, status := range []int{http.StatusMethodNotAllowed, http.StatusNotImplemented} {
		s := newSamplerForHandler(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodGet {
				newFixedReplyHandler(status, "<html>only GET</html>")(w, r)
				return
			}
			newSuccessHandler("vector", singleSeriesResultListJSON, "")(w, r)
		})
		if got := queryUpMetric(t, s); got.Err != nil {
			t.Errorf("after status %d: %v", status, got.Err)
		}
	}
}

func TestLargestClockSkew(t *testing.T) {
	s := newSamplerForHandler(t, newClockOffsetHandler(-time.Hour))
	if s.LargestClockSkew() != 0 {
		t.Fatalf("got skew %v before the first response, want 0", s.LargestClockSkew())
	}
	s.QueryInstant(t.Context(), time.Now(), []rules.Query{newQuery("up")})
	if difference := s.LargestClockSkew() + time.Hour; difference.Abs() > 3*time.Second {
		t.Fatalf("got skew %v, want about -1h", s.LargestClockSkew())
	}
}
