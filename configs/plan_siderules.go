package configs

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

var defaultSeverityByKind = map[string]rules.Severity{rules.KindResources: rules.SeverityInfo, rules.KindAlerts: rules.SeverityWarning, callers.Kind: rules.SeverityWarning}

// addAlertsRule adds the rule that the key alerts stands for. It leaves the plan its preset's rules.
func (l *planLoader) addAlertsRule() {
	isOff := slices.ContainsFunc(l.rootTable.TableArray("rule"), func(t strict.Table) bool { return nameOfRuleTable(t) == rules.KindAlerts && isSwitchedOff(t) })
	for _, kind := range l.componentCatalog.RuleKinds {
		if kind.Name == rules.KindAlerts && len(l.decodedPlanFile.AlertNames) > 0 && !isOff {
			keys := map[string]any{"kind": kind.Name, "alerts": l.rootTable.Values()["alerts"]}
			t := l.newRuleTable(keys, "alerts")
			l.loadRuleIntoPlan(l.daemonConfig.applyOverrides(t, kind.Name), kind, kind.Name, "")
		}
	}
}

// resourcesDefaults is empty if a proxy in front counts the requests, because its instances aren't the service's.
func (l *planLoader) resourcesDefaults(source requestSource) map[string]any {
	if histogram, err := promql.ParseSelector(source.Histogram); err == nil && source.Requests == "" {
		source.Requests = histogram.WithMetricName(histogram.MetricName() + "_count").String()
	}
	switch preset := l.ownPreset(); {
	case source.Requests == "" && !preset.IsShared && l.findTargets(source) != "":
		return map[string]any{"targets": l.findTargets(source)}
	case source.Requests == "", preset.IsShared && !preset.IsSidecar:
		return nil
	case preset.IsSidecar:
		return map[string]any{"requests": source.Requests, "containers_only": true}
	}
	return map[string]any{"requests": source.Requests}
}

// comparesGauge reports whether a rule of kind query has a comparison.
func comparesGauge(t strict.Table, kind string) bool {
	return kind == "query" && !t.HasKey("judge") && (t.HasKey("compare_to") || t.HasKey("worse_by") || t.HasKey("worse"))
}

// withGaugeDefaults marks the comparison in the rule's options, which then need no limit.
func withGaugeDefaults(t strict.Table, kind string) strict.Table {
	if !comparesGauge(t, kind) {
		return t
	}
	return t.WithDefaults(map[string]any{"worse": "higher"}, "the defaults of "+kind)
}

func checkResourcesComparisonKeys(t strict.Table, spec *rules.RuleSpec) {
	rejectKeys(t, []string{"compare_to", "better_by", "load_test"}, `has no meaning for rules of kind "resources"`, "remove it")
	if spec.RegressionMargin.AbsoluteDifference > 0 {
		t.AddError("worse_by", "worse_by must be a factor here", `write it like "2x"`)
	}
}

// describeOwnCondition completes "The rule is breached …" for rules that have neither a test nor just a limit, or returns "".
func describeOwnCondition(p rules.Plan, s rules.RuleSpec) string {
	var options struct {
		Worse    string
		Max, Min json.RawMessage
	}
	switch _ = json.Unmarshal(s.Options, &options); { // the loader has encoded them
	case s.Kind == rules.KindAlerts:
		return "once an alert fires that began after the deployment, unless it fired before, flaps, or began for other services too"
	case s.Kind == callers.Kind:
		return "once a service that depends on this one has been worse for 4m since the rollout"
	case s.Kind == guard.KindBlackbox:
		return "once a probe has failed at least three times and for " + patienceOf(p, s).String() + ", unless it always failed"
	case s.Kind == rules.KindResources && s.Origin != "":
		return "once memory is over 4x that of earlier instances, or new growth would double it or use up the file handles within 4h"
	case s.Kind == rules.KindResources:
		return "once a request keeps taking " + cmp.Or(s.RegressionMargin.String(), "1.5x") + " the usual CPU, or memory is over 4x that of earlier instances, or new growth would double it or use up the file handles within 4h"
	case options.Worse == "":
		return ""
	}
	text := "once its value is " + cmp.Or(s.RegressionMargin, rules.DefaultRegressionMargin).String() + " " + options.Worse + " " +
		rules.JoinAnd(describeComparisonTargets(rules.SeriesSelection{}, s)) + " for " + patienceOf(p, s).String()
	if options.Max != nil || options.Min != nil {
		text += ", or breaks its limit"
	}
	return text
}

func patienceOf(p rules.Plan, s rules.RuleSpec) rules.Duration {
	return rules.Duration(rules.RuleSettings{RuleSpec: s, EvaluationInterval: p.EvaluationInterval, BakeDuration: p.BakeDuration}.Patience())
}
