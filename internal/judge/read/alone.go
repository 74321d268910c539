package read

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// Queries returns those of a rule that is used alone.
func (s *Source) Queries(d rules.Deployment) []rules.Query { return NewAlone(*s, d).FirstQueries() }

// Alone is a Reader for a caller whose queries never change. So they also ask where the counters stood one interval earlier.
type Alone struct {
	*Reader
	// places has the index of each query among those that the caller asks.
	places    map[queryKey]int
	IsPlanned bool      // by the survey
	primers   []*primer // nil after the first step
}

type queryKey struct{ template, values string }

func keyOfQuery(q rules.Query) queryKey {
	return queryKey{q.PromQLTemplate, fmt.Sprint(q.PlaceholderValues)}
}

// NewAlone returns one that has no queries yet.
func NewAlone(source Source, d rules.Deployment) *Alone {
	return &Alone{Reader: NewReader(source, d, time.Time{}), places: map[queryKey]int{}}
}

// FirstQueries returns those for a service of which nothing is known.
func (a *Alone) FirstQueries() []rules.Query { return a.addQueries() }

// FurtherQueries returns those that the past has shown to be needed too. Call it before TakePast, or never.
func (a *Alone) FurtherQueries() []rules.Query {
	a.IsPlanned = true
	return a.addQueries()
}

func (a *Alone) addQueries() (added []rules.Query) {
	a.start()
	all := a.Queries()
	for _, p := range a.primers {
		all = append(all, p.queries()...)
	}
	for _, q := range all {
		if _, isAsked := a.places[keyOfQuery(q)]; !isAsked {
			a.places[keyOfQuery(q)] = len(a.places)
			added = append(added, q)
		}
	}
	return added
}

func (a *Alone) start() {
	a.primers = nil
	for one := range a.all {
		one.service.isFixed, one.service.layout.checksFalls = true, true
		one.startPresent()
		a.primers = append(a.primers, one.present.newPrimer(one.service.Interval))
	}
}

// TakePast is that of Reader. Without FurtherQueries, only the routes that the survey has found are of use.
func (a *Alone) TakePast() *picture.Past {
	if !a.IsPlanned {
		for one := range a.all {
			l := &one.service.layout
			*l = layout{answers: l.answers, durations: l.durations}
		}
		a.start()
	}
	return a.Reader.TakePast()
}

// Read takes the results of all queries that were handed out.
func (a *Alone) Read(at time.Time, got []rules.QueryResult) *picture.Step {
	pick := func(queries []rules.Query) (results []rules.QueryResult) {
		for _, q := range queries {
			place, isAsked := a.places[keyOfQuery(q)]
			if !isAsked {
				place = len(got)
			}
			results = append(results, resultAt(got, place))
		}
		return results
	}
	for _, p := range a.primers {
		p.read(at.Add(-a.service.Interval), pick(p.queries()))
	}
	a.primers = nil
	return a.Reader.Read(at, pick(a.Queries()))
}
