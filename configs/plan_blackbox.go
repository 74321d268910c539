package configs

import (
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

const blackboxKey = "blackbox"

// withBlackboxKey gives the key's selector to the rule blackbox that the plan or its preset has.
func (l *planLoader) withBlackboxKey(t strict.Table) strict.Table {
	if !isBlackboxRule(t) || l.decodedPlanFile.BlackboxSelector == "" {
		return t
	}
	return t.WithDefaults(map[string]any{"probes": l.decodedPlanFile.BlackboxSelector}, "the key "+blackboxKey)
}

func isBlackboxRule(t strict.Table) bool { return nameOfRuleTable(t) == guard.KindBlackbox }

// addBlackboxRule adds the rule that the key blackbox stands for. It leaves the plan its other rules.
func (l *planLoader) addBlackboxRule() {
	kind, exists := findKind(l.componentCatalog.RuleKinds, guard.KindBlackbox)
	if !exists || l.decodedPlanFile.BlackboxSelector == "" || slices.ContainsFunc(l.rootTable.TableArray("rule"), isBlackboxRule) {
		return
	}
	t := l.newRuleTable(map[string]any{"kind": kind.Name, "probes": l.decodedPlanFile.BlackboxSelector}, blackboxKey)
	l.loadRuleIntoPlan(l.daemonConfig.applyOverrides(t, kind.Name), kind, kind.Name, "")
}
