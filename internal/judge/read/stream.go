package read

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// reading says what the steps of a stream have.
type reading struct {
	step       time.Duration
	quantities quantity
	// wanted are the groups with counts, and divided those with splits.
	wanted, divided                         groups
	readsInstances, readsShares, readsUsage bool
	isPast                                  bool
}

const allQuantities = ^quantity(0)

// stream turns the results of its queries at successive instants into steps. The present is one, and so is each part of the past.
type stream struct {
	*service
	reading
	queries  []query
	revision int // of the queries
	// recalls makes feeds ask for the last value that each series had in an hour.
	recalls    bool
	sorters    map[*promql.Selector]*sorter
	versionErr error // why no series is the version's

	tables         []*table
	fleet          fleet
	hosts          hosts
	silence        silence
	members        map[string]member
	canaryServedAt time.Time
	servedAt       servedAt
	// sampledAt is the last instant at which the service had any sample.
	sampledAt time.Time
	// slots spares hashing the same labels at each instant of a range; nil: no range is being read.
	slots map[slotKey]slot

	*sheet // nil between steps
}

// sheet is the work on one step.
type sheet struct {
	at                time.Time
	now               *picture.Step
	errs              map[topic]error
	sightings         map[string]*sighting
	shares            map[string]*picture.Share
	hostSigns         map[string]*hostSigns
	hasNative         map[string]bool // by owner
	unready           map[string]bool // likewise
	late              []lateRequests
	checks            checks
	answeredAtCallers groups
	newestOfServer    float64 // a stamp
	scratch           picture.Counts
}

func (s *service) newStream(r reading) *stream {
	st := &stream{service: s, reading: r, fleet: fleet{processes: map[string]*process{}}, members: map[string]member{}, sorters: map[*promql.Selector]*sorter{}}
	st.hosts.tenants = map[string]*tenant{}
	st.plan()
	return st
}

// plan chooses the queries by what is known of the service now. Tables that keep their detail keep their counters.
func (s *stream) plan() {
	feeds := s.requestFeeds()
	if s.wanted != 0 {
		feeds = append(feeds, s.memberFeeds()...)
	}
	if s.readsInstances {
		feeds = append(feeds, s.targetFeeds()...)
	}
	if s.readsUsage {
		feeds = append(feeds, s.usageFeeds()...)
	}
	if !s.isPast {
		feeds = slices.Concat(feeds, s.podFeeds(), s.proxyFeeds(), s.callerFeeds(), s.checkFeeds(), s.hostFeeds(), s.pulseFeeds())
	}
	s.queries = s.join(feeds)
	s.revision++
	s.tables = slices.DeleteFunc(s.tables, func(t *table) bool {
		return !slices.ContainsFunc(s.queries, func(q query) bool { return q.topic == t.topic })
	})
}

func (s *stream) newTable(about topic, d detail) *table {
	t := newTable(about, d)
	t.mayBeShared = about.subject == aboutAnswers && s.Failures.areApart()
	return t
}

func (s *stream) findTable(about topic, d detail) *table {
	i := slices.IndexFunc(s.tables, func(t *table) bool { return t.topic == about })
	if i < 0 {
		s.tables = append(s.tables, s.newTable(about, d))
		return s.tables[len(s.tables)-1]
	}
	if s.tables[i].detail != d {
		s.tables[i] = s.newTable(about, d)
	}
	return s.tables[i]
}

// read takes the results of the stream's queries at the next instant.
func (s *stream) read(at time.Time, results []rules.QueryResult) *picture.Step {
	s.count(at, s.queries, results)
	step := s.now
	for _, t := range s.tables {
		s.tally(t)
	}
	s.addErrors()
	s.addCallers()
	s.addChecks()
	s.addLateness()
	askedHosts, askedPulse := s.hosts.asked, s.silence.isAsked
	s.followSilence()
	if s.readsInstances && step.Fleet.Err == nil {
		s.addInstances()
		s.followHosts()
	}
	if s.readsShares {
		s.addShares()
	}
	hasChanged := !s.isPast && s.adapt()
	s.endStep()
	if hasChanged || s.hosts.asked != askedHosts || s.silence.isAsked != askedPulse {
		s.plan()
	}
	return step
}

// count begins a step. A topic of which one query has failed keeps its counters, so its requests count at the next.
func (s *stream) count(at time.Time, queries []query, results []rules.QueryResult) {
	s.sheet = &sheet{at: at, now: &picture.Step{At: at}, errs: map[topic]error{}, sightings: map[string]*sighting{}, shares: map[string]*picture.Share{}}
	maps.DeleteFunc(s.members, func(_ string, m member) bool { return at.Sub(m.readAt) >= maxGap })
	for i, q := range queries {
		if err := resultAt(results, i).Err; err != nil {
			s.errs[q.topic] = err
		}
	}
	hasSamples := false
	for i := range queries {
		if s.errs[queries[i].topic] == nil {
			queries[i].deliver(results[i].Samples)
			hasSamples = hasSamples || len(results[i].Samples) > 0
		}
	}
	for _, t := range s.tables {
		t.err = s.errs[t.topic]
		switch {
		case t.err == nil:
			t.count(at)
			if s.hasLifetimeCounts(t) {
				t.dropIncreases()
			}
			s.findUnready(t)
			s.noteCanary(t)
		case s.isPast:
			t.readAt = time.Time{} // a row has only its own requests
		}
	}
	if hasSamples {
		s.sampledAt = at
	}
}

