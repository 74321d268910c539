package read

import (
	"cmp"
	"errors"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// The limits of one request for the past. A default server loads at most 50 million samples, and has ten seconds here.
const (
	maxInstants = 2000
	// maxAnswerPoints are about 3 MB.
	maxAnswerPoints = 150_000
	// maxSelectedPoints are series times instants. The server holds them all in memory.
	maxSelectedPoints = 2_500_000
)

// The limits of a pass, which leaves out its oldest instants beyond them.
const (
	maxPassAnswerPoints   = 20 * maxAnswerPoints
	maxPassSelectedPoints = 16 * maxSelectedPoints
)

// pass reads some queries over a period, in as many requests as that takes.
type pass struct {
	queries        []rules.Query
	from, to       time.Time // of the instants that are left
	step           time.Duration
	instantsAtOnce int
	isCut          bool    // by its limits
	returned       int     // series of its largest answer
	stream         *stream // nil: the results don't make steps
	add            func(at time.Time, results []rules.QueryResult)
	done           func() // optional
	// givenUp has the error of each query that has failed for a whole request, by its index. It isn't sent again.
	givenUp map[int]error
}

func newPass(queries []rules.Query, from, to time.Time, step time.Duration, add func(time.Time, []rules.QueryResult)) *pass {
	return &pass{queries: queries, from: floor(from, step), to: floor(to, step), step: step, instantsAtOnce: maxInstants, add: add, givenUp: map[int]error{}}
}

// newInstantPass reads one instant, which needn't be round.
func newInstantPass(queries []rules.Query, at time.Time, add func([]rules.QueryResult)) *pass {
	return newPass(queries, at, at, time.Millisecond, func(_ time.Time, results []rules.QueryResult) { add(results) })
}

// limit sizes the requests by how many series the largest query selects, and how many it returns.
func (p *pass) limit(selected, returned int) {
	selected, returned = max(1, selected), max(1, returned)
	p.instantsAtOnce = max(1, min(maxInstants, maxSelectedPoints/selected, maxAnswerPoints/returned))
	p.returned = returned
	most := min(maxPassSelectedPoints/selected, maxPassAnswerPoints/returned)
	if int(p.to.Sub(p.from)/p.step) > most {
		p.from, p.isCut = p.to.Add(-time.Duration(most)*p.step), true
	}
}

func (p *pass) isOver() bool { return p.from.After(p.to) }

func (p *pass) request() rules.BaselineRequest {
	r := rules.BaselineRequest{From: p.from, To: p.from.Add(min(p.to.Sub(p.from), time.Duration(p.instantsAtOnce-1)*p.step)), Step: p.step}
	for i, q := range p.queries {
		if p.givenUp[i] == nil {
			r.Queries = append(r.Queries, q)
		}
	}
	return r
}

// learn takes the results of request: results[i][j] is query i at the j-th instant.
func (p *pass) learn(results [][]rules.QueryResult) {
	count, byQuery := p.request().InstantCount(), make([][]rules.QueryResult, len(p.queries))
	for i := range byQuery {
		if p.givenUp[i] != nil || len(results) == 0 {
			continue
		}
		byQuery[i], results = results[0], results[1:]
		first, last := resultAt(byQuery[i], 0).Err, resultAt(byQuery[i], count-1).Err
		if isTransient(first) && isTransient(last) {
			p.givenUp[i] = last
		}
	}
	if p.stream != nil {
		p.stream.slots = map[slotKey]slot{}
	}
	row := make([]rules.QueryResult, len(byQuery))
	for j := range count {
		for i := range row {
			row[i] = resultAt(byQuery[i], j)
			row[i].Err = cmp.Or(p.givenUp[i], row[i].Err)
		}
		if s := p.stream; s != nil && s.adaptTo(s.queries, row) {
			p.queries = expand(s.queries)
			clear(p.givenUp)
			return
		}
		p.add(p.from, row)
		p.from = p.from.Add(p.step)
	}
}

func isTransient(err error) bool {
	failed, isKnown := errors.AsType[*rules.QueryError](err)
	return isKnown && failed.Reason.IsTransient()
}

// copiesInIncrease is how often the server holds each series at once while it subtracts them.
const copiesInIncrease = 3

// load returns how many series the largest query of a stream of the past selects, and how many it returns.
func (s *stream) load() (selected, returned int) {
	const gaugesOfTarget = 3 // whether it is up, its start, and its usage
	if s.readsInstances {
		returned = gaugesOfTarget * s.layout.targetCount
	}
	for _, t := range s.tables {
		size := s.layout.sizes[t.subject]
		selected = max(selected, size.series)
		if t.detail == summed && t.subject == aboutAnswers {
			selected = max(selected, copiesInIncrease*size.series)
		}
		switch parts := s.layout.namingOf(t.subject).partCount; {
		case t.isSplit:
			returned = max(returned, parts*max(sumsOfAnswers, s.layout.bucketCount))
		case t.detail != summed:
			returned = max(returned, size.sums)
		}
	}
	return selected, returned
}
