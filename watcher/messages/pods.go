package messages

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// findPodsEvaluation returns that of the ruling. Its value is the version's ready pods. It is zero without such a rule.
func findPodsEvaluation(w *watcher.Watch) rules.Evaluation {
	i := slices.IndexFunc(w.Ruling.Evaluations, func(e rules.Evaluation) bool {
		spec, _ := w.Plan.FindRule(e.RuleName)
		return spec.Kind == rules.KindPods
	})
	if i < 0 {
		return rules.Evaluation{}
	}
	return w.Ruling.Evaluations[i]
}

// hasNoReadyPod is true only for a breach.
func hasNoReadyPod(w *watcher.Watch) bool {
	e := findPodsEvaluation(w)
	isZero := e.MeasuredValue == nil || *e.MeasuredValue == 0
	return e.Verdict == rules.VerdictBreached && isZero
}

// describeFailingPods names trouble that is no breach yet, such as kills by a probe. Another rule may page for its effect first.
func describeFailingPods(w *watcher.Watch) string {
	e := findPodsEvaluation(w)
	if e.Sign != rules.SignDoubt || e.MeasuredValue == nil {
		return ""
	}
	return "Also: " + e.Reason
}
