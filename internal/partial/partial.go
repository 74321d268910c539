// Package partial carries the samples of an answer that the server calls incomplete. They travel inside its error,
// so that no reader can take them for the whole by mistake.
package partial

import (
	"errors"

	"github.com/bakewatch/bakewatch/rules"
)

type answerError struct {
	error
	samples []rules.Sample
}

func (e *answerError) Unwrap() error { return e.error }

// ErrIncomplete is among the causes of every error that comes from such an answer, with or without its samples.
var ErrIncomplete = errors.New("partial data: the result may be incomplete")

// NewError returns the error for a server's warning.
func NewError(warning string) *rules.QueryError {
	return rules.NewQueryError(rules.QueryResultPartial, "%w: %s", ErrIncomplete, warning)
}

// Hide returns a failed result, whose samples only Reveal finds.
func Hide(samples []rules.Sample, failed *rules.QueryError) rules.QueryResult {
	return rules.QueryResult{Err: &rules.QueryError{Reason: failed.Reason, Err: &answerError{failed.Err, samples}}}
}

// Reveal undoes Hide, and returns any other result as it is.
func Reveal(r rules.QueryResult) rules.QueryResult {
	if answer, isPartial := errors.AsType[*answerError](r.Err); isPartial {
		return rules.QueryResult{Samples: answer.samples}
	}
	return r
}
