package watcher

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// EvaluationsWithJournaledCurves returns a copy of the evaluations with the last curves that the entries hold of the watch.
func EvaluationsWithJournaledCurves(evaluations []rules.Evaluation, watch uint64, entries []Entry) []rules.Evaluation {
	for _, e := range entries {
		switch {
		case e.WatchSeq != watch:
		case e.Ruling != nil:
			evaluations = withCurvesOf(evaluations, e.Ruling.Evaluations)
		default:
			evaluations = withCurvesOf(evaluations, e.Evaluations)
		}
	}
	return withCurvesOf(evaluations, FindFinalEvaluations(watch, entries))
}

func withCurvesOf(evaluations, others []rules.Evaluation) []rules.Evaluation {
	evaluations = slices.Clone(evaluations)
	for i, e := range evaluations {
		if curve := CurveOfRule(e.RuleName, others); curve != nil {
			evaluations[i].Curve = curve
		}
	}
	return evaluations
}

// CurveOfRule returns the curve in the rule's evaluation, or nil.
func CurveOfRule(name string, evaluations []rules.Evaluation) *rules.Curve {
	for _, e := range evaluations {
		if e.RuleName == name {
			return e.Curve
		}
	}
	return nil
}

// JournaledEvaluationsToShow returns those of the decision during a rollback, when no rule is evaluated.
func (w *Watch) JournaledEvaluationsToShow() []rules.Evaluation {
	if w.RollbackDecision == nil {
		return w.LastJournaledEvaluations
	}
	return w.Ruling.Evaluations
}
