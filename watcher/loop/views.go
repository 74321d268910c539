package loop

import (
	"cmp"
	"context"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func (o *Owner) viewOfOpenWatch(h *laneState) watcher.WatchView {
	view := h.viewOfOpenWatchWithoutDisarming()
	view.DisarmedReason = o.ActiveSafetyGuardsForService(h.ID.Service).DisarmedReason
	return view
}

func (h *laneState) viewOfOpenWatchWithoutDisarming() watcher.WatchView {
	view := h.OpenWatch.ToView(h.ID)
	view.LaneSuspendedReason, view.LiveMismatch = h.SuspendedReason, h.Ledger.LiveMismatch
	if view.LaneSuspendedReason != "" && view.Stage != nil {
		view.Stage.PromotableSince = time.Time{}
	}
	switch {
	case h.watchEvaluator.isCurrentForWatch(h.OpenWatch) && h.watchEvaluator.lastEvaluations != nil:
		view.Evaluations = h.watchEvaluator.lastEvaluations
	case view.Evaluations == nil:
		for _, spec := range h.OpenWatch.Plan.Rules {
			view.Evaluations = append(view.Evaluations, newPendingEvaluation(spec.Name))
		}
	}
	return view
}

// seqByWhichWatchHadEnded returns a sequence by which the watch had ended.
func (h *laneState) seqByWhichWatchHadEnded(watch uint64) uint64 {
	for _, past := range h.Ledger.PastWatches {
		if past.WatchSeq > watch {
			return past.WatchSeq
		}
	}
	if h.OpenWatch != nil {
		return h.OpenWatch.Seq
	}
	return h.LastEntrySeq
}

// completeEndedWatchView adds what the journal still has about an ended watch. It runs outside the loop,
// so that reading doesn't delay other lanes.
func (o *Owner) completeEndedWatchView(ctx context.Context, past watcher.WatchView, last uint64) watcher.WatchView {
	journal, ok := o.Journal.(WatchHistoryReader)
	if !ok {
		return past
	}
	entries, err := journal.ReadWatch(ctx, past.Lane, past.WatchSeq, last)
	if err != nil {
		o.Logger.Warn("reading an ended watch failed", "lane", past.Lane.String(), "watch", past.WatchSeq, "err", err)
	}
	return watcher.CompleteEndedWatchView(past, entries)
}

func (h *laneState) viewWithoutDisarming() watcher.LaneView {
	view := watcher.LaneView{
		Lane: h.ID, LiveVersion: h.Ledger.LiveVersion, IsLiveVersionUnwatched: h.Ledger.IsLiveVersionUnwatched, QuarantinedVersions: h.Ledger.QuarantinedVersions, PastWatches: h.Ledger.PastWatches,
		IsLiveVersionUnannounced: h.Ledger.IsUnannounced(h.Ledger.LiveVersion),
		SuspendedReason:          h.SuspendedReason, DamageReason: h.DamageReason, LiveMismatch: h.Ledger.LiveMismatch, LiveSince: h.Ledger.LiveSince, LastEntrySeq: h.LastEntrySeq,
	}
	if h.OpenWatch != nil {
		w := h.viewOfOpenWatchWithoutDisarming()
		if h.watchEvaluator.isCurrentForWatch(h.OpenWatch) {
			w.Evaluations = h.watchEvaluator.evaluationsWithCurves(w.Evaluations)
		}
		view.OpenWatch = &w
	}
	return view
}

func compareLaneIDs(a, b rules.LaneID) int {
	return cmp.Or(cmp.Compare(a.Environment, b.Environment), cmp.Compare(a.Service, b.Service), cmp.Compare(a.FeatureFlag, b.FeatureFlag))
}
