package watcher

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// NoteTopicTask names types of task that are worse, although their sum is no breach. No ruling depends on it.
const NoteTopicTask NoteTopic = "task"

// newTaskNote tells once for each rule. A breach names the tasks itself.
func (l Lane) newTaskNote(in LaneInput) (Entry, bool) {
	if !l.inputHasUsableEvaluations(in) || in.IsJournalBusy || l.OpenWatch.RollbackDecision != nil {
		return Entry{}, false
	}
	w := l.OpenWatch
	for _, e := range in.EvaluationRound.Evaluations {
		if !hasTaskFinding(w.Plan, e) || slices.Contains(w.rulesNotedForTasks, e.RuleName) {
			continue
		}
		spec, _ := w.Plan.FindRule(e.RuleName)
		text := fmt.Sprintf("%s Bakewatch acts only on the sum of all tasks. To act on each, add to the plan: select.route_labels = [%q]", e.TaskFinding, spec.TaskLabel)
		return Entry{Kind: EntryNoted, NoteTopic: NoteTopicTask, Text: text, Evaluations: EvaluationsWithoutQueries([]rules.Evaluation{e})}, true
	}
	return Entry{}, false
}

func hasTaskFinding(plan *rules.Plan, e rules.Evaluation) bool {
	if e.TaskFinding == "" || e.Verdict == rules.VerdictBreached {
		return false
	}
	spec, _ := plan.FindRule(e.RuleName)
	return spec.EnforcementMode != rules.ModeShadow
}

func applyTaskNote(w *Watch, e Entry) {
	for _, evaluation := range e.Evaluations {
		w.rulesNotedForTasks = append(slices.Clip(w.rulesNotedForTasks), evaluation.RuleName)
	}
}
