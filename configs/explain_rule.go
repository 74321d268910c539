package configs

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

func hasStatisticalTests(p rules.Plan) bool {
	return slices.ContainsFunc(p.Rules, func(s rules.RuleSpec) bool { return s.EvaluationMethod != evaluationMethodThreshold })
}

// plainLimitsNotCountedNote limits the promise about false alarms to tests, if the plan also has plain limits.
func (e *planExplainer) plainLimitsNotCountedNote(p rules.Plan) string {
	if slices.ContainsFunc(p.Rules, func(s rules.RuleSpec) bool {
		return s.EvaluationMethod == evaluationMethodThreshold && !s.WatchesLife() && !isImplicit(s) || e.componentCatalog.traitsOfRule(s).HasPlainLimitBesidesComparison
	}) {
		return ", not counting plain limits"
	}
	return ""
}

// describeBreachCondition completes the sentence "The rule is breached …".
func describeBreachCondition(selected rules.SeriesSelection, s rules.RuleSpec, n rules.EvaluationTraits) string {
	limit := "as soon as its limit is exceeded"
	if s.MinBreachDuration > 0 {
		limit = "once its limit is exceeded for " + s.MinBreachDuration.String()
	}
	if s.ReadsReports() {
		return limit + " by a result that bakewatch evidence reports"
	}
	if !n.IgnoresWindow {
		limit += ", measured over " + s.Window.String()
	}
	switch {
	case s.EvaluationMethod != "":
		return limit
	case n.HasPlainLimitBesidesComparison:
		return "once the new version is proven " + describeBreachProofCondition(selected, s, n) + ", or " + limit
	}
	return "once the new version is proven " + describeBreachProofCondition(selected, s, n)
}

// describeBreachProofCondition completes the sentence "The new version is proven …".
func describeBreachProofCondition(selected rules.SeriesSelection, s rules.RuleSpec, n rules.EvaluationTraits) string {
	var proven []string
	if !comparesWithNothing(s) && !isMaxSoleTrigger(s) {
		proven = append(proven, describeComparison(selected, s))
	}
	var limited struct {
		Max quantity.Quantity `json:"max"`
		Min quantity.Quantity `json:"min"`
	}
	if json.Unmarshal(s.Options, &limited) == nil && !limited.Max.IsZero() && !n.HasPlainLimitBesidesComparison {
		proven = append(proven, "above max")
	}
	if s.MaxFor > 0 {
		proven[len(proven)-1] += " for " + s.MaxFor.String()
	}
	if !limited.Min.IsZero() {
		proven = append(proven, "below min")
	}
	return strings.Join(proven, ", or ")
}

// describeComparison returns such as "1.25x worse than usual".
func describeComparison(selected rules.SeriesSelection, s rules.RuleSpec) string {
	change := cmp.Or(s.RegressionMargin, rules.DefaultRegressionMargin).String() + " worse "
	if !s.RequiredImprovement.IsZero() {
		change = "not to be " + s.RequiredImprovement.String() + " better "
	}
	return change + rules.JoinAnd(describeComparisonTargets(selected, s))
}

var comparisonTextByControl = map[rules.ControlGroupKind]string{
	rules.ControlPreviousVersion: "than the previous version", rules.ControlToggleOff: "than with the flag off", rules.ControlBeforeDeployment: "than usual",
	rules.ControlLastWeek: "than last week", rules.ControlLoadTest: "than in the load test",
}

// describeComparisonTargets lists what the version is compared with. Without compare_to, these are the
// baseline and, if the rule can distinguish it, the control of the deployment's strategy.
func describeComparisonTargets(selected rules.SeriesSelection, s rules.RuleSpec) (names []string) {
	for _, control := range s.ControlGroups {
		names = append(names, comparisonTextByControl[control])
	}
	if s.ControlGroups != nil {
		return names
	}
	if canRuleTellVersionsApart(selected, s) {
		names = append(names, comparisonTextByControl[rules.ControlPreviousVersion])
	}
	if ruleUsesPlaceholder(selected, s, "$cohort") {
		names = append(names, comparisonTextByControl[rules.ControlToggleOff])
	}
	if len(names) > 1 {
		names = []string{rules.JoinOr(names)}
	}
	return append(names, comparisonTextByControl[rules.ControlBeforeDeployment])
}

func describeLabelsOfVersionSlots(slots map[string]map[string]string) []string {
	var parts []string
	for slot, match := range slots {
		parts = append(parts, slot+" ("+formatLabels(match)+")")
	}
	slices.Sort(parts)
	return parts
}

// describeLifeCondition completes "The rule is breached once …".
func describeLifeCondition(p rules.Plan, s rules.RuleSpec) string {
	condition := map[string]string{
		rules.KindInstances: "instances keep restarting, or are down",
		rules.KindWork:      "successful responses are lost, or the version serves less than a fifth of the expected requests",
		rules.KindPods:      "pods keep crashing, can't start or aren't ready",
	}[s.Kind]
	return condition + " for " + patienceOf(p, s).String()
}

func (e *planExplainer) explainLifeRule(p rules.Plan, s rules.RuleSpec) {
	e.writeLine("Rule %q (%s, %s) is breached once %s.", phrase.Rule(&p, s.Name), phrase.Kind(s.Kind), s.Severity, describeLifeCondition(p, s))
	switch {
	case s.RefusalsRollBack && !s.IsRaised:
		e.writeLine("    Refusals such as 403 or 404 count like errors if they replace most successes. All else needs a second signal, such as instances that are down.")
	case s.Kind == rules.KindWork && !s.IsRaised && s.Origin != rules.OriginShape:
		e.writeLine("    It rolls back by itself only if a second signal confirms it, such as instances that are down.")
	}
}
