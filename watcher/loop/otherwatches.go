package loop

import (
	"slices"
	"time"
)

// otherWatchesWait holds breaches back until the other watches of their environment have been evaluated for the same
// tick: services that break together must see each other before the first ruling.
type otherWatchesWait struct {
	tickAt time.Time
	// endsAt keeps another plan's slow query, or its baseline, from holding a rollback up for long.
	endsAt time.Time
	lanes  []*laneState // each is dropped once it has nothing more to report
}

func (o *Owner) newOtherWatchesWait(breached *laneState, rule *ruleState, tickAt time.Time) otherWatchesWait {
	others := slices.DeleteFunc(slices.Clone(o.laneStates), func(h *laneState) bool {
		return h.ID.Environment != breached.ID.Environment || h.ID.Service == breached.ID.Service
	})
	return otherWatchesWait{tickAt: tickAt, endsAt: endOfWaitForOtherWatches(tickAt, o.Now(), rule.evaluationInterval, rule.hasJustCaughtUp), lanes: others}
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
	for len(w.lanes) > 0 && !w.lanes[0].mayStillReportBreachOfTick(w.tickAt) {
		w.lanes = w.lanes[1:]
	}
	if len(w.lanes) == 0 || !now.Before(w.endsAt) {
		w.lanes = nil
	}
	return w.lanes == nil
}

func (h *laneState) mayStillReportBreachOfTick(tickAt time.Time) bool {
	w, s := h.OpenWatch, h.watchEvaluator
	switch {
	case w == nil, w.RollbackDecision != nil, h.SuspendedReason != "":
		return false
	case !s.isCurrentForWatch(w): // many start at once, and its turn hasn't come
		return newEvaluationSchedule(w).hasFirstInstantPassed(w, tickAt)
	}
	instant := s.latestEvaluableInstant(tickAt)
	return slices.ContainsFunc(s.ruleStates, func(f *ruleState) bool { return f.mayStillReportBreachAt(instant) })
}

func (f *ruleState) mayStillReportBreachAt(instant time.Time) bool {
	switch {
	case f.IsShadow:
		return false
	case !f.nextInstantToEvaluate.After(instant):
		waitsForRetry := f.Err != nil && !f.isQueryRunning && !f.waitsForItsTurn
		return !waitsForRetry
	}
	// A statistical test is marked as breached only when its evaluation is submitted.
	isAboutToBeSubmitted := f.isQueryRunning && !f.lastAttemptedInstant.After(instant)
	return isAboutToBeSubmitted && f.isInTrouble()
}
