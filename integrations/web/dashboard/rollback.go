package dashboard

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// rollbackPage confirms an order to roll back a version that is breached, or whose watch has ended.
type rollbackPage struct {
	Lane     rules.LaneID
	Place    string
	Name     string // "checkout 2.4.0"
	WatchSeq uint64
	Offer    *rollbackOrder // nil: no order would be taken
	Lines    []string
	Viewer   Viewer
	// NewestWatchSeq shows where the lane stands now.
	NewestWatchSeq  uint64
	MaxReasonLength int
}

// ServeRollbackPage is ServePage for the page that confirms a rollback, with any method.
func (d *Dashboard) ServeRollbackPage(w http.ResponseWriter, r *http.Request, viewer Viewer) error {
	return d.servePageOrChanges(w, r, viewer, (*Dashboard).buildRollbackPage)
}

// buildRollbackPage makes a page that never updates itself, because people must confirm what they have read.
func (d *Dashboard) buildRollbackPage(r pageRequest) (page, error) {
	view, lane, err := d.findRecentWatch(r)
	if err != nil {
		return page{}, err
	}
	w, newest := newShownWatch(view, r.now), findNewestWatch(lane)
	p := rollbackPage{
		Lane: lane.Lane, Place: w.Place(), Name: w.Name(), WatchSeq: view.WatchSeq, Viewer: r.viewer, Offer: w.findOrderDuringBreach(),
		NewestWatchSeq: newest.WatchSeq, MaxReasonLength: watcher.MaxPersonReasonLength,
	}
	switch offer := d.findOfferForWatch(r.Context(), view, lane); {
	case p.Offer != nil:
		p.Lines = w.describeOrderDuringBreach(p.Offer)
	case offer.IsOpen():
		deployed := formatDay(offer.DeployedAt, r.now) + offer.DeployedAt.In(r.now.Location()).Format(", 15:04")
		p.Offer = &rollbackOrder{RollbackOffer: *offer, NeedsVotes: len(offer.RequiredVotesByGroup) > 0}
		p.Lines = append([]string{w.Version + " is live since " + deployed + "."}, offer.DescribeEffects()...)
	case offer != nil:
		p.Lines = []string{offer.Refusal}
	default:
		p.Lines = []string{describeNewestWatch(newShownWatch(newest, r.now), lane)}
	}
	return page{Title: "Roll back " + p.Name, templateName: "rollback", content: p}, nil
}

func describeNewestWatch(newest *shownWatch, lane watcher.LaneView) string {
	live := shortenVersion(cmp.Or(lane.LiveMismatch.LiveVersion, lane.LiveVersion))
	switch {
	case newest.RollbackDecision != nil:
		return newest.Headline().Sentence + "."
	case newest.Outcome == "" && newest.Question == nil:
		return newest.Name() + " is being watched now."
	}
	return newest.Headline().Sentence + ". " + live + " is live."
}

// findOfferForWatch returns nil unless the watch has ended, and its deployment is live.
func (d *Dashboard) findOfferForWatch(ctx context.Context, view watcher.WatchView, lane watcher.LaneView) *watcher.RollbackOffer {
	if d.OfferRollback == nil || view.Outcome == "" || view.Version != lane.LiveVersion {
		return nil
	}
	offer := d.OfferRollback(ctx, lane.Lane)
	if offer == nil || offer.IsOpen() && !slices.ContainsFunc(lane.PastWatches, func(p watcher.PastWatch) bool { return p.WatchSeq == offer.WatchSeq && p.EventID == view.EventID }) {
		return nil
	}
	return offer
}

// findNewestWatch is for a lane that has a watch.
func findNewestWatch(lane watcher.LaneView) watcher.WatchView {
	if lane.OpenWatch != nil {
		return *lane.OpenWatch
	}
	return lane.PastWatches[len(lane.PastWatches)-1].ToView(lane.Lane)
}

// findContinuation returns the newest watch that has reopened an ended one, or nil.
func findContinuation(view watcher.WatchView, lane watcher.LaneView) *watcher.WatchView {
	later := []watcher.WatchView{}
	for _, past := range lane.PastWatches {
		later = append(later, past.ToView(lane.Lane))
	}
	if lane.OpenWatch != nil {
		later = append(later, *lane.OpenWatch)
	}
	for _, other := range slices.Backward(later) {
		if other.WatchSeq > view.WatchSeq && other.EventID == view.EventID && other.Version == view.Version {
			return &other
		}
	}
	return nil
}
