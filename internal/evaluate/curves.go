package evaluate

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// Curves are the curves of a watch's rules so far. They are shared and never change.
type Curves []ruleCurve

type ruleCurve struct {
	ruleName string
	curve    *rules.Curve
}

// Curves returns what the rules have measured so far.
func (w *Watch) Curves() Curves {
	curves := make(Curves, len(w.Rules))
	for i, f := range w.Rules {
		curves[i] = ruleCurve{f.Name, f.ExtendCurve(f.curveRecorder.Curve())}
	}
	return curves
}

// AddTo returns the evaluations with the curves. A journaled curve stays while the rule catches up with it.
func (curves Curves) AddTo(evaluations []rules.Evaluation) []rules.Evaluation {
	evaluations = slices.Clone(evaluations)
	for _, c := range curves {
		i := slices.IndexFunc(evaluations, func(e rules.Evaluation) bool { return e.RuleName == c.ruleName })
		if i >= 0 && c.curve.EndsAt().After(evaluations[i].Curve.EndsAt()) {
			evaluations[i].Curve = c.curve
		}
	}
	return evaluations
}
