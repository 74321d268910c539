package configs_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

const presetPlanTOML = planHeaderTOML + "preset = 'prometheus-http'\n"

func TestPlanOfThreeLinesOnlyNotifies(t *testing.T) {
	p := loadOnePlan(t, daemonWithVotersTOML+"[notify]\npage = ['log']\n", presetPlanTOML)
	if len(p.Rules) != 5 || p.Rules[0].EnforcementMode != rules.ModeNotify || len(p.Rollbacks)+len(p.Authorities) > 0 || !slices.Equal(p.NotificationChannels.PagingChannels, []string{"log"}) {
		t.Errorf("%+v", p)
	}
}

func TestPresetSuppliesOnlyItsCompleteRules(t *testing.T) {
	const daemon = minimalDaemonTOML + "[preset.own]\nrule.query.expr = 'x'\nrule.latency.histogram = 'h'\n"
	if p := loadOnePlan(t, daemon, planHeaderTOML+"preset = 'own'\n"); len(withoutLifeRules(p)) != 1 || p.Rules[0].Kind != "latency" {
		t.Errorf("%+v", p.Rules)
	}
	if plans, _ := loadPlans(t, daemon, map[string]string{"a.toml": planHeaderTOML + "rule = []\n"}); len(plans) > 0 {
		t.Error("a plan without rules is valid")
	}
}

func TestQuestionDefaultsKeepTheVersion(t *testing.T) {
	for groups, want := range map[string]string{"": "oncall", "[group.team]\npeople = ['cleo', 'dan']\n": "team"} {
		a := loadOnePlan(t, daemonWithVotersTOML+groups, presetPlanTOML+"[[authority]]\ndecide = 'ask'\n").Authorities[0]
		if !maps.Equal(a.RequiredVotesByGroup, map[string]int{want: 1}) || a.VoteTimeout != minutesToDuration(15) || a.OnVoteTimeout != rules.KeepOnVoteTimeout {
			t.Errorf("%+v", a)
		}
	}
}

func TestRollbackWithoutAnswerHasNoDefaults(t *testing.T) {
	for _, authority := range []string{"decide = 'veto'\n", "decide = 'ask'\nsilence = 'roll-back'\n"} {
		_, problems := loadPlans(t, daemonWithVotersTOML, map[string]string{"a.toml": presetPlanTOML + "[[authority]]\n" + authority})
		if text := problems.String(); !strings.Contains(text, "needs is required") || !strings.Contains(text, "within is required") {
			t.Errorf("%s: %s", authority, text)
		}
	}
}

func TestPlanThatNamesItsVotersInFullInheritsChannels(t *testing.T) {
	for _, decide := range []string{"decide = 'veto'\n", "decide = 'ask'\nsilence = 'roll-back'\n", "decide = 'ask'\nsilence = 'keep'\n"} {
		p := loadOnePlan(t, daemonWithVotersTOML, planHeaderTOML+thresholdRuleTOML+"[[authority]]\nneeds = { oncall = 1 }\nwithin = '5m'\n"+decide)
		if len(p.NotificationChannels.ChatChannels) == 0 {
			t.Errorf("%s: %+v", decide, p.NotificationChannels)
		}
	}
}
