package prometheus

import (
	"context"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	v1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/internal/partial"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// redactAndClassifyError returns the error of a request with its reason and without secrets. For an HTTP
// status of 400 or above, errorFromResponse has already chosen the reason.
func (s *Source) redactAndClassifyError(err error) *rules.QueryError {
	var typed *rules.QueryError
	var api *v1.Error
	var network net.Error
	switch {
	case errors.As(err, &typed):
		return rules.NewQueryError(typed.Reason, "%w", s.redactError(typed.Err))
	case errors.Is(err, context.Canceled):
		return newCanceledError()
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &network) && network.Timeout():
		return rules.NewQueryError(rules.QueryTimedOut, "timeout: no response within %v", s.cfg.QueryTimeout)
	case errors.As(err, &api) && (api.Type == v1.ErrBadData || api.Type == v1.ErrExec):
		return rules.NewQueryError(rules.QueryInvalid, "%s", s.redactAndShortenText(api.Msg))
	case errors.As(err, &api) && (api.Type == v1.ErrTimeout || api.Type == v1.ErrCanceled):
		return rules.NewQueryError(rules.QueryTimedOut, "%s", s.redactAndShortenText(api.Msg))
	case errors.As(err, &api):
		return rules.NewQueryError(rules.QueryServerUnreachable, "not a response from Prometheus, check the URL: %s", s.redactAndShortenText(api.Msg))
	}
	return rules.NewQueryError(rules.QueryServerUnreachable, "%s", s.redactAndShortenText(unwrapURLError(err).Error()))
}

// checkSkewAndWarnings returns an error if a successful response is not reliable.
func (s *Source) checkSkewAndWarnings(warnings v1.Warnings) *rules.QueryError {
	if skew := s.ClockSkew(); skew.Abs() > maxClockSkew {
		direction := "ahead of"
		if skew < 0 {
			direction = "behind"
		}
		return rules.NewQueryError(rules.QueryServerClockSkewed, "the server's clock is %s %s Bakewatch's; synchronize them",
			quantity.Format(skew.Abs().Seconds(), quantity.UnitSeconds), direction)
	}
	// Until 2.53, Prometheus lists mere hints as warnings, such as that a counter's name doesn't end in _total.
	warnings = slices.DeleteFunc(warnings, func(text string) bool { return strings.HasPrefix(text, "PromQL info:") })
	// By default, Thanos answers without a store that has reached its limit.
	if i := slices.IndexFunc(warnings, tooMuchDataPattern.MatchString); i >= 0 {
		return rules.NewQueryError(rules.QueryResultTooLarge, "the query needs too much data: %s", s.redactAndShortenText(warnings[i]))
	}
	if len(warnings) > 0 {
		return partial.NewError(s.redactAndShortenText(strings.Join(warnings, ", ")))
	}
	return nil
}

func newWrongResultTypeError(resultType string) *rules.QueryError {
	result := "nothing"
	if resultType != "" {
		result = "a " + resultType
	}
	return rules.NewQueryError(rules.QueryResultWrongType, "the query returned %s instead of a vector or scalar", result)
}

// newWrongTimestampError is for servers that return older data if the newest may be incomplete
// (latencyOffset in VictoriaMetrics), or data from a cache.
func newWrongTimestampError(got model.Time, at time.Time) *rules.QueryError {
	return rules.NewQueryError(rules.QueryResultWrongType, "the result is from %s instead of %s; if new data arrives late, increase settle",
		formatTimeForError(got.Time()), formatTimeForError(at))
}

func formatTimeForError(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

func newUnexpectedHistogramError(series []labels.Label) *rules.QueryError {
	metric := model.Metric{}
	for _, l := range series {
		metric[model.LabelName(l.Name)] = model.LabelValue(l.Value)
	}
	return rules.NewQueryError(rules.QueryResultWrongType, "%v is a native histogram, not a number; use histogram_count or histogram_fraction", metric)
}

func newCanceledError() *rules.QueryError {
	return rules.NewQueryError(rules.QueryTimedOut, "the query was stopped: %w", context.Canceled)
}

// isServerFault reports whether the error is the server's fault, not the query's.
func isServerFault(reason rules.QueryErrorReason) bool {
	switch reason {
	case rules.QueryServerUnreachable, rules.QueryServerError, rules.QueryThrottled, rules.QueryTimedOut:
		return true
	case rules.QueryInvalid, rules.QueryResultPartial, rules.QueryResultTooLarge, rules.QueryResultWrongType, rules.QueryResultMultipleSeries,
		rules.QueryServerClockSkewed, rules.QueryResultNotANumber, rules.QueryResultEmpty, rules.QueryPlaceholderUnbound, rules.QueryWrongMetric:
		return false
	}
	return false
}

// unwrapURLError removes the URL that net/http adds to errors.
func unwrapURLError(err error) error {
	var urlErr *url.Error
	if errors.As(err, &urlErr) {
		return urlErr.Err
	}
	return err
}

// redactError returns the error with a safe text. It still wraps the original.
func (s *Source) redactError(err error) error {
	return redactedError{error: err, text: s.redactAndShortenText(err.Error())}
}

type redactedError struct {
	error
	text string
}

func (e redactedError) Error() string { return e.text }
func (e redactedError) Unwrap() error { return e.error }

// redactAndShortenText removes secrets and control characters, and shortens the text.
func (s *Source) redactAndShortenText(text string) string {
	for _, secret := range s.secretsToRedact {
		text = strings.ReplaceAll(text, secret, "<secret>")
	}
	const maxLength = 300
	text = strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
	if runes := []rune(text); len(runes) > maxLength {
		return string(runes[:maxLength]) + "…"
	}
	return text
}

func (s *Source) newTooManySeriesError(series int) *rules.QueryError {
	return rules.NewQueryError(rules.QueryResultTooLarge, "the result has %d series, but the limit is %d; aggregate more, select fewer, or increase limits.series", series, s.cfg.MaxSeriesPerResponse)
}
