package scaffold

import (
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// ListGaps says what a plan has no rule or label for. A live check finds the rules that have no data.
func ListGaps(p rules.Plan) (gaps []string) {
	hasRule := func(kind string) bool {
		return slices.ContainsFunc(p.Rules, func(r rules.RuleSpec) bool { return r.Kind == kind })
	}
	if !hasRule(errorRateKind) {
		gaps = append(gaps, "errors aren't judged, because the plan has no error-rate rule")
	}
	if !hasRule(latencyKind) {
		gaps = append(gaps, "latency isn't judged, because the plan has no latency rule")
	}
	if !tellsVersionsApart(p.SeriesSelection) && !usesVersionPlaceholder(p) {
		gaps = append(gaps, "the plan doesn't tell versions apart, so a deployment is compared with the time before it")
	}
	return gaps
}

func usesVersionPlaceholder(p rules.Plan) bool {
	selectors := slices.Collect(maps.Values(p.SeriesSelection.LabelMatchers))
	for _, r := range p.Rules {
		selectors = append(selectors, string(r.Options))
	}
	return slices.ContainsFunc(selectors, func(s string) bool { return strings.Contains(s, "$version") })
}
