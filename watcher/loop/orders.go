package loop

import (
	"context"
	"errors"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
)

// identifyOrderOrRecordRefusal returns the order with the person who gave it.
func (o *Owner) identifyOrderOrRecordRefusal(ctx context.Context, ref watcher.WatchRef, kind authority.VoteChoice, by authority.IdentityProof, reason string) (authority.Vote, error) {
	person, unproved := o.identifyPersonByProof(by)
	order := authority.Vote{Person: person, Choice: kind, Reason: reason, Proof: by, At: o.Now()}
	if unproved != nil {
		_ = o.refuseUnprovenVote(ctx, ref, order, unproved) // a failed append is logged
	}
	return order, unproved
}

func newPersonRequest(order authority.Vote) *watcher.PersonRequest {
	return &watcher.PersonRequest{RequestedBy: order.Person, Proof: order.Proof, Reason: order.Reason}
}

// applyOrderOrRecordRefusal drives the lane with the order's input if check allows that.
func (o *Owner) applyOrderOrRecordRefusal(ctx context.Context, h *laneState, order authority.Vote, in watcher.LaneInput, check func(watcher.LaneInput) error) error {
	if refusal := check(o.completeLaneInput(h, in)); refusal != nil {
		return errors.Join(refusal, o.recordRefusedOrderInLane(ctx, h, order, refusal))
	}
	return o.applyInputAndStartRollback(ctx, h.ID, in)
}

// recordRefusedOrder journals an order in the lane that it is about. Call it outside the loop.
func (o *Owner) recordRefusedOrder(ctx context.Context, ref watcher.WatchRef, order authority.Vote, refusal error) error {
	order.At = o.Now()
	if order.Choice == authority.OrderDisarm || order.Choice == authority.OrderArm {
		return o.appendArmingNotes(ctx, func(h watcher.ArmingHistory) (watcher.Entry, bool) {
			return h.NextRefusalNote(order, withoutRefusedPrefix(refusal))
		})
	}
	return o.runInLoopAndWait(ctx, func(ctx context.Context) error {
		_, h, err := o.findWatch(ref)
		if err != nil {
			return err
		}
		return o.recordRefusedOrderInLane(ctx, h, order, refusal)
	})
}

func (o *Owner) recordRefusedOrderInLane(ctx context.Context, h *laneState, order authority.Vote, refusal error) error {
	if h.OpenWatch == nil || h.SuspendedReason != "" {
		return nil
	}
	if q := h.OpenWatch.Question; q != nil {
		order.QuestionSeq = q.QuestionSeq
	}
	return o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{Vote: &order, KnownVoteRefusal: withoutRefusedPrefix(refusal)})
}

// withoutRefusedPrefix is for journal entries, whose topic already says "refused".
func withoutRefusedPrefix(refusal error) error {
	return errors.New(strings.TrimPrefix(refusal.Error(), watcher.ErrRefused.Error()+": "))
}
