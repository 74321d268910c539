package survey

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	servicePlaceholder = "$service"
	jobLabel           = "job"
)

// instrumentation is a preset whose selectors select all services. They are parts of query templates, so their values
// have $$ for a dollar sign.
type instrumentation struct {
	preset                      configs.Preset
	requests, errors, histogram probe.Selector
	// usersRequests has no probes.
	usersRequests probe.Selector
	// serviceLabel has the value servicePattern, such as "$service@docker".
	serviceLabel, servicePattern string
	// isServiceInSelector means that the plan's [select] can't change how the service is selected.
	isServiceInSelector bool
	// versionLabel is that of [select], or the one for which the selectors have $version.
	versionLabel string
	// routePattern is nil unless the values of serviceLabel name a gateway's routes.
	routePattern *regexp.Regexp
}

func parseInstrumentation(preset configs.Preset) (instrumentation, error) {
	i := instrumentation{preset: preset, serviceLabel: jobLabel, servicePattern: servicePlaceholder, versionLabel: preset.SeriesSelection.VersionLabel}
	requests, errRequests := probe.ParseSelector(preset.RequestsSelector)
	failed, errFailed := probe.ParseSelector(preset.ErrorsSelector)
	histogram, errHistogram := probe.ParseSelector(preset.HistogramSelector)
	own, errOwn := promql.ParseSelector(preset.RequestsSelector)
	scope, errScope := promql.NewSeriesScope(preset.SeriesSelection)
	if err := errors.Join(errRequests, errFailed, errHistogram, errOwn, errScope); err != nil {
		return i, err
	}
	var match []probe.Matcher
	for _, name := range slices.Sorted(maps.Keys(preset.SeriesSelection.LabelMatchers)) {
		match = append(match, probe.Equals(name, preset.SeriesSelection.LabelMatchers[name]))
	}
	for n, m := range slices.Concat(match, requests.Matchers) {
		switch hasService := strings.Contains(m.Value, servicePlaceholder); {
		case isRouteMatcher(m) && !preset.IsUserDefined: // a plan repeats only the keys that shipped presets have
			pattern, err := compileRoutePattern(m)
			if err != nil {
				return i, err
			}
			i.serviceLabel, i.routePattern, i.isServiceInSelector = m.Name, pattern, true
		case hasService && m.Type != labels.MatchEqual:
			return i, errors.New(`a name can't be read from a regular expression; select the service like job = "$service"`)
		case hasService:
			i.serviceLabel, i.servicePattern, i.isServiceInSelector = m.Name, m.Value, n >= len(match)
		case m.Value == "$version":
			i.versionLabel = m.Name
		}
	}
	requests = replaceAnyRoute(requests, "[^/]+/[^/]+")
	i.requests, i.errors, i.histogram = requests.With(match...).Keep(hasNoPlaceholder), failed.Keep(hasNoPlaceholder), histogram.With(match...).Keep(hasNoPlaceholder)
	i.usersRequests = i.requests
	for _, m := range scope.ProbeMatchers(own) {
		i.usersRequests = i.usersRequests.With(probe.Matcher{Matcher: m})
	}
	return i, nil
}

// requestsOfServices returns PromQL for the requests without a proxy's own.
func (i instrumentation) requestsOfServices() string {
	ignored := shapes.Proxies.Ignored[i.preset.Name]
	if ignored == "" || i.preset.IsUserDefined {
		return i.requests.String()
	}
	return i.requests.String() + " unless (" + ignored + ")"
}

func hasNoPlaceholder(m probe.Matcher) bool {
	return !slices.ContainsFunc(promql.MatcherPlaceholderNames(), func(name string) bool { return strings.Contains(m.Value, "$"+name) })
}
