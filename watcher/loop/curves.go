package loop

import (
	"math"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// maxEvaluationsWithCurvesBytes limits the evaluations of an entry with their curves. A watch has only a few such entries.
const maxEvaluationsWithCurvesBytes = 32 << 10

// addCurvesToEntry adds curves to the entries that people are notified of or look back at. In between, the journal needs
// none: after a restart they are rebuilt with the evidence.
func addCurvesToEntry(s *evaluate.Watch, e watcher.Entry) watcher.Entry {
	switch {
	case e.Kind == watcher.EntryRollbackVerification, e.Outcome != "":
		e.Evaluations = dropCurvesToFit(s.Curves().AddTo(e.Evaluations), maxEvaluationsWithCurvesBytes)
	case e.Ruling != nil:
		ruling := *e.Ruling
		ruling.Evaluations = dropCurvesToFit(s.Curves().AddTo(ruling.Evaluations), maxEvaluationsWithCurvesBytes)
		e.Ruling = &ruling
	}
	return e
}

// dropCurvesToFit removes the least interesting curves until the evaluations fit into maxBytes. It
// changes its argument.
func dropCurvesToFit(evaluations []rules.Evaluation, maxBytes int) []rules.Evaluation {
	for size := watcher.JSONSize(evaluations); size > maxBytes; {
		least := -1
		for i, a := range evaluations {
			if a.Curve != nil && (least < 0 || curveImportance(a) < curveImportance(evaluations[least])) {
				least = i
			}
		}
		if least < 0 {
			break
		}
		size -= watcher.JSONSize(evaluations[least].Curve)
		evaluations[least].Curve = nil
	}
	return evaluations
}

// curveImportance ranks curves: breached rules first, then those closest to a breach.
func curveImportance(a rules.Evaluation) float64 {
	if a.Verdict == rules.VerdictBreached {
		return math.MaxFloat64
	}
	if a.SequentialTest == nil {
		return 0
	}
	return a.SequentialTest.EValue
}
