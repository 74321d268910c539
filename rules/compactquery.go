package rules

import "unique"

// CompactQuery is a Query in a quarter of the memory. All that differ only in their placeholder values share the rest.
type CompactQuery struct {
	shared            unique.Handle[queryWithoutValues]
	PlaceholderValues map[string]string
}

type queryWithoutValues struct {
	prometheusName, template, shortcut string
	isOptional                         bool
}

// CompactQueries returns the queries in the same order.
func CompactQueries(queries []Query) []CompactQuery {
	compact := make([]CompactQuery, len(queries))
	for i, q := range queries {
		compact[i] = CompactQuery{unique.Make(queryWithoutValues{q.PrometheusName, q.PromQLTemplate, q.ShortcutTemplate, q.IsOptional}), q.PlaceholderValues}
	}
	return compact
}

// Expand returns the query that it was made of.
func (c CompactQuery) Expand() Query {
	q := c.shared.Value()
	return Query{PrometheusName: q.prometheusName, PromQLTemplate: q.template, ShortcutTemplate: q.shortcut, IsOptional: q.isOptional, PlaceholderValues: c.PlaceholderValues}
}
