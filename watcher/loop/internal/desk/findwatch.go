package desk

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/bakewatch/bakewatch/internal/rename"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// findWatch finds a watch by its number, its event's ID or its service, in this order. Of a service it returns the open
// watch or the last one, under any of its names. If several lanes match, it asks for the environment.
func (d *Desk) findWatch(ref watcher.WatchRef) (watcher.WatchView, *lanes.State, error) {
	name, names := ref.NumberEventIDOrService, d.cfg.Names()
	for _, is := range []watchMatcher{newWatchMatcherByNumber(name), newWatchMatcherByEventID(name), newWatchMatcherByService(names, ref)} {
		var best watcher.WatchView
		var in *lanes.State
		for _, h := range d.cfg.Lanes.All {
			if !isInScope(names, ref, h.ID) {
				continue
			}
			view, ok := d.findNewestMatchingWatchInLane(h, is)
			if !ok {
				continue
			}
			if in != nil && names.Resolve(in.ID) != names.Resolve(h.ID) {
				return watcher.WatchView{}, nil, fmt.Errorf("%w: %q matches %s and %s: add the environment or use the watch's number", watcher.ErrRefused, name, in.ID, h.ID)
			}
			if in == nil || isMoreCurrent(names, h.Lane, in.Lane) {
				best, in = view, h
			}
		}
		if in != nil {
			return best, in, nil
		}
	}
	return watcher.WatchView{}, nil, d.watchNotFoundError(ref)
}

// findQueuedEvent shows an event that waits for its instances, or has waited in vain, as a watch without a number.
func (d *Desk) findQueuedEvent(ref watcher.WatchRef) (watcher.WatchView, bool) {
	for _, h := range d.cfg.Lanes.All {
		if view, isFound := h.ViewQueuedEvent(ref.NumberEventIDOrService, d.cfg.Loop.Now()); isFound && isInScope(d.cfg.Names(), ref, h.ID) {
			return view, true
		}
	}
	return watcher.WatchView{}, false
}

func isInScope(names *rename.Names, ref watcher.WatchRef, id rules.LaneID) bool {
	if ref.SkipsFeatureFlagLanes && id.FeatureFlag != "" {
		return false
	}
	return ref.Environment == "" || ref.Environment == id.Environment || names.Means(id.Service, ref.Environment, id) ||
		names.Means(ref.NumberEventIDOrService, ref.Environment, id)
}

func (d *Desk) watchNotFoundError(ref watcher.WatchRef) error {
	var elsewhere []string
	names := d.cfg.Names()
	for _, h := range d.cfg.Lanes.All {
		switch id, unannounced := h.ID, h.Ledger.History().List(history.Unannounced); {
		case !names.Means(ref.NumberEventIDOrService, "", id), ref.SkipsFeatureFlagLanes && id.FeatureFlag != "":
		case h.Ledger.History().Expected().Version == "" && len(unannounced) > 0:
			return fmt.Errorf("%w: %s has no watch, because %s was never announced", watcher.ErrNotFound, id, unannounced[len(unannounced)-1])
		case h.Ledger.History().Expected().Version == "" && len(h.Candidates) > 0: // it was only prepared
		case ref.Environment == "" || ref.Environment == id.Environment:
			return fmt.Errorf("%w: %s has no watch, because %s was deployed without a plan", watcher.ErrNotFound, id, h.Ledger.History().Expected().Version)
		default:
			elsewhere = append(elsewhere, id.Environment)
		}
	}
	if len(elsewhere) > 0 {
		slices.Sort(elsewhere)
		return fmt.Errorf("%w: %s was never deployed to %s, only to %s", watcher.ErrNotFound, ref.NumberEventIDOrService, ref.Environment, formatNameList(slices.Compact(elsewhere)))
	}
	return fmt.Errorf("%w: no watch, event or deployed service is called %q", watcher.ErrNotFound, ref.NumberEventIDOrService)
}

// watchMatcher reports whether a reference matches a watch.
type watchMatcher func(lane rules.LaneID, watch uint64, events []string) bool

func newWatchMatcherByNumber(name string) watchMatcher {
	return func(_ rules.LaneID, watch uint64, _ []string) bool { return name == strconv.FormatUint(watch, 10) }
}

func newWatchMatcherByEventID(name string) watchMatcher {
	return func(_ rules.LaneID, _ uint64, events []string) bool { return slices.Contains(events, name) }
}

func newWatchMatcherByService(names *rename.Names, ref watcher.WatchRef) watchMatcher {
	return func(lane rules.LaneID, _ uint64, _ []string) bool {
		return names.Means(ref.NumberEventIDOrService, ref.Environment, lane)
	}
}

func isAnyWatch(rules.LaneID, uint64, []string) bool { return true }

// findNewestMatchingWatchInLane returns the lane's newest matching watch.
func (d *Desk) findNewestMatchingWatchInLane(h *lanes.State, is watchMatcher) (watcher.WatchView, bool) {
	if w := h.OpenWatch; w != nil && is(h.ID, w.Seq, append(w.OtherEventIDs(), w.Deployment.EventID)) {
		return d.viewOfOpenWatch(h), true
	}
	for i, past := range slices.Backward(h.Ledger.PastWatches) {
		if is(h.ID, past.WatchSeq, append(slices.Clip(past.OtherEventIDs), past.EventID)) {
			view := past.ToView(h.ID)
			view.Acceptances = h.Ledger.Accepted.Of(rules.Deployment{Version: past.Version, Commit: past.Commit})
			view.GitText, view.AwaitedPullRequest = h.Ledger.DescribeProposal(past.WatchSeq)
			if h.OpenWatch == nil && i == len(h.Ledger.PastWatches)-1 {
				view.LiveMismatch = h.Ledger.Mismatch()
			}
			return view, true
		}
	}
	return watcher.WatchView{}, false
}
