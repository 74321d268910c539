package judge

import (
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Grid is when a watch's rules are evaluated: at multiples of the interval since the epoch,
// minus Delay, because samples become visible late. Every replica evaluates the same
// instants.
type Grid struct {
	Interval time.Duration
	Delay    time.Duration
}

// GridOf returns the instants of a plan.
func GridOf(p *rules.Plan) Grid {
	return Grid{Interval: max(time.Duration(p.EvaluationInterval), time.Second/10), Delay: time.Duration(p.IngestionDelay)}
}

// HasBegun reports whether the first evaluation of a deployment is due.
func (g Grid) HasBegun(deployedAt, now time.Time) bool {
	return !g.FirstAfter(deployedAt).After(g.Latest(now))
}

// Latest returns the newest instant that can be evaluated.
func (g Grid) Latest(now time.Time) time.Time {
	return truncateToInterval(now, g.Interval).Add(-g.Delay)
}

// FirstAfter returns the next instant.
func (g Grid) FirstAfter(t time.Time) time.Time {
	return truncateToInterval(t.Add(g.Delay), g.Interval).Add(g.Interval - g.Delay)
}

// truncateToInterval rounds down to a multiple of the interval since the epoch. (time.Truncate counts
// from year 1.)
func truncateToInterval(t time.Time, interval time.Duration) time.Time {
	nanos := t.UnixNano()
	return time.Unix(0, nanos-nanos%int64(interval)).UTC()
}
