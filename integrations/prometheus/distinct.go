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
	indexes []int    // in the call
	values  []string // of its shape, or else only its PromQL
}

// queriesByShape are the queries to one source, in the order in which their shapes first appear. Those that
// can't be merged have the shape nil.
type queriesByShape struct {
	shapes  []*promql.Shape
	queries map[*promql.Shape]*[]shapedQuery
}

type shapedQuery struct {
	index  int
	values []string
}

// groupBySourceAndShape calls reject for queries that can't be sent.
func (s *Sampler) groupBySourceAndShape(queries []rules.Query, templateOf templateChooser, reject func(index int, failed *rules.QueryError)) map[*Source]*queriesByShape {
	groups := map[*Source]*queriesByShape{}
	var values []string
	for i, q := range queries {
		source, known := s.sources[q.PrometheusName]
		if !known {
			names := strings.Join(slices.Sorted(maps.Keys(s.sources)), ", ")
			reject(i, rules.NewQueryError(rules.QueryInvalid, "[prometheus.%s] does not exist; use one of: %s", q.PrometheusName, names))
			continue
		}
		var shape *promql.Shape
		if values = values[len(values):]; cap(values) < 8 {
			values = make([]string, 0, min(512, 8*(len(queries)-i))) // for the values of many queries
		}
		if source.cfg.MaxQueriesPerBatch > 1 {
			shape, values = s.shapes.AppendValues(values, templateOf(q), q.PlaceholderValues)
		}
		if shape == nil {
			text, err := promql.BindTemplate(templateOf(q), q.PlaceholderValues)
			if err != nil {
				reject(i, toQueryError(err))
				continue
			}
			values = append(values, text)
		}
		if groups[source] == nil {
			groups[source] = &queriesByShape{queries: map[*promql.Shape]*[]shapedQuery{}}
		}
		groups[source].add(shape, shapedQuery{i, values})
	}
	return groups
}

func (g *queriesByShape) add(shape *promql.Shape, q shapedQuery) {
	list := g.queries[shape]
	if list == nil {
		list = new([]shapedQuery)
		g.queries[shape], g.shapes = list, append(g.shapes, shape)
	}
	*list = append(*list, q)
}

// sortAndMergeEqual returns the distinct queries of one shape, sorted by their values.
func sortAndMergeEqual(queries []shapedQuery) []distinctQuery {
	slices.SortFunc(queries, func(a, b shapedQuery) int { return slices.Compare(a.values, b.values) })
	distinct, indexes := make([]distinctQuery, 0, len(queries)), make([]int, len(queries))
	first := 0
	for i, q := range queries {
		indexes[i] = q.index
		if i+1 == len(queries) || !slices.Equal(q.values, queries[i+1].values) {
			distinct, first = append(distinct, distinctQuery{indexes[first : i+1], q.values}), i+1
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
