package read

import (
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// SelectBlackboxProbes gives the plan's labels to a selector that has none. Otherwise they are those of the service's own series.
func SelectBlackboxProbes(selector *promql.Selector, ofPlan rules.SeriesSelection) (*promql.Selector, error) {
	var selection rules.SeriesSelection
	if len(selector.Matchers()) == 0 {
		selection.LabelMatchers = ofPlan.LabelMatchers
	}
	scope, err := promql.NewSeriesScope(selection)
	if err != nil {
		return nil, err
	}
	series, _ := scope.SeriesOfAllVersions(selector)
	selector, _ = series.Parts()
	return selector, nil
}
