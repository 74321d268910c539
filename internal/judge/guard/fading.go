package guard

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/pace"
)

// fading waits for a start that gets better by itself, such as one with cold caches.
func fading(c *Case) *Limit {
	k := &c.Course
	isSlight := k.IsLeftAtMost(slightPart)
	isGrave := c.Measure.IsOfAnswers() && k.Latest.Mean() >= GraveShare
	hasSettled := k.Life.IsClearlyOverIn(k.Lately) && !isSlight // one bad start tilts the line for long
	isOfStart := c.CameWithVersion() || isSlight
	if !k.Life.Falls() || !isOfStart || isGrave || hasSettled {
		return nil
	}
	reach := Ask
	if c.Measure.IsOfAnswers() && c.Release.Pace == pace.Quick && k.Life.FallsClearly() {
		reach = Watch
	}
	from, to := formatMean(k.FadingBy, k.FadesTo+k.Life.Start), formatMean(k.FadingBy, k.Latest.Mean())
	return limit(reach, "It is fading, like a cold start: from about %s to %s.", from, to).until(c.findLastStart().Add(c.Release.FadeWait))
}

// findLastStart lets the instances that follow a canary have their own time.
func (c *Case) findLastStart() time.Time {
	if r := c.Release.Rollout; r.Stage != "" {
		return slices.MaxFunc([]time.Time{c.Since, r.StageStartedAt, r.EndedAt}, time.Time.Compare)
	}
	return c.Since
}
