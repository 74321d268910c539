package prometheus

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// distinctQuery stands for all equal queries of a call: see call.nextEqual. It is small, because a tick has hundreds
// of thousands.
type distinctQuery struct {
	index int32 // in the call
	*valueList
}

// shapeGroup is the queries of one shape to one source. Those that can't be merged have the shape nil.
type shapeGroup struct {
	shape   *promql.Shape
	queries []distinctQuery // not distinct until sortAndMergeEqual
}

// valueList has the values of queries. Those of one watch follow each other, and share a few lists.
type valueList struct {
	values []string // of the shape, or else only the PromQL
	rank   int      // among all lists of the call, sorted; equal lists have the same
}

type valueLists []*valueList

func (l *valueLists) findRecentOrAddCopy(values []string) *valueList {
	const recentCount = 4
	for _, list := range slices.Backward((*l)[max(0, len(*l)-recentCount):]) {
		if slices.Equal(list.values, values) {
			return list
		}
	}
	*l = append(*l, &valueList{values: slices.Clone(values)})
	return (*l)[len(*l)-1]
}

// setRanks spares each group comparing the same names again.
func (l *valueLists) setRanks() {
	sorted := *l
	slices.SortFunc(sorted, func(a, b *valueList) int { return slices.Compare(a.values, b.values) })
	for i, list := range sorted {
		if list.rank = i; i > 0 && slices.Equal(list.values, sorted[i-1].values) {
			list.rank = sorted[i-1].rank
		}
	}
}

// groupBySourceAndShape returns the groups in the order in which they first appear. It calls reject for queries that can't be sent.
func (s *Sampler) groupBySourceAndShape(queries []rules.CompactQuery, templateOf templateChooser, reject func(index int, failed *rules.QueryError)) map[*Source][]*shapeGroup {
	type key struct {
		source *Source
		shape  *promql.Shape
	}
	groups, groupsByKey := map[*Source][]*shapeGroup{}, map[key]*shapeGroup{}
	var values []string
	var lists valueLists
	for i, compact := range queries {
		q := compact.Expand()
		source, known := s.sources[q.PrometheusName]
		if !known {
			names := strings.Join(slices.Sorted(maps.Keys(s.sources)), ", ")
			reject(i, rules.NewQueryError(rules.QueryInvalid, "[prometheus.%s] does not exist; use one of: %s", q.PrometheusName, names))
			continue
		}
		var shape *promql.Shape
		if source.cfg.MaxQueriesPerBatch > 1 {
			shape, values = s.shapes.AppendValues(values[:0], templateOf(q), q.PlaceholderValues)
		}
		if shape == nil {
			text, err := promql.BindTemplate(templateOf(q), q.PlaceholderValues)
			if err != nil {
				reject(i, toQueryError(err))
				continue
			}
			values = append(values[:0], text)
		}
		g := groupsByKey[key{source, shape}]
		if g == nil {
			g = &shapeGroup{shape: shape}
			groups[source], groupsByKey[key{source, shape}] = append(groups[source], g), g
		}
		g.queries = appendAndDouble(g.queries, distinctQuery{int32(i), lists.findRecentOrAddCopy(values)})
	}
	lists.setRanks()
	return groups
}

// appendAndDouble leaves less garbage than append, which grows long slices by a quarter.
func appendAndDouble[T any](list []T, item T) []T {
	if len(list) == cap(list) {
		list = slices.Grow(list, len(list))
	}
	return append(list, item)
}

// sortAndMergeEqual returns the distinct queries, sorted by their values, and notes the others in nextEqual.
func (g *shapeGroup) sortAndMergeEqual(nextEqual []int32) []distinctQuery {
	slices.SortFunc(g.queries, func(a, b distinctQuery) int { return cmp.Or(a.rank-b.rank, int(a.index-b.index)) })
	for i, q := range g.queries[1:] {
		if before := g.queries[i]; before.rank == q.rank {
			nextEqual[before.index] = q.index
		}
	}
	return slices.CompactFunc(g.queries, func(a, b distinctQuery) bool { return a.rank == b.rank })
}

func toQueryError(err error) *rules.QueryError {
	if failed, ok := errors.AsType[*rules.QueryError](err); ok {
		return failed
	}
	return rules.NewQueryError(rules.QueryInvalid, "%w", err)
}
