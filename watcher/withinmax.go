package watcher

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

// noteTopicWithinMax names a regression that the plan's limit allows. No ruling depends on it.
const noteTopicWithinMax NoteTopic = "within-limit"

// newWithinMaxNote tells once for each rule.
func newWithinMaxNote(l Lane, in LaneInput) (Entry, bool) {
	if !l.inputHasUsableEvaluations(in) || in.IsJournalBusy || l.OpenWatch.RollbackDecision != nil {
		return Entry{}, false
	}
	w := l.OpenWatch
	for _, e := range in.EvaluationRound.Evaluations {
		if !guard.IsOnlyWithinMax(e.Reasoning) || slices.Contains(w.rulesNotedWithinMax, e.RuleName) {
			continue
		}
		if spec, _ := w.Plan.FindRule(e.RuleName); spec.EnforcementMode != rules.ModeShadow {
			return Entry{Kind: EntryNoted, NoteTopic: noteTopicWithinMax, Text: e.Reason, Evaluations: EvaluationsWithoutQueries([]rules.Evaluation{e})}, true
		}
	}
	return Entry{}, false
}

func applyWithinMaxNote(w *Watch, e Entry) {
	for _, evaluation := range e.Evaluations {
		w.rulesNotedWithinMax = append(slices.Clip(w.rulesNotedWithinMax), evaluation.RuleName)
	}
}
