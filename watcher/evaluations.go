package watcher

import (
	"encoding/json"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// maxFinalEvaluationsBytes limits the evaluations in the entry that ends a watch.
const maxFinalEvaluationsBytes = 8 << 10

func (e Entry) endsOwnOrSupersededWatch() bool {
	return e.Kind == EntryWatchClosed || e.Kind == EntryWatchOpened && e.Outcome != ""
}

// finalEvaluations returns the last evaluations of the open watch's version. After a rollback there
// are none: the rules evaluate its target, and the ruling and the verification have been journaled.
func (l Lane) finalEvaluations(in LaneInput, outcome WatchOutcome) []rules.Evaluation {
	w := l.OpenWatch
	switch {
	case w == nil || w.RollbackResult != nil:
		return nil
	case l.inputHasUsableEvaluations(in) && outcome != OutcomeSuperseded && outcome != OutcomeCancelled:
		return shrinkEvaluations(withVerdictsAtBakeEnd(in.EvaluationRound.Evaluations))
	}
	return shrinkEvaluations(w.lastEvaluations(in))
}

// lastEvaluations returns the last evaluations before this input or, right after a restart, the last journaled ones.
func (w *Watch) lastEvaluations(in LaneInput) []rules.Evaluation {
	if in.LastEvaluations != nil {
		return in.LastEvaluations
	}
	return w.LastJournaledEvaluations
}

// shrinkEvaluations removes plot data, then queries, then comparisons, then whole evaluations
// until the rest is small enough.
func shrinkEvaluations(evaluations []rules.Evaluation) []rules.Evaluation {
	evaluations = EvaluationsWithoutCurves(evaluations)
	size := JSONSize(evaluations)
	for _, shrink := range []func(*rules.Evaluation){
		func(e *rules.Evaluation) { e.PromQL = rules.QueryText{} },
		func(e *rules.Evaluation) { e.Comparisons, e.ReferenceObservations = nil, nil },
	} {
		for i := len(evaluations) - 1; i >= 0 && size > maxFinalEvaluationsBytes; i-- {
			size -= JSONSize(evaluations[i])
			shrink(&evaluations[i])
			size += JSONSize(evaluations[i])
		}
	}
	for len(evaluations) > 0 && size > maxFinalEvaluationsBytes {
		last := len(evaluations) - 1
		size -= JSONSize(evaluations[last]) + len(",")
		evaluations = slices.Clip(evaluations[:last])
	}
	return evaluations
}

// FindFinalEvaluations returns the evaluations that were journaled when the watch ended.
func FindFinalEvaluations(watch uint64, entries []Entry) []rules.Evaluation {
	for _, e := range entries {
		if e.endsOwnOrSupersededWatch() && (e.WatchSeq == watch || e.Kind == EntryWatchOpened && e.Seq > watch) {
			return e.Evaluations
		}
	}
	return nil
}

// EvaluationsWithoutCurves returns a copy of the evaluations without their plot data.
func EvaluationsWithoutCurves(evaluations []rules.Evaluation) []rules.Evaluation {
	evaluations = slices.Clone(evaluations)
	for i := range evaluations {
		evaluations[i].Curve = nil
	}
	return evaluations
}

// JSONSize returns the length of the value's JSON in bytes, or 0 if it has none.
func JSONSize(value any) int {
	text, err := json.Marshal(value)
	if err != nil {
		return 0 // appending it to the journal reports the error
	}
	return len(text)
}
