package evaluate

import (
	"iter"

	"github.com/bakewatch/bakewatch/internal/guard"
	"github.com/bakewatch/bakewatch/rules"
)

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
		if c.CameWithRollout() && c.Scale().IsFine(c.Before.Level) && len(guard.Weigh(&c).Limits) == 0 {
			return &c
		}
	}
	return main
}
