package configs

import (
	"cmp"
	"encoding/json"
	"regexp"
	"strings"
	"sync"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// rejectedStatuses leaves out 429, and so the class 4xx too.
const rejectedStatuses = "4[013-9][0-9]|42[0-8]"

// unmatchedRoutes is [unmatched] in presets.toml.
type unmatchedRoutes struct {
	Routes  []string          `toml:"routes"`
	Missing map[string]string `toml:"missing"`
}

// loadUnmatched returns the routes as regular expressions.
var loadUnmatched = sync.OnceValue(func() (u unmatchedRoutes) {
	if file, ok := strict.ParseTOMLFileContent("presets.toml", builtinPresetsTOML); ok {
		file.RootTable().Subtable("unmatched").Decode(&u)
	}
	for i, route := range u.Routes {
		u.Routes[i] = regexp.QuoteMeta(route)
	}
	return u
})

// withRejected lets a rule of kind work count 4xx, by the label in which the plan or its preset finds 5xx.
func (l *planLoader) withRejected(t strict.Table, kind string) strict.Table {
	if kind != rules.KindWork {
		return t
	}
	requests, err := promql.ParseSelector(t.StringOrEmpty("requests"))
	if err != nil {
		return t
	}
	status := ""
	for _, spec := range l.resolvedPlan.Rules {
		var options struct{ Errors string }
		_ = json.Unmarshal(spec.Options, &options) // the loader has encoded them
		status = cmp.Or(status, findStatusLabel(options.Errors, requests))
	}
	if status = cmp.Or(status, findStatusLabel(l.ownPreset().errorRateKey("errors"), requests)); status == "" || requests.HasMatcherFor(status) {
		return t
	}
	rejected, unmatched := requests.WithDefaultRegexMatcher(status, rejectedStatuses), loadUnmatched()
	routeLabels, _ := l.ownPreset().probes()
	for _, label := range listOr(l.resolvedPlan.SeriesSelection.RouteLabels, routeLabels) {
		pattern := strings.Join(unmatched.Routes, "|")
		if unmatched.Missing[status] == label {
			pattern += "|"
		}
		rejected = rejected.WithDefaultMatchers(&labels.Matcher{Type: labels.MatchNotRegexp, Name: label, Value: pattern})
	}
	return t.WithDefaults(map[string]any{"rejected": rejected.String()}, "the defaults of "+kind)
}

func findStatusLabel(errorsText string, requests *promql.Selector) string {
	failed, err := promql.ParseSelector(errorsText)
	if err != nil || failed.MetricName() != requests.MetricName() {
		return ""
	}
	for _, m := range failed.Matchers() {
		if m.Matches("500") && !m.Matches("200") {
			return m.Name
		}
	}
	return ""
}
