package phrase

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// Throughput is what people call the kind rules.KindWork, and its default rule. Journals and JSON keep "work".
const Throughput = "throughput"

// Kind returns the name of a kind of rule for people.
func Kind(kind string) string {
	if kind == rules.KindWork {
		return Throughput
	}
	return kind
}

// Rule returns the name of a plan's rule for people. The plan may be nil.
func Rule(plan *rules.Plan, name string) string {
	if plan == nil {
		return name
	}
	spec, _ := plan.FindRule(name)
	_, isTaken := plan.FindRule(Throughput)
	if isTaken || spec.Kind != name {
		return name
	}
	return Kind(name)
}

// RuleAmong is Rule for where only the evaluations of the plan's rules are known.
func RuleAmong(evaluations []rules.Evaluation, name string) string {
	if slices.ContainsFunc(evaluations, func(e rules.Evaluation) bool { return e.RuleName == Throughput }) {
		return name
	}
	return Kind(name)
}

// RuleAmongNames is Rule for where only the names of the rules are known.
func RuleAmongNames(names []string, name string) string {
	if slices.Contains(names, Throughput) {
		return name
	}
	return Kind(name)
}

// Rules is Rule for several names.
func Rules(plan *rules.Plan, names []string) (shown []string) {
	for _, name := range names {
		shown = append(shown, Rule(plan, name))
	}
	return shown
}

// ResolveRule returns the plan's own name of a rule that a person has named.
func ResolveRule(plan *rules.Plan, name string) string {
	if name == Throughput && Rule(plan, rules.KindWork) == Throughput {
		return rules.KindWork
	}
	return name
}
