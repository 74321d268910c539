package guard

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/phrase"
)

// timeToEvict is how long the instances of a lost host stay listed. Kubernetes takes almost 6m.
const timeToEvict = 7 * time.Minute

// inherit returns the limits for the instances or pods whose trouble explains the claim's. Otherwise
// one rule would roll back what the guards excuse in another.
func (c *Case) inherit(list []Guard) (limits []Limit) {
	for _, underlying := range c.Underlying {
		u := *underlying
		u.At, u.Underlying = c.At, nil
		u.IsWritten, u.HasOwnClock = u.IsWritten || c.IsWritten, u.HasOwnClock || c.HasOwnClock
		u.Neighbors = slices.Concat(u.Neighbors, c.Neighbors)
		u.Loss.IsOnePod = false // the claim is more to judge by
		showsLoss := c.Measure == picture.MissingRequests && c.Start.Served != course.AllServed
		if showsLoss && u.Start.Served == course.AllServed {
			u.Start.Served = course.NoneServed
		}
		if !c.followsFrom(&u) {
			continue
		}
		for _, l := range weighBy(list, &u).Limits {
			if l.asks != ofHarm && l.asks != ofSender { // the claim has its own
				limits = append(limits, l)
			}
		}
	}
	return limits
}

// followsFrom reports whether trouble of instances explains the claim's.
func (c *Case) followsFrom(u *Case) bool {
	isAsLarge := u.Now.Count == 0 || u.Now.Mean() >= course.Alike*min(1, c.Now.Mean())
	switch c.Measure {
	case picture.InstancesDown, picture.Crashes:
		return true
	case picture.MissingRequests:
		return isAsLarge
	case picture.Errors, picture.Rejections, picture.SlowRequests, picture.MeanDuration:
		// Instances that are up answer for their own errors, unless they bear the work of lost hosts.
		lag := c.Since.Sub(u.Since)
		hasLikeOnset := lag >= -c.Release.Minute && lag <= likeOnsetMinutes*c.Release.Minute
		isCountedOutside := u.Start.Served == course.NoneServed && u.Course.EndedAt.IsZero()
		return isAsLarge && hasLikeOnset && (isCountedOutside || hostsGone(u) != nil)
	default:
		return false
	}
}

// mayBeEvicted waits for some instances that went down while nothing watches their hosts. Those of a lost host vanish.
func mayBeEvicted(c *Case) *Limit {
	if !c.Course.MayBeEvicted || hostsGone(c) != nil {
		return nil
	}
	return limit(Ask, "Other instances are fine, so hosts may be lost. That is ruled out after %s.", phrase.Minutes(timeToEvict)).until(c.Since.Add(timeToEvict))
}

// mayBeDraining waits for the end of the rollout.
func mayBeDraining(c *Case) *Limit {
	if !c.Course.MayBeDraining {
		return nil
	}
	return limit(Ask, "Instances that the rollout ends may be the cause.")
}

// podsUndecided waits for Kubernetes, which knows more than shows from outside. If requests are missing, people must know meanwhile.
func podsUndecided(c *Case) *Limit {
	if !c.Start.ArePodsUndecided {
		return nil
	}
	reach := Ask
	if c.Measure.IsExact() {
		reach = Watch
	}
	return limit(reach, "Its pods may still be starting.")
}
