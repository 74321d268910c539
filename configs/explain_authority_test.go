package configs_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

const oneMinute = rules.Duration(time.Minute)

// newPlanWithAuthorities returns a plan with an enforced rule and a reversible rollback, after applying change.
func newPlanWithAuthorities(change func(*rules.Plan), clauses ...rules.AuthorityClause) rules.Plan {
	reversible := true
	p := rules.Plan{
		Rules:       []rules.RuleSpec{{Name: "5xx", EnforcementMode: rules.ModeEnforce, Severity: rules.SeverityCritical}},
		Rollbacks:   []rules.RollbackSpec{{ExecutorName: "x", IsDeploymentReversible: &reversible}},
		Authorities: clauses,
	}
	change(&p)
	return p
}

func TestExplainAuthority(t *testing.T) {
	unchanged := func(*rules.Plan) {}
	auto := rules.AuthorityClause{Power: rules.PowerAuto}
	ask := rules.AuthorityClause{Power: rules.PowerAsk, RequiredVotesByGroup: map[string]int{"oncall": 1}, VoteTimeout: 10 * oneMinute, OnVoteTimeout: rules.KeepOnVoteTimeout}
	const weak = "\nBakewatch only notifies while the evidence is weak."
	for name, test := range map[string]struct {
		plan rules.Plan
		want string
	}{
		"no authority": {newPlanWithAuthorities(unchanged), "If an enforced rule is breached, Bakewatch only notifies."},
		"auto":         {newPlanWithAuthorities(unchanged, auto), "If an enforced rule is breached, Bakewatch rolls back without asking." + weak},
		"ask":          {newPlanWithAuthorities(unchanged, ask), "If an enforced rule is breached, 1 of oncall must agree to a rollback. Without an answer within 10m, the new version stays live."},
		"ask with rollback on silence": {
			newPlanWithAuthorities(unchanged, rules.AuthorityClause{
				Power: rules.PowerAsk, RequiredVotesByGroup: map[string]int{"oncall": 2, "owners": 1}, VoteTimeout: 10 * oneMinute, OnVoteTimeout: rules.RollBackOnVoteTimeout,
				Escalations: []rules.EscalationStep{{AddedGroup: "managers", VoteTimeout: 15 * oneMinute}},
			}),
			"If an enforced rule is breached, 2 of oncall and 1 of owners must agree to a rollback. After 10m, 1 of managers is enough. Without an answer within 25m, Bakewatch rolls back.\n" +
				"People must agree while the evidence is weak.",
		},
		"all conditions": {
			newPlanWithAuthorities(unchanged, rules.AuthorityClause{
				Power: rules.PowerNotify, RuleSeverities: []rules.Severity{rules.SeverityInfo, rules.SeverityWarning}, Environments: []string{"lab"}, DeploymentStrategies: []rules.DeploymentStrategy{rules.StrategyCanary}, Tiers: []int{1, 2},
				Labels: map[string]string{"pci": "true"}, CalendarNames: []string{"night"}, RuleNames: []string{"up"}, DeployerNames: []string{"bot"}, BreachCauses: []rules.BreachCause{rules.CauseUnknown},
			}),
			"If an enforced rule is breached, the first line that matches applies:\n" +
				`1. Rule "up", severity info or warning, tier 1 or 2, in lab, canary deployment, deployed by bot, with pci=true, attribution cannot tell, while calendar night is on: Bakewatch only notifies.` +
				"\n2. Otherwise: Bakewatch only notifies.",
		},
		"rules with limits": {
			newPlanWithAuthorities(func(p *rules.Plan) {
				p.Rules = append(p.Rules, rules.RuleSpec{Name: "slow", EnforcementMode: rules.ModeEnforce, Severity: rules.SeverityWarning}, rules.RuleSpec{Name: "new", EnforcementMode: rules.ModeShadow}, rules.RuleSpec{Name: "disk", EnforcementMode: rules.ModeEnforce, Severity: rules.SeverityInfo})
			}, rules.AuthorityClause{Power: rules.PowerAuto, Environments: []string{"lab"}}, ask),
			"If an enforced rule is breached, the first line that matches applies:\n" +
				"1. In lab: Bakewatch rolls back without asking.\n" +
				"2. Otherwise: 1 of oncall must agree to a rollback. Without an answer within 10m, the new version stays live.\n" +
				"Bakewatch only records breaches of \"new\" (mode shadow).\nBakewatch only notifies about \"disk\" (severity info).\nBakewatch asks first about \"slow\" (severity warning).\n" +
				"People must agree while the evidence is weak.\n" +
				"Instead of rolling back at once, Bakewatch then asks oncall.",
		},
		"policy and rollback without reversible": {
			newPlanWithAuthorities(func(p *rules.Plan) {
				p.Rollbacks[0].IsDeploymentReversible, p.Rollbacks[0].DeploymentStrategies = nil, []rules.DeploymentStrategy{rules.StrategyRolling}
				p.PowerLimitPolicies = []rules.PowerLimitPolicy{{Name: "pci", Tiers: []int{1}, MaxPower: rules.PowerAsk, MinVotesPerQuestionByGroup: map[string]int{"owners": 1}}, {Name: "none", MaxPower: rules.PowerAuto}}
			}, rules.AuthorityClause{Power: rules.PowerVeto, RequiredVotesByGroup: map[string]int{"oncall": 1, "owners": 1}, VoteTimeout: 10 * oneMinute}),
			"If an enforced rule is breached, Bakewatch rolls back after 10m unless someone in oncall or owners objects.\n" +
				"Bakewatch only notifies where no [[rollback]] matches.\n" +
				"People must agree until [[rollback]] has reversible = true or while the evidence is weak.\n" +
				"Policy \"pci\", tier 1: people must agree, including 1 of owners.",
		},
		"irreversible rollback": {
			newPlanWithAuthorities(func(p *rules.Plan) {
				no := false
				p.Rollbacks = []rules.RollbackSpec{{ExecutorName: "x", IsDeploymentReversible: &no}, {ExecutorName: "y", IsDeploymentReversible: &no}}
			}, auto, ask),
			"If an enforced rule is breached, Bakewatch rolls back without asking.\nBakewatch only notifies where [[rollback]] has reversible = false.\n" +
				"People must agree while the evidence is weak.\nInstead of rolling back at once, Bakewatch then asks oncall.",
		},
		"on-call schedule": {
			newPlanWithAuthorities(func(p *rules.Plan) {
				p.PeopleByGroup, p.OnCallScheduleByGroup, p.PagingChannelsByGroup = map[string][]string{"duty": {"cem", "ana"}}, map[string]string{"duty": "pagerduty:P1"}, map[string][]string{"duty": {"pager"}}
			}),
			"If an enforced rule is breached, Bakewatch only notifies.\nduty: whoever is on call in pagerduty:P1, otherwise cem and ana, paged on pager.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := strings.Join(configs.ExplainPlanAuthorities(test.plan), "\n"); got != test.want {
				t.Errorf("got\n%s\nwant\n%s", got, test.want)
			}
		})
	}
}
