package guard

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// An excuse must fit: a like symptom, a like onset, a like size, and it ends when its cause ends.

// Sizes of trouble elsewhere.
const (
	// alikeElsewhere is less than alike, because one request may make several calls, and services use what they share unequally.
	alikeElsewhere = 0.25
	// alikeInCalls is the part of our delay that a dependency must have. Its mean includes other callers' quick requests.
	alikeInCalls = 0.1
	// Instances, and another symptom than the claim's, must have nearlyAsMuch of its share, or mostOfService.
	nearlyAsMuch, mostOfService = 0.75, 0.5
	// leastShare stands in for the size of a claim that counts nothing.
	leastShare = 0.04
	// A dependency hangs if it takes hangingDelay longer, which is a short timeout, or if hangingShare of its answers are missing.
	hangingDelay, hangingShare = time.Second, 0.8
	// minWitnesses are more than a coincidence. manyServices are more than have bad releases within the same minutes.
	minWitnesses, manyServices = 2, 4
	// busyControl is the part of the version's work that a control must have done. Less may be probes, or its last seconds.
	busyControl = 0.25
	// eventsToSeeEnd must stay away before trouble is known to be over.
	eventsToSeeEnd = 15
)

// Times of trouble elsewhere, in Release.Minute.
const (
	// sameMomentMinutes are two scrapes. They can't tell what came first.
	sameMomentMinutes = 0.5
	// Caches and queues may hide a dependency's trouble for hiddenMinutes. If the old version has coped for copedMinutes, the new one should.
	hiddenMinutes, copedMinutes = 15, 5
	// Pools, breakers and backlogs take recoveryMinutes after their cause has ended. A kubelet waits up to backOffMinutes.
	recoveryMinutes, backOffMinutes = 2, 5
	// A deployment that came so much later than this one takes all the blame.
	clearedMinutes, clearedByBreachMinutes = 15, 10
)

// Another deployment may take rolloutTime to show, and counts as simultaneous within releaseTime. A short bake hurries neither.
const rolloutTime, releaseTime = 5 * time.Minute, 2 * time.Minute

func (c *Case) minutes(n float64) time.Duration { return time.Duration(n * float64(c.Release.Minute)) }

// IsOnlyOfVersion reports whether a control rules out every cause elsewhere.
func (c *Case) IsOnlyOfVersion() bool {
	return c.AreOldFine() && c.Old.Level.Count >= busyControl*max(c.Old.New.Count, c.Now.Count)
}

func (c *Case) followsDependency(n Neighbor) bool {
	if !n.Tie.IsDependency || n.isBrokenByOurRelease() {
		return false
	}
	if n.Measure == picture.Rejections && c.mayHaveBroken(n) { // the version may send it bad requests
		return false
	}
	longest := c.minutes(hiddenMinutes)
	if c.beganWithRelease() {
		longest = c.minutes(copedMinutes + sameMomentMinutes)
	}
	return c.beganAfter(n.Since, -c.minutes(sameMomentMinutes)-n.Blur, longest) && c.canComeFrom(n)
}

// canComeFrom allows for other symptoms than the claim's: the callers of what is down or hangs may fail, wait or crash.
func (c *Case) canComeFrom(n Neighbor) bool {
	switch {
	case n.Measure == picture.MissingRequests: // a broken caller sends no requests either
		stillCalls := !c.beganWithRelease() && (c.Measure.IsOfAnswers() || c.Measure.IsOfDurations())
		return n.rise() >= hangingShare && (stillCalls || c.beganLaterThan(n))
	case c.hasSymptom(n.Measure), n.Level.Count <= 0:
		return c.isAsLarge(n)
	case n.Measure == picture.MeanDuration:
		return n.rise() >= hangingDelay.Seconds()*c.share()
	case n.Measure == picture.SlowRequests && n.Edge < hangingDelay.Seconds():
		return false
	}
	return c.isNearlyAsLarge(n)
}

func (n Neighbor) isBrokenByOurRelease() bool { return n.Tie.IsOfSameRelease && n.HasBadRelease }

