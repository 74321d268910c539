package configs

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// mayHavePods reports whether a source that follows a cluster may announce the service.
func (l *planLoader) mayHavePods() bool {
	p := &l.resolvedPlan
	return l.daemonConfig != nil && slices.ContainsFunc(l.daemonConfig.Events.ClusterSources, func(s *eventsource.Source) bool {
		return mayOverlap(s.Services, []string{p.Service}) && mayOverlap(s.Environments, p.CoveredEnvironments)
	})
}

// addPodsRule adds the rule pods after the others, in the strongest of their modes.
func (l *planLoader) addPodsRule(origin rules.RuleOrigin) {
	kind, exists := findKind(l.componentCatalog.RuleKinds, rules.KindPods)
	if !exists || !l.decodedPlanFile.HasImplicitRules || !l.mayHavePods() {
		return
	}
	mode, limit := rules.ModeUnset, cmp.Or(l.daemonConfig.NewRulesMode, rules.ModeEnforce)
	for _, spec := range l.resolvedPlan.Rules {
		if mode = max(mode, spec.EnforcementMode); spec.Kind == rules.KindPods {
			return
		}
	}
	if len(l.resolvedPlan.Rules) == 0 { // in shadow mode, it would let every version pass
		mode, limit, l.usesShortForm = l.decodedPlanFile.EnforcementMode, max(limit, rules.ModeNotify), true
	}
	l.addImplicitRule(kind, map[string]any{"kind": kind.Name, "mode": min(mode, limit).String()}, origin)
}

// checkRulesHaveSources is for a daemon that lacks a Prometheus, or a cluster.
func (l *planLoader) checkRulesHaveSources() {
	for i, spec := range l.resolvedPlan.Rules {
		switch key := fmt.Sprintf("rule.%d.kind", i); {
		case l.daemonConfig == nil:
		case spec.Kind == rules.KindPods && !l.mayHavePods():
			l.rootTable.AddError(key, "the rule needs a source that follows this service's cluster", `add [events.cluster] with use = "kubernetes" to the daemon's file`)
		case spec.Kind != rules.KindPods && !spec.ReadsReports() && len(l.daemonConfig.PrometheusServers) == 0:
			l.rootTable.AddError(key, fmt.Sprintf("rule %q needs a Prometheus server", spec.Name), "add [prometheus.main] to the daemon's file, or remove preset and rules to judge only pods")
			return
		}
	}
}
