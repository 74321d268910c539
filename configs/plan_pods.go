package configs

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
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

// addPodsRule adds the rule pods after the others.
func (l *planLoader) addPodsRule() {
	kind, exists := findKind(l.componentCatalog.RuleKinds, rules.KindPods)
	if !exists || !l.decodedPlanFile.HasImplicitRules || !l.mayHavePods() || l.fileHasRuleEvenIfInvalid(l.nameDefaultRule(kind.Name)) {
		return
	}
	l.addImplicitRule(kind, map[string]any{"kind": kind.Name})
}

// checkRulesHaveSources is for a daemon that lacks a Prometheus, or a cluster.
func (l *planLoader) checkRulesHaveSources() {
	tables := l.rootTable.TableArray("rule")
	for _, spec := range l.resolvedPlan.Rules {
		i := slices.IndexFunc(tables, func(t strict.Table) bool { return nameOfRuleTable(t) == spec.Name })
		switch key := fmt.Sprintf("rule.%d.kind", i); {
		case l.daemonConfig == nil:
		case spec.Kind == rules.KindPods && !l.mayHavePods():
			l.rootTable.AddError(key, "the rule needs a source that follows this service's cluster", `add [events.cluster] with use = "kubernetes" to the config file`)
		case spec.Kind != rules.KindPods && !spec.ReadsReports() && len(l.daemonConfig.PrometheusServers) == 0:
			l.rootTable.AddError(key, fmt.Sprintf("rule %q needs a Prometheus server", spec.Name), "add [prometheus.main] to the config file, or remove preset and rules to judge only pods")
			return
		}
	}
}

// withClusterRollbackDefaults takes the table of a rollback. Bakewatch has copies of ConfigMaps only in a cluster that it follows.
func (l *planLoader) withClusterRollbackDefaults(t strict.Table) strict.Table {
	_, isTable := t.Values()["with"].(map[string]any)
	isMalformed := t.HasKey("with") && !isTable
	if isMalformed || !l.mayHavePods() || l.daemonConfig.Executors[t.StringOrEmpty("use")].Kind.Name != "kubernetes" {
		return t
	}
	return t.WithSubtable("with", t.Subtable("with").WithDefaults(map[string]any{"restore_configmaps": true}, ""))
}
