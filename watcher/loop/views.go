package loop

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// laneSnapshot is a lane at one moment, for any goroutine. Views are large and rarely read, so they are built from it
// on demand.
type laneSnapshot struct {
	*watcher.Lane
	latestEvaluations []rules.Evaluation // nil: the open watch has none that are newer than the journal's
	curves            ruleCurves
	counts            OpenWatchCounts // so that a scrape needn't read all evaluations
}

func (h *laneState) takeSnapshot() *laneSnapshot {
	snapshot := &laneSnapshot{Lane: h.Lane}
	if s := h.watchEvaluator; s.isCurrentForWatch(h.OpenWatch) {
		snapshot.latestEvaluations, snapshot.curves = s.lastEvaluations, s.currentCurves()
	}
	snapshot.counts = snapshot.countOpenWatch()
	return snapshot
}

func (o *Owner) viewOfOpenWatch(h *laneState) watcher.WatchView {
	return h.takeSnapshot().viewOfOpenWatch(o.ActiveSafetyGuardsForService(h.ID.Service).DisarmedReason)
}

func (l *laneSnapshot) viewOfOpenWatch(disarmedReason string) watcher.WatchView {
	view := l.OpenWatch.ToView(l.ID)
	view.LaneSuspendedReason, view.LiveMismatch, view.DisarmedReason = l.SuspendedReason, l.Ledger.LiveMismatch, disarmedReason
	if view.LaneSuspendedReason != "" && view.Stage != nil {
		view.Stage.PromotableSince = time.Time{}
	}
	view.Evaluations = l.evaluationsOfOpenWatch()
	return view
}

func (l *laneSnapshot) evaluationsOfOpenWatch() []rules.Evaluation {
	if l.latestEvaluations != nil {
		return l.latestEvaluations
	}
	if journaled := l.OpenWatch.JournaledEvaluationsToShow(); journaled != nil {
		return journaled
	}
	pending := slices.Grow([]rules.Evaluation(nil), len(l.OpenWatch.Plan.Rules))
	for _, spec := range l.OpenWatch.Plan.Rules {
		pending = append(pending, evaluate.Pending(spec.Name))
	}
	return pending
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

func (l *laneSnapshot) toView(disarmedReason string) watcher.LaneView {
	view := watcher.LaneView{
		Lane: l.ID, LiveVersion: l.Ledger.LiveVersion, IsLiveVersionUnwatched: l.Ledger.IsLiveVersionUnwatched, QuarantinedVersions: l.Ledger.QuarantinedVersions, PastWatches: l.Ledger.PastWatches,
		IsLiveVersionUnannounced: l.Ledger.IsUnannounced(l.Ledger.LiveVersion), DisarmedReason: disarmedReason, PendingApprovals: l.ListPendingApprovals(), Candidates: l.Candidates,
		SuspendedReason: l.SuspendedReason, DamageReason: l.DamageReason, LiveMismatch: l.Ledger.LiveMismatch, LiveSince: l.Ledger.LiveSince, LastEntrySeq: l.LastEntrySeq,
	}
	if l.OpenWatch != nil {
		view.OpenWatch = new(l.viewOfOpenWatch(disarmedReason))
		view.OpenWatch.Evaluations = l.curves.addToCopyOf(view.OpenWatch.Evaluations)
	}
	return view
}

func compareLaneIDs(a, b rules.LaneID) int {
	return cmp.Or(cmp.Compare(a.Environment, b.Environment), cmp.Compare(a.Service, b.Service), cmp.Compare(a.FeatureFlag, b.FeatureFlag))
}
