package configs

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// kindsAcceptedByLabel measure what a team changes on purpose. Errors, crashes and findings of a scan are never meant.
var kindsAcceptedByLabel = []string{"latency", rules.KindWork, "query"}

func (l *planLoader) loadAcceptByLabel() {
	const key = "accept_by_label"
	names := l.resolveRuleNames(l.decodedPlanFile.AcceptByLabel)
	for _, name := range names {
		switch spec, isKnown := l.resolvedPlan.FindRule(name); {
		case !isKnown:
			l.rootTable.AddError(key, fmt.Sprintf("the plan has no rule %.40q", name), "to see its rules: bakewatch check --explain")
		case !slices.Contains(kindsAcceptedByLabel, spec.Kind):
			l.rootTable.AddError(key, fmt.Sprintf("no label can accept a finding of %s", spec.Kind), "name only rules of kind latency, throughput or query")
		}
	}
	l.resolvedPlan.RulesAcceptedByLabel = names
}

func (l *planLoader) loadEarlyPassGroups() {
	const key = "pass_by"
	for _, name := range l.decodedPlanFile.EarlyPassGroups {
		l.daemonConfig.checkGroupExistsAndSize(l.rootTable, key, key, name, 1)
	}
	l.resolvedPlan.EarlyPassGroups = l.decodedPlanFile.EarlyPassGroups
}
