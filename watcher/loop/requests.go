package loop

import (
	"context"
	"fmt"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
)

// CancelWatch implements watcher.Desk.
func (o *Owner) CancelWatch(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	person, err := o.identifyPersonByProof(by)
	if err != nil {
		return watcher.WatchView{}, err
	}
	return o.runForOpenWatch(ctx, ref, func(ctx context.Context, h *laneState) error {
		if phase := h.OpenWatch.Phase(); phase == watcher.PhaseRollingBack || phase == watcher.PhaseVerifyingRollback {
			return fmt.Errorf("%w: %s is already being rolled back", watcher.ErrRefused, h.ID)
		}
		watch := h.OpenWatch.Seq
		if err := o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{CancelRequest: &watcher.PersonRequest{RequestedBy: person, Reason: reason}}); err != nil {
			return err
		}
		if h.OpenWatch != nil && h.OpenWatch.Seq == watch {
			return fmt.Errorf("%w: the watch of %s could not be cancelled: its phase is now %q", watcher.ErrRefused, h.ID, h.OpenWatch.Phase())
		}
		return nil
	})
}

// OpenRollbackQuestion implements watcher.Desk.
func (o *Owner) OpenRollbackQuestion(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	person, err := o.identifyPersonByProof(by)
	if err != nil {
		return watcher.WatchView{}, err
	}
	return o.runForOpenWatch(ctx, ref, func(ctx context.Context, h *laneState) error {
		in := o.completeLaneInput(h, watcher.LaneInput{RollbackRequest: &watcher.PersonRequest{RequestedBy: person, Reason: reason}})
		if err := h.CheckRollbackRequest(in); err != nil {
			return err
		}
		if err := o.applyInputAndStartRollback(ctx, h.ID, in); err != nil {
			return err
		}
		return o.countRollbackRequestAsVote(ctx, h, person, by, reason)
	})
}

// countRollbackRequestAsVote records the request as the first vote, if the person may vote.
func (o *Owner) countRollbackRequestAsVote(ctx context.Context, h *laneState, person string, by authority.IdentityProof, reason string) error {
	if h.OpenWatch == nil || h.OpenWatch.Question == nil {
		return nil
	}
	vote := authority.Vote{
		QuestionSeq: h.OpenWatch.Question.QuestionSeq, Person: person, Choice: authority.ChoiceRollBack, Reason: reason, At: o.Now(), Proof: by,
	}
	if h.OpenWatch.Question.CheckVote(vote) != nil {
		return nil
	}
	return o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{Vote: &vote})
}

// ReportFalseAlarm implements watcher.Desk.
func (o *Owner) ReportFalseAlarm(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (view watcher.WatchView, err error) {
	person, err := o.identifyPersonByProof(by)
	if err != nil {
		return watcher.WatchView{}, err
	}
	err = o.runInLoopAndWait(ctx, func(ctx context.Context) error {
		found, h, err := o.findWatch(ref)
		switch {
		case err != nil:
			return err
		case found.Outcome == "":
			return fmt.Errorf("%w: the watch of %s is still open: cancel it or vote keep", watcher.ErrRefused, h.ID)
		case found.IsFalseAlarm:
			return fmt.Errorf("%w: watch %d of %s is already marked as a false alarm", watcher.ErrRefused, found.WatchSeq, h.ID)
		}
		if err := o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{FalseAlarmReport: &watcher.PersonRequest{RequestedBy: person, Reason: reason, FalseAlarmWatchSeq: found.WatchSeq}}); err != nil {
			return err
		}
		view, _, err = o.findWatch(ref)
		return err
	})
	return view, err
}
