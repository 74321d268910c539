package readyprobe

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// findMissingLife returns only breaches, because an idle service is fine. Days of history take longer than a pipeline
// waits, and are there to excuse a service. So they are only read to confirm a breach.
func (t trial) findMissingLife() []rules.Evaluation {
	t.live.Step = rules.DeploymentFinished
	suspected := t.findBreaches(func(spec rules.RuleSpec) bool { return spec.WatchesLife() && spec.Kind != rules.KindPods })
	t.readsDays = true
	return t.findBreaches(func(spec rules.RuleSpec) bool {
		return slices.ContainsFunc(suspected, func(e rules.Evaluation) bool { return e.RuleName == spec.Name })
	})
}

func (t trial) findBreaches(isWanted func(rules.RuleSpec) bool) []rules.Evaluation {
	return slices.DeleteFunc(t.evaluate(t.choose(isWanted)), func(e rules.Evaluation) bool { return e.Verdict != rules.VerdictBreached })
}
