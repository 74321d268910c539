package evaluate

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// pastSeries is the result of one query over a time range, as far as it is known.
type pastSeries struct {
	key                   baselineKey
	query                 rules.Query
	from                  time.Time
	step                  time.Duration
	requestedInstantCount int                 // in total
	results               []rules.QueryResult // of the first instants; shared, so never modified
	nextQueryInstantCount int                 // instants in the next request
	weight                int                 // see weightOfQuery
	isSingleUse           bool                // it is large, and package pastcache keeps it in less memory
	hasRefusal            bool                // among its results
	isQueryRunning        bool
	lastRequestError      error // of the last request
	wasServerDown         bool  // right after that error
	lastUsedAt            time.Time
	waitingRuleCount      int
}

// addResultsUntilRetry keeps the results up to the first instant that must be queried again.
func (r *pastSeries) addResultsUntilRetry(results []rules.QueryResult) {
	r.isQueryRunning = false
	for i, got := range results {
		if got.Err != nil && r.recordErrorAndCheckRetry(got.Err, len(results)) {
			r.results = append(r.results, results[:i]...)
			return
		}
		r.hasRefusal = r.hasRefusal || isRefused(got)
	}
	if len(results) == r.requestedInstantCount {
		r.results = slices.Clip(results) // the usual case needs no copy
	} else {
		r.results = append(slices.Grow(r.results, r.requestedInstantCount-len(r.results)), results...)
	}
	r.nextQueryInstantCount = min(2*r.nextQueryInstantCount, maxInstantsPerBaselineRequest)
}

// resultsPaddedWithError returns results for all instants. Missing ones have the error unread.
func (r *pastSeries) resultsPaddedWithError(unread error) []rules.QueryResult {
	missing := r.requestedInstantCount - len(r.results)
	if missing == 0 {
		return r.results[:r.requestedInstantCount:r.requestedInstantCount]
	}
	return append(slices.Clip(r.results), slices.Repeat([]rules.QueryResult{{Err: unread}}, missing)...)
}

// recordErrorAndCheckRetry reports whether an instant must be queried again: later if the server failed, at once
// if the request was too large. The next request is smaller in both cases, because a proxy may
// report its own timeout as a server error (504) or close the connection.
func (r *pastSeries) recordErrorAndCheckRetry(err error, asked int) bool {
	failed, known := errors.AsType[*rules.QueryError](err)
	passes := !known || failed.Reason.IsTransient()
	tooMuch := known && failed.Reason == rules.QueryResultTooLarge && asked > minInstantsPerBaselineRequest
	if tooMuch || passes {
		r.nextQueryInstantCount = max(asked/2, minInstantsPerBaselineRequest)
	}
	if passes {
		r.lastRequestError = err
	}
	return passes || tooMuch
}

// baselineKey identifies the results of a query over a time range.
type baselineKey struct {
	prometheusName, template, placeholderValues string
	from, to                                    int64
	step                                        time.Duration
}

// newBaselineKey ignores placeholder values that the query doesn't use, so deployments of the same service share results.
func newBaselineKey(q rules.Query, p rules.BaselineRequest) baselineKey {
	var values []byte
	selectsPods := strings.Contains(q.PromQLTemplate, "$pods_") // the lane decides which
	for _, name := range slices.Sorted(maps.Keys(q.PlaceholderValues)) {
		if strings.Contains(q.PromQLTemplate, "$"+name) || selectsPods && (name == "service" || name == "environment") {
			values = strconv.AppendQuote(append(values, name...), q.PlaceholderValues[name])
		}
	}
	return baselineKey{q.PrometheusName, q.PromQLTemplate, string(values), p.From.UnixNano(), p.To.UnixNano(), p.Step}
}
