package actions

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
)

// RollbackRunner carries out grants. Nothing else calls executors.
type RollbackRunner struct {
	FindExecutorFactoryByName func(name string) (ExecutorFactory, bool) // by the name of an [executor.NAME]
	Logger                    *slog.Logger                              // nil disables logging
	// InitialBackoff is the wait before the first retry; 0 means 500ms. It grows up to 30 times.
	InitialBackoff time.Duration
	// RecordHold stores a hold before a Holder makes it. It may be nil.
	RecordHold func(context.Context, Hold) error
	// LinkToWatch returns the address of a watch's page, or "". It may be nil.
	LinkToWatch func(watchID string) string
}

// defaultRollbackTimeout is used if the plan doesn't set one.
const defaultRollbackTimeout = 5 * time.Minute

// executorReturnTimeout is how long after its timeout an executor may still clean up and say what is
// live. Then the runner gives up on it, so that people are notified.
const executorReturnTimeout = ExecutorStopTimeout + liveVersionQueryTimeout + 5*time.Second

// ErrDaemonStops is the cause with which a daemon that exits, or stops being the active one, cancels its rollbacks. An
// executor may then leave running what the next daemon couldn't repeat.
var ErrDaemonStops = errors.New("the daemon stops")

// Run carries out a grant whose intent this process has just written.
func (r RollbackRunner) Run(ctx context.Context, g Grant) RollbackResult {
	return r.runWithTimeout(ctx, g, newFailedUnchangedResult, func(ctx context.Context, x Executor) RollbackResult {
		if g.blockingNewerVersion != "" {
			return newFailedUnchangedResult(fmt.Errorf("%s was deployed in the meantime", g.blockingNewerVersion))
		}
		return r.rollBackWithRetriesAndConfirm(ctx, x, g, false)
	})
}

// Resume finishes a grant that another process may have carried out. It only calls the executor again
// if that is idempotent.
func (r RollbackRunner) Resume(ctx context.Context, g Grant) RollbackResult {
	return r.runWithTimeout(ctx, g, newUnknownResult, func(ctx context.Context, x Executor) RollbackResult {
		live, err := r.waitForInterruptedRollback(ctx, x, g)
		action := "The rollback"
		if g.intent.RunsFallbackInsteadOfRollback {
			action = "The fallback"
		}
		unknown := func(format string, args ...any) RollbackResult {
			return RollbackResult{Status: ResultUnknown, LiveVersion: live, FailureOrDoubtReason: action + " was interrupted. " + fmt.Sprintf(format, args...)}
		}
		switch {
		case err == nil && live == g.intent.Subject.TargetVersion && g.takesReleaseStep() && x.IsIdempotent() && g.blockingNewerVersion == "":
			return r.rollBackWithRetriesAndConfirm(ctx, x, g, true)
		case err == nil && live == g.intent.Subject.TargetVersion:
			return RollbackResult{Status: ResultDone, LiveVersion: live}
		case err == nil && live != g.intent.Subject.FromVersion:
			return unknown("%s is live now.", live)
		case g.blockingNewerVersion != "":
			return unknown("It isn't repeated, because %s was deployed in the meantime.", g.blockingNewerVersion)
		case x.IsIdempotent():
			return r.rollBackWithRetriesAndConfirm(ctx, x, g, true)
		case err == nil:
			return unknown("%s is still live. It isn't repeated, because the executor is not idempotent.", live)
		}
		return unknown("The live version is unknown: %s", errorSentence(err))
	})
}

// runWithTimeout makes the executor and lets carryOut use it for as long as the plan allows.
func (r RollbackRunner) runWithTimeout(ctx context.Context, g Grant, resultWithoutExecutor func(error) RollbackResult, carryOut func(context.Context, Executor) RollbackResult) (result RollbackResult) {
	defer func() { result.IdempotencyKey = g.IdempotencyKey() }()
	if g.intentSeq == 0 {
		return newFailedUnchangedResult(ErrNoJournaledIntent)
	}
	ctx, cancel := context.WithTimeout(ctx, g.timeout())
	defer cancel()
	results := make(chan RollbackResult, 1)
	go func() { results <- r.createExecutorAndRun(ctx, g, resultWithoutExecutor, carryOut) }()
	select {
	case result := <-results:
		return result
	case <-ctx.Done():
	}
	select {
	case result := <-results:
		return result
	case <-time.After(executorReturnTimeout):
		return RollbackResult{Status: ResultUnknown, FailureOrDoubtReason: fmt.Sprintf("The executor may still be running: it hasn't returned %s after its timeout.", rules.Duration(executorReturnTimeout))}
	}
}

// createExecutorAndRun turns a panic into an unknown result.
func (r RollbackRunner) createExecutorAndRun(ctx context.Context, g Grant, resultWithoutExecutor func(error) RollbackResult, carryOut func(context.Context, Executor) RollbackResult) (result RollbackResult) {
	defer panics.Recover(func(err error) { result = newUnknownResult(err) })
	x, err := r.createExecutor(g.intent.ExecutorName, g.intent.ExecutorOptions, g.intent.Subject)
	if err != nil {
		return resultWithoutExecutor(err)
	}
	if _, knowsReleases := x.(release.Surveyor); g.intent.Subject.Release.Follows && !knowsReleases {
		x = awaitingExecutor{x}
	}
	g.supervision.connectJobRecorder(x)
	var heldObject string
	r.connectHoldRecorder(x, g, &heldObject)
	var proposed proposal.Status
	if _, ok := x.(proposal.Proposer); ok {
		x = proposingExecutor{x, r, g, &proposed}
	}
	if announcedName := g.supervision.AnnouncedName; announcedName != nil {
		x = executorWithAnnouncedNames{x, announcedName, g.intent.Subject}
	}
	result = carryOut(ctx, x)
	if g.mustGoAlone(result) && ctx.Err() == nil {
		g.intent.Subject.Release = release.Order{IsHealthy: g.intent.Subject.Release.IsHealthy}
		return r.createExecutorAndRun(ctx, g, resultWithoutExecutor, carryOut)
	}
	result.Leftovers, result.HeldObject = findLeftovers(ctx, x), heldObject
	result.Notes = strings.TrimSpace(result.Leftovers.Text + "\n" + collectNotes(ctx, x))
	if reporter, ok := unwrapExecutor(x).(release.StepReporter); ok && g.takesReleaseStep() {
		result.HasMissedStep = reporter.HasMissedStep()
	}
	if proposed.State != "" {
		return result.WithProposal(proposed)
	}
	return result
}

