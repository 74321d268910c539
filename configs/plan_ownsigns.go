package configs

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// targetLabels say whose a series is. Other labels of a rule's selector belong to its metric alone.
var targetLabels = []string{"job", "namespace", "cluster", "env", "environment", "region"}

// selectOwnSigns says where to look for the service's own counters of failures, unless the plan is to keep quiet.
func (l *planLoader) selectOwnSigns() {
	f := l.decodedPlanFile
	switch {
	case !f.HasOwnSigns, !f.HasImplicitRules && !l.rootTable.HasKey("error_counters"), l.rootTable.FileErrorCount() > 0:
		return
	case f.EnforcementMode == rules.ModeShadow:
		return
	case l.daemonConfig != nil && len(l.daemonConfig.PrometheusServers) == 0:
		return
	}
	match := maps.Clone(f.SeriesSelection.LabelMatchers)
	targets := new(promql.Selector).WithMetricName("up")
	if preset := l.ownPreset(); preset.IsShared { // these labels are a proxy's
		maps.DeleteFunc(match, func(label, _ string) bool { return label == "job" || preset.SeriesSelection.LabelMatchers[label] != "" })
	} else {
		targets = targets.WithDefaultMatchers(l.findTargetMatchers()...)
	}
	targets = targets.WithDefaultMatchers(equalMatchers(match)...)
	if f.SeriesSelection.PodLabel == "" && !slices.ContainsFunc(targets.Matchers(), l.namesService) {
		targets = targets.WithDefaultMatchers(labels.MustNewMatcher(labels.MatchEqual, "job", "$service"))
	}
	l.resolvedPlan.OwnSigns = targets.String()
}

// findTargetMatchers returns those of the first rule that names the service's instances or requests itself.
func (l *planLoader) findTargetMatchers() []*labels.Matcher {
	for _, spec := range l.resolvedPlan.Rules {
		var o struct{ Targets, Requests string }
		_ = json.Unmarshal(spec.Options, &o) // the loader has encoded them
		for _, text := range []string{o.Targets, o.Requests} {
			if !strings.Contains(text, "{") {
				continue
			}
			if s, err := promql.ParseSelector(text); err == nil && slices.ContainsFunc(s.Matchers(), l.namesService) {
				return slices.DeleteFunc(s.Matchers(), func(m *labels.Matcher) bool {
					return !l.namesService(m) && !slices.Contains(targetLabels, m.Name) && !strings.Contains(m.Value, "$environment")
				})
			}
		}
		if o.Requests != "" && spec.PlanSeriesSelectionUse == "" && len(l.resolvedPlan.SeriesSelection.LabelMatchers) > 0 {
			break // [select] names it, and later rules may be about other services
		}
	}
	return nil
}

func (l *planLoader) namesService(m *labels.Matcher) bool {
	isName := slices.Contains([]string{"job", "app", "application", "service", "service_name"}, m.Name)
	return !m.Matches("") && (isName || strings.Contains(m.Value, "$service") || m.Value == l.resolvedPlan.Service)
}
