package configs

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

// implicitRuleKinds are the default rules that no preset needs to define.
var implicitRuleKinds = []string{rules.KindInstances, rules.KindWork, rules.KindResources, rules.KindPods}

// mergePresetRules puts the preset's rules first, each with the keys that the plan sets under its name.
// It returns the names of those that the plan doesn't list.
func (l *planLoader) mergePresetRules() (unlisted []string) {
	kinds, own := l.ownPreset().defaultRuleKinds(l.componentCatalog), withThroughputAsWork(l.rootTable.TableArray("rule"), nil)
	for i, t := range own {
		if isBlackboxRule(t) && l.rootTable.HasKey(blackboxKey) {
			own[i] = asDefaultRule(t, guard.KindBlackbox)
		}
		for _, kind := range slices.Concat(kinds, implicitRuleKinds) {
			if nameOfRuleTable(t) == l.nameDefaultRule(kind) {
				own[i] = asDefaultRule(t, kind)
			}
		}
	}
	var defaults []strict.Table
	for _, kind := range kinds {
		keys, name := map[string]any{"kind": kind}, l.nameDefaultRule(kind)
		if name != kind {
			keys["name"] = name
		}
		defaults = append(defaults, l.newRuleTable(keys, "preset"))
		if !l.fileHasRuleEvenIfInvalid(name) {
			unlisted = append(unlisted, name)
		}
	}
	if merged := mergeRulesByName(own, defaults); len(merged) > 0 {
		l.rootTable = l.rootTable.WithTableArray("rule", merged)
	}
	return unlisted
}

// nameDefaultRule returns its kind, unless the plan gives that name to another kind of rule, such as a query.
func (l *planLoader) nameDefaultRule(kind string) string {
	takesName := func(t strict.Table) bool {
		return nameOfRuleTable(t) == kind && t.HasKey("kind") && t.StringOrEmpty("kind") != kind
	}
	if slices.ContainsFunc(l.rootTable.TableArray("rule"), takesName) {
		return "default-" + kind
	}
	return kind
}

// asDefaultRule gives the rule the kind that it is named after. With another, it would take the default rule away.
func asDefaultRule(t strict.Table, kind string) strict.Table {
	if !t.HasKey("kind") {
		return t.WithDefaultAtKey("kind", kind, "name")
	}
	if t.StringOrEmpty("kind") != kind {
		t.AddError("name", fmt.Sprintf("name: %q is a default rule of another kind", nameOfRuleTable(t)), "choose another name")
	}
	return t
}

// newRuleTable returns a rule that follows from a key of the plan. Its problems point to that key.
func (l *planLoader) newRuleTable(keys map[string]any, originKey string) strict.Table {
	return l.rootTable.WithoutKeys("rule").WithDefaultAtKey("rule", []any{keys}, originKey).TableArray("rule")[0]
}

func isSwitchedOff(rule strict.Table) bool { return rule.Values()["enabled"] == false }

// newScratchRule returns a rule whose problems are not the plan's.
func newScratchRule(keys map[string]any) strict.Table {
	scratch, _ := strict.ParseTOMLFileContent("", nil)
	return scratch.RootTable().WithDefaults(keys, "")
}

// addRuleIfItFits takes a rule from newScratchRule. The plan is valid without it.
func (l *planLoader) addRuleIfItFits(t strict.Table, name string, origin rules.RuleOrigin) {
	listed := l.resolvedPlan.Rules
	if kind, exists := findKind(l.componentCatalog.RuleKinds, t.StringOrEmpty("kind")); exists {
		l.loadRuleIntoPlan(t, kind, name, origin)
	}
	if t.FileErrorCount() > 0 {
		l.resolvedPlan.Rules = listed
	}
}

// checkAnyRuleIsOn is needed because a watch without rules would let every version pass.
func (l *planLoader) checkAnyRuleIsOn() {
	if len(l.resolvedPlan.Rules) > 0 || l.rootTable.FileErrorCount() > 0 {
		return
	}
	l.rootTable.AddError("rule", "every rule is switched off", "leave one on")
}
