// Package alerts is the rule kind alerts: none of the team's own alerts may begin after a deployment. It reads the
// series ALERTS, and never asks Alertmanager.
//
// Start reading at evidence.go. owner.go says whose alert a series is, and case.go tells the guards.
package alerts

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Options are those of a [[rule]] of kind alerts.
type Options struct {
	Names  []string          `json:"alerts" toml:"alerts" doc:"Up to 20 names of alerting rules. Required."`
	Labels map[string]string `json:"labels,omitempty" toml:"labels" doc:"Up to 8 label values that the service's own alerts have. They can contain placeholders. Default: a usual label names the service, or none names another."`
}

const maxNames, maxNameLength, maxLabels = 20, 200, 8

// NewRuleKind returns the kind of rule "alerts".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{Name: rules.KindAlerts, NewDefaultOptions: func() rules.ComponentOptions { return &Options{} }}
}

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	const hint = `write names as in your alerting rules, such as ["HighErrorRate"]`
	if n := len(o.Names); n == 0 || n > maxNames {
		return &rules.ConfigKeyError{Key: "alerts", Hint: hint, Err: fmt.Errorf("needs 1 to %d names, not %d", maxNames, n)}
	}
	for i, name := range o.Names {
		if name == "" || len(name) > maxNameLength || strings.ContainsAny(name, "{}*|") || strings.ContainsFunc(name, unicode.IsControl) {
			return &rules.ConfigKeyError{Key: "alerts", Hint: hint, Err: fmt.Errorf("name %d must have 1 to %d bytes, and can't be a pattern or a selector", i+1, maxNameLength)}
		}
	}
	if len(o.Labels) > maxLabels {
		return &rules.ConfigKeyError{Key: "labels", Hint: "keep those that tell services apart", Err: fmt.Errorf("has more than %d labels", maxLabels)}
	}
	_, err := promql.NewSeriesScope(rules.SeriesSelection{LabelMatchers: o.Labels})
	if wrong, is := errors.AsType[*rules.ConfigKeyError](err); is {
		return &rules.ConfigKeyError{Key: "labels", Hint: wrong.Hint, Err: wrong.Err}
	}
	return err
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits { return rules.EvaluationTraits{IgnoresWindow: true} }

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(settings rules.RuleSettings) (rules.Rule, error) {
	r := &rule{settings: settings, names: slices.Compact(slices.Sorted(slices.Values(o.Names))), labels: o.Labels}
	patterns := make([]string, len(r.names))
	for i, name := range r.names {
		patterns[i] = promql.EscapeDollars(regexp.QuoteMeta(name))
	}
	selector, err := promql.ParseSelector(fmt.Sprintf("ALERTS{alertname=~%q}", strings.Join(patterns, "|")))
	if err != nil {
		return nil, promql.ToConfigKeyError("alerts", err)
	}
	by := slices.Concat(workloadLabels, podLabels, serviceLabels, namespaceLabels, environmentLabels,
		[]string{"alertname", "alertstate", settings.SeriesSelection.VersionLabel, settings.SeriesSelection.PodLabel},
		slices.Collect(maps.Keys(o.Labels)), slices.Collect(maps.Keys(settings.SeriesSelection.LabelMatchers)))
	slices.Sort(by)
	r.by = slices.DeleteFunc(slices.Compact(by), func(label string) bool { return label == "" })
	r.series, _ = promql.SeriesScope{}.SeriesOfAllVersions(selector)
	return r, nil
}

type rule struct {
	settings rules.RuleSettings
	names    []string
	labels   map[string]string
	series   promql.Series // of all services
	by       []string
}

func (r *rule) query(expr string) []rules.Query {
	return []rules.Query{{PrometheusName: r.settings.PrometheusName, PromQLTemplate: expr, PlaceholderValues: map[string]string{}}}
}

// Queries implements rules.Rule.
func (r *rule) Queries(d rules.Deployment) []rules.Query {
	return append(r.queryAlerts(), r.queryPods(d)...)
}

// queryAlerts is shared by the services that name the same alerts.
func (r *rule) queryAlerts() []rules.Query { return r.query(r.series.AggregatedExpr("count", r.by...)) }

// queryPods is answered by the daemon itself. It is nil unless the plan selects by pods.
func (r *rule) queryPods(d rules.Deployment) []rules.Query {
	if r.settings.SeriesSelection.PodLabel == "" {
		return nil
	}
	return []rules.Query{{
		PrometheusName: r.settings.PrometheusName, PlaceholderValues: d.PlaceholderValues(), IsOptional: true,
		PromQLTemplate: `bakewatch_pod_ready{environment="$environment",service="$service"}`,
	}}
}

// NewEvidence implements rules.Rule.
func (r *rule) NewEvidence(d rules.Deployment) rules.Evidence { return r.newEvidence(d) }

// NewVerificationEvidence implements rules.RuleWithOwnRollbackVerification. What began with the bad version must end.
func (r *rule) NewVerificationEvidence(d rules.Deployment) rules.Evidence {
	e := r.newEvidence(d)
	e.verifiesRollback = true
	return e
}
