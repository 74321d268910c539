package prometheus

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const maxClockSkew = 5 * time.Second

// responseCheckingTransport checks the status, size and clock of a response before the API client reads it.
type responseCheckingTransport struct {
	nextTransport http.RoundTripper
	maxBodyBytes  int64
	now           func() time.Time
	clockSkew     atomic.Int64 // a time.Duration, from the last response
}

// RoundTrip returns a *rules.QueryError for a status of 400 or above, except if the server rejects
// POST: then the API client tries GET.
func (t *responseCheckingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	sentAt := t.now()
	response, err := t.nextTransport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	t.updateClockSkew(response.Header, sentAt, t.now())
	if response.StatusCode >= http.StatusBadRequest && !rejectsPOST(r, response) {
		defer func() { _ = response.Body.Close() }()
		return nil, errorFromResponse(response)
	}
	if response.ContentLength > t.maxBodyBytes {
		_ = response.Body.Close()
		return nil, newBodyTooLargeError(t.maxBodyBytes)
	}
	response.Body = &sizeCheckedBody{body: response.Body, remainingBytes: t.maxBodyBytes, maxBytes: t.maxBodyBytes}
	return response, nil
}

func rejectsPOST(r *http.Request, response *http.Response) bool {
	status := response.StatusCode
	return r.Method == http.MethodPost && (status == http.StatusMethodNotAllowed || status == http.StatusNotImplemented)
}

// CloseIdleConnections is called by http.Client.CloseIdleConnections.
func (t *responseCheckingTransport) CloseIdleConnections() {
	if closer, ok := t.nextTransport.(interface{ CloseIdleConnections() }); ok {
		closer.CloseIdleConnections()
	}
}

// updateClockSkew reads the Date header, which has whole seconds. The skew is how far it is outside
// the time between request and response.
func (t *responseCheckingTransport) updateClockSkew(header http.Header, sentAt, receivedAt time.Time) {
	date, err := http.ParseTime(header.Get("Date"))
	if err != nil || header.Get("Age") != "" { // Age: the response comes from a cache
		return
	}
	var skew time.Duration
	if latest := date.Add(time.Second); latest.Before(sentAt) {
		skew = latest.Sub(sentAt)
	}
	if date.After(receivedAt) {
		skew = date.Sub(receivedAt)
	}
	t.clockSkew.Store(int64(skew))
}

// errorFromResponse contains the server's text only if it is an error of the Prometheus API, because
// a page from a proxy can contain anything.
func errorFromResponse(response *http.Response) *rules.QueryError {
	var reply struct {
		Type string `json:"errorType"`
		Text string `json:"error"`
	}
	body, _ := io.ReadAll(io.LimitReader(response.Body, 1<<20)) // an error may repeat the query
	isAPI := json.Unmarshal(body, &reply) == nil && reply.Type != ""
	text := strings.TrimSpace(fmt.Sprintf("the server returned status %d %s", response.StatusCode, http.StatusText(response.StatusCode)))
	if isAPI {
		text += ": " + reply.Type + ": " + repeatedQueryPattern.ReplaceAllString(reply.Text, "") // redactAndClassifyError removes secrets and shortens it
	}
	if response.StatusCode == http.StatusUnauthorized {
		text += "; set a login, or renew its password or token"
	}
	reason, cause := reasonForStatus(response.StatusCode, reply.Type, isAPI), errors.New(text)
	switch {
	case response.StatusCode == http.StatusTooManyRequests, response.StatusCode == http.StatusServiceUnavailable:
		cause = overloadError{cause, readRetryAfter(response.Header)}
	case reason == rules.QueryInvalid && tooMuchDataPattern.MatchString(text):
		reason = rules.QueryResultTooLarge
	case reply.Type == "bad_data":
		cause = badDataError{cause}
	}
	return &rules.QueryError{Reason: reason, Err: cause}
}

