package draw

import "slices"

// class says what the right answer is.
type class string

const (
	healthy    class = "healthy"
	changed    class = "healthy, with a harmless change"
	distracted class = "healthy, with a distraction"
	plainlyBad class = "bad from its start"
	losing     class = "bad, loses good answers"
	slower     class = "bad, three times as slow"
	doomed     class = "bad, with harm to come"
	// The others have no goal but the page for grave harm.
	otherBad         class = "bad in another way"
	excusableBad     class = "bad, with a like distraction at its start"
	badLookalike     class = "bad, with the series of an outage"
	healthyLookalike class = "healthy, with the series of a fault"
)

var classes = []class{healthy, changed, distracted, plainlyBad, losing, slower, doomed, otherBad, excusableBad, badLookalike, healthyLookalike}

func (w *world) classify() class {
	isLikeDistraction := w.trouble.symptom == w.fault.symptom && w.distracted.from < w.rollout.firstWorkAt+likeOnset
	switch {
	case w.fault.class == plainlyBad && isLikeDistraction:
		return excusableBad
	case slices.Contains([]class{losing, slower, doomed}, w.fault.class) && w.distraction.name != noDistraction.name:
		return otherBad // the distraction's page would count for the fault
	case w.fault.name != noFault.name:
		return w.fault.class
	case w.isLikeFault:
		return healthyLookalike
	case w.distraction.isHarmless:
		return changed
	case w.distraction.name != noDistraction.name:
		return distracted
	case w.also.apply != nil:
		return changed
	}
	return healthy
}

// The promise about grave harm.
const (
	graveShare   = 0.25
	minGraveRate = 1
	pageDeadline = 3 * minute
)

// findGraveHarm returns when users first suffer gravely for as long as a page may take, or else forever. Harm that
// began before the deployment isn't new, and the usual gap of a restart in place doesn't count.
func (w *world) findGraveHarm(users map[int]experience) int {
	since, before := 0, users[-tick].trouble().failing
	if w.service.isInPlace {
		since = tick + w.service.startTime
	}
	for t := since; t <= w.endsAt(); t += tick {
		if users[t].trouble().failing-before < graveShare || w.service.demand(t) < minGraveRate {
			since = t + tick
		}
		if t-since >= pageDeadline {
			return since
		}
	}
	return forever
}
