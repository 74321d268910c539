package guard

import (
	"cmp"

	"github.com/bakewatch/bakewatch/internal/pace"
)

// fading waits for a start that gets better by itself, such as one with cold caches.
func fading(c *Case) *Limit {
	k := &c.Course
	isSlight := k.Latest.Mean()-k.FadesTo <= slightPart*k.Life.Start
	isGrave := c.Measure.IsOfAnswers() && k.Latest.Mean() >= GraveShare
	hasSettled := k.Lately.StaysClearly() && k.EndedAt.IsZero() // one bad start tilts the line for long
	isOfStart := c.CameWithVersion() || isSlight
	if !k.Life.Falls() || !isOfStart || isGrave || hasSettled {
		return nil
	}
	reach := Ask
	if c.Measure.IsOfAnswers() && c.Release.Pace == pace.Quick && k.Life.FallsClearly() {
		reach = Watch
	}
	from, to := formatMean(k.FadingBy, k.FadesTo+k.Life.Start), formatMean(k.FadingBy, k.Latest.Mean())
	return limit(reach, "It is fading, like a cold start: from about %s to %s.", from, to).until(cmp.Or(k.FirstAt, c.Since).Add(c.Release.FadeWait))
}
