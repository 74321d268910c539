package guard

import (
	"math"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/pace"
)

// fading waits for a start that gets better by itself, such as one with cold caches.
func fading(c *Case) *Limit {
	from, to, isFalling := c.Course.Earlier, c.Course.Latest, c.fallsByTheMinute()
	if !isFalling {
		from, to = c.Course.Opening, c.Course.Last
	}
	if !isFalling && !c.fallsOverItsLife() {
		return nil
	}
	wait, reach := c.Release.Wait, Ask
	switch {
	case c.isStartGrave():
		wait = min(wait, c.minutes(graveWaitMinutes))
	case c.Measure.IsOfAnswers() && c.Release.Pace == pace.Quick:
		reach = Watch
	}
	if c.hasFadedFrom(c.Course.First) || c.hasFadedFrom(c.Course.Opening) {
		wait *= 2
	}
	by := c.Course.FadingBy
	return limit(reach, "It is fading, like a cold start: from %s to %s.", formatMean(by, from.Mean()), formatMean(by, to.Mean())).until(c.Since.Add(wait))
}

func (c *Case) isStartGrave() bool {
	return c.Measure.IsOfAnswers() && c.Course.Latest.Mean() >= GraveShare
}

// hasFadedFrom reports whether next to none of a level is left.
func (c *Case) hasFadedFrom(start picture.Level) bool {
	return c.Course.Latest.Mean()-c.Course.FadesTo <= slightPart*(start.Mean()-c.Course.FadesTo)
}

func (c *Case) falls(from, to picture.Level) bool {
	mostLeft, usual := fadingPart, c.Course.FadesTo
	if c.isStartGrave() {
		mostLeft = graveFadingPart
	}
	return from.Mean() > usual && to.Mean()-usual <= mostLeft*(from.Mean()-usual)
}

func (c *Case) fallsByTheMinute() bool {
	k := &c.Course
	goesOn := k.EndedAt.IsZero() && k.Latest.Count > 0
	if !goesOn || !c.CameWithVersion() || k.Earlier.Mean() <= k.FadesTo {
		return false
	}
	earlier := k.Earlier
	if c.hasFadedFrom(k.First) && k.FadingBy.IsOfAnswers() && k.Latest.Sum < course.MinBadEvents { // so few can't show whether they still fall
		earlier = k.First
	}
	return c.falls(earlier, k.Latest) && fellClearly(k.FadingBy, k.First, k.Latest)
}

// fallsOverItsLife is for errors that single minutes say too little about: the very first ones, and a thin tail.
func (c *Case) fallsOverItsLife() bool {
	k := &c.Course
	if !c.Measure.IsOfAnswers() || k.Last.Count == 0 || c.isStartGrave() {
		return false
	}
	fellFrom := func(earlier picture.Level) bool {
		return c.falls(earlier, k.Last) && fellClearly(picture.Errors, earlier, k.Last)
	}
	if k.Earlier.Count == 0 {
		return c.CameWithVersion() && fellFrom(k.Opening)
	}
	goesOnFromStart := c.CameWithVersion() && k.EndedAt.IsZero()
	isOfStart := goesOnFromStart || c.hasFadedFrom(k.Opening)
	return isOfStart && !c.staysByTheMinute() && fellFrom(k.Opening) && fellFrom(k.Middle)
}

// staysByTheMinute needs so many failures that a fall by half would show.
func (c *Case) staysByTheMinute() bool {
	k := &c.Course
	share := max(k.Earlier.Mean(), k.Latest.Mean())
	halfOfRise := (share - k.FadesTo) * k.Latest.Count / 2
	return halfOfRise >= clearDeviations*math.Sqrt(share*k.Latest.Count) && !c.falls(k.Earlier, k.Latest)
}
