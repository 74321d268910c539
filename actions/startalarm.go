package actions

import (
	"context"
	"sync"
	"time"
)

// maxSilentDelay is how long a rollback may be kept back before people are paged. It is half of the promised minute,
// because an attempt that began just before may take as long again to fail.
const maxSilentDelay = 30 * time.Second

// startAlarm pages about a rollback that isn't under way, whatever keeps it back. It only knows whether a call is running,
// and why the last attempt failed.
type startAlarm struct {
	supervision Supervision
	dueAt       time.Time

	mu       sync.Mutex
	obstacle string // sentences; empty: a call is running, or people have been told otherwise
}

// newStartAlarm is quiet at first for a resumed rollback, whose earlier call may still be running.
func newStartAlarm(s Supervision, isResumed bool) *startAlarm {
	a := &startAlarm{supervision: s, dueAt: time.Now().Add(maxSilentDelay)}
	if !isResumed {
		a.obstacle = "It hasn't started, because the checks before it get no answer."
	}
	return a
}

func (a *startAlarm) setObstacle(text string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.obstacle = text
}

// recordFailure takes an error after which the runner tries again.
func (a *startAlarm) recordFailure(ctx context.Context, err error, mayHaveActed bool) {
	text := "It hasn't started: "
	if mayHaveActed {
		text = "Its last attempt failed: "
	}
	a.setObstacle(text + TruncateText(ToPrintableSingleLine(errorSentence(err)), maxNoteLength))
	a.check(ctx)
}

// check may report again and again, so that a failed report is made up for.
func (a *startAlarm) check(ctx context.Context) {
	a.mu.Lock()
	obstacle := a.obstacle
	a.mu.Unlock()
	if obstacle != "" && ctx.Err() == nil && a.supervision.OnStuck != nil && !time.Now().Before(a.dueAt) {
		a.supervision.OnStuck(ctx, obstacle)
	}
}

// isEarlierCallRunning is false if the executor can't tell.
func isEarlierCallRunning(ctx context.Context, x Executor, g Grant) bool {
	waiter, canTell := unwrapExecutor(x).(EarlierCallWaiter)
	if !canTell {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, progressPollInterval)
	defer cancel()
	return waiter.WaitForEarlierCall(ctx, g.IdempotencyKey()) != nil
}
