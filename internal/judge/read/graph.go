package read

import (
	"cmp"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Graph is what people are shown of a rule that counts with queries of its own.
type Graph struct {
	Scope promql.SeriesScope
	// Part is drawn as a share of Whole or, without that, as a count in the rule's window.
	Part, Whole *promql.Selector
	// IsShareOfService says that Whole is of all versions.
	IsShareOfService bool
}

// Show returns no text for a nil Graph.
func (g *Graph) Show(settings *rules.RuleSettings, d rules.Deployment) rules.QueryText {
	if g == nil {
		return rules.QueryText{}
	}
	source := NewSource(settings, g.Scope)
	source.Requests = g.Part
	f := &focus{service: newService(source, d)}
	var expr string
	switch {
	case g.Whole == nil:
		expr = f.sumOver("increase", cmp.Or(time.Duration(settings.Window), shownRange), f.of(g.Part, version))
	case g.IsShareOfService:
		expr = shareExpr(f.rateOf(g.Part), f.rate(f.all(g.Whole)))
	default:
		expr = shareExpr(f.rateOf(g.Part), f.rateOf(g.Whole))
	}
	queries := rules.CompactQueries([]rules.Query{{PromQLTemplate: expr, PlaceholderValues: f.values(version)}})
	return counting.ShownQueryText(rules.Evaluation{ShownQueryNumber: 1}, queries)
}
