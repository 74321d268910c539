package loop

import (
	"context"
	"fmt"
	"strconv"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

var _ watcher.Desk = (*Owner)(nil)

// runInLoopAndWait runs a function in the loop's goroutine and waits for it. Once the function has
// started, it waits even if ctx ends.
func (o *Owner) runInLoopAndWait(ctx context.Context, f func(context.Context) error) error {
	done := make(chan error, 1)
	in := func(ctx context.Context) {
		defer func() {
			if p := recover(); p != nil {
				o.Logger.Error("a request panicked", "cause", fmt.Sprint(p))
				done <- fmt.Errorf("panic: %v", p)
			}
		}()
		done <- f(ctx)
	}
	select {
	case o.requestsCh <- in:
		return <-done
	case <-o.inputClosedCh:
		return ErrNotActive
	case <-ctx.Done():
		return ctx.Err()
	}
}

// RecordDeliveryResult records whether a notification was delivered.
func (o *Owner) RecordDeliveryResult(ctx context.Context, lane rules.LaneID, told watcher.NotificationDelivery) error {
	if lane == BudgetJournalLaneID {
		return nil // no deadline depends on it, and this lane must not be listed as a service
	}
	return o.runInLoopAndWait(ctx, func(ctx context.Context) error {
		return o.applyInputAndStartRollback(ctx, lane, watcher.LaneInput{NotificationDelivery: &told})
	})
}

// ShowWatch implements watcher.Desk.
func (o *Owner) ShowWatch(ctx context.Context, ref watcher.WatchRef) (view watcher.WatchView, err error) {
	if c, err := o.findCandidateOfVote(ref, authority.Vote{}); err != nil {
		return view, err
	} else if c != nil {
		return c.ToView(c.Deployment.LaneID()), nil
	}
	last := uint64(0)
	err = o.runInLoopAndWait(ctx, func(context.Context) error {
		found, h, err := o.findWatch(ref)
		if err != nil {
			return err
		}
		view, last = found, h.seqByWhichWatchHadEnded(found.WatchSeq)
		if view.Outcome == "" && h.watchEvaluator.isCurrentForWatch(h.OpenWatch) {
			view.Evaluations = h.watchEvaluator.currentCurves().addToCopyOf(view.Evaluations)
		}
		return nil
	})
	if err != nil || view.Outcome == "" {
		return view, err
	}
	return o.completeEndedWatchView(ctx, view, last), nil
}

// runForOpenWatch calls f for an open watch and returns the watch afterwards.
func (o *Owner) runForOpenWatch(ctx context.Context, ref watcher.WatchRef, f func(context.Context, *laneState) error) (view watcher.WatchView, err error) {
	err = o.runInLoopAndWait(ctx, func(ctx context.Context) error {
		found, h, err := o.findWatch(ref)
		if err == nil {
			view, err = o.runIfWatchIsOpen(found, h, func() error { return f(ctx, h) })
		}
		return err
	})
	return view, err
}

func (o *Owner) runIfWatchIsOpen(found watcher.WatchView, h *laneState, f func() error) (watcher.WatchView, error) {
	if found.Outcome != "" {
		return watcher.WatchView{}, fmt.Errorf("%w: watch %d of %s has ended as %s", watcher.ErrRefused, found.WatchSeq, h.ID, found.Outcome)
	}
	if err := f(); err != nil {
		return watcher.WatchView{}, err
	}
	view, _ := o.findNewestMatchingWatchInLane(h, newWatchMatcherByNumber(strconv.FormatUint(found.WatchSeq, 10)))
	return view, nil
}

func (o *Owner) identifyPersonByProof(proof authority.IdentityProof) (string, error) {
	person, err := o.CurrentPeopleDirectory().IdentifyPersonByProof(proof)
	if err != nil {
		return "", fmt.Errorf("%w: %w", watcher.ErrRefused, err)
	}
	return person, nil
}