// tooMuchDataPattern matches the limits of servers. Only their text tells them from a wrong query.
var tooMuchDataPattern = regexp.MustCompile(`too many samples|` + // Prometheus
	`-search\.max(?:Samples|Points|UniqueTimeseries|ResponseSeries)|not enough memory for processing|` + // VictoriaMetrics
	`err-mimir-max-[a-z-]+-per-query|err-mimir-max-(?:total-)?query-length|` + // Mimir
	`query hit the [a-z ]+ limit|query time range exceeds the limit|` + // Cortex and Amazon
	`limit \d+ violated`) // Thanos

// overloadError is status 429 or 503.
type overloadError struct {
	error
	retryAfter time.Duration // 0: the server doesn't say
}

// maxRetryAfter keeps one wrong header from blinding all watches for long.
const maxRetryAfter = time.Minute

func readRetryAfter(header http.Header) time.Duration {
	text := header.Get("Retry-After")
	if date, err := http.ParseTime(text); err == nil {
		return min(max(0, time.Until(date)), maxRetryAfter)
	}
	seconds, _ := strconv.ParseUint(text, 10, 16) // 0 if it is no number, and the largest if it is too large
	return min(time.Duration(seconds)*time.Second, maxRetryAfter)
}

func reasonForStatus(status int, kind string, isAPI bool) rules.QueryErrorReason {
	switch {
	case kind == "timeout", kind == "canceled", status == http.StatusRequestTimeout:
		return rules.QueryTimedOut
	case status == http.StatusTooManyRequests:
		return rules.QueryThrottled
	case status == http.StatusRequestEntityTooLarge, status == http.StatusRequestURITooLong, status == http.StatusRequestHeaderFieldsTooLarge:
		return rules.QueryResultTooLarge
	case status >= http.StatusInternalServerError:
		return rules.QueryServerError
	case isAPI && (status == http.StatusBadRequest || status == http.StatusUnprocessableEntity):
		return rules.QueryInvalid
	}
	return rules.QueryServerUnreachable // such as wrong credentials or a wrong path
}

var errBodyTooLarge = errors.New("the response is too large")

func newBodyTooLargeError(maxBytes int64) *rules.QueryError {
	return rules.NewQueryError(rules.QueryResultTooLarge, "%w: the limit is %s; select fewer series, or increase limits.body_bytes",
		errBodyTooLarge, quantity.Format(float64(maxBytes), quantity.UnitBytes))
}

// sizeCheckedBody returns an error if the body is larger than maxBytes.
type sizeCheckedBody struct {
	body                     io.ReadCloser
	remainingBytes, maxBytes int64
}

func (b *sizeCheckedBody) Read(p []byte) (int, error) {
	if int64(len(p)) > b.remainingBytes+1 {
		p = p[:b.remainingBytes+1]
	}
	n, err := b.body.Read(p)
	if b.remainingBytes -= int64(n); b.remainingBytes < 0 {
		return 0, newBodyTooLargeError(b.maxBytes)
	}
	return n, err
}

func (b *sizeCheckedBody) Close() error { return b.body.Close() }

// rewriteQuery returns a copy of r with another parameter "query", if that contains the word. It leaves the body of r unread.
func rewriteQuery(r *http.Request, word string, rewrite func(string) (string, error)) (*http.Request, error) {
	form := r.URL.RawQuery
	if r.GetBody != nil {
		body, err := r.GetBody()
		if err != nil {
			return nil, err
		}
		text, _ := io.ReadAll(body) // it is in memory
		form = string(text)
	}
	if strings.Contains(form, word) {
		if values, _ := url.ParseQuery(form); values.Has("query") {
			query, err := rewrite(values.Get("query"))
			if err != nil {
				return nil, err
			}
			values.Set("query", query)
			form = values.Encode()
		}
	}
	if r = r.Clone(r.Context()); r.GetBody == nil {
		r.URL.RawQuery = form
		return r, nil
	}
	r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(form)), nil }
	r.Body, r.ContentLength = io.NopCloser(strings.NewReader(form)), int64(len(form))
	return r, nil
}
