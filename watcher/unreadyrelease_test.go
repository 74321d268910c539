package watcher_test

import (
	"testing"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestADeploymentWithoutAYesIsNotedOnce(t *testing.T) {
	answer := func(isReady bool, state rules.ConditionState) *rules.Readiness {
		return &rules.Readiness{IsReady: isReady, Conditions: []rules.ConditionResult{{Condition: "notes", State: state, Blocks: !isReady}}}
	}
	notes := &rules.ReadyPolicy{ReadySpec: rules.ReadySpec{BlockingConditions: []rules.ReadyCondition{"notes"}}}
	tests := &rules.ReadyPolicy{ReadySpec: rules.ReadySpec{BlockingConditions: []rules.ReadyCondition{"evidence"}, Phases: []rules.ReleasePhase{{RequiredTests: []rules.TestKind{"security"}}}}}
	for name, test := range map[string]struct {
		policy *rules.ReadyPolicy
		answer *rules.Readiness
		step   rules.DeploymentStep
		want   string
	}{
		"nothing is demanded":            {nil, nil, "finished", "opened"},
		"after a no":                     {nil, answer(false, "no"), "finished", "opened not-ready"},
		"without asking":                 {notes, nil, "started", "opened not-ready"},
		"failing open":                   {&rules.ReadyPolicy{ForbidsFailOpen: true}, nil, "finished", "opened not-ready"},
		"after a yes":                    {notes, answer(true, "yes"), "finished", "opened"},
		"a yes that only warned":         {notes, answer(true, "no"), "finished", "opened not-ready"},
		"a yes that didn't ask for them": {tests, answer(true, "yes"), "finished", "opened not-ready"},
		"a rollback needs none":          {notes, nil, "rolled-back", "opened"},
	} {
		plan := watchertest.NewPlan(func(p *rules.Plan) {
			p.PowerLimitPolicies = []rules.PowerLimitPolicy{{Name: "audit", MaxPower: rules.PowerAuto, Ready: test.policy}}
		})
		l := newLaneHarness(t, plan)
		if test.answer != nil {
			d := rules.Deployment{Service: "checkout", Environment: "production", Version: "2"}
			l.submitInput(watcher.LaneInput{Candidate: &watcher.CandidateInput{Version: "2", Plan: *plan, Preparation: &watcher.Preparation{Deployment: d, Answer: test.answer}}})
		}
		assertEntryLabelsOfSteps(t, name, l.submitDeploymentEvent("2", test.step), test.want, name+", later", l.submitInput(watcher.LaneInput{}), "")
	}
}
