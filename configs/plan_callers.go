package configs

import (
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/rules"
)

// callersMode says what follows if a caller gets worse with a release; empty: people are asked.
type callersMode string

const callersOff, callersNotify, callersAsk callersMode = "off", "notify", "ask"

// ValidValues lists them as they are written in a plan.
func (callersMode) ValidValues() []string {
	return []string{string(callersOff), string(callersNotify), string(callersAsk)}
}

func isCallersRule(t strict.Table) bool { return t.StringOrEmpty("kind") == callers.Kind }

// addCallersRule lists the rule for a written callers = "ask", so that authorities can name it. Other watches gain it with their first finding.
func (l *planLoader) addCallersRule() {
	kind, exists := findKind(l.componentCatalog.RuleKinds, callers.Kind)
	if !exists || l.decodedPlanFile.Callers != callersAsk || slices.ContainsFunc(l.rootTable.TableArray("rule"), isCallersRule) {
		return
	}
	t := l.newRuleTable(map[string]any{"kind": kind.Name}, "callers")
	l.loadRuleIntoPlan(l.daemonConfig.applyOverrides(t, kind.Name), kind, kind.Name, "")
}

// resolveCallers keeps a plan quiet that is to say nothing, unless it has the rule.
func (l *planLoader) resolveCallers() {
	f := l.decodedPlanFile
	hasRule := slices.ContainsFunc(l.resolvedPlan.Rules, func(s rules.RuleSpec) bool { return s.Kind == callers.Kind })
	if hasRule && f.Callers == callersOff {
		l.rootTable.AddError("callers", `callers is "off", so the rule of kind callers can find nothing`, "remove one of them")
	}
	l.resolvedPlan.IgnoresCallers = !hasRule && f.Callers == callersOff
	l.resolvedPlan.OnlyTellsOfCallers = !hasRule && f.Callers == callersNotify
}
