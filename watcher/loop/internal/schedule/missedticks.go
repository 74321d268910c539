package schedule

import (
	"log/slog"
	"time"
)

// MissedTicks is a series of ticks at which some rules weren't evaluated in time. They catch up later.
type MissedTicks struct {
	Count           int
	FirstAt, LastAt time.Time
	lastInstant     time.Time
}

// maxGapBetweenMissedTicks ends a series.
const maxGapBetweenMissedTicks = 5 * time.Minute

// missedTicksToWarn in a series is more than rules miss while they catch up after an outage, which has its own warning.
const missedTicksToWarn = 3

// CurrentMissedTicks returns the series that goes on, or zero. It doesn't wait for the loop.
func (s *Scheduler) CurrentMissedTicks() MissedTicks {
	if m := s.missedTicks.Load(); m != nil && s.Loop.Now().Sub(m.LastAt) <= maxGapBetweenMissedTicks {
		return *m
	}
	return MissedTicks{}
}

// recordMissedTick counts an instant once, however many rules missed it. It returns by how much the count grew.
func (s *Scheduler) recordMissedTick(instant, now time.Time) int {
	m := s.CurrentMissedTicks()
	if instant.IsZero() || instant.Equal(m.lastInstant) {
		return 0
	}
	if m.Count == 0 {
		m.FirstAt = now
	}
	m.Count, m.LastAt, m.lastInstant = m.Count+1, now, instant
	level := slog.LevelDebug
	if m.Count == missedTicksToWarn {
		level = slog.LevelWarn
	}
	s.Loop.Log.Log(s.Loop.Ctx, level, "rules missed ticks and will catch up: Prometheus is slow, or Bakewatch lacks CPU", "count", m.Count)
	s.missedTicks.Store(&m)
	return 1
}
