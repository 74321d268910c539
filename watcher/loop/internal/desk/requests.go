package desk

import (
	"context"
	"fmt"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// CancelWatch implements watcher.Desk.
func (d *Desk) CancelWatch(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	order, err := d.identifyOrderOrRecordRefusal(ctx, ref, authority.OrderCancelWatch, by, reason)
	if err != nil {
		return watcher.WatchView{}, err
	}
	return d.runForOpenWatch(ctx, ref, func(ctx context.Context, h *lanes.State) error {
		watch, in := h.OpenWatch.Seq, watcher.LaneInput{CancelRequest: newPersonRequest(order)}
		if err := d.applyOrderOrRecordRefusal(ctx, h, order, in, h.CheckCancelRequest); err != nil {
			return err
		}
		if h.OpenWatch != nil && h.OpenWatch.Seq == watch {
			return fmt.Errorf("%w: the watch of %s could not be cancelled: its phase is now %q", watcher.ErrRefused, h.ID, h.OpenWatch.Phase())
		}
		return nil
	})
}

// OpenRollbackQuestion implements watcher.Desk.
func (d *Desk) OpenRollbackQuestion(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	order, err := d.identifyOrderOrRecordRefusal(ctx, ref, authority.OrderRequestRollback, by, reason)
	if err != nil {
		return watcher.WatchView{}, err
	}
	return d.runForOpenWatch(ctx, ref, func(ctx context.Context, h *lanes.State) error {
		if err := d.applyOrderOrRecordRefusal(ctx, h, order, watcher.LaneInput{RollbackRequest: newPersonRequest(order)}, h.CheckRollbackRequest); err != nil {
			return err
		}
		return d.countRollbackRequestAsVote(ctx, h, order.Person, by, reason)
	})
}

// countRollbackRequestAsVote records the request as the first vote, if the person may vote.
func (d *Desk) countRollbackRequestAsVote(ctx context.Context, h *lanes.State, person string, by authority.IdentityProof, reason string) error {
	if h.OpenWatch == nil || h.OpenWatch.Question == nil {
		return nil
	}
	vote := authority.Vote{
		QuestionSeq: h.OpenWatch.Question.QuestionSeq, Person: person, Choice: authority.ChoiceRollBack, Reason: reason, At: d.cfg.Loop.Now(), Proof: by,
	}
	if h.OpenWatch.Question.CheckVote(vote) != nil {
		return nil
	}
	return d.cfg.Apply(ctx, h.ID, watcher.LaneInput{Vote: &vote})
}

// ReportFalseAlarm implements watcher.Desk.
func (d *Desk) ReportFalseAlarm(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (view watcher.WatchView, err error) {
	order, err := d.identifyOrderOrRecordRefusal(ctx, ref, authority.OrderReportFalseAlarm, by, reason)
	if err != nil {
		return watcher.WatchView{}, err
	}
	err = d.cfg.Loop.Call(ctx, func(ctx context.Context) error {
		found, h, err := d.findWatch(ref)
		if err != nil {
			return err
		}
		report := newPersonRequest(order)
		report.FalseAlarmWatchSeq = found.WatchSeq
		if err := d.applyOrderOrRecordRefusal(ctx, h, order, watcher.LaneInput{FalseAlarmReport: report}, h.CheckFalseAlarmReport); err != nil {
			return err
		}
		view, _, err = d.findWatch(ref)
		return err
	})
	return view, err
}
