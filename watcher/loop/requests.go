package loop

import (
	"context"
	"fmt"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
)

// CancelWatch implements watcher.Desk.
func (o *Owner) CancelWatch(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	order, err := o.identifyOrderOrRecordRefusal(ctx, ref, authority.OrderCancelWatch, by, reason)
	if err != nil {
		return watcher.WatchView{}, err
	}
	return o.runForOpenWatch(ctx, ref, func(ctx context.Context, h *laneState) error {
		watch, in := h.OpenWatch.Seq, watcher.LaneInput{CancelRequest: newPersonRequest(order)}
		if err := o.applyOrderOrRecordRefusal(ctx, h, order, in, h.CheckCancelRequest); err != nil {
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
	order, err := o.identifyOrderOrRecordRefusal(ctx, ref, authority.OrderRequestRollback, by, reason)
	if err != nil {
		return watcher.WatchView{}, err
	}
	return o.runForOpenWatch(ctx, ref, func(ctx context.Context, h *laneState) error {
		if err := o.applyOrderOrRecordRefusal(ctx, h, order, watcher.LaneInput{RollbackRequest: newPersonRequest(order)}, h.CheckRollbackRequest); err != nil {
			return err
		}
		return o.countRollbackRequestAsVote(ctx, h, order.Person, by, reason)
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
	order, err := o.identifyOrderOrRecordRefusal(ctx, ref, authority.OrderReportFalseAlarm, by, reason)
	if err != nil {
		return watcher.WatchView{}, err
	}
	err = o.runInLoopAndWait(ctx, func(ctx context.Context) error {
		found, h, err := o.findWatch(ref)
		if err != nil {
			return err
		}
		report := newPersonRequest(order)
		report.FalseAlarmWatchSeq = found.WatchSeq
		if err := o.applyOrderOrRecordRefusal(ctx, h, order, watcher.LaneInput{FalseAlarmReport: report}, h.CheckFalseAlarmReport); err != nil {
			return err
		}
		view, _, err = o.findWatch(ref)
		return err
	})
	return view, err
}
