package prometheus

import (
	"bytes"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"time"
)

// emptyNativeHistogramFunctions defines in MetricsQL what VictoriaMetrics lacks. It stores no native
// histograms, so these functions have no result.
const emptyNativeHistogramFunctions = "WITH (histogram_count(h) = h unless h, histogram_sum(h) = h unless h, histogram_fraction(a, b, h) = h unless h) "

var (
	unknownHistogramFunctionPattern = regexp.MustCompile(`(?:unknown func|unsupported function) "histogram_(?:count|sum|fraction)"`)
	// repeatedQueryPattern is what VictoriaMetrics puts before the cause of an error, which would then be cut off.
	repeatedQueryPattern = regexp.MustCompile(`(?:error when executing query=|cannot execute )"(?:[^"\\]|\\.)*"[^:]*: `)
)

// histogramDefiningTransport makes the queries of latency rules work on VictoriaMetrics, once it has refused one.
type histogramDefiningTransport struct {
	*responseCheckingTransport
	lacksFunctionsUntil atomic.Int64 // in Unix seconds; an upgrade may bring them
}

func (t *histogramDefiningTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if time.Now().Unix() < t.lacksFunctionsUntil.Load() {
		response, err := t.sendWithDefinitions(r)
		if err == nil || !strings.Contains(err.Error(), "parse error") { // then a Prometheus has taken its place
			return response, err
		}
		t.lacksFunctionsUntil.Store(0)
	}
	response, err := t.responseCheckingTransport.RoundTrip(r)
	if err == nil || !unknownHistogramFunctionPattern.MatchString(err.Error()) {
		return response, err
	}
	t.lacksFunctionsUntil.Store(time.Now().Add(learnedLimitMemory).Unix())
	return t.sendWithDefinitions(r)
}

// sendWithDefinitions leaves the body of r unread.
func (t *histogramDefiningTransport) sendWithDefinitions(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.RawQuery = defineHistogramFunctions(r.URL.RawQuery)
	if r.GetBody != nil {
		body, err := r.GetBody()
		if err != nil {
			return nil, err
		}
		form, _ := io.ReadAll(body) // it is in memory
		form = []byte(defineHistogramFunctions(string(form)))
		r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(form)), nil }
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(form)), int64(len(form))
	}
	return t.responseCheckingTransport.RoundTrip(r)
}

// defineHistogramFunctions changes the parameter "query" of an encoded form, if it needs them.
func defineHistogramFunctions(form string) string {
	if !strings.Contains(form, "histogram_") {
		return form
	}
	values, err := url.ParseQuery(form)
	if err != nil || !values.Has("query") {
		return form
	}
	values.Set("query", emptyNativeHistogramFunctions+values.Get("query"))
	return values.Encode()
}
