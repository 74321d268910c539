package alerts

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// Testify implements guard.Witness. A place's level is how many of the claim's alerts it has too.
func (e *evidence) Testify(c *guard.Case) {
	count := float64(len(e.claimed))
	// The last to begin leads, because what excuses the earlier ones may not fit it.
	last := slices.MaxFunc(e.claimed, func(a, b *alert) int { return a.active.from.Compare(b.active.from) })
	c.Measure, c.IsWritten, c.HasOwnClock = picture.Alerts, true, true
	c.Now, c.Since = picture.Level{Sum: count, Count: count}, last.active.from
	c.Course = course.Course{FirstAt: c.Since, Clean: c.Since.Sub(e.deployedAt), EndedAt: last.active.endedBy(e.at)}
	c.Course.HasAlertStopped = !last.breachedAt.Equal(e.at)
	c.Before.IsUnreadable = e.Err != nil

	for _, a := range e.claimed {
		if !a.ofOldVersion.to.Before(a.firing.to.Add(-maxPause)) {
			c.Old.Level, c.Old.New = picture.Level{Sum: c.Old.Level.Sum + 1, Count: count}, c.Now
		}
	}
	for _, name := range slices.Sorted(maps.Keys(last.others)) {
		theirs := last.others[name]
		n := guard.Neighbor{Name: name, Measure: picture.Alerts, Level: picture.Level{Count: count}, Since: theirs.from, EndedAt: theirs.endedBy(e.at)}
		for _, a := range e.claimed {
			if a == last || a.others[name].from.Sub(a.active.from).Abs() <= maxPause {
				n.Level.Sum++
			}
		}
		c.Neighbors = append(c.Neighbors, n)
	}
}

// endedBy returns the zero time while the episode goes on.
func (e episode) endedBy(at time.Time) time.Time {
	if e.to.Equal(at) {
		return time.Time{}
	}
	return e.to
}
