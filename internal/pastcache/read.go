package pastcache

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// FetchFunc asks the server. It must return a result for each query and instant.
type FetchFunc func(rules.BaselineRequest) [][]rules.QueryResult

// Read returns what fetch would, but fetches only what is missing. Samples are sorted by their labels, and a series has
// the same map at all instants. Callers must not change the results.
func (c *Cache) Read(now time.Time, r rules.BaselineRequest, fetch FetchFunc) [][]rules.QueryResult {
	if r.InstantCount() == 0 {
		return fetch(r)
	}
	c.sweepIfDue(now)
	g, first := grid{r.Step, time.Duration(r.From.UnixNano()) % r.Step}, r.From.UnixNano()/int64(r.Step)
	wanted := span{first, first + int64(r.InstantCount())}
	answers := make([]answer, len(r.Queries))
	var gaps []gap
	for i, q := range r.Queries {
		a := &answers[i]
		a.query, a.key = q, entryKey{KeyOf(q), g}
		a.blocks = c.find(a.key, wanted, now)
		gaps = a.appendGaps(gaps, wanted)
	}
	timeAt := func(instant int64) time.Time { return r.From.Add(time.Duration(instant-first) * r.Step) }
	for _, f := range planFetches(gaps, wanted) {
		results := fetch(rules.BaselineRequest{Queries: f.queries(), From: timeAt(f.first), To: timeAt(f.end - 1), Step: r.Step})
		for i, missing := range f.gaps {
			c.fill(missing, f.cut(results[i], missing.span), now)
		}
	}
	all, u := make([][]rules.QueryResult, len(answers)), newUnpacker(wanted)
	for i, a := range answers {
		all[i] = a.withFailures(u.unpack(a.blocks), wanted)
	}
	return all
}

// answer collects the results of one query.
type answer struct {
	query    rules.Query
	key      entryKey
	blocks   []*block
	failures []failure
}

type failure struct {
	span
	results []rules.QueryResult
}

func (a *answer) withFailures(results []rules.QueryResult, wanted span) []rules.QueryResult {
	if len(a.failures) > 0 {
		results = slices.Clone(results) // they may be shared
	}
	for _, f := range a.failures {
		copy(wanted.cut(results, f.span), f.results)
	}
	return results
}

// fill adds fetched results to their answer, and keeps those that won't change.
func (c *Cache) fill(missing gap, results []rules.QueryResult, now time.Time) {
	a, settledUntil := missing.answer, now.Add(-MinAge)
	isYoung := func(instant int64) bool { return a.key.timeAt(instant).After(settledUntil) }
	resultAt := func(instant int64) rules.QueryResult { return results[instant-missing.first] }
	hasFailed := func(instant int64) bool { return resultAt(instant).Err != nil }
	isEmpty := func(instant int64) bool { return len(resultAt(instant).Samples) == 0 }
	for _, run := range missing.splitBy(hasFailed) {
		if hasFailed(run.first) {
			a.failures = append(a.failures, failure{run, missing.cut(results, run)})
			continue
		}
		for _, sameAge := range run.splitBy(isYoung) {
			for _, part := range sameAge.splitAtHoles(isEmpty) {
				b := pack(part, missing.cut(results, part))
				a.blocks = append(a.blocks, b)
				if !isYoung(part.first) && !mayReadLaterSamples(a.query) {
					c.keep(a.key, b, now)
				}
			}
		}
	}
}

// splitBy returns the runs of instants for which test is the same.
func (s span) splitBy(test func(instant int64) bool) (runs []span) {
	for first := s.first; first < s.end; {
		end, kind := first+1, test(first)
		for end < s.end && test(end) == kind {
			end++
		}
		runs, first = append(runs, span{first, end}), end
	}
	return runs
}

// minHoleShare tells the hole in a replica's data from the pauses of a sparse result, which are too many to ask for again.
const minHoleShare = 0.125

// splitAtHoles makes each long empty run a part of its own, which is kept only for emptyLifetime.
func (s span) splitAtHoles(isEmpty func(instant int64) bool) (parts []span) {
	next := s.first
	for _, run := range s.splitBy(isEmpty) {
		if isEmpty(run.first) && float64(run.len()) >= minHoleShare*float64(s.len()) {
			parts, next = append(parts, span{next, run.first}, run), run.end
		}
	}
	return slices.DeleteFunc(append(parts, span{next, s.end}), func(part span) bool { return part.len() == 0 })
}
