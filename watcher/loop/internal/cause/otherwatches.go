package cause

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// otherWatchesWait holds breaches back until the other watches of their environment have been evaluated for the same
// tick: services that break together must see each other before the first ruling.
type otherWatchesWait struct {
	tickAt time.Time
	// endsAt keeps another plan's slow query, or its baseline, from holding a rollback up for long.
	endsAt time.Time
	lanes  []*lanes.State // each is dropped once it has nothing more to report
}

func (f *Finder) newOtherWatchesWait(breached *lanes.State, rule *evaluate.Progress, tickAt time.Time) otherWatchesWait {
	others := slices.DeleteFunc(slices.Clone(f.Lanes.All), func(h *lanes.State) bool {
		return h.ID.Environment != breached.ID.Environment || h.ID.Service == breached.ID.Service
	})
	return otherWatchesWait{tickAt: tickAt, endsAt: endOfWaitForOtherWatches(tickAt, f.Loop.Now(), rule.Watch.Interval, rule.HasJustCaughtUp), lanes: others}
}

// endOfWaitForOtherWatches allows two thirds of an interval, because queries are spread over half of one.
//
// A breach that came on time comes again at every tick. Its wait ends before the next one, or no round would ever be
// complete. Any other wait ends a tick later at most, because the breach is then too old to count.
func endOfWaitForOtherWatches(tickAt, breachedAt time.Time, interval time.Duration, hasJustCaughtUp bool) time.Time {
	longest, delay := interval*2/3, breachedAt.Sub(tickAt)
	latest := interval * 5 / 6
	if isOnTime := delay <= longest && !hasJustCaughtUp; !isOnTime {
		latest += interval
	}
	return breachedAt.Add(min(longest, latest-delay))
}

func (w *otherWatchesWait) updateAndCheckIfOver(now time.Time) bool {
	for len(w.lanes) > 0 && !mayStillReportBreachOfTick(w.lanes[0], w.tickAt) {
		w.lanes = w.lanes[1:]
	}
	if len(w.lanes) == 0 || !now.Before(w.endsAt) {
		w.lanes = nil
	}
	return w.lanes == nil
}

func mayStillReportBreachOfTick(h *lanes.State, tickAt time.Time) bool {
	w, s := h.OpenWatch, h.Evaluator
	switch {
	case w == nil, w.RollbackDecision != nil, h.SuspendedReason != "":
		return false
	case h.Current() == nil: // many start at once, and its turn hasn't come
		return h.HasBegun(tickAt)
	}
	instant := s.Latest(tickAt)
	return slices.ContainsFunc(s.Rules, func(rule *evaluate.Progress) bool { return rule.MayStillBreachAt(instant) })
}
