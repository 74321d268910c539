package loop

import (
	"context"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/watcher"
)

// ListLanes implements watcher.Desk. It reads what the loop has published, so neither waits for the other.
func (o *Owner) ListLanes(context.Context) ([]watcher.LaneView, error) {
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
