package attention

import (
	"testing"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

func TestWhenHarmThatStaysLivePages(t *testing.T) {
	type change func(*authority.Ruling, *rules.Plan)
	for name, c := range map[string]struct {
		change        change
		now, atItsEnd bool
	}{
		"proven harm":     {func(*authority.Ruling, *rules.Plan) {}, true, true},
		"without the key": {func(_ *authority.Ruling, p *rules.Plan) { p.Paging.OnHarm = false }, false, true},
		"during a disarm": {func(r *authority.Ruling, _ *rules.Plan) {
			r.PowerLimits = []authority.PowerLimit{{Name: authority.DisarmedPowerLimitName, MaxPower: rules.PowerNotify}}
		}, false, true},
		"a dependency's": {func(r *authority.Ruling, _ *rules.Plan) { r.Evaluations[0].Attribution.Cause = rules.CauseDependency }, false, true},
		"an older major outage": {func(r *authority.Ruling, p *rules.Plan) {
			e := &r.Evaluations[0]
			p.Rules[0].Kind, e.Attribution.Cause, e.BadEvents, e.TotalEvents = "error-rate", rules.CauseAffectsAllVersions, 98, 100
		}, true, true},
		"a risk": {func(_ *authority.Ruling, p *rules.Plan) { p.Rules[0].Kind = "security-scan" }, false, true},
		"not felt": {func(r *authority.Ruling, _ *rules.Plan) {
			r.Evaluations[0].Reasoning = &rules.Reasoning{Guards: []string{"unfelt"}}
		}, false, false},
	} {
		plan := &rules.Plan{Rules: []rules.RuleSpec{{Name: "latency", Kind: "latency"}}}
		plan.Paging.OnHarm = true
		r := &authority.Ruling{
			Power: rules.PowerNotify, DecidingRuleName: "latency", BreachedRuleNames: []string{"latency"},
			Evaluations: []rules.Evaluation{{RuleName: "latency", Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto}},
		}
		c.change(r, plan)
		if now, atItsEnd := RulingNeedsPerson(r, plan, &rules.Deployment{}), EndNeedsPerson(r, plan, r.Evaluations); now != c.now || atItsEnd != c.atItsEnd {
			t.Errorf("%s: needs a person now: %t, at the watch's end: %t", name, now, atItsEnd)
		}
	}
}