// hasLifetimeCounts reports whether series only seem new, because the server lacks their earlier samples: its retention
// begins here, it was down for long, or it is a replica with a new disk.
func (s *stream) hasLifetimeCounts(t *table) bool {
	switch {
	case !s.sampledAt.IsZero():
		return t.detail == summed && s.at.Sub(s.sampledAt) >= seriesMemory-maxGap
	case s.isPast:
		return true
	case t.detail == summed:
		return false
	}
	for name, i := range s.sightings {
		before := s.fleet.processes[name]
		if before != nil && before.total.value > 0 || i.startedAt > 0 && i.startedAt < unixSeconds(s.at.Add(-seriesMemory)) {
			return true
		}
	}
	return false
}

func (s *stream) noteCanary(t *table) {
	serves := func(tr *track) bool {
		return tr.owner.place.isCanary() && !s.isProbe(t, tr) && slices.ContainsFunc(tr.counters, func(c counter) bool { return c.increase > 0 || c.isNew })
	}
	if t.err == nil && s.canaryLabel(s.deployment) != "" && slices.ContainsFunc(t.order, serves) {
		s.canaryServedAt = s.at
	}
}

func (s *stream) endStep() {
	for _, t := range s.tables {
		t.endStep()
	}
	s.sheet = nil
}

// adapt reports whether the queries must change: answers have become too large, or counters keep falling.
func (s *stream) adapt() (hasChanged bool) {
	for _, t := range s.tables {
		hasOutgrown := t.samples > maxRead || isTooLarge(t.err)
		if hasOutgrown && s.canCoarsen(t) {
			s.coarsen(t)
			hasChanged = true
		}
		for _, o := range t.owners {
			if o.falls >= fallsToCheck && !s.layout.checksFalls {
				s.layout.checksFalls = true
				hasChanged = true
			}
		}
	}
	return hasChanged
}

func (s *stream) canCoarsen(t *table) bool {
	return t.detail < coarsestOf(t.subject) && (s.isPast || !s.isFixed)
}

// coarsen keeps the past and the present apart, because a server may refuse only ranges.
func (s *stream) coarsen(t *table) {
	if size := &s.layout.sizes[t.subject]; s.isPast {
		size.detailOfPast = t.detail + 1
	} else {
		size.detail = t.detail + 1
	}
}

// adaptTo is adapt for results that can be asked for again.
func (s *stream) adaptTo(queries []query, results []rules.QueryResult) (hasChanged bool) {
	for i, q := range queries {
		for _, t := range s.tables {
			if t.topic == q.topic && isTooLarge(resultAt(results, i).Err) && s.canCoarsen(t) {
				s.coarsen(t)
				hasChanged = true
			}
		}
	}
	if hasChanged {
		s.plan()
	}
	return hasChanged
}

// primer reads the counters at the instant from which a stream counts.
type primer struct {
	stream *stream
	// recall shows the series that are away then, and may come back.
	recall, start []query
}

// newPrimer returns one whose queries are evaluated so much later than that instant.
func (s *stream) newPrimer(later time.Duration) *primer {
	p := &primer{stream: s}
	s.shift += later
	p.start = s.join(slices.DeleteFunc(s.requestFeeds(), func(f feed) bool { return f.group != 0 }))
	s.recalls = true
	p.recall = s.join(s.requestFeeds())
	s.recalls = false
	s.shift -= later
	return p
}

func (p *primer) queries() []rules.Query { return expand(slices.Concat(p.start, p.recall)) }

// expectSeries returns about how many its largest answer has. Unlike the rest of the past, it may read each counter.
func (p *primer) expectSeries() (most int) {
	for _, t := range p.stream.tables {
		switch size := p.stream.layout.sizes[t.subject]; t.detail {
		case bySeries:
			most = max(most, size.series)
		case byInstance:
			most = max(most, size.sums)
		case summed:
		}
	}
	return most
}

func (p *primer) read(at time.Time, results []rules.QueryResult) {
	s, split := p.stream, min(len(results), len(p.start))
	s.count(at.Add(-maxGap), p.recall, results[split:])
	s.endStep()
	s.count(at, p.start, results[:split])
	for _, t := range s.tables {
		if s.errs[t.topic] != nil {
			t.readAt = time.Time{}
		}
	}
	s.endStep()
	s.servedAt.others = at
}
