// Package tasks carries work between the loop's one goroutine, which owns all state, and the background.
package tasks

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/watcher"
)

// TickInterval is how often the loop looks for work that is due.
const TickInterval = time.Second / 4

// Portion is how many rules or lanes the loop handles before it looks for events, votes and ended rollbacks again.
const Portion = 100

// Loop is the way into the loop's goroutine, and out of it.
type Loop struct {
	sync.WaitGroup                 // of the tasks in the background
	Ctx            context.Context // of those tasks; it outlives the loop's by the grace period
	Now            func() time.Time
	Log            *slog.Logger
	Results        chan func(context.Context)
	Requests       chan func(context.Context) // of people: they don't queue behind results
	Closed         chan struct{}              // closed when the loop accepts no more input
	isSimulated    bool
	lastDone       atomic.Pointer[chan struct{}] // of the newest simulated task
}

// NewLoop returns a loop whose caller sets Ctx, and runs what arrives in Results and Requests.
func NewLoop(now func() time.Time, log *slog.Logger) *Loop {
	return &Loop{Now: now, Log: log, Results: make(chan func(context.Context)), Requests: make(chan func(context.Context)), Closed: make(chan struct{})}
}

// Send runs a function in the loop's goroutine, unless the loop accepts no more input.
func (l *Loop) Send(do func(context.Context)) {
	select {
	case l.Results <- do:
	case <-l.Closed:
	}
}

// Later runs a function in the loop, after the input that waits.
func (l *Loop) Later(do func(context.Context)) {
	l.Go(func() { l.Send(do) })
}

// Go starts a task. A simulated loop runs its tasks in their order, so that each run has the same results.
func (l *Loop) Go(task func()) {
	if !l.isSimulated {
		l.WaitGroup.Go(task)
		return
	}
	done := make(chan struct{})
	earlier := l.lastDone.Swap(&done)
	l.WaitGroup.Go(func() {
		defer close(done)
		if earlier != nil {
			<-*earlier
		}
		task()
	})
}

// GoAll starts several.
func (l *Loop) GoAll(all []func()) {
	for _, task := range all {
		l.Go(task)
	}
}

// Call runs a function in the loop's goroutine and waits for it. Once the function has
// started, it waits even if ctx ends.
func (l *Loop) Call(ctx context.Context, f func(context.Context) error) error {
	done := make(chan error, 1)
	in := func(ctx context.Context) {
		done <- panics.Catch(func() error { return f(ctx) })
	}
	select {
	case l.Requests <- in:
		return <-done
	case <-l.Closed:
		return watcher.ErrNotActive
	case <-ctx.Done():
		return ctx.Err()
	}
}

// InPortions calls do for every item and finally then, which may be nil. It must be called in the loop's
// goroutine. It handles the first portion at once, and each further one after the input that has arrived meanwhile.
func InPortions[T any](ctx context.Context, l *Loop, items []T, do func(context.Context, T), then func(context.Context)) {
	count := min(len(items), Portion)
	for _, item := range items[:count] {
		do(ctx, item)
	}
	switch rest := items[count:]; {
	case len(rest) > 0:
		l.Later(func(ctx context.Context) { InPortions(ctx, l, rest, do, then) })
	case then != nil:
		then(ctx)
	}
}

// Err returns watcher.ErrNotActive once the loop accepts no more input.
func (l *Loop) Err() error {
	select {
	case <-l.Closed:
		return watcher.ErrNotActive
	default:
		return nil
	}
}

// Pause is for a task. It returns false if the loop closes meanwhile.
func (l *Loop) Pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-l.Closed:
		return false
	}
}

// maxSimulatedBackgroundTasks is how many tasks of one tick can leave their result and end.
const maxSimulatedBackgroundTasks = 4096

// Simulate prepares a loop that has no goroutine: results wait for Settle.
func (l *Loop) Simulate(ctx context.Context) {
	l.Ctx, l.Results = ctx, make(chan func(context.Context), maxSimulatedBackgroundTasks)
	l.Requests = l.Results
	l.isSimulated = true
}

// Settle handles the results of a simulated loop until no task is left.
func (l *Loop) Settle(ctx context.Context) {
	for l.Wait(); len(l.Results) > 0; l.Wait() {
		(<-l.Results)(ctx)
	}
}