func (r RollbackRunner) createExecutor(name string, with map[string]any, subject RollbackSubject) (Executor, error) {
	if r.FindExecutorFactoryByName == nil {
		return nil, errors.New("the runner has no executors")
	}
	factory, ok := r.FindExecutorFactoryByName(name)
	if !ok {
		return nil, fmt.Errorf("the config file has no [executor.%s]", name)
	}
	return factory.NewExecutor(with, subject)
}

// rollBackWithRetriesAndConfirm calls the executor, retries if that is safe, and then checks what is live.
// mayHaveActed says that an earlier call may have changed something.
func (r RollbackRunner) rollBackWithRetriesAndConfirm(ctx context.Context, x Executor, g Grant, mayHaveActed bool) RollbackResult {
	var lastErr error
	progress := &rollbackProgress{executor: x, grant: g}
	alarm := newStartAlarm(g.supervision, mayHaveActed)
	attempt := func() error {
		if lastErr = checkCallIsStillRight(ctx, x, g); lastErr == nil {
			alarm.setObstacle("")
			if g.supervision.OnCall != nil {
				g.supervision.OnCall()
			}
			runWithBackgroundPoll(ctx, progressPollInterval, progress.pollDuringCall, func() { lastErr = x.Rollback(ctx, g.IdempotencyKey()) })
		}
		switch class := ClassifyError(lastErr); {
		case lastErr == nil:
			return nil
		case errors.Is(lastErr, ErrRollbackUndone):
			return backoff.Permanent(lastErr)
		case class == ErrorClassOutcomeUnknown:
			mayHaveActed = true
			if !x.IsIdempotent() {
				return backoff.Permanent(lastErr)
			}
		case class == ErrorClassPermanent:
			return backoff.Permanent(lastErr)
		}
		if errors.Is(lastErr, release.ErrHookRuns) {
			g.supervision.reportDelay(ctx, DelayHookRuns)
		} else {
			alarm.recordFailure(ctx, lastErr, mayHaveActed)
		}
		if r.Logger != nil {
			r.Logger.Warn("retrying the rollback", "watch", g.intent.Subject.WatchID, "service", g.intent.Subject.Service, "err", lastErr)
		}
		waitRetryAfter(ctx, lastErr)
		return lastErr
	}
	var err error
	runWithBackgroundPoll(ctx, stallPollInterval, alarm.check, func() {
		err = backoff.Retry(attempt, backoff.WithContext(r.newRetryBackoff(), ctx))
	})
	switch {
	case err == nil && g.intent.RunsFallbackInsteadOfRollback:
		return RollbackResult{Status: ResultDone}
	case err == nil:
		return progress.waitUntilTargetIsLive(ctx)
	case errors.Is(err, ErrRollbackUndone):
		return RollbackResult{Status: ResultFailed, FailureOrDoubtReason: describeUndo(g.intent.Subject.FromVersion)}
	case !mayHaveActed:
		return newFailedUnchangedResult(lastErr)
	}
	if live, err := queryLiveVersionAfterTimeout(ctx, x); err == nil && live == g.intent.Subject.TargetVersion {
		if g.takesReleaseStep() {
			return RollbackResult{Status: ResultUnknown, LiveVersion: live, FailureOrDoubtReason: live + " is live, but the rest of the release may not be back: " + errorSentence(lastErr)}
		}
		return RollbackResult{Status: ResultDone, LiveVersion: live}
	}
	if ctx.Err() != nil && progress.stall.Text != "" {
		return RollbackResult{Status: ResultUnknown, FailureOrDoubtReason: progress.stall.Text, IsRollingOut: true}
	}
	return newUnknownResult(lastErr)
}

// waitRetryAfter waits as long as the other side asked for.
func waitRetryAfter(ctx context.Context, err error) {
	var classed *Error
	if errors.As(err, &classed) && classed.RetryAfter > 0 {
		sleepUnlessCancelled(ctx, classed.RetryAfter)
	}
}

func (r RollbackRunner) newRetryBackoff() backoff.BackOff {
	b := backoff.NewExponentialBackOff()
	b.MaxElapsedTime = 0 // the context ends it
	if r.InitialBackoff > 0 {
		b.InitialInterval = r.InitialBackoff
	}
	b.MaxInterval = 30 * b.InitialInterval
	return b
}

func newFailedUnchangedResult(err error) RollbackResult {
	var other otherVersionLiveError
	errors.As(err, &other)
	return RollbackResult{Status: ResultFailed, LiveVersion: other.live, FailureOrDoubtReason: "Nothing was changed: " + errorSentence(err)}
}

func newUnknownResult(err error) RollbackResult {
	return RollbackResult{Status: ResultUnknown, FailureOrDoubtReason: "It is unclear whether anything was changed: " + errorSentence(err)}
}

// errorSentence returns the error's text with a period.
func errorSentence(err error) string { return strings.TrimSuffix(err.Error(), ".") + "." }
