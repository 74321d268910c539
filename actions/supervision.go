package actions

import (
	"context"
	"fmt"
	"time"
)

// Supervision connects a running rollback with the journal. Every field is optional.
type Supervision struct {
	// IntendedAt is when the intent was written. An interrupted rollback has its timeout from then.
	IntendedAt time.Time
	// ConfirmCall asks the server whether the executor may still be called. After an error that isn't marked
	// permanent, it is asked again.
	ConfirmCall func(context.Context) error
	// AnnouncedName translates the executor's name for a live version.
	AnnouncedName func(string) string
	// RecordJob stores the job of a JobStarter.
	RecordJob func(context.Context, Job) error
	// OnCall runs right before every call of the executor. It must not block.
	OnCall func()
	// OnDelay tells people why the rollback hasn't ended yet. It may get the same delay again.
	OnDelay func(context.Context, RollbackDelay)
	// OnStuck is OnDelay for DelayStuck, with sentences about its cause.
	OnStuck func(ctx context.Context, why string)
}

// RollbackDelay says why a rollback hasn't ended yet.
type RollbackDelay uint8

// The delays.
const (
	DelayInterrupted    RollbackDelay = iota + 1 // the daemon that started the rollback is gone
	DelayTargetNotLive                           // the executor reported success, but the bad version is live
	DelayBadVersionBack                          // the executor still runs; the target was live, and the bad version is back
	DelayHookRuns                                // a hook of the bad release must end first
	DelayStuck                                   // the rollback, or the target's instances, can't start
)

// WithSupervision returns the grant with the supervision that the runner reports to.
func (g Grant) WithSupervision(s Supervision) Grant {
	g.supervision = s
	return g
}

func (s Supervision) reportDelay(ctx context.Context, delay RollbackDelay) {
	if s.OnDelay != nil {
		s.OnDelay(ctx, delay)
	}
}

// EarlierCallWaiter is optional for an Executor whose Rollback waits for an earlier call with the same key. The
// runner waits first, because a newer version may be deployed in that time.
type EarlierCallWaiter interface {
	WaitForEarlierCall(ctx context.Context, key string) error
}

// otherVersionLiveError means that a rollback would replace another version than it was decided for.
type otherVersionLiveError struct{ live, expected string }

func (e otherVersionLiveError) Error() string {
	return fmt.Sprintf("%s is live now, not %s", e.live, e.expected)
}

// checkCallIsStillRight returns nil if the executor may be called right now. If the process was paused during the
// checks, their answers are old, so it repeats them.
func checkCallIsStillRight(ctx context.Context, x Executor, g Grant) error {
	if waiter, ok := unwrapExecutor(x).(EarlierCallWaiter); ok {
		if err := waiter.WaitForEarlierCall(ctx, g.IdempotencyKey()); err != nil {
			return MarkErrorOutcomeUnknown(err)
		}
	}
	for {
		var err error
		if wasPaused := runAndDetectPause(func() { err = askExecutorAndServer(ctx, x, g) }); err != nil || !wasPaused {
			return err
		}
	}
}

// askExecutorAndServer needs the server's answer, but not the executor's: the bad version may be what breaks `live`.
func askExecutorAndServer(ctx context.Context, x Executor, g Grant) error {
	subject := g.intent.Subject
	live, err := queryLiveVersionBeforeRollback(ctx, x)
	if err == nil && live != subject.FromVersion && live != subject.TargetVersion {
		return MarkErrorPermanent(otherVersionLiveError{live, subject.FromVersion})
	}
	if g.supervision.ConfirmCall == nil {
		return nil
	}
	if err = g.supervision.ConfirmCall(ctx); err != nil && ClassifyError(err) != ErrorClassPermanent {
		return MarkErrorSafeToRetry(fmt.Errorf("couldn't confirm that the rollback may start: %w", err))
	}
	return err
}

// minDetectedPause is longer than a busy machine keeps a process waiting, and shorter than a deployment.
const minDetectedPause = 500 * time.Millisecond

// runAndDetectPause reports whether the process stood still while f ran. It reads both clocks, because the monotonic
// one stops while a machine is suspended.
func runAndDetectPause(f func()) (wasPaused bool) {
	last := time.Now()
	compareClocks := func() {
		now := time.Now()
		wasPaused = wasPaused || max(now.Sub(last), now.Round(0).Sub(last)) > minDetectedPause
		last = now
	}
	runWithBackgroundPoll(context.Background(), minDetectedPause/5, func(context.Context) { compareClocks() }, f)
	compareClocks()
	return wasPaused
}
