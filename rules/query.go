package rules

import (
	"errors"
	"fmt"
	"unicode"
	"unicode/utf8"
)

// Query is one instant query to one Prometheus server. Queries that differ only in
// PlaceholderValues may be sent as one.
type Query struct {
	PrometheusName    string            // the NAME of [prometheus.NAME] in the daemon's file
	PromQLTemplate    string            // PromQL with placeholders such as $version in label matchers
	PlaceholderValues map[string]string // by name, without the dollar sign
	// ShortcutTemplate is optional, and cheaper for the server. It has the same result, unless a value in it isn't finite.
	ShortcutTemplate string
	// IsOptional means that the evidence can do without the result, and gets the error if the query
	// fails.
	IsOptional bool
}

// QueryResult is the instant vector that a query returned, or its error. An empty vector is not an
// error.
type QueryResult struct {
	Samples []Sample
	Err     error // a *QueryError
}

// Sample is one element of an instant vector. A scalar becomes a sample without labels.
type Sample struct {
	Labels map[string]string
	Value  float64
}

// QueryErrorReason is the class of a query's error.
type QueryErrorReason string

// The classes of errors.
const (
	QueryServerUnreachable    QueryErrorReason = "unreachable" // no connection, a TLS error or an incomplete response
	QueryServerError          QueryErrorReason = "server-error"
	QueryThrottled            QueryErrorReason = "throttled"
	QueryTimedOut             QueryErrorReason = "timeout"
	QueryInvalid              QueryErrorReason = "bad-query"
	QueryResultPartial        QueryErrorReason = "partial" // the server warns that data may be missing
	QueryResultTooLarge       QueryErrorReason = "too-large"
	QueryResultWrongType      QueryErrorReason = "wrong-type"
	QueryResultMultipleSeries QueryErrorReason = "ambiguous" // several series instead of one
	QueryServerClockSkewed    QueryErrorReason = "skewed"
	QueryResultNotANumber     QueryErrorReason = "not-a-number" // NaN, ±Inf, or a negative count
	QueryResultEmpty          QueryErrorReason = "empty"
	QueryPlaceholderUnbound   QueryErrorReason = "unbound"      // a placeholder without a value
	QueryWrongMetric          QueryErrorReason = "wrong-metric" // the plan selects series that can't be counted
)

var verdictByQueryErrorReason = map[QueryErrorReason]Verdict{
	QueryServerUnreachable: VerdictBlind, QueryServerError: VerdictBlind, QueryThrottled: VerdictBlind, QueryTimedOut: VerdictBlind, QueryInvalid: VerdictBlind,
	QueryResultPartial: VerdictBlind, QueryResultTooLarge: VerdictBlind, QueryResultWrongType: VerdictBlind, QueryResultMultipleSeries: VerdictBlind, QueryServerClockSkewed: VerdictBlind,
	QueryResultNotANumber: VerdictNoData, QueryResultEmpty: VerdictNoData, QueryPlaceholderUnbound: VerdictNoData,
	QueryWrongMetric: VerdictNoData,
}

// IsTransient reports whether a retry may succeed.
func (r QueryErrorReason) IsTransient() bool {
	switch r {
	case QueryServerUnreachable, QueryServerError, QueryThrottled, QueryTimedOut, QueryServerClockSkewed:
		return true
	case QueryInvalid, QueryResultPartial, QueryResultTooLarge, QueryResultWrongType, QueryResultMultipleSeries, QueryResultNotANumber, QueryResultEmpty, QueryPlaceholderUnbound, QueryWrongMetric:
		return false
	}
	return true
}

// QueryError means that a query has no usable result.
type QueryError struct {
	Reason QueryErrorReason
	Err    error
}

func (e *QueryError) Error() string { return fmt.Sprintf("%s: %v", e.Reason, e.Err) }
func (e *QueryError) Unwrap() error { return e.Err }

// NewQueryError returns a *QueryError with a formatted cause.
func NewQueryError(reason QueryErrorReason, format string, args ...any) *QueryError {
	return &QueryError{Reason: reason, Err: fmt.Errorf(format, args...)}
}

// VerdictForError returns the verdict of a rule whose query failed: VerdictNoData or VerdictBlind.
func VerdictForError(err error) Verdict {
	if failed, ok := errors.AsType[*QueryError](err); ok {
		if verdict, known := verdictByQueryErrorReason[failed.Reason]; known {
			return verdict
		}
	}
	return VerdictBlind
}

// DescribeQueryError returns the reason of an evaluation whose query failed: "No series of requests."
func DescribeQueryError(err error) string {
	cause := err
	if failed, ok := errors.AsType[*QueryError](err); ok {
		cause = failed.Err // without the class, which the verdict tells
	}
	text := cause.Error()
	if VerdictForError(err) == VerdictBlind {
		return "Prometheus gives no usable answer: " + text + "."
	}
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:] + "."
}
