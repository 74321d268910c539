package loop

import "time"

// MissedTicks is a series of ticks at which some rules weren't evaluated in time. They catch up later.
type MissedTicks struct {
	Count           int
	FirstAt, LastAt time.Time
	lastInstant     time.Time
}

// maxGapBetweenMissedTicks ends a series.
const maxGapBetweenMissedTicks = 5 * time.Minute

// CurrentMissedTicks returns the series that goes on, or zero. It doesn't wait for the loop.
func (o *Owner) CurrentMissedTicks() MissedTicks {
	if m := o.missedTicks.Load(); m != nil && o.Now().Sub(m.LastAt) <= maxGapBetweenMissedTicks {
		return *m
	}
	return MissedTicks{}
}

// recordMissedTick counts an instant once, however many rules missed it. It returns by how much the count grew.
func (o *Owner) recordMissedTick(instant, now time.Time) int {
	m := o.CurrentMissedTicks()
	if instant.IsZero() || instant.Equal(m.lastInstant) {
		return 0
	}
	if m.Count == 0 {
		m.FirstAt = now
		o.Logger.Warn("rules missed a tick and will catch up: Prometheus is slow, or Bakewatch lacks CPU")
	}
	m.Count, m.LastAt, m.lastInstant = m.Count+1, now, instant
	o.missedTicks.Store(&m)
	return 1
}

// hasMissedTick reports whether a new instant is due although the one before it isn't evaluated: its query still
// runs, timed out, or was never sent. Other errors make the rule blind, which is told by itself.
func (f *ruleState) hasMissedTick(last time.Time) bool {
	if f.pendingBaseline != nil || f.lastAttemptedInstant.IsZero() || !last.After(f.lastAttemptedInstant) {
		return false
	}
	isInTime := f.Err == nil && !f.nextInstantToEvaluate.Before(last)
	hasOtherError := f.Err != nil && !f.hasTimedOut()
	return f.isQueryRunning || !isInTime && !hasOtherError
}