// isSharedBy reports whether another service has the same symptom, since the same time, and about as much.
// Its missing requests don't count: a broken service takes those from all that it calls.
func (c *Case) isSharedBy(n Neighbor) bool {
	if n.Tie.IsCaller || n.isBrokenByOurRelease() || n.Measure == picture.MissingRequests {
		return false
	}
	hasLikeSize := c.isAsLarge(n) || c.hasSpreadFrom(n)
	isOtherFace := c.losesAnswersLike(n.Measure) && !c.mayHaveBroken(n)
	hasLikeSymptom := c.hasSymptom(n.Measure) || isOtherFace
	isInOrder := !c.failsFromFirstRequest() || c.beganNoEarlierThan(n)
	return hasLikeSymptom && c.hasLikeOnset(n) && isInOrder && hasLikeSize
}

// beganNoEarlierThan reports whether the other service failed first, or in the same scrape.
func (c *Case) beganNoEarlierThan(n Neighbor) bool {
	return c.beganAfter(n.Since, -c.minutes(sameMomentMinutes)-n.Blur, c.minutes(hiddenMinutes))
}

func (c *Case) failsFromFirstRequest() bool {
	if c.HasCourse() {
		return c.Course.BeganAtOnce
	}
	return !c.hadServed(0) // that a rule may see trouble late doesn't show that it did
}

// hasSpreadFrom reports whether a run of failures met another service first, and then a version that had done well.
// An outage hits services unequally, so the sizes needn't be alike.
func (c *Case) hasSpreadFrom(n Neighbor) bool {
	clean := c.Course.Clean
	if !c.HasCourse() {
		clean = c.Since.Sub(c.Release.DeployedAt)
	}
	return n.Measure.IsOfAnswers() && n.rise() >= course.TroubledShare && c.beganLaterThan(n) && clean >= c.minutes(cleanMinutes)
}

func (c *Case) beganLaterThan(n Neighbor) bool {
	return c.Since.Sub(n.Since) > c.minutes(sameMomentMinutes)
}

func (c *Case) lostRequestsWith(n Neighbor) bool {
	isUnrelated := n.Tie == Tie{} && !n.HasBadRelease
	hasLostMost := n.Measure == picture.MissingRequests && n.rise() >= mostOfService
	return isUnrelated && hasLostMost && c.hasSymptom(n.Measure) && c.hasLikeOnset(n)
}

func (c *Case) followsDeployment(d Deployment) bool {
	if d.IsRead && c.beganWithRelease() {
		return false
	}
	hasOldCoped := c.Release.DeployedAt.Sub(d.At) > releaseTime
	return !hasOldCoped && c.beganAfter(d.At, -c.minutes(sameMomentMinutes), rolloutTime) && !c.outlasts(d.At, d.UndoneAt)
}

// LikeMeasures returns those by which another service would show the claim's symptom.
func (c *Case) LikeMeasures() []picture.Measure {
	read := []picture.Measure{picture.Errors, picture.Rejections, picture.SlowRequests, picture.MeanDuration, picture.MissingRequests, picture.InstancesDown}
	return slices.DeleteFunc(read, func(m picture.Measure) bool { return !c.hasSymptom(m) && !c.losesAnswersLike(m) })
}

func (c *Case) hasSymptom(m picture.Measure) bool {
	return m.IsLike(c.Measure) || slices.ContainsFunc(c.Environment.Symptoms, m.IsLike)
}

// Onsets returns the times that a cause elsewhere may fit: trouble that comes and goes has several.
func (c *Case) Onsets() []time.Time {
	return slices.DeleteFunc([]time.Time{c.Since, c.Environment.RuledSince, c.Environment.FirstSince}, time.Time.IsZero)
}

func (c *Case) beganWithRelease() bool {
	return c.CameWithVersion() && c.Since.Sub(c.Release.DeployedAt) <= c.minutes(likeOnsetMinutes)
}

// beganYoung reports whether the trouble began with the version's first work, or in the first minutes after its deployment.
func (c *Case) beganYoung() bool {
	isFromFirstWork := c.HasCourse() && c.CameWithVersion()
	return isFromFirstWork || c.Since.Sub(c.Release.DeployedAt) <= c.minutes(likeOnsetMinutes)
}

// CameWithRollout reports whether the trouble began with the deployment's first work, neither earlier nor later.
func (c *Case) CameWithRollout() bool {
	return c.isNewWithRelease() && !c.Before.IsBadByRule && !c.wasAsBadBefore()
}

func (c *Case) isNewWithRelease() bool {
	return c.HasCourse() && c.beganWithRelease() && beganBefore(c) == nil
}

func (c *Case) hasLikeOnset(n Neighbor) bool {
	apart := c.minutes(likeOnsetMinutes + sameMomentMinutes)
	return c.beganAfter(n.Since, -apart-n.Blur, apart)
}

