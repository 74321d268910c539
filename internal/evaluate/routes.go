package evaluate

import (
	"cmp"
	"iter"
	"slices"

	"github.com/bakewatch/bakewatch/internal/guard"
	"github.com/bakewatch/bakewatch/rules"
)

// untouchedPart of its trouble is the most that a route had before. With more, it may be the excused one, which had just begun.
const untouchedPart = 0.1

// routeWitness is a judge that may have proven more routes worse than the one that its evaluation rests on.
type routeWitness interface {
	// RouteClaims returns those that justify a rollback by themselves, by the route's name in the picture.
	RouteClaims(last rules.Evaluation) iter.Seq2[string, guard.Case]
}

// preferUnexcusedRoute keeps the excuse of one trouble from covering another, which the version brought to a single route.
func (r *Rule) preferUnexcusedRoute(main *guard.Case) *guard.Case {
	witness, is := As[routeWitness](r)
	if !is || r.group == nil || main.CameWithRollout() || len(guard.Weigh(main).Limits) == 0 {
		return main
	}
	for route, c := range witness.RouteClaims(r.Last) {
		c.At, c.Release, c.Old.Name = main.At, main.Release, main.Old.Name
		r.group.book.Testify(&c, route)
		wasFine := c.Scale().IsFine(c.Before.Level) && c.Before.Level.Mean() < c.Scale().At(untouchedPart)
		if wasFine && c.CameWithRollout() && len(guard.Weigh(&c).Limits) == 0 && !r.group.mayBeOfFewInstances(&c) {
			return &c
		}
	}
	return main
}

// mayBeOfFewInstances is for a route that the counts of instances don't show. It is true if what the worst ones have beyond
// the middle one makes up half of the route's trouble.
func (g *group) mayBeOfFewInstances(route *guard.Case) bool {
	sum := guard.Case{Claim: guard.Claim{Measure: route.Measure, Edge: route.Edge, At: route.At}, Release: route.Release}
	g.book.Testify(&sum, "")
	all := sum.Instances
	if route.Instances != nil || len(all) == 0 {
		return false
	}
	slices.SortFunc(all, func(a, b guard.Instance) int { return cmp.Compare(a.Level.Mean(), b.Level.Mean()) })
	middle := all[(len(all)-1)/2].Level.Mean()
	var beyond guard.Level
	for _, i := range all {
		beyond = beyond.Plus(guard.Level{Sum: max(0, i.Level.Sum-middle*i.Level.Count), Count: i.Level.Count})
	}
	return 2*beyond.Mean()*route.Load.Now.Requests >= route.Now.Sum
}
