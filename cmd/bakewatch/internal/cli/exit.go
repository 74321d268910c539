package cli

import (
	"errors"
	"fmt"

	"github.com/bakewatch/bakewatch/watcher"
)

// The exit codes of all commands. For those of wait, see waitExitCodeOfOutcome.
const (
	exitCodeFailed = 1
	exitCodeUsage  = 2 // wrong command line; of wait also: no answer from the daemon

	exitCodeCannotTell        = 3  // of check --live and ready: an answer is missing
	exitCodeWaitingForPeople  = 4  // of wait: someone must answer
	exitCodeVersionNotWatched = 11 // of wait: there is no watch and there won't be one
)

// exitError is an error with an exit code. If err is nil, nothing is printed.
type exitError struct {
	exitCode int
	err      error
	hint     string // what to do next; printed on its own line
}

func (e *exitError) Error() string {
	if e.err == nil {
		return fmt.Sprintf("exit %d", e.exitCode)
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

func newUsageError(format string, args ...any) error {
	return &exitError{exitCode: exitCodeUsage, err: fmt.Errorf(format, args...)}
}

func isUsageError(err error) bool {
	e, ok := errors.AsType[*exitError](err)
	return ok && e.exitCode == exitCodeUsage
}

// withErrorHint adds what to do next.
func withErrorHint(err error, format string, args ...any) error {
	return &exitError{exitCode: exitCodeFailed, err: err, hint: fmt.Sprintf(format, args...)}
}

// waitExitCodeOfOutcome returns the exit code of wait. Pipelines rely on these codes, so they must not change.
func waitExitCodeOfOutcome(outcome watcher.WatchOutcome) int {
	switch outcome {
	case watcher.OutcomePassed:
		return 0
	case watcher.OutcomeRolledBack:
		return 1
	case watcher.OutcomeUndecided:
		return 3
	case watcher.OutcomeRollbackFailed:
		return 5
	case watcher.OutcomeRollbackResultUnknown:
		return 6
	case watcher.OutcomeKeptByVotes:
		return 7
	case watcher.OutcomeBreachedButLeftLive:
		return 8
	case watcher.OutcomeSuperseded:
		return 9
	case watcher.OutcomeCancelled:
		return 10
	}
	return 6 // an outcome that only a newer version knows
}
