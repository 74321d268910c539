package configs

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// requestSource is what a plan counts its service's requests by.
type requestSource struct {
	Requests, Histogram string
	selectionUse        rules.PlanSeriesSelectionUse
}

// findRequestSource prefers rules that aren't in shadow mode, and then counters. Without any, it takes the preset's.
func (l *planLoader) findRequestSource() requestSource {
	best, bestRank := requestSource{}, 0
	best.Requests, _ = l.ownPreset().RuleSelectors["error-rate"]["requests"].(string)
	if best.Requests != "" { // only the default rule can change them
		spec, _ := l.resolvedPlan.FindRule(l.nameDefaultRule("error-rate"))
		_ = json.Unmarshal(spec.Options, &best) // it has none if it is switched off
		best.selectionUse = spec.PlanSeriesSelectionUse
		return best
	}
	for _, spec := range l.resolvedPlan.Rules {
		found, rank := requestSource{selectionUse: spec.PlanSeriesSelectionUse}, 1
		_ = json.Unmarshal(spec.Options, &found) // the loader has encoded them
		for bit, isPreferred := range []bool{found.Requests != "", found.selectionUse == "", spec.EnforcementMode != rules.ModeShadow} {
			if isPreferred {
				rank += 1 << bit
			}
		}
		if found.Requests+found.Histogram != "" && rank > bestRank && (bestRank == 0 || !spec.IsSideRule()) {
			best, bestRank = found, rank
		}
	}
	return best
}

func (l *planLoader) ownPreset() instrumentationPreset {
	return l.instrumentationPresets[l.decodedPlanFile.InstrumentationPresetName]
}

// addLifeRules adds the rules instances, work and resources after the others, unless the plan has them or names neither requests nor instances.
func (l *planLoader) addLifeRules() {
	source := l.findRequestSource()
	knowsInstances := source.Requests+source.Histogram != "" || l.fileHasRuleEvenIfInvalid(l.nameDefaultRule(rules.KindInstances))
	if !l.decodedPlanFile.HasImplicitRules || !knowsInstances || l.rootTable.FileErrorCount() > 0 {
		return
	}
	for _, kind := range l.componentCatalog.RuleKinds {
		if l.fileHasRuleEvenIfInvalid(l.nameDefaultRule(kind.Name)) || len(l.lifeRuleDefaults(kind.Name, source)) == 0 {
			continue
		}
		keys := map[string]any{"kind": kind.Name}
		if source.selectionUse != "" {
			keys["select"] = string(source.selectionUse)
		}
		l.addImplicitRule(kind, keys)
	}
}

func (l *planLoader) addImplicitRule(kind rules.ComponentKind, keys map[string]any) {
	name := kind.Name
	for _, isTaken := l.resolvedPlan.FindRule(name); isTaken; _, isTaken = l.resolvedPlan.FindRule(name) {
		name = "default-" + name
	}
	t := l.newRuleTable(keys, "service")
	l.loadRuleIntoPlan(l.daemonConfig.applyOverrides(t, name, kind.Name), kind, name, rules.OriginPreset)
}

// isImplicit reports whether addLifeRules added the rule.
func isImplicit(s rules.RuleSpec) bool { return (s.WatchesLife() || s.IsSideRule()) && s.Origin != "" }

// sizeOfImplicitLifeRules is in bytes of JSON. They must not push a valid plan over its limit.
func sizeOfImplicitLifeRules(p rules.Plan) (size int) {
	for _, spec := range p.Rules {
		if isImplicit(spec) {
			text, _ := json.Marshal(spec) // the whole plan was encoded
			size += len(text)
		}
	}
	return size
}

