package desk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// OfferRollback says what an order to roll back the lane's live version would do. It returns nil while a watch is open,
// and for a lane without one that has ended. It doesn't wait for the loop.
func (d *Desk) OfferRollback(ctx context.Context, id rules.LaneID) *watcher.RollbackOffer {
	return d.prepareLateOrder(ctx, id).offer
}

func (d *Desk) prepareLateOrder(ctx context.Context, id rules.LaneID) lateOrder {
	id = d.findLaneForOrders(id)
	snapshot, _ := d.cfg.Lanes.Snapshot(id)
	l := *snapshot.Lane
	watched := d.findLaneOfLastWatch(l)
	if watched.OpenWatch != nil || len(watched.Ledger.PastWatches) == 0 {
		return lateOrder{}
	}
	past, err := watched.FindWatchToReopen()
	var recalled *watcher.EndedWatch
	if err == nil && l.MustRecall(past) {
		recalled, err = d.recallWatch(ctx, watched, past)
	}
	if recalled != nil && watched.ID != id {
		recalled, err = d.adoptWatch(l, watched, *recalled, past)
	}
	if err != nil {
		offer := watcher.RollbackOffer{WatchSeq: past.WatchSeq, From: watched.Ledger.LastKnownLiveVersion(), Refusal: watcher.DescribeRefusal(err)}
		return lateOrder{offer: &offer, refusal: err}
	}
	l.Ledger.Ended = cmp.Or(recalled, l.Ledger.Ended)
	in := watcher.LaneInput{
		Now: d.cfg.Loop.Now(), ActiveSafetyGuards: d.cfg.ActiveSafetyGuardsForService(id.Service), PlanToReopen: d.cfg.PlanForDeployment(l.Ledger.Ended.Deployment),
	}
	if plan := in.PlanToReopen; plan != nil {
		in.OnCall = d.cfg.OnCallPeopleForPlan(*plan)
		in.ActiveSafetyGuards.BudgetSpentReason = d.cfg.Budget.PreviewSpentReason(id, plan, in.Now)
	}
	return lateOrder{offer: new(l.OfferRollback(past, in)), recalled: recalled}
}

func (d *Desk) recallWatch(ctx context.Context, l watcher.Lane, past watcher.PastWatch) (*watcher.EndedWatch, error) {
	if !l.MustRecall(past) {
		return l.LastWatched(), nil
	}
	journal, keepsHistory := d.cfg.Journal.(watcher.WatchHistoryReader)
	if !keepsHistory {
		return l.RecallWatch(past, nil), nil
	}
	entries, err := journal.ReadWatch(ctx, l.ID, past.WatchSeq, seqByWhichWatchHadEnded(&l, past.WatchSeq))
	if err != nil && !errors.Is(err, watcher.ErrNotFound) {
		d.cfg.Loop.Log.Warn("reading an ended watch failed", "lane", l.ID.String(), "watch", past.WatchSeq, "err", err)
		return nil, fmt.Errorf("%w: %s can't be rolled back now, because the journal can't be read: try again", watcher.ErrRefused, l.ID)
	}
	return l.RecallWatch(past, entries), nil
}

// addLaterEvents completes the view of an ended watch with what became of its version since, and what people can do.
func (d *Desk) addLaterEvents(ctx context.Context, ref watcher.WatchRef, view watcher.WatchView) watcher.WatchView {
	l, _ := d.cfg.Lanes.Snapshot(view.Lane)
	view.ReopenedAsWatchSeq = cmp.Or(d.findRollbackUnderNewName(l.Lane, view.WatchSeq), l.FindLaterRollback(view.WatchSeq))
	past, _ := l.FindWatchToReopen()
	isLive := past.EventID == view.EventID && past.Version == view.Version
	isLive = isLive && d.findLaneOfLastWatch(*l.Lane).ID == l.ID
	if isLive || d.cfg.Names().Means(ref.NumberEventIDOrService, "", view.Lane) {
		view.RollbackOffer = d.OfferRollback(ctx, view.Lane)
	}
	return view
}

// lateOrder is what an order needs from outside the loop if the lane has no open watch.
type lateOrder struct {
	offer    *watcher.RollbackOffer
	recalled *watcher.EndedWatch // the lane must recall it first
	refusal  error               // why there is no watch to reopen
}

func (d *Desk) findLateOrder(ctx context.Context, ref watcher.WatchRef) (late lateOrder, err error) {
	var id rules.LaneID
	err = d.cfg.Loop.Call(ctx, func(context.Context) error {
		found, _, err := d.findWatch(ref)
		id = found.Lane
		return err
	})
	if err == nil {
		late = d.prepareLateOrder(ctx, id)
	}
	return late, err
}

// checkNeedsNoConfirmation lets an order without versions reach an open watch, or finish the rollback of a release.
func checkNeedsNoConfirmation(found watcher.WatchView, ref watcher.WatchRef, offer *watcher.RollbackOffer) error {
	ended := checkWatchIsOpen(found)
	isLive := offer != nil && offer.From == found.Version
	switch {
	case ended == nil, ref.WholeRelease && (!isLive || !offer.IsOpen() || offer.IsRetry):
		return nil
	case offer.IsOpen():
		return fmt.Errorf("%w. To roll back %s now, name both versions: %s", ended, offer.From, offer.Command())
	case offer != nil:
		return fmt.Errorf("%w. %s", ended, offer.Refusal)
	}
	return ended
}

// confirmOrder adds the versions that the person has named to the request, and checks them against the lane.
func (d *Desk) confirmOrder(ctx context.Context, h *lanes.State, ref watcher.WatchRef, named uint64, late lateOrder, request *watcher.PersonRequest) error {
	if ref.FromVersion == "" || ref.ToVersion == "" {
		return fmt.Errorf("%w: name both versions, from and to", watcher.ErrRefused)
	}
	request.Version, request.Target, request.IsConfirmed = ref.FromVersion, ref.ToVersion, true
	request.NamedWatchSeq = named
	if late.refusal != nil && h.OpenWatch == nil {
		return late.refusal
	}
	if late.recalled != nil {
		if err := d.cfg.Apply(ctx, h.ID, watcher.LaneInput{RecalledWatch: late.recalled}); err != nil {
			return err
		}
	}
	return h.CheckConfirmedOrder(*request)
}

// checkOrderWasTaken notices that another replica wrote to the lane first, so that the order no longer fit.
func checkOrderWasTaken(h *lanes.State, version string) error {
	if w := h.OpenWatch; w != nil && w.Deployment.Version == version && (w.RollbackDecision != nil || w.Question != nil) {
		return nil
	}
	return fmt.Errorf("%w: %s has just changed, and %s is live", watcher.ErrRefused, h.ID, h.Ledger.LastKnownLiveVersion())
}

// findNamedWatch returns 0 unless the reference is the number of one of the lane's watches.
func findNamedWatch(h *lanes.State, ref watcher.WatchRef) uint64 {
	seq, _ := strconv.ParseUint(ref.NumberEventIDOrService, 10, 64)
	if h.OpenWatch != nil && h.OpenWatch.Seq == seq || slices.ContainsFunc(h.Ledger.PastWatches, func(p watcher.PastWatch) bool { return p.WatchSeq == seq }) {
		return seq
	}
	return 0
}
