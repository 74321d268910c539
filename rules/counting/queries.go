package counting

import (
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// ShownQueryText returns the PromQL of an evaluation, given the queries of its rule. They must never change.
func ShownQueryText(e rules.Evaluation, queries []rules.CompactQuery) rules.QueryText {
	if e.ShownQueryNumber == 0 || int(e.ShownQueryNumber) > len(queries) {
		return rules.QueryText{}
	}
	if e.PromQL != (rules.QueryText{}) { // the rule has a more readable one
		return e.PromQL
	}
	return rules.NewLazyQueryText((*shownQuery)(&queries[e.ShownQueryNumber-1]))
}

type shownQuery rules.CompactQuery

func (q *shownQuery) String() string { return BoundTextOrTemplate(rules.CompactQuery(*q).Expand()) }

// BoundTextOrTemplate returns the query with its placeholders replaced, or the template if a value is missing.
func BoundTextOrTemplate(q rules.Query) string {
	if bound, err := promql.BindTemplate(q.PromQLTemplate, q.PlaceholderValues); err == nil {
		return bound
	}
	return q.PromQLTemplate
}
