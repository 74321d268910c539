package watcher

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// awaitsPods reports whether the next minutes will tell why pods aren't ready.
func (w *Watch) awaitsPods(evaluations []rules.Evaluation) bool {
	return slices.ContainsFunc(evaluations, func(e rules.Evaluation) bool {
		spec, _ := w.Plan.FindRule(e.RuleName)
		return spec.Kind == rules.KindPods && e.Sign == rules.SignDoubt && spec.EnforcementMode != rules.ModeShadow
	})
}

// restsOnPods reports whether the pods are healthy, and no rule has judged what they do.
func (w *Watch) restsOnPods(evaluations []rules.Evaluation) (areHealthy bool) {
	for _, e := range evaluations {
		switch spec, _ := w.Plan.FindRule(e.RuleName); {
		case spec.Kind == rules.KindPods:
			areHealthy = e.Verdict == rules.VerdictHealthy
		case e.Sign != rules.SignNotJudged && spec.Kind != rules.KindInstances && !spec.IsSideRule() && !spec.ReadsReports():
			return false
		}
	}
	return areHealthy
}
