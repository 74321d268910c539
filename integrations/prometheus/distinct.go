package prometheus

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// distinctQuery stands for all equal queries of a call.
type distinctQuery struct {
	indexes []int32  // in the call
	values  []string // of its shape, or else only its PromQL
}

// shapeGroup is the queries of one shape to one source. Those that can't be merged have the shape nil. A tick has hundreds
// of thousands of queries, so they have no slices of their own before they are sent.
type shapeGroup struct {
	shape   *promql.Shape
	indexes []int32  // in the call
	values  []string // equally many for each query
}

// groupBySourceAndShape returns the groups in the order in which they first appear. It calls reject for queries that can't be sent.
func (s *Sampler) groupBySourceAndShape(queries []*rules.Query, templateOf templateChooser, reject func(index int, failed *rules.QueryError)) map[*Source][]*shapeGroup {
	type key struct {
		source *Source
		shape  *promql.Shape
	}
	groups, groupsByKey := map[*Source][]*shapeGroup{}, map[key]*shapeGroup{}
	var values []string
	for i, q := range queries {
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
		g.indexes, g.values = appendAndDouble(g.indexes, int32(i)), appendAndDouble(g.values, values...)
	}
	return groups
}

// appendAndDouble leaves less garbage than append, which grows long slices by a quarter.
func appendAndDouble[T any](list []T, items ...T) []T {
	if len(list)+len(items) > cap(list) {
		list = append(make([]T, 0, 2*len(list)+len(items)), list...)
	}
	return append(list, items...)
}

// sortAndMergeEqual returns the distinct queries, sorted by their values.
func (g *shapeGroup) sortAndMergeEqual() []distinctQuery {
	width := len(g.values) / len(g.indexes)
	valuesAt := func(i int32) []string { return g.values[int(i)*width:][:width:width] }
	order := make([]int32, len(g.indexes))
	for i := range order {
		order[i] = int32(i)
	}
	slices.SortFunc(order, func(a, b int32) int { return slices.Compare(valuesAt(a), valuesAt(b)) })
	isLastOfEqual := func(i int) bool { return i+1 == len(order) || !slices.Equal(valuesAt(order[i]), valuesAt(order[i+1])) }
	distinct, indexes, first := make([]distinctQuery, 0, len(order)), make([]int32, len(order)), 0
	for i, at := range order {
		if indexes[i] = g.indexes[at]; isLastOfEqual(i) {
			distinct, first = append(distinct, distinctQuery{indexes[first : i+1], valuesAt(at)}), i+1
		}
	}
	return distinct
}

func toQueryError(err error) *rules.QueryError {
	if failed, ok := errors.AsType[*rules.QueryError](err); ok {
		return failed
	}
	return rules.NewQueryError(rules.QueryInvalid, "%w", err)
}
