package configs

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// resolveTasks gives the preset's task label to the rules that read its metrics. Written route labels replace it.
func (l *planLoader) resolveTasks() {
	if l.decodedPlanFile.SeriesSelection.RouteLabels != nil {
		return
	}
	for _, p := range l.presetsOfRules() {
		for i, spec := range l.resolvedPlan.Rules {
			divides := spec.JudgesRoutes || spec.Kind == rules.KindWork
			isJudged := slices.Contains(slices.Concat(spec.By, l.resolvedPlan.SeriesSelection.RouteLabels), p.TaskLabel)
			if divides && !isJudged && spec.TaskLabel == "" && p.hasMetricOf(spec) {
				l.resolvedPlan.Rules[i].TaskLabel = p.TaskLabel
			}
		}
	}
}

func (e *planExplainer) explainTasks(s rules.RuleSpec) {
	if s.TaskLabel != "" {
		e.writeLine("    It also judges each type of task, which only tells chat. To act on that, set select.route_labels = [%q].", s.TaskLabel)
	}
}
