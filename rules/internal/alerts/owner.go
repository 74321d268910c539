package alerts

import (
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Alerts keep only some labels of their series, so [select] alone can't find them.
var (
	serviceLabels     = []string{"service", "service_name", "app", "application", "job", "deployment", "container"}
	environmentLabels = []string{"environment", "env"}
)

// owner says whom an alert is about.
type owner uint8

const (
	thisService owner = iota
	otherService
	otherEnvironment // it may have got the same version, so it excuses nothing
)

// identity is what the labels of a service's own alerts may say.
type identity struct {
	service, environment string
	wanted               map[string]string
	isExact              bool // the plan names the labels
	isShared             bool // other workloads have the wanted labels too
}

func (r *rule) identify(d rules.Deployment) identity {
	id := identity{service: d.Service, environment: d.Environment, wanted: map[string]string{}, isExact: len(r.labels) > 0}
	id.isShared = !id.isExact && r.settings.SeriesSelection.PodLabel != ""
	templates := r.settings.SeriesSelection.LabelMatchers
	if id.isExact {
		templates = r.labels
	}
	for name, value := range templates {
		if m, err := promql.BindMatcherPlaceholders(labels.MustNewMatcher(labels.MatchEqual, name, value), d.PlaceholderValues()); err == nil {
			value = m.Value
		}
		id.wanted[name] = value
	}
	return id
}

func (id identity) findOwner(has map[string]string) owner {
	isNamed := slices.ContainsFunc(serviceLabels, func(name string) bool { return has[name] == id.service })
	namesAny := slices.ContainsFunc(serviceLabels, func(name string) bool { return has[name] != "" })
	matchesAll, differs := len(id.wanted) > 0 && !id.isShared, false
	for name, value := range id.wanted {
		matchesAll = matchesAll && has[name] == value
		isNamed = isNamed || has[name] == value && strings.Contains(value, id.service) && slices.Contains(serviceLabels, name)
		// The job may be that of an exporter, such as kube-state-metrics.
		differs = differs || has[name] != "" && has[name] != value && (name != "job" || strings.Contains(has[name], id.service))
	}
	switch {
	case id.isExact && matchesAll:
		return thisService
	case !isNamed && !matchesAll && (namesAny || differs || id.isExact):
		return otherService
	case differs || id.isExact || id.namesOtherEnvironment(has):
		return otherEnvironment
	}
	return thisService
}

// namesOtherEnvironment takes prod for production.
func (id identity) namesOtherEnvironment(has map[string]string) bool {
	return slices.ContainsFunc(environmentLabels, func(name string) bool {
		return id.wanted[name] == "" && id.environment != "" && !strings.HasPrefix(id.environment, has[name])
	})
}
