package configs

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/rules"
)

// checkControl refuses control = true for an executor that can't start one.
func (l *planLoader) checkControl(t strict.Table, r rules.RollbackSpec) {
	if !r.StartsControl || l.daemonConfig == nil {
		return
	}
	tool, isKnown := l.daemonConfig.Executors[r.ExecutorName]
	if !isKnown {
		return
	}
	options, canStart := tool.Options.(control.Options)
	if !canStart {
		t.AddError("control", fmt.Sprintf("control: executors of kind %q can't start one", tool.Kind.Name), "remove it, or roll back with exec or kubernetes")
		return
	}
	if err := options.CheckControlOptions(); err != nil {
		t.AddError("control", fmt.Sprintf("control: [executor.%s] can't start one: %s", r.ExecutorName, err), "")
	}
}

// startsControlUnasked reports whether one starts just before a rollback. A plan with a clock of its own expects no further wait.
func (l *planLoader) startsControlUnasked(t strict.Table, r rules.RollbackSpec) bool {
	if t.HasKey("control") || l.daemonConfig == nil {
		return false
	}
	p := &l.resolvedPlan
	options, canStart := l.daemonConfig.Executors[r.ExecutorName].Options.(control.Options)
	isReversible := r.IsDeploymentReversible != nil && *r.IsDeploymentReversible
	hasOwnClock := p.WaitIfUnsure != nil || slices.ContainsFunc(p.Rules, func(s rules.RuleSpec) bool { return s.JudgesRequests() && s.HasOwnClock() })
	isEnforced := slices.ContainsFunc(p.Rules, func(s rules.RuleSpec) bool { return s.JudgesRequests() && s.EnforcementMode == rules.ModeEnforce })
	return canStart && options.CheckControlOptions() == nil && isReversible && isEnforced && !hasOwnClock && p.SeriesSelection.TellsVersionsApart()
}

// warnOfIdleControl names what the plan's own keys rule out.
func (l *planLoader) warnOfIdleControl(t strict.Table, r rules.RollbackSpec) {
	switch {
	case !r.StartsControl:
	case r.IsDeploymentReversible == nil || !*r.IsDeploymentReversible:
		t.AddWarning("control", "no control will start, because it runs the old version on today's data", "set reversible = true if that is safe")
	case !l.resolvedPlan.SeriesSelection.TellsVersionsApart():
		t.AddWarning("control", "no control will start, because its requests would count as the new version's", "set select.version, select.join or select.pods")
	}
}
