package loop

import (
	"context"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// ListLanes implements watcher.Desk. It leaves out what makes a long list large.
func (o *Owner) ListLanes(ctx context.Context) ([]watcher.LaneView, error) {
	views, err := watcher.ListLanes(ctx, o, true)
	for _, view := range views {
		if w := view.OpenWatch; w != nil {
			w.Evaluations = watcher.EvaluationsWithoutQueries(w.Evaluations)
		}
	}
	return views, err
}

// OpenWatchCounts counts open watches by their state. One watch may be in several.
type OpenWatchCounts struct {
	Asking int // with a question or a countdown
	Blind  int // with a rule that gets no usable answer
	Behind int // with a rule that isn't evaluated yet, reads its baseline or catches up
}

// CountOpenWatches doesn't wait for the loop.
func (o *Owner) CountOpenWatches() (counts OpenWatchCounts) {
	for l := range o.publishedLanes {
		counts.Asking += l.counts.Asking
		counts.Blind += l.counts.Blind
		counts.Behind += l.counts.Behind
	}
	return counts
}

// countOpenWatch returns the lane's share of the counts.
func (l *laneSnapshot) countOpenWatch() (counts OpenWatchCounts) {
	if l.OpenWatch == nil {
		return counts
	}
	if l.OpenWatch.Question != nil {
		counts.Asking = 1
	}
	for _, e := range l.evaluationsOfOpenWatch() {
		switch {
		case e.Verdict == rules.VerdictBlind:
			counts.Blind = 1
		case !isUpToDate(e):
			counts.Behind = 1
		}
	}
	return counts
}

// isUpToDate is false while a rule isn't evaluated yet, reads its baseline or catches up.
func isUpToDate(e rules.Evaluation) bool {
	return e.Verdict != rules.VerdictInconclusive || !e.EvaluatedInstant.IsZero() && e.MaxPower != rules.PowerNone
}

// CountChanges returns how many entries were written, apart from the periodic verdicts. ListLanes shows them already.
func (o *Owner) CountChanges() uint64 { return o.changeCount.Load() }

// ListLanesInDetail is ListLanes with the plans, deployments, queries and curves of open watches. It reads what the loop
// has published, so neither waits for the other.
func (o *Owner) ListLanesInDetail() ([]watcher.LaneView, error) {
	select {
	case <-o.inputClosedCh:
		return nil, ErrNotActive
	default:
	}
	var views []watcher.LaneView
	for l := range o.publishedLanes {
		func() {
			defer o.logPanicOfView(l.ID)
			// Disarming changes no lane, so the loop can't publish it.
			views = append(views, l.toView(o.ActiveSafetyGuardsForService(l.ID.Service).DisarmedReason))
		}()
	}
	views = append(views, o.viewsOfDisarmedServicesWithoutLane(views)...)
	slices.SortFunc(views, func(a, b watcher.LaneView) int { return compareLaneIDs(a.Lane, b.Lane) })
	return views, nil
}

// publishLaneView shows ListLanes the lane as it is now.
func (o *Owner) publishLaneView(h *laneState) {
	defer o.logPanicOfView(h.ID)
	o.laneSnapshotsByID.Store(h.ID, h.takeSnapshot())
}

// AllLanes yields the lanes without waiting for the loop. They never change.
func (o *Owner) AllLanes(yield func(*watcher.Lane) bool) {
	o.publishedLanes(func(l *laneSnapshot) bool { return yield(l.Lane) })
}

func (o *Owner) publishedLanes(yield func(*laneSnapshot) bool) {
	for _, published := range o.laneSnapshotsByID.Range {
		if l, _ := published.(*laneSnapshot); !yield(l) {
			return
		}
	}
}

// logPanicOfView is deferred. A panic in a view must neither stop a rollback nor hide other lanes.
func (o *Owner) logPanicOfView(id rules.LaneID) {
	if p := recover(); p != nil {
		o.Logger.Error("updating the list of watches panicked", "lane", id.String(), "cause", fmt.Sprint(p))
	}
}
