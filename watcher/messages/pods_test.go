package messages

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestPageSaysWhatThePodsExplain(t *testing.T) {
	const killed, cannotCount = "Its liveness probe failed.", "can't count"
	for name, c := range map[string]struct {
		pods          rules.Evaluation
		want, wantNot string
	}{
		"none is ready":    {rules.Evaluation{Verdict: rules.VerdictBreached, MeasuredValue: new(0.0)}, "", cannotCount},
		"some are ready":   {rules.Evaluation{Verdict: rules.VerdictBreached, MeasuredValue: new(1.0)}, cannotCount, "Also"},
		"it is too early":  {rules.Evaluation{Verdict: rules.VerdictInconclusive, Sign: rules.SignDoubt, MeasuredValue: new(1.0), Reason: killed}, "Also: " + killed, "unknown"},
		"none is in sight": {rules.Evaluation{Verdict: rules.VerdictInconclusive, Sign: rules.SignDoubt, Reason: "Pod state is unknown."}, "", "unknown"},
	} {
		c.pods.RuleName = "pods"
		w := &watcher.Watch{
			Plan:   &rules.Plan{Rules: []rules.RuleSpec{{Name: "pods", Kind: rules.KindPods}, {Name: "errors", Kind: "error-rate"}}},
			Ruling: &authority.Ruling{Evaluations: []rules.Evaluation{c.pods, {RuleName: "errors", Verdict: rules.VerdictNoData}}},
		}
		var m actions.Message
		addImpact(&m, w, rules.Evaluation{})
		if page := strings.Join(m.PageLines, " "); !strings.Contains(page, c.want) || strings.Contains(page, c.wantNot) {
			t.Errorf("%s: %s", name, page)
		}
	}
}

func TestMajorOutageBesideAFineControlWaitsForTheWarmUp(t *testing.T) {
	w := &watcher.Watch{Plan: &rules.Plan{}, Ruling: &authority.Ruling{}, Controls: control.Runs{{Version: "1.0", Result: control.Fine}}}
	w.Deployment.RollbackDoubt = "Revert the ConfigMap."
	var m actions.Message
	addGraveHarm(&m, messageContext{watchAfter: w, Evaluations: []rules.Evaluation{{Sign: rules.SignColdStart}}}, nil)
	page := strings.Join(m.PageLines, " ")
	if strings.Contains(page, "isn't known yet") || !strings.Contains(page, "waits for the warm-up. Revert the ConfigMap.") {
		t.Error(page)
	}
}
