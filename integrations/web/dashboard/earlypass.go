package dashboard

import (
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// earlyPassPage asks for the reason of an early pass.
type earlyPassPage struct {
	Lane            rules.LaneID
	Place           string
	Name            string // "checkout 2.4.0"
	WatchSeq        uint64
	Groups          string // who may pass it; empty: no one may now
	Viewer          Viewer
	MaxReasonLength int
}

// buildEarlyPassPage makes a page that never updates itself, because people must confirm what they have read.
func (d *Dashboard) buildEarlyPassPage(r pageRequest) (page, error) {
	view, _, err := d.findRecentWatch(r)
	if err != nil {
		return page{}, err
	}
	w := newShownWatch(view, r.now)
	p := earlyPassPage{Lane: view.Lane, Place: w.Place(), Name: w.Name(), WatchSeq: view.WatchSeq, Viewer: r.viewer, MaxReasonLength: watcher.MaxPersonReasonLength}
	if offersEarlyPass(view) {
		p.Groups = rules.JoinOr(view.Plan.EarlyPassGroups)
	}
	return page{Title: "Pass early: " + p.Name, templateName: "early pass", content: p}, nil
}

// offersEarlyPass leaves it to the desk whether this person may pass it now.
func offersEarlyPass(view watcher.WatchView) bool {
	isBaking := view.Outcome == "" && view.Question == nil && view.RollbackDecision == nil
	return isBaking && view.Plan != nil && len(view.Plan.EarlyPassGroups) > 0 && view.EarlyPass.AgreedAt.IsZero()
}
