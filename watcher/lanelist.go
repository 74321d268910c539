package watcher

import "context"

// ListLanes is Desk.ListLanes. On request it keeps the PromQL of the latest evaluations, if the desk has it.
func ListLanes(ctx context.Context, desk Desk, withQueries bool) ([]LaneView, error) {
	if !withQueries {
		return desk.ListLanes(ctx)
	}
	switch d := desk.(type) {
	case interface{ WithQueries() Desk }: // a client
		return d.WithQueries().ListLanes(ctx)
	case interface{ ListLanesInDetail() ([]LaneView, error) }:
		views, err := d.ListLanesInDetail()
		for _, view := range views {
			if w := view.OpenWatch; w != nil {
				w.Plan, w.Deployment = nil, nil
				w.Evaluations, w.Ruling.Evaluations = EvaluationsWithoutCurves(w.Evaluations), EvaluationsWithoutCurves(w.Ruling.Evaluations)
			}
		}
		return views, err
	}
	return desk.ListLanes(ctx)
}
