package losses

import (
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// This file says whether plain refusals, such as 403 or 404, have replaced most good answers. Then they are as bad as errors.

// statusCounts are refusals whose status is known.
type statusCounts struct{ plain, all float64 }

func (s *statusCounts) add(status picture.Status, count float64) {
	s.all += count
	if status.IsPlainRefusal() {
		s.plain += count
	}
}

func (s *statusCounts) addRoutes(split picture.Split) {
	for _, part := range split.Parts {
		for status, count := range part.Rejections {
			s.add(status, count)
		}
	}
}

// countPlain takes all answers for good but the plain refusals.
func (c *Config) countPlain(t *picture.Traffic) answers {
	var sum statusCounts
	for status, count := range t.Rejections {
		sum.add(status, count)
	}
	if t.Rejections == nil {
		sum.addRoutes(t.Split(c.Measure, picture.ByRoute))
	}
	all, _ := c.Requests(&t.Counts)
	return answers{all, max(0, all-sum.plain)}
}

// learnPlain takes the usual refusals for plain ones, but for the part that the past of the routes shows to be others.
func (r *refusals) learnPlain(past *picture.Past) {
	var sum statusCounts
	for _, step := range past.Splits {
		if step.Mark.IsHealthy() {
			sum.addRoutes(step.Whole.Split(r.Measure, picture.ByRoute))
		}
	}
	r.usualPlain = (1 - r.goodShare) * (1 - ratio(sum.all-sum.plain, sum.all))
}

// replaceMostRequests is also true if hardly a good answer is left of a service that has always refused most requests.
func (r *refusals) replaceMostRequests() bool {
	added := 1 - r.plain.sum().goodShare() - r.usualPlain
	if added <= min(mostOf, course.NearlyAll*r.goodShare) {
		return false
	}
	if r.sparesControl() {
		return !r.routes.haveMoved
	}
	// Refusals that no known route has may be a scanner's, while demand falls by itself.
	least := mostOf
	if r.routes.mayAllBeQuieter() {
		least = course.NearlyAll
	}
	return r.total.fallSince(r.onset) >= least*r.onset.rate*ratio(r.own.all, r.own.all+r.old.all)
}

// mayAllBeQuieter is true if routes are known, none of them refuses, and none is spared either.
func (rs *routes) mayAllBeQuieter() bool {
	for _, r := range rs.known {
		if r.own != nil && r.own.refused.isSuspect() {
			return false
		}
	}
	return len(rs.known) > 0 && !rs.areOnlySomeAffected()
}

// refuseOnMostRoutes takes the routes whose loss no one has accepted.
func (rs *routes) refuseOnMostRoutes(suspects []*route) bool {
	count := 0
	for _, r := range suspects {
		if r.isMostlyRefused() {
			count++
		}
	}
	areRoutes := rs.division == picture.ByRoute // most methods are writes, which may be closed on purpose
	return areRoutes && !rs.haveMoved && float64(count) > mostOf*float64(len(rs.known))
}

// countPlain is that of Config, for a route. It leaves out the status that is the route's good answer.
func (h *routeHabit) countPlain(all float64, statuses map[picture.Status]float64) answers {
	var sum statusCounts
	for status, count := range statuses {
		if !h.isCustomary(status) {
			sum.add(status, count)
		}
	}
	return answers{all, max(0, all-sum.plain)}
}

// isMostlyRefused takes the route's usual refusals for plain ones, so that fewer are new.
func (r *route) isMostlyRefused() bool {
	l := r.own
	hasLostMost := l.refused.isSuspect() && l.refused.Level().Mean() > mostOf
	return hasLostMost && l.plain.goodShare() < (1-mostOf)*r.goodShare
}
