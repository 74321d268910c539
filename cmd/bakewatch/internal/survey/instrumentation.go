package survey

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	servicePlaceholder = "$service"
	jobLabel           = "job"
)

// instrumentation is a preset whose selectors select all services.
type instrumentation struct {
	preset                      configs.Preset
	requests, errors, histogram selector
	// usersRequests has no probes.
	usersRequests selector
	// serviceLabel has the value servicePattern, such as "$service@docker".
	serviceLabel, servicePattern string
	// isServiceInSelector means that the plan's [select] can't change how the service is selected.
	isServiceInSelector bool
	// versionLabel is that of [select], or the one for which the selectors have $version.
	versionLabel string
}

func parseInstrumentation(preset configs.Preset) (instrumentation, error) {
	i := instrumentation{preset: preset, serviceLabel: jobLabel, servicePattern: servicePlaceholder, versionLabel: preset.SeriesSelection.VersionLabel}
	requests, errRequests := parseSelector(preset.RequestsSelector)
	failed, errFailed := parseSelector(preset.ErrorsSelector)
	histogram, errHistogram := parseSelector(preset.HistogramSelector)
	own, errOwn := promql.ParseSelector(preset.RequestsSelector)
	scope, errScope := promql.NewSeriesScope(preset.SeriesSelection)
	if err := errors.Join(errRequests, errFailed, errHistogram, errOwn, errScope); err != nil {
		return i, err
	}
	var match []*labels.Matcher
	for _, name := range slices.Sorted(maps.Keys(preset.SeriesSelection.LabelMatchers)) {
		match = append(match, &labels.Matcher{Name: name, Value: preset.SeriesSelection.LabelMatchers[name]})
	}
	for n, m := range slices.Concat(match, requests.matchers) {
		switch hasService := strings.Contains(m.Value, servicePlaceholder); {
		case hasService && m.Type != labels.MatchEqual:
			return i, errors.New(`a name can't be read from a regular expression; select the service like job = "$service"`)
		case hasService:
			i.serviceLabel, i.servicePattern, i.isServiceInSelector = m.Name, m.Value, n >= len(match)
		case m.Value == "$version":
			i.versionLabel = m.Name
		}
	}
	i.requests, i.errors, i.histogram = requests.with(match...).withoutPlaceholders(), failed.withoutPlaceholders(), histogram.with(match...).withoutPlaceholders()
	i.usersRequests = i.requests.with(scope.ProbeMatchers(own)...)
	return i, nil
}
