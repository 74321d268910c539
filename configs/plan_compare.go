package configs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// checkRuleComparisonKeys checks compare_to, worse_by, better_by and load_test. Without compare_to, the
// strategy decides what to compare with, but only the event names it.
func (l *planLoader) checkRuleComparisonKeys(t strict.Table, traits rules.EvaluationTraits, spec *rules.RuleSpec) {
	nothing := spec.ControlGroups != nil && len(spec.ControlGroups) == 0
	switch {
	case spec.Kind == rules.KindResources:
		checkResourcesComparisonKeys(t, spec)
	case comparesGauge(t, spec.Kind):
		rejectKeys(t, []string{"better_by", "load_test"}, `has no meaning for rules of kind "query"`, "remove it")
		return // the rule checks its controls, because [select] doesn't apply to it
	case spec.EvaluationMethod == evaluationMethodThreshold:
		l.rejectComparisonKeys(t, traits, spec.Kind)
	case nothing && t.HasKey("worse_by"):
		t.AddError("worse_by", "worse_by is set, but compare_to is empty", "remove worse_by, or add a control to compare_to")
	default:
		t.AddJoinedErrors(spec.CheckRequiredImprovement())
	}
	for i, control := range spec.ControlGroups {
		key := fmt.Sprintf("compare_to.%d", i)
		if slices.Index(spec.ControlGroups, control) < i {
			t.AddError(key, fmt.Sprintf("compare_to: %q is listed twice", control), "remove one of them")
			continue
		}
		missing, hint := l.describeMissingForControl(*spec, control)
		if missing != "" {
			t.AddError(key, fmt.Sprintf("compare_to: %q needs %s", control, missing), hint)
		}
	}
}

// rejectComparisonKeys reports the keys that only make sense for tests.
func (l *planLoader) rejectComparisonKeys(t strict.Table, traits rules.EvaluationTraits, kind string) {
	message, hint := fmt.Sprintf("has no meaning for rules of kind %q", kind), "remove it"
	switch {
	case t.HasKey("judge"):
		message, hint = `has no meaning with judge = "threshold"`, "remove one of them"
	case traits.UsesComparison:
		message, hint = "has no meaning without compare_to", "remove it, or add compare_to"
	}
	rejectKeys(t, []string{"compare_to", "worse_by", "better_by", "load_test"}, message, hint)
}

// describeMissingForControl returns what the plan lacks to compare with the control, or "".
func (l *planLoader) describeMissingForControl(spec rules.RuleSpec, control rules.ControlGroupKind) (missing, hint string) {
	switch control {
	case rules.ControlBeforeDeployment, rules.ControlLastWeek: // these use the whole service
	case rules.ControlPreviousVersion, rules.ControlLoadTest:
		if !canRuleTellVersionsApart(l.decodedPlanFile.SeriesSelection, spec) {
			return "a way to tell versions apart", "set version, join or slots in [select], or compare with before or last-week"
		}
	case rules.ControlToggleOff:
		if !ruleUsesPlaceholder(l.decodedPlanFile.SeriesSelection, spec, "$cohort") {
			return "a way to tell cohorts apart", "use $cohort in a label matcher of [select] or of the rule"
		}
	}
	return "", ""
}

func canRuleTellVersionsApart(selected rules.SeriesSelection, s rules.RuleSpec) bool {
	return s.PlanSeriesSelectionUse != rules.IgnorePlanSeriesSelection && canSelectionTellVersionsApart(selected) || ruleUsesPlaceholder(selected, s, "$version")
}

// canSelectionTellVersionsApart reports whether [select] tells versions apart.
func canSelectionTellVersionsApart(s rules.SeriesSelection) bool {
	return s.VersionLabel != "" || s.VersionJoin != nil || len(s.SlotMatchers) > 0 || s.PodLabel != ""
}

// ruleUsesPlaceholder reports whether the rule's queries depend on the placeholder.
func ruleUsesPlaceholder(selected rules.SeriesSelection, s rules.RuleSpec, name string) bool {
	queries := string(s.Options)
	if s.PlanSeriesSelectionUse != rules.IgnorePlanSeriesSelection {
		queries += strings.Join(slices.Collect(maps.Values(selected.LabelMatchers)), " ")
	}
	return slices.ContainsFunc(placeholderPattern.FindAllStringSubmatch(queries, -1), func(found []string) bool { return found[1] == name })
}

// checkOtherServiceNames checks a list of names of other services.
func checkOtherServiceNames(t strict.Table, list, service string, names []string) {
	for i, name := range names {
		key := fmt.Sprintf("%s.%d", list, i)
		switch {
		case !rules.IsValidName(name):
			t.AddError(key, fmt.Sprintf("%s: %q is not a valid name", list, strict.ShortenText(name)), validNameHint)
		case name == service:
			t.AddError(key, list+" must not contain the service itself", "remove it")
		case slices.Index(names, name) < i:
			t.AddError(key, fmt.Sprintf("%s: %q is listed twice", list, name), "remove one of them")
		}
	}
}
