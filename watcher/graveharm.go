package watcher

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// newGraveHarmNote says once that grave harm has begun, and once that it is over. It changes no ruling.
func (l Lane) newGraveHarmNote(in LaneInput) (Entry, bool) {
	w, evaluations := l.OpenWatch, in.HeldEvaluations
	if l.inputHasUsableEvaluations(in) {
		evaluations = in.EvaluationRound.Evaluations
	}
	if w == nil || w.RollbackDecision != nil {
		return Entry{}, false
	}
	i := slices.IndexFunc(evaluations, func(e rules.Evaluation) bool { return e.GraveHarm.MustPage() })
	if i < 0 {
		return Entry{Kind: EntryNoted, NoteTopic: NoteTopicGraveHarmOver, Text: "Bakewatch no longer sees grave harm."}, w.isGraveHarmOver(evaluations)
	}
	harm := evaluations[i].GraveHarm
	isAccepted := w.KeptByVoteAt.After(harm.Since) && in.Now.Before(w.KeptByVoteAt.Add(w.SnoozeDurationAfterKeep))
	if isAccepted || w.HasGraveHarm() && !in.IsGraveHarmPageDue {
		return Entry{}, false
	}
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicGraveHarm, Text: harm.Text, Evaluations: EvaluationsWithoutQueries(evaluations[i : i+1])}, true
}

// HasGraveHarm reports whether people were told of it, and not yet of its end.
func (w *Watch) HasGraveHarm() bool { return w.ruleOfGraveHarm != "" }

// isGraveHarmOver needs a measurement by the rule that saw it. Missing data isn't a recovery.
func (w *Watch) isGraveHarmOver(evaluations []rules.Evaluation) bool {
	return w.HasGraveHarm() && !slices.ContainsFunc(evaluations, seesGraveHarm) && slices.ContainsFunc(evaluations, func(e rules.Evaluation) bool {
		return e.RuleName == w.ruleOfGraveHarm && (e.MeasuredValue != nil || e.Verdict == rules.VerdictHealthy)
	})
}

func seesGraveHarm(e rules.Evaluation) bool { return e.GraveHarm != nil }

func applyGraveHarmNote(w *Watch, e Entry) {
	w.ruleOfGraveHarm = ""
	for _, evaluation := range e.Evaluations {
		w.ruleOfGraveHarm = evaluation.RuleName
	}
}
