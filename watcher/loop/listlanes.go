package loop

import (
	"context"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/watcher"
)

// ListLanes implements watcher.Desk. It leaves out what makes a long list large.
func (o *Owner) ListLanes(context.Context) ([]watcher.LaneView, error) {
	views, err := o.ListLanesInDetail()
	for _, view := range views {
		if w := view.OpenWatch; w != nil {
			w.Plan, w.Deployment, w.Ruling = nil, nil, new(*w.Ruling)
			w.Evaluations = watcher.EvaluationsWithoutQueries(watcher.EvaluationsWithoutCurves(w.Evaluations))
			w.Ruling.Evaluations = watcher.EvaluationsWithoutCurves(w.Ruling.Evaluations)
		}
	}
	return views, err
}

// CountOpenWatches returns how many open watches match, without their DisarmedReason. It doesn't wait for the loop.
func (o *Owner) CountOpenWatches(matches func(*watcher.WatchView) bool) (count int) {
	for _, published := range o.publishedLaneViews.Range {
		if view, _ := published.(watcher.LaneView); view.OpenWatch != nil && matches(view.OpenWatch) {
			count++
		}
	}
	return count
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
	for _, published := range o.publishedLaneViews.Range {
		view, _ := published.(watcher.LaneView)
		// Disarming changes no lane, so the loop can't publish it.
		view.DisarmedReason = o.ActiveSafetyGuardsForService(view.Lane.Service).DisarmedReason
		if view.OpenWatch != nil {
			watch := *view.OpenWatch
			watch.DisarmedReason, view.OpenWatch = view.DisarmedReason, &watch
		}
		views = append(views, view)
	}
	views = append(views, o.viewsOfDisarmedServicesWithoutLane(views)...)
	slices.SortFunc(views, func(a, b watcher.LaneView) int { return compareLaneIDs(a.Lane, b.Lane) })
	return views, nil
}

// publishLaneView shows ListLanes the lane as it is now. A panic here must not stop a rollback.
func (o *Owner) publishLaneView(h *laneState) {
	defer func() {
		if p := recover(); p != nil {
			o.Logger.Error("updating the list of watches panicked", "lane", h.ID.String(), "cause", fmt.Sprint(p))
		}
	}()
	o.publishedLaneViews.Store(h.ID, h.viewWithoutDisarming())
}
