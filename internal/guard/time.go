package guard

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// stillStarting waits for a version that isn't up yet, for as long as earlier starts took or its rollout may take.
func stillStarting(c *Case) *Limit {
	s, r := c.Start, c.Release
	since := cmp.Or(c.Since, r.DeployedAt)
	usualEnd := since.Add(time.Duration(gapMargin*float64(s.UsualGap)) + r.Minute/2)
	wait := r.Wait
	if wait > 0 {
		wait = cmp.Or(s.Deadline, wait)
	}
	switch {
	case !s.IsPending:
		return nil
	case s.UsualGap > 0 && c.At.Before(usualEnd):
		return limit(Watch, "Earlier starts had such a gap too, for %s.", formatDuration(s.UsualGap)).until(usualEnd)
	case r.Rollout.HasFailed:
		return nil
	case s.Served == AllServed:
		return limit(Watch, "It isn't up yet, and the old instances serve all users. It has %s to start.", formatDuration(wait)).until(since.Add(wait))
	case r.Rollout.HasEndedBy(c.At.Add(-r.Minute)): // a tool knows that instances are up before their next scrape
		return nil
	case s.Served == NoneServed:
		wait = min(wait, graveWaitMinutes*r.Minute)
	}
	return limit(Ask, "It isn't up yet, and its rollout is still open. It has %s to start.", formatDuration(wait)).until(since.Add(wait))
}

// fading waits for a start that gets better by itself, such as one with cold caches.
func fading(c *Case) *Limit {
	if end := c.findEndOfRepeatedStart(); c.At.Before(end) {
		return limit(Ask, "More instances have started. The first ones had this too, for %s.", formatDuration(c.Course.FirstStart)).until(end)
	}
	latest, earlier := c.Course.Latest, c.Course.Earlier
	if !c.CameWithVersion() || latest.Count <= 0 || earlier.Mean() <= c.Course.FadesTo || !c.Course.EndedAt.IsZero() {
		return nil
	}
	part, wait := fadingPart, c.Release.Wait
	if c.Measure == Failures && latest.Mean() >= graveShare {
		part, wait = graveFadingPart, min(wait, graveWaitMinutes*c.Release.Minute)
	}
	scale := Scale{c.Course.FadingBy, c.Course.FadesTo, earlier.Mean()}
	if latest.Mean() > scale.At(part) || !fellClearly(scale.Measure, c.Course.First, latest) {
		return nil
	}
	if first := (Scale{scale.Measure, scale.Usual, c.Course.First.Mean()}); latest.Mean() <= first.At(fadedPart) {
		wait *= 2
	}
	return limit(Ask, "It is fading, like a cold start: from %s to %s.", formatMean(scale.Measure, earlier.Mean()), formatMean(scale.Measure, latest.Mean())).until(c.Since.Add(wait))
}

// findEndOfRepeatedStart expects the next stage of a rollout to start as its canary did. It is zero for other trouble.
func (c *Case) findEndOfRepeatedStart() time.Time {
	r := c.Release
	startedAtOnset := func(i Instance) bool { return i.StartedAt.Sub(c.Since).Abs() <= r.Minute }
	if c.Course.FirstStart == 0 || r.Rollout.HasEndedBy(c.Since.Add(-r.Minute)) || !slices.ContainsFunc(c.Instances, startedAtOnset) {
		return time.Time{}
	}
	return c.Since.Add(min(r.Wait, 2*c.Course.FirstStart))
}

func fellClearly(m Measure, from, to Level) bool {
	spread := from.Plus(to).Mean() // durations vary by about their mean
	if m != MeanDuration {
		spread = math.Sqrt(spread * (1 - spread))
	}
	return m.isExact() || from.Mean()-to.Mean() >= fadingDeviations*spread*math.Sqrt(1/from.Count+1/to.Count)
}

// beganLate waits after trouble that met a proven version everywhere at once. Outages do that more often than faults, and most end soon.
func beganLate(c *Case) *Limit {
	_, isOfAge := c.findSameAge()
	wasProven := c.Course.Clean >= cleanMinutes*c.Release.Minute || c.Course.TurnedUnready
	if !wasProven || c.AreOldFine() || isOfAge {
		return nil
	}
	end := cmp.Or(c.Course.FirstAt, c.Since).Add(c.Release.Wait)
	if c.Course.Returns < returnsOfPattern {
		end = c.Since.Add(c.Release.Wait)
	}
	return limit(Ask, "It began after %s without trouble, as an outage elsewhere would.", formatDuration(c.Course.Clean)).until(end)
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
	return limit(reach, "It has ended by itself, after %s.", formatDuration(c.Course.EndedAt.Sub(c.Since)))
}
