package guard

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// One outage makes one service fail, another refuse, and a third go down. A bad version does the same to its callers.

// losesAnswersLike takes failing, refusing and being down for one symptom.
func (c *Case) losesAnswersLike(m picture.Measure) bool {
	isOwn := c.Measure.IsOfLostAnswers() || slices.ContainsFunc(c.Environment.Symptoms, picture.Measure.IsOfLostAnswers)
	return isOwn && m.IsOfLostAnswers()
}

// mayHaveBroken is true if the version never did well, and the other service didn't fail first. It may be a caller that no plan names.
func (c *Case) mayHaveBroken(n Neighbor) bool {
	return !c.hadServed(c.Environment.Lag) && !c.beganLaterThan(n)
}

// hadServed reports whether the trouble came after the version's first requests. Not every rule measures that time.
// For those that don't, the trouble counts as older by lag.
func (c *Case) hadServed(lag time.Duration) bool {
	least := c.minutes(sameMomentMinutes)
	switch {
	case !c.CameWithVersion():
		return true
	case c.HasCourse(), c.Start.IsPending, c.Loss.AreRefusals:
		return false
	case len(c.Instances) > 0:
		return slices.ContainsFunc(c.Instances, func(i course.Instance) bool { return !i.StartedAt.IsZero() && c.Since.Sub(i.StartedAt) >= least })
	}
	return c.Since.Sub(c.Release.DeployedAt)-lag >= c.minutes(likeOnsetMinutes)
}
