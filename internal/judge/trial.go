package judge

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
)

// Querier answers at once: results[i][j] is query i at the j-th instant.
type Querier func(rules.BaselineRequest) [][]rules.QueryResult

// NoSamples is the Querier of an empty server.
func NoSamples(r rules.BaselineRequest) [][]rules.QueryResult {
	return slices.Repeat([][]rules.QueryResult{make([]rules.QueryResult, r.InstantCount())}, len(r.Queries))
}

// JudgesPicture reports whether the rule has Queries only after its Baseline, and only if it leads its group.
func (r *Rule) JudgesPicture() bool { return r.Group != nil }

// SkipBaseline is instead of ReadBaseline. It asks only for the single instants by which a reader chooses its Queries.
func (r *Rule) SkipBaseline(query Querier) {
	if !r.JudgesPicture() {
		return
	}
	r.ReadBaseline(func(request rules.BaselineRequest) [][]rules.QueryResult {
		if request.InstantCount() > 1 {
			return NoSamples(request)
		}
		return query(request)
	}, nil)
}

// ExpandQueries returns Queries as a sampler takes them.
func (r *Rule) ExpandQueries() (all []rules.Query) {
	for _, q := range r.Queries {
		all = append(all, q.Expand())
	}
	return all
}

// AddRange evaluates the rule and its followers at from, from+step, … up to to.
func (r *Rule) AddRange(from, to time.Time, step time.Duration, query Querier) {
	for len(r.Queries) > 0 && !from.After(to) {
		revision := r.Revision()
		results := query(rules.BaselineRequest{Queries: r.ExpandQueries(), From: from, To: to, Step: step})
		row := make([]rules.QueryResult, len(results))
		for j := 0; !from.After(to) && r.Revision() == revision; j++ {
			for i := range row {
				row[i] = results[i][j]
			}
			r.Add(from, row)
			from = from.Add(step)
		}
	}
}

// Cost is that of the picture which the rule reads for its group. It is zero for all other rules.
func (r *Rule) Cost() read.Cost {
	if r.Group == nil || r.Follows() {
		return read.Cost{}
	}
	return r.Group.Reader.Cost()
}
