//go:build long

package adoption_test

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
)

func TestUseMustGrowByTheImprovementMargin(t *testing.T) {
	for name, test := range map[string]struct {
		uses, before float64 // for 100 sessions in each evaluation
		want         rules.Verdict
		why          string
	}{
		"unchanged":            {30, 30, rules.VerdictBreached, " It must be 1.5x better, but is not. Since the deployment: 30%."},
		"less":                 {3, 30, rules.VerdictBreached, " It must be 1.5x better, but is not. Since the deployment: 3%."},
		"more, but not enough": {43, 30, rules.VerdictInconclusive, " It must be 1.5x better, but is not. Since the deployment: 43%."},
		"as much as required":  {46, 30, rules.VerdictHealthy, " It must be 1.5x better, and is so far."},
		"twice as much":        {60, 30, rules.VerdictHealthy, " It must be 1.5x better, and is so far."},
		"nearly all before":    {90, 80, rules.VerdictNoData, "Nothing can be 1.5x better than 80%."},
	} {
		for control, label := range map[rules.ControlGroupKind]string{rules.ControlPreviousVersion: "1, same minutes: ", rules.ControlBeforeDeployment: "Usual: "} {
			t.Run(name+", "+string(control), func(t *testing.T) {
				server := promtest.NewInProcessServer(t)
				count := 80
				if control == rules.ControlBeforeDeployment {
					addOldVersionSamples(t, server, test.before, 0)
				} else {
					addGrowingCounter(t, server, `used_total{v="1",feature="one_click"}`, count, test.before)
					addGrowingCounter(t, server, `sessions_total{v="1"}`, count, 100)
				}
				addGrowingCounter(t, server, `used_total{v="2",feature="one_click"}`, count, test.uses)
				addGrowingCounter(t, server, `sessions_total{v="2"}`, count, 100)
				got, _ := lastEvaluationAndFirstBreachNumber(t, server, promtest.BuildRule(t, newOptionsWithoutGoal(), newRequiredImprovementSettings(control)), count)
				verdict := got.Verdict
				if verdict == rules.VerdictInconclusive {
					verdict = got.BakeEndVerdictIfInconclusive // as if the bake were over
				}
				if verdict != test.want || test.want != rules.VerdictNoData && !strings.Contains(got.Reason, label) || !strings.Contains(got.Reason, test.why) {
					t.Errorf("%v, %s", verdict, got.Reason)
				}
			})
		}
	}
}