// beganAfter reports whether the claim's trouble began between least and most after a time, as far as its events tell.
func (c *Case) beganAfter(at time.Time, least, most time.Duration) bool {
	blur := min(c.timeFor(course.MinBadEvents), c.minutes(likeOnsetMinutes))
	lag := min(c.Environment.Lag, max(0, c.Since.Sub(c.Release.DeployedAt)))
	return slices.ContainsFunc(c.Onsets(), func(onset time.Time) bool {
		return onset.Sub(at) >= least-blur && onset.Sub(at) <= most+blur+lag
	})
}

// timeFor returns how long the trouble takes for so many bad requests; 0: it is unknown.
func (c *Case) timeFor(events float64) time.Duration {
	seen := c.Now.Sum
	if c.Measure == picture.MeanDuration {
		seen = c.Now.Count
	}
	return time.Duration(events / max(1, seen) * float64(c.Load.Now.Span))
}

// outlasts reports whether the claim's trouble went on after a cause had ended. A short cause leaves little to recover from.
func (c *Case) outlasts(from, to time.Time) bool {
	longest := c.minutes(recoveryMinutes)
	if c.Measure.IsExact() {
		longest = c.minutes(backOffMinutes)
	}
	recovery := min(longest, to.Sub(from)) + c.minutes(sameMomentMinutes) + c.timeFor(eventsToSeeEnd) + c.Environment.Lag
	return !to.IsZero() && cmp.Or(c.Course.EndedAt, c.At).Sub(to) > recovery
}

func (n Neighbor) rise() float64 { return n.Level.Mean() - n.Usual }

func (c *Case) isAsLarge(n Neighbor) bool { return c.isAsLargeBy(n, alikeElsewhere) }

// isAsLargeBy reports whether the other service has this part of the claim's trouble.
func (c *Case) isAsLargeBy(n Neighbor, part float64) bool {
	switch {
	case n.Level.Count <= 0:
		return true
	case n.Measure.IsExact():
		return c.isNearlyAsLarge(n)
	case n.Measure == picture.SlowRequests && n.Edge < alikeElsewhere*c.Edge:
		return false
	case n.Measure != picture.MeanDuration:
		return n.rise() >= part*c.share()
	case !c.Measure.IsOfDurations() || c.Now.Count <= 0:
		return n.rise() >= n.Usual
	case n.Tie.IsDependency:
		return n.rise() >= alikeInCalls*c.addedSeconds()
	}
	return n.rise() >= part*c.addedSeconds()
}

func (c *Case) isNearlyAsLarge(n Neighbor) bool {
	return n.rise() >= min(mostOfService, nearlyAsMuch*c.share())
}

// share returns how much of the service is newly bad.
func (c *Case) share() float64 {
	switch {
	case c.Now.Count <= 0:
		return leastShare
	case c.Measure == picture.MeanDuration: // a mean doesn't tell how many are slow
		return alikeElsewhere
	}
	return min(1, c.riseOfService())
}

// addedSeconds returns how much longer the service's requests take on average.
func (c *Case) addedSeconds() float64 {
	switch {
	case c.Measure == picture.MeanDuration:
		return c.riseOfService()
	case c.Delay != nil:
		return c.riseOfService() * c.Delay.Seconds()
	}
	return c.riseOfService() * c.Edge
}

// riseOfService spreads a route's trouble over all requests, as a neighbor's is.
func (c *Case) riseOfService() float64 {
	rise := c.Now.Mean() - c.Usual
	if all := c.Load.Now.Requests; c.Part != "" && all > c.Now.Count {
		return rise * c.Now.Count / all
	}
	return rise
}

// AsNeighbor returns the claim as other services see it.
func (c *Case) AsNeighbor() Neighbor {
	n := Neighbor{Name: c.Release.Service, Measure: c.Measure, Edge: c.Edge, Level: c.Now, Usual: c.Usual, Since: c.Since, EndedAt: c.Course.EndedAt}
	if all := c.Load.Now.Requests; c.Part != "" && all > c.Now.Count {
		n.Level = picture.Level{Sum: (c.Usual + c.riseOfService()) * all, Count: all}
	}
	n.HasBadRelease = c.IsOnlyOfVersion() || c.Start.IsPending || c.isNewWithRelease()
	return n
}

// HasCourse reports whether the trouble's beginning and end are measured, and not only its rule's verdicts.
func (c *Case) HasCourse() bool { return !c.Course.FirstAt.IsZero() }
