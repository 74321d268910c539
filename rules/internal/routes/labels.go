package routes

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// Groupings returns the sets of labels by which a rule can tell kinds of requests apart, the finest first.
func Groupings(s rules.RuleSettings) [][]string {
	ofRoute := slices.Concat(methodLabels, s.SeriesSelection.RouteLabels, actionLabels)
	if len(s.By) == 0 {
		return [][]string{ofRoute}
	}
	return [][]string{slices.Concat(ofRoute, s.By), ofRoute}
}
