package guard

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/phrase"
)

// stillStarting waits for a version that isn't up yet, for as long as earlier starts took or its rollout may take.
func stillStarting(c *Case) *Limit {
	s, r := c.Start, c.Release
	since := cmp.Or(c.Since, r.DeployedAt)
	usualEnd := since.Add(course.TimeToStart(s.UsualGap) + r.Minute/2)
	wait := r.Wait
	if wait > 0 {
		wait = cmp.Or(s.Deadline, wait)
	}
	switch {
	case !s.IsPending:
		return nil
	case s.UsualGap > 0 && c.At.Before(usualEnd):
		return limit(Watch, "Earlier starts had such a gap too, for %s.", phrase.Minutes(s.UsualGap)).until(usualEnd)
	case r.Rollout.HasFailed:
		return nil
	case s.Served == course.AllServed:
		return limit(Watch, "It isn't up yet, and the old instances serve all users. It has %s to start.", phrase.Minutes(wait)).until(since.Add(wait))
	case r.Rollout.HasEndedBy(c.At.Add(-r.Minute)): // a tool knows that instances are up before their next scrape
		return nil
	case s.Served == course.NoneServed:
		wait = min(wait, graveWaitMinutes*r.Minute)
	}
	return limit(Ask, "It isn't up yet, and its rollout is still open. It has %s to start.", phrase.Minutes(wait)).until(since.Add(wait))
}

// repeatedStart expects the next stage of a rollout to start as cold as its canary did.
func repeatedStart(c *Case) *Limit {
	r, first := c.Release, c.Course.FirstStart
	startedAtOnset := func(i course.Instance) bool { return i.StartedAt.Sub(c.Since).Abs() <= r.Minute }
	if first == 0 || r.Rollout.HasEndedBy(c.Since.Add(-r.Minute)) || !slices.ContainsFunc(c.Instances, startedAtOnset) {
		return nil
	}
	return limit(Ask, "More instances have started. The first ones had this too, for %s.", phrase.Minutes(first)).until(c.Since.Add(min(r.Wait, 2*first)))
}

func fellClearly(m picture.Measure, from, to picture.Level) bool {
	spread := from.Plus(to).Mean() // durations vary by about their mean
	if m != picture.MeanDuration {
		spread = math.Sqrt(spread * (1 - spread))
	}
	return m.IsExact() || from.Mean()-to.Mean() >= course.FewDeviations*spread*math.Sqrt(1/from.Count+1/to.Count)
}

// beganLate waits after trouble that met a proven version everywhere at once. Outages do that more often than faults, and most end soon.
func beganLate(c *Case) *Limit {
	wasProven := c.hadDoneWell() || c.Course.TurnedUnready
	switch {
	case c.AreOldFine():
		return nil
	case c.CameWithVersion() && !c.Incident.WaitsUntil.IsZero():
		return limit(Ask, "It met an earlier version that had done well, as an outage elsewhere would.").until(c.Incident.WaitsUntil)
	case !wasProven:
		return nil
	case c.comesWithAge(): // that is a fault of the version, however late
		return nil
	}
	since := c.Since
	if c.Course.Returns >= returnsOfPattern { // or each return would get a new wait
		since = cmp.Or(c.Course.FirstAt, since)
	}
	return limit(Ask, "It began %s after the deployment, so an unrelated outage may be the cause.", phrase.Minutes(c.cleanSinceDeployment())).until(since.Add(c.Release.LateWait))
}

// cleanSinceDeployment rounds the healthy time to the onset, which the same message names, if both are about the same.
func (c *Case) cleanSinceDeployment() time.Duration {
	after := c.Since.Sub(c.Release.DeployedAt)
	if c.Course.Clean > after-2*c.Release.Minute && after > 0 {
		return after
	}
	return c.Course.Clean
}

// hadDoneWell reports whether the version had served for cleanMinutes before the trouble.
func (c *Case) hadDoneWell() bool { return c.Course.Clean >= c.minutes(cleanMinutes) }

// comesWithAge reports whether instances get the trouble by themselves, as from a leak. An outage meets them all at once.
func (c *Case) comesWithAge() bool {
	_, isOfAge := c.findSameAge()
	return isOfAge || c.brokeOneAfterAnother() || c.isBackAtSameAge()
}

// brokeOneAfterAnother reports whether many of the instances that suffer now were still untouched when the first ones broke.
func (c *Case) brokeOneAfterAnother() bool {
	var first, later float64
	for _, i := range c.Instances {
		own := c.ScaleOf(i.Level)
		switch {
		case !c.Scale().Suffers(i.Level):
		case own.Suffers(i.AtOnset):
			first++
		case own.IsFine(i.AtOnset) && i.AtOnset.Mean() <= own.At(course.TouchedPart):
			later++
		}
	}
	return first > 0 && later >= fewInstances*float64(len(c.Instances))
}

// isBackAtSameAge reports whether the release before got the trouble equally long after its deployment.
func (c *Case) isBackAtSameAge() bool {
	apart := c.Since.Sub(c.Release.DeployedAt) - c.Incident.Age
	return c.Incident.Age > 0 && !c.CameWithVersion() && apart.Abs() <= c.minutes(likeOnsetMinutes)
}

// findSameAge reports whether instances that started at different times each got the trouble equally long after that.
func (c *Case) findSameAge() (age time.Duration, is bool) {
	var ages, onsets []time.Duration
	for _, i := range c.Instances {
		if !i.StartedAt.IsZero() && !i.Since.IsZero() {
			ages = append(ages, i.Since.Sub(i.StartedAt))
			onsets = append(onsets, i.Since.Sub(c.Release.DeployedAt))
		}
	}
	if len(ages) < 2 || c.CameWithVersion() {
		return 0, false
	}
	ofAges, ofOnsets := slices.Max(ages)-slices.Min(ages), slices.Max(onsets)-slices.Min(onsets)
	return slices.Min(ages), ofOnsets >= c.Release.Minute && 2*ofAges <= ofOnsets
}

// ended finds trouble that a rollback can't mend any more. A test stays breached for long by what it has seen.
func ended(c *Case) *Limit {
	pause := c.At.Sub(c.Course.EndedAt)
	keepsComingBack := c.Course.Returns >= returnsOfPattern && pause < c.Release.Minute
	if c.Course.EndedAt.IsZero() || keepsComingBack {
		return nil
	}
	reach := Ask
	if pause >= cleanMinutes*c.Release.Minute {
		reach = Watch
	}
	return limit(reach, "It has ended by itself, after %s.", phrase.Minutes(c.Course.EndedAt.Sub(c.Since)))
}
