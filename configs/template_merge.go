package configs

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
)

// versionSelectionKeys are the keys of [select] that exclude each other.
var versionSelectionKeys = []string{"version", "join", "slots", "pods"}

// tablesMergedByKey keep those keys of the template that the plan doesn't set.
var tablesMergedByKey = []string{"labels", "links", "select", "notify", "ready"}

// mergePlanWithTemplate returns the plan as if its author had copied the template into it. A plan's own
// rollbacks and authorities replace all of the template's: the first match wins, so a mix could
// grant what neither author meant.
func mergePlanWithTemplate(plan, template strict.Table) strict.Table {
	merged := plan.Extending(template)
	for _, key := range tablesMergedByKey {
		if _, isTable := plan.Values()[key].(map[string]any); !isTable {
			continue
		}
		own, inherited := plan.Subtable(key), template.Subtable(key)
		if key == "select" && slices.ContainsFunc(versionSelectionKeys, own.HasKey) {
			inherited = inherited.WithoutKeys(versionSelectionKeys...)
		}
		if key == "ready" && own.HasKey("phase") {
			inherited = inherited.WithoutKeys("evidence", "approvals")
		}
		merged = merged.WithSubtable(key, own.Extending(inherited))
	}
	if template.HasKey("rule") {
		inherited := withoutModesAbove(plan.StringOrEmpty("mode"), template.TableArray("rule"))
		merged = merged.WithTableArray("rule", mergeRulesByName(plan.TableArray("rule"), inherited))
	}
	return merged
}

// withoutModesAbove keeps a template's rule from acting in a plan that says it only records or notifies.
func withoutModesAbove(planMode string, inherited []strict.Table) []strict.Table {
	weakestFirst := []string{"shadow", "notify", "enforce"}
	for i, rule := range inherited {
		if limit := slices.Index(weakestFirst, planMode); limit >= 0 && slices.Index(weakestFirst, rule.StringOrEmpty("mode")) > limit {
			inherited[i] = rule.WithoutKeys("mode")
		}
	}
	return inherited
}

// mergeRulesByName returns the template's rules with the plan's changes, then the plan's other rules.
func mergeRulesByName(own, inherited []strict.Table) (merged []strict.Table) {
	own = withThroughputAsWork(own, inherited)
	for _, base := range inherited {
		i := slices.IndexFunc(own, func(t strict.Table) bool { return nameOfRuleTable(t) == nameOfRuleTable(base) })
		if i < 0 {
			merged = append(merged, base)
			continue
		}
		rule := own[i]
		if !rule.HasKey("kind") || rule.StringOrEmpty("kind") == base.StringOrEmpty("kind") {
			rule = rule.Extending(base) // another kind has other keys
		}
		merged, own = append(merged, rule), slices.Delete(own, i, i+1)
	}
	return append(merged, own...)
}

func nameOfRuleTable(t strict.Table) string {
	return cmp.Or(t.StringOrEmpty("name"), t.StringOrEmpty("kind"))
}

// inheritedProblems has the problems that plans get from their templates, by the path of the plan.
type inheritedProblems map[string]Problems

// reportOnce returns each problem once, with the plans that have it.
func (all inheritedProblems) reportOnce() (problems Problems) {
	plansByProblem := map[Problem][]string{}
	for path, inherited := range all {
		for _, p := range inherited {
			plansByProblem[p] = append(plansByProblem[p], path)
		}
	}
	for p, paths := range plansByProblem {
		p.Message += " (in " + describePlanFiles(paths) + ")"
		problems = append(problems, p)
	}
	return problems
}

// describePlanFiles returns text such as "a.toml and 199 more".
func describePlanFiles(paths []string) string {
	if len(paths) == 1 {
		return paths[0]
	}
	return fmt.Sprintf("%s and %d more", slices.Min(paths), len(paths)-1)
}
