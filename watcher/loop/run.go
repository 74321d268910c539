package loop

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// ErrAnotherReplicaMayBeActive is the cause to cancel Run's context with when another replica may be active now.
var ErrAnotherReplicaMayBeActive = errors.New("another replica may be active now")

// Run drives all lanes until ctx ends. It then waits up to grace for running rollbacks, or not at
// all if ctx ended with ErrAnotherReplicaMayBeActive as its cause. The next replica that loads the journal resumes
// what didn't finish. An owner runs only once.
func (o *Owner) Run(ctx context.Context, grace time.Duration) error {
	if o.hasStarted.Swap(true) {
		return errors.New("loop: an owner runs only once")
	}
	acting, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer close(o.loopDoneCh)
	defer stop(nil)
	o.tasks.Ctx = acting
	for _, h := range o.lanes.All {
		_ = o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{})
	}
	t := time.NewTicker(tasks.TickInterval)
	defer t.Stop()
	for {
		nextTick := t.C
		if o.isTickUnfinished {
			nextTick = time.After(0)
		}
		select {
		case <-ctx.Done():
			cause := actions.ErrDaemonStops
			if errors.Is(context.Cause(ctx), ErrAnotherReplicaMayBeActive) {
				grace, cause = 0, fmt.Errorf("%w, because %w", actions.ErrDaemonStops, ErrAnotherReplicaMayBeActive)
			}
			awaitControls := o.controls.StopAll()
			o.closeInputAndWaitForRollbacks(func() { stop(cause) }, grace)
			awaitControls()
			return nil
		case do := <-o.tasks.Results:
			do(ctx)
			o.handleInputThatWaits(ctx)
		case do := <-o.tasks.Requests:
			do(ctx)
		case event := <-o.announcementsCh:
			o.handleWaitingAnnouncements(ctx, event)
		case end := <-o.endedRollbacksCh:
			o.handleRollbackEnd(acting, end) // with its own context: the result is recorded even if ctx has just ended
		case <-nextTick:
			o.tick(ctx, o.Now())
			o.handleInputThatWaits(ctx)
		}
	}
}

// tick gives each job its turn.
func (o *Owner) tick(ctx context.Context, now time.Time) {
	o.causes.DropOldFacts(now)
	o.retryUnwrittenRollbackEnds(ctx)
	o.releases.Tick(ctx, now)
	o.rounds.Resume(ctx)
	o.lanes.Environments.Tell(ctx, now, o.applyInputAndStartRollback)
	var problems []JournalProblem
	report := o.scheduler.Tick(ctx, now, func(h *lanes.State) (isQuiet bool) {
		before := len(problems)
		problems = o.stateOf(h).appendJournalProblems(problems)
		o.proposals.Visit(h, now)
		o.controls.Visit(ctx, h)
		if o.FollowsUp {
			o.versions.FollowUp(h, now)
		}
		if o.LooksLater {
			o.looks.Visit(h, now)
		}
		return o.versions.Visit(h, now) && len(problems) == before
	})
	o.causes.SendQueries()
	o.versions.SendQueries(now)
	o.publishJournalProblems(problems)
	o.isTickUnfinished = report.IsUnfinished
	o.MetricsRecorder.SetOpenWatches(report.OpenWatches)
	if report.HasQueried || report.Missed > 0 {
		o.MetricsRecorder.ObserveTickAndMissedEvaluations(o.Now().Sub(now), report.Missed)
	}
}

// handleInputThatWaits runs between portions. A select picks at random, so input could lose many times in a row. It
// takes one of each kind, so that a flood of events can't stop the evaluations.
func (o *Owner) handleInputThatWaits(ctx context.Context) {
	handleIfWaiting(o.endedRollbacksCh, func(end rollbackEnd) { o.handleRollbackEnd(o.tasks.Ctx, end) })
	handleIfWaiting(o.tasks.Requests, func(do func(context.Context)) { do(ctx) })
	handleIfWaiting(o.announcementsCh, func(event announcement) { o.handleWaitingAnnouncements(ctx, event) })
}

func handleIfWaiting[T any](input <-chan T, handle func(T)) {
	select {
	case item := <-input:
		handle(item)
	default:
	}
}

// cancelledRollbackTimeout is how long rollbacks may take to return after their context was cancelled.
const cancelledRollbackTimeout = time.Second

// closeInputAndWaitForRollbacks records the results of running rollbacks. No new ones start.
func (o *Owner) closeInputAndWaitForRollbacks(stop func(), grace time.Duration) {
	close(o.tasks.Closed)
	ctx := context.WithoutCancel(o.tasks.Ctx)
	late, over := time.After(grace), time.After(grace+cancelledRollbackTimeout)
	last, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	o.retryUnwrittenRollbackEnds(last)
	for o.runningRollbackCount > 0 {
		select {
		case end := <-o.endedRollbacksCh:
			o.handleRollbackEnd(ctx, end)
		case <-late:
			stop()
		case <-over:
			return
		}
	}
	stop()
	o.tasks.Wait()
}
