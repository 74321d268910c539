package configs

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// maxByLabels is small because each label takes queries of its own.
const maxByLabels = 3

// resolveBy stores whether a rule judges routes, so that a watch which began without them finishes so.
func (l *planLoader) resolveBy(t strict.Table, spec *rules.RuleSpec) {
	if obstacle := describeObstacleToBy(*spec); obstacle != "" {
		if len(spec.By) > 0 {
			t.AddError("by", "by has no meaning "+obstacle, "remove it")
		}
		spec.By = nil
		return
	}
	spec.JudgesRoutes = len(spec.By) > 0 || !t.HasKey("by")
	if len(spec.By) == 0 {
		spec.By = nil
		return
	}

	if len(spec.By) > maxByLabels {
		t.AddError("by", fmt.Sprintf("by: at most %d labels are allowed, not %d", maxByLabels, len(spec.By)), "write another rule for the others")
		return
	}
	for i, label := range spec.By {
		switch key := fmt.Sprintf("by.%d", i); {
		case slices.Index(spec.By, label) < i:
			t.AddError(key, fmt.Sprintf("by: %q is listed twice", strict.ShortenText(label)), "remove one of them")
		case label == "le", label == "__name__", label != "" && label == l.resolvedPlan.SeriesSelection.VersionLabel:
			t.AddError(key, fmt.Sprintf("by: %q doesn't tell a version's requests apart", label), `name a label such as "tenant"`)
		default:
			checkLabelName(t, key, label)
		}
	}
}

func describeObstacleToBy(spec rules.RuleSpec) string {
	switch {
	case spec.Kind != "error-rate" && spec.Kind != "latency":
		return fmt.Sprintf("for rules of kind %q", spec.Kind)
	case spec.EvaluationMethod != "":
		return `with judge = "threshold"`
	case !spec.RequiredImprovement.IsZero():
		return "with better_by"
	case spec.ControlGroups != nil && len(spec.ControlGroups) == 0:
		return "if compare_to is empty"
	}
	return ""
}

func (e *planExplainer) explainBy(s rules.RuleSpec) {
	if len(s.By) == 0 {
		return
	}
	effect := "asks at most"
	if s.IsRaised {
		effect = "may roll back"
	}
	e.writeLine("    It also judges each value of %s, which %s.", rules.JoinAnd(s.By), effect)
}
