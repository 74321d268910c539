package read

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Reader reads the picture of one deployment. Call NextRequest and Learn in turn until the past is read, then TakePast, and
// then Read at each evaluation.
type Reader struct {
	service  *service
	history  *history // nil once the past is taken
	present  *stream
	related  []*Reader
	relation picture.Relation
	// start is the instant from which requests count; zero: a rule is used alone, and its first evaluation tells.
	start time.Time
	gaps  Gaps
}

// NewReader returns one whose first step begins at start.
func NewReader(source Source, d rules.Deployment, start time.Time) *Reader {
	r := newReader(source, d, start, picture.Relation{})
	s := r.service
	for _, kind := range source.Controls {
		arm, missing := promql.LastWeekArm(d), ""
		switch {
		case kind == rules.ControlToggleOff:
			arm, missing = s.Scope.ToggleOffUsersArm(d, s.mainSelector())
		case kind == rules.ControlPreviousVersion && s.namesVersion():
			arm, missing = s.Scope.PreviousVersionOrSlotArm(d, s.mainSelector())
		case kind != rules.ControlLastWeek:
			continue
		}
		if missing == "" {
			r.addControl(kind, arm)
		}
	}
	for _, related := range source.Related {
		of := d
		if related.Service != "" {
			of = rules.Deployment{Service: related.Service, Environment: d.Environment, OccurredAt: d.OccurredAt}
		}
		related.Source.Depth = min(related.Source.Depth, source.Depth)
		r.related = append(r.related, newReader(related.Source, of, start, related.Relation))
	}
	return r
}

func newReader(source Source, d rules.Deployment, start time.Time, relation picture.Relation) *Reader {
	s := newService(source, d)
	if relation.Service != "" || relation.Control == rules.ControlLastWeek {
		s.groups = whole
	}
	r := &Reader{service: s, history: s.newHistory(), relation: relation, start: start}
	if source.ReadsSeam && source.Depth > NoPast && relation == (picture.Relation{}) {
		r.history.stages = append(r.history.stages, func() { r.history.readSeam(start) })
	}
	if !start.IsZero() {
		r.history.stages = append(r.history.stages, r.prime)
	}
	return r
}

// addControl takes over the survey of the version, so that both have the same routes and edges.
func (r *Reader) addControl(kind rules.ControlGroupKind, arm promql.ComparisonArm) {
	arm.Deployment.OccurredAt = r.service.deployment.OccurredAt
	c := newReader(r.service.ofControl(), arm.Deployment, r.start, picture.Relation{Control: kind})
	c.service.shift = time.Duration(arm.TimeOffset)
	c.history.stages[0] = func() {
		c.service.layout = r.service.layout
		c.service.layout.proxy = nil
	}
	r.related = append(r.related, c)
}

func (r *Reader) startPresent() {
	s := r.service
	divided := s.groups & (version | previous)
	if s.DividesOthers {
		divided |= s.groups & others
	}
	r.present = s.newStream(reading{
		step: s.Interval, quantities: allQuantities, wanted: s.groups, divided: cmp.Or(divided, whole),
		readsInstances: true, readsShares: true, readsUsage: true,
	})
	maps.Copy(r.present.fleet.processes, r.history.fleetBefore.processes)
}

func (r *Reader) prime() {
	r.startPresent()
	p := r.present.newPrimer(0)
	instant := newInstantPass(p.queries(), r.start, func(results []rules.QueryResult) {
		if r.present.adaptTo(p.start, results) {
			r.prime()
		} else {
			p.read(r.start, results)
		}
	})
	instant.returned = p.expectSeries()
	r.history.passes = append(r.history.passes, instant)
}

// all yields the reader and its related ones.
func (r *Reader) all(yield func(*Reader) bool) {
	if yield(r) {
		slices.Values(r.related)(yield)
	}
}

// due returns the reader whose past comes next, and its pass; nil: all is read.
func (r *Reader) due() (*Reader, *pass) {
	for one := range r.all {
		if one.history == nil {
			continue
		}
		if p := one.history.next(); p != nil {
			return one, p
		}
	}
	return nil, nil
}

// NextRequest returns what to ask about the past. All its queries are optional.
func (r *Reader) NextRequest() (request rules.BaselineRequest, ok bool) {
	if _, p := r.due(); p != nil {
		return p.request(), true
	}
	return request, false
}

// ExpectedSeries returns about how many the largest answer to NextRequest has.
func (r *Reader) ExpectedSeries() int {
	if _, p := r.due(); p != nil {
		return p.returned
	}
	return 0
}

// HasComeToDays reports whether NextRequest or an earlier one is about days. A new service has none.
func (r *Reader) HasComeToDays() bool { return r.history != nil && r.history.hasComeToDays }

// Learn takes the results of NextRequest. The periods are those of the deployed service, so they mark no other.
func (r *Reader) Learn(results [][]rules.QueryResult, periods picture.Periods) {
	one, p := r.due()
	if p == nil {
		return
	}
	if one.relation.Service == "" {
		one.history.periods = periods
	}
	p.learn(results)
}

// TakePast returns what has been read, and frees it. A week takes megabytes.
func (r *Reader) TakePast() *picture.Past {
	past := r.history.past
	past.RestoredAt = r.history.periods.RestoredAt
	past.Incident = r.history.periods.Incident
	past.HasUntoldDoubt = r.history.periods.HasUntoldDoubt
	past.WasPreviousExcused = r.history.periods.WasPreviousExcused
	r.gaps = r.history.gaps
	r.history = nil
	past.Related = map[picture.Relation]*picture.Past{}
	for _, one := range r.related {
		past.Related[one.relation] = one.TakePast()
	}
	return past
}

// Gaps are known after TakePast.
func (r *Reader) Gaps() Gaps { return r.gaps }

// Queries returns those of the next Read. They change seldom, and then Revision does too.
//
// Those that aren't optional tell the requests and their versions. If they fail for a reason that passes, ask again for that instant.
func (r *Reader) Queries() (all []rules.Query) {
	for one := range r.all {
		all = append(all, expand(one.present.queries)...)
	}
	for i, q := range r.present.queries {
		isMain := i == 0 || !q.isSplit && (q.subject == aboutAnswers || r.service.Requests == nil && q.subject == aboutBuckets)
		all[i].IsOptional = !isMain && q.subject != aboutMembers
	}
	return all
}

// SeriesCount returns how many counters the reader follows.
func (r *Reader) SeriesCount() (count int) {
	for one := range r.all {
		for _, t := range one.present.tables {
			for _, tr := range t.order {
				count += len(tr.counters)
			}
		}
	}
	return count
}

// Revision counts the changes of Queries.
func (r *Reader) Revision() (sum int) {
	for one := range r.all {
		sum += one.present.revision
	}
	return sum
}

// Read takes the results of Queries at the next instant.
func (r *Reader) Read(at time.Time, results []rules.QueryResult) *picture.Step {
	next := func(s *stream) *picture.Step {
		own := results[:min(len(results), len(s.queries))]
		results = results[len(own):]
		return s.read(at, own)
	}
	step := next(r.present)
	for _, one := range r.related {
		if step.Related == nil {
			step.Related = map[picture.Relation]*picture.Step{}
		}
		step.Related[one.relation] = next(one.present)
	}
	return step
}
