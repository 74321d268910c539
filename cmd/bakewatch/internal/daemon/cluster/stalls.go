package cluster

import "time"

const (
	heartbeatInterval = 2 * time.Second
	// minStall is also how long the feeds get to catch up after one.
	minStall = 15 * time.Second
)

// stalls are the times in which this process didn't run. Nothing seems to have changed then, which must not pass a version.
type stalls struct {
	lastBeatAt time.Time
	from, to   time.Time // of the last one
}

func (s *stalls) beat(now time.Time) {
	if now.Sub(s.lastBeatAt) > minStall {
		s.from, s.to = s.lastBeatAt, now.Add(minStall)
	}
	s.lastBeatAt = now
}

// contain doesn't wait for the next beat, because a query may come first.
func (s *stalls) contain(at, now time.Time) bool {
	return at.After(s.from) && at.Before(s.to) || at.After(s.lastBeatAt) && now.Sub(s.lastBeatAt) > minStall
}
