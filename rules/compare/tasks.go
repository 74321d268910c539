package compare

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
)

// allSplits are those that count each step.
func (e *judge) allSplits() []*routes.Split {
	if e.tasks == nil {
		return e.splits
	}
	return append(slices.Clip(e.splits), e.tasks)
}

// addTasks tests each type of task as a route. It changes neither the verdict nor the evidence.
func (e *judge) addTasks(result *guard.Finding) {
	if e.tasks == nil || !e.atPlanCutoff.lastStatus.IsCounted || result.SequentialTest == nil {
		return
	}
	context := e.newContext(*result)
	findings := e.tasks.Findings(context)
	routes.SortWorstFirst(findings)
	var worse string
	isProven := func(f routes.Finding) bool { return f.EValue >= e.atPlanCutoff.requiredEValue() }
	switch {
	case slices.ContainsFunc(findings, isProven):
		worse = routes.Describe(findings, true)
		result.TaskFinding = worse
	case context.IsSuspicious: // the sum's page says where its trouble is
		worse = routes.Describe(findings, true)
	}
	for _, sentences := range []string{worse, e.tasks.Note()} {
		if sentences != "" {
			result.Reason += " " + sentences
		}
	}
}