// withLifeRuleDefaults gives a rule of kind work, instances or resources its selectors, unless it has its own.
func (l *planLoader) withLifeRuleDefaults(t strict.Table, kind string) strict.Table {
	if !(rules.RuleSpec{Kind: kind}).WatchesLife() && kind != rules.KindResources {
		return t
	}
	source := l.findRequestSource()
	if t.HasKey("requests") || t.HasKey("histogram") {
		source.Requests, source.Histogram = t.StringOrEmpty("requests"), t.StringOrEmpty("histogram")
	}
	if slices.ContainsFunc([]string{"targets", "healthy", "unavailable"}, t.HasKey) {
		return t
	}
	defaults := l.lifeRuleDefaults(kind, source)
	if t.HasKey("proxy_requests") {
		delete(defaults, "proxy_errors")
	}
	return t.WithDefaults(defaults, "the defaults of "+kind)
}

// lifeRuleDefaults is empty for other kinds, and if the rule could see nothing.
func (l *planLoader) lifeRuleDefaults(kind string, source requestSource) map[string]any {
	keys, preset := map[string]any{}, l.ownPreset()
	switch {
	case kind == rules.KindWork && preset.areConnections(source.Requests):
	case kind == rules.KindWork:
		keys["requests"], keys["histogram"] = source.Requests, source.Histogram
	case kind == rules.KindResources:
		return l.resourcesDefaults(source)
	case kind != rules.KindInstances:
	case preset.Backends.Healthy+preset.Backends.Unavailable != "":
		keys["healthy"], keys["unavailable"], keys["requests"] = preset.Backends.Healthy, preset.Backends.Unavailable, preset.RuleSelectors["error-rate"]["requests"]
	case !preset.IsShared:
		if keys["requests"], keys["targets"] = source.Requests, l.findTargets(source); source.Requests != "" || keys["targets"] != "" {
			keys["proxy_requests"], keys["proxy_errors"] = l.listProxyCounters()
		}
	}
	maps.DeleteFunc(keys, func(_ string, value any) bool { return value == "" || value == nil })
	return keys
}

// findTargets returns up with the labels of the requests. It returns "" if none of them names a job or the service,
// because up would then be that of other services too.
func (l *planLoader) findTargets(source requestSource) string {
	requests, err := promql.ParseSelector(cmp.Or(source.Requests, source.Histogram, "up"))
	if err != nil {
		return ""
	}
	matchers := requests.Matchers()
	if source.selectionUse == "" {
		matchers = append(matchers, equalMatchers(l.resolvedPlan.SeriesSelection.LabelMatchers)...)
	}
	for _, m := range matchers {
		if !m.Matches("") && (m.Name == "job" || strings.Contains(m.Value, "$service") || m.Value == l.resolvedPlan.Service) {
			return requests.WithMetricName("up").String()
		}
	}
	return ""
}

// listProxyCounters returns where the shipped presets of proxies and meshes would count this service.
func (l *planLoader) listProxyCounters() (requests, failed []any) {
	for _, name := range slices.Sorted(maps.Keys(l.instrumentationPresets)) {
		if p := l.instrumentationPresets[name]; p.proxyRequests != "" {
			requests, failed = append(requests, p.proxyRequests), append(failed, p.proxyErrors)
		}
	}
	return requests, failed
}

// withProxyCounters prepares listProxyCounters once for all plans.
func (p instrumentationPreset) withProxyCounters() instrumentationPreset {
	withMatch := func(key string) string {
		text, _ := p.RuleSelectors["error-rate"][key].(string)
		selector, err := promql.ParseSelector(text)
		if err != nil {
			return ""
		}
		return selector.WithDefaultMatchers(equalMatchers(p.SeriesSelection.LabelMatchers)...).String()
	}
	if p.IsSidecar || p.Backends.Unavailable != "" {
		p.proxyRequests, p.proxyErrors = withMatch("requests"), withMatch("errors")
	}
	return p
}

func equalMatchers(values map[string]string) (matchers []*labels.Matcher) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		matchers = append(matchers, labels.MustNewMatcher(labels.MatchEqual, name, values[name]))
	}
	return matchers
}
