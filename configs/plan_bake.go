package configs

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// A statistical test needs both of these after its warm-up to tell a regression from a short spike.
const (
	minTestDuration    = rules.Duration(time.Minute)
	minTestEvaluations = 4
)

// warnIfBakeIsTooShortForRule warns at the plan's bake or, if that is a default, at the rule.
func (l *planLoader) warnIfBakeIsTooShortForRule(t strict.Table, spec rules.RuleSpec) {
	bake, interval := l.resolvedPlan.BakeDuration, l.resolvedPlan.EvaluationInterval
	afterWarmUp, purpose := spec.MinBreachDuration+interval, "to find a breach"
	if spec.EvaluationMethod != evaluationMethodThreshold {
		afterWarmUp, purpose = max(minTestDuration, minTestEvaluations*interval, spec.MaxFor+interval), "to tell a regression from a short spike"
	}
	needed := spec.WarmUpDuration + afterWarmUp
	if bake >= needed {
		return
	}
	key := "kind"
	if l.rootTable.HasKey("bake") {
		t, key = l.rootTable, "bake"
	}
	// Twice as long leaves room for the default warm-up, which grows with the bake.
	suggested := rules.Duration((2*time.Duration(needed) + time.Minute - 1).Truncate(time.Minute))
	t.AddWarning(key,
		fmt.Sprintf("bake (%s) is too short for rule %q, which needs %s after its warm-up (%s) %s", bake, strict.ShortenText(spec.Name), afterWarmUp, spec.WarmUpDuration, purpose),
		fmt.Sprintf("write bake = %q", suggested))
}
