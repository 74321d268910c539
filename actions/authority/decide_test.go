package authority_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/alertmanager/timeinterval"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

var (
	trueVariable, falseVariable = true, false
	oneRequiredOnCallVote       = map[string]int{"oncall": 1}
	onCallPeopleByGroup         = map[string][]string{"oncall": {"ana", "ben", "eve"}}
)

// newRulingInput returns the breach of one rule that may be rolled back automatically.
func newRulingInput(authorities ...rules.AuthorityClause) authority.RulingInput {
	return authority.RulingInput{
		Deployment: rules.Deployment{Service: "checkout", Version: "2.4.0", Strategy: rules.StrategyRolling}, RollbackTarget: authority.RollbackTarget{Version: "2.3.9"},
		Evaluations: newBreaches("errors"), BarredVoters: []string{"ana"},
		Plan: rules.Plan{
			Rules: []rules.RuleSpec{{Name: "errors", EnforcementMode: rules.ModeEnforce}}, Authorities: authorities,
			Rollbacks: []rules.RollbackSpec{{ExecutorName: "x", IsDeploymentReversible: &trueVariable}}, PeopleByGroup: onCallPeopleByGroup,
		},
	}
}

func newBreaches(names ...string) (breaches []rules.Evaluation) {
	for _, name := range names {
		breaches = append(breaches, rules.Evaluation{RuleName: name, Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Reason: name + " is bad."})
	}
	return breaches
}

func newAuthorities(powers ...rules.Power) (authorities []rules.AuthorityClause) {
	for _, power := range powers {
		a := rules.AuthorityClause{Power: power}
		if power == rules.PowerAsk || power == rules.PowerVeto {
			a.RequiredVotesByGroup, a.OnVoteTimeout, a.VoteTimeout = oneRequiredOnCallVote, rules.RollBackOnVoteTimeout, rules.Duration(time.Minute)
		}
		authorities = append(authorities, a)
	}
	return authorities
}

// powerLimitCase is one thing that may limit the power.
type powerLimitCase struct {
	name        string
	maxPower    rules.Power
	reason      string // of the power limit
	changeInput func(c *authority.RulingInput)
}

// newPowerLimitCases lists them all. Of those that set the same field the strongest comes last, because it
// overwrites the others.
func newPowerLimitCases() []powerLimitCase {
	evaluates := func(verdict rules.Verdict, power rules.Power, onNoData rules.NoDataAction) func(*authority.RulingInput) {
		return func(c *authority.RulingInput) {
			c.Evaluations[0].Verdict, c.Evaluations[0].MaxPower, c.Plan.Rules[0].OnNoData = verdict, power, onNoData
		}
	}
	causedBy := func(cause rules.BreachCause, maxPower rules.Power) powerLimitCase {
		a := rules.BreachAttribution{Cause: cause, SuspectName: "payments", Reasons: []string{"It failed first."}}
		return powerLimitCase{string(cause), maxPower, a.String(), func(c *authority.RulingInput) { c.Evaluations[0].Attribution = a }}
	}
	return []powerLimitCase{
		{"nothing", rules.PowerAuto, "", func(*authority.RulingInput) {}},
		{"no mode", rules.PowerNotify, `Rule "errors" may only notify, because its mode is notify.`, func(c *authority.RulingInput) { c.Plan.Rules[0].EnforcementMode = rules.ModeUnset }},
		{"mode notify", rules.PowerNotify, `Rule "errors" may only notify, because its mode is notify.`, func(c *authority.RulingInput) { c.Plan.Rules[0].EnforcementMode = rules.ModeNotify }},
		{"mode shadow", rules.PowerNone, `Rule "errors" may only record, because its mode is shadow.`, func(c *authority.RulingInput) { c.Plan.Rules[0].EnforcementMode = rules.ModeShadow }},
		{"severity critical", rules.PowerAuto, "", func(c *authority.RulingInput) { c.Plan.Rules[0].Severity = rules.SeverityCritical }},
		{"severity warning", rules.PowerAsk, `Rule "errors" may only ask, because its severity is warning.`, func(c *authority.RulingInput) { c.Plan.Rules[0].Severity = rules.SeverityWarning }},
		{"severity info", rules.PowerNotify, `Rule "errors" may only notify, because its severity is info.`, func(c *authority.RulingInput) { c.Plan.Rules[0].Severity = rules.SeverityInfo }},
		{"missing metrics", rules.PowerAsk, "Some metrics are missing and were counted as 0.", evaluates(rules.VerdictBreached, rules.PowerAsk, rules.AskOnNoData)},
		{"no data: ask", rules.PowerAsk, "The rule has no data, and its on_no_data is ask.", evaluates(rules.VerdictNoData, rules.PowerNone, rules.AskOnNoData)},
		{"no data: notify", rules.PowerNotify, "The rule has no data, and its on_no_data is notify.", evaluates(rules.VerdictNoData, rules.PowerAuto, rules.NotifyOnNoData)},
		causedBy(rules.CauseThisDeployment, rules.PowerAuto), causedBy(rules.CauseUnknown, rules.PowerAsk), causedBy(rules.CauseOtherDeployment, rules.PowerNotify),
		causedBy(rules.CauseDependency, rules.PowerNotify), causedBy(rules.CauseAffectsAllVersions, rules.PowerNotify),
		{"doubtful target", rules.PowerAsk, "2.3.9 never passed here.", func(c *authority.RulingInput) { c.RollbackTarget.DoubtReason = "2.3.9 never passed here." }},
		{"no target", rules.PowerNotify, "No version is known to roll back to.", func(c *authority.RulingInput) { c.RollbackTarget = authority.RollbackTarget{} }},
		{"event: reversible", rules.PowerAuto, "", func(c *authority.RulingInput) { c.Deployment.IsReversible = &trueVariable }},
		{"plan: not set", rules.PowerAsk, "The plan doesn't say whether a rollback is safe (reversible in [[rollback]]).", func(c *authority.RulingInput) { c.Plan.Rollbacks[0].IsDeploymentReversible = nil }},
		{"plan: irreversible", rules.PowerNotify, "The plan says that this version can't be rolled back.", func(c *authority.RulingInput) { c.Plan.Rollbacks[0].IsDeploymentReversible = &falseVariable }},
		{"event: irreversible", rules.PowerNotify, "The deployment event says that this version can't be rolled back.", func(c *authority.RulingInput) { c.Deployment.IsReversible = &falseVariable }},
		{"no [[rollback]]", rules.PowerNotify, `The plan has no [[rollback]] for the strategy "rolling".`, func(c *authority.RulingInput) {
			c.Plan.Rollbacks[0].DeploymentStrategies = []rules.DeploymentStrategy{rules.StrategyCanary}
		}},
		{"a rollback", rules.PowerNotify, "This deployment is itself a rollback.", func(c *authority.RulingInput) { c.IsRollbackDeployment = true }},
		{"rolled back before", rules.PowerAsk, "2.4.0 was rolled back here before.", func(c *authority.RulingInput) { c.WasRolledBackBefore = true }},
		{"disarmed", rules.PowerNotify, "Rollbacks are disarmed: database migration (ana).", func(c *authority.RulingInput) { c.RollbacksDisarmedReason = "database migration (ana)" }},
		{"clock skew", rules.PowerAsk, "The clock jumped.", func(c *authority.RulingInput) { c.ClockSkewReason = "The clock jumped." }},
		{"budget", rules.PowerAsk, "The budget is spent.", func(c *authority.RulingInput) { c.BudgetSpentReason = "The budget is spent." }},
		{"undelivered", rules.PowerAsk, "No channel works.", func(c *authority.RulingInput) { c.NotificationUndeliveredReason = "No channel works." }},
		{"calendar", rules.PowerAsk, `The calendar "xmas" is active.`, func(c *authority.RulingInput) {
			c.Plan.Calendars = map[string]rules.Calendar{"xmas": {MaxPowerWhileActive: rules.PowerAsk, ActiveIntervals: []timeinterval.TimeInterval{{}}}, "never": {MaxPowerWhileActive: rules.PowerNone}}
		}},
		{"policy", rules.PowerVeto, `The policy "1" allows at most veto.`, func(c *authority.RulingInput) {
			c.Plan.PowerLimitPolicies = []rules.PowerLimitPolicy{{MaxPower: rules.PowerVeto, Services: []string{"checkout"}}, {MaxPower: rules.PowerNone, Services: []string{"search"}}}
		}},
	}
}

// TestPowerIsTheMinimumOfAuthorityAndLimits tries up to three conditions at a time, with every kind of authority.
func TestPowerIsTheMinimumOfAuthorityAndLimits(t *testing.T) {
	all, byPower := newPowerLimitCases(), map[rules.Power]int{}
	for _, powers := range [][]rules.Power{
		nil,
		{rules.PowerNotify},
		{rules.PowerAsk},
		{rules.PowerVeto},
		{rules.PowerAuto},
		{rules.PowerAuto, rules.PowerAsk},
		{rules.PowerAuto, rules.PowerVeto},
		{rules.PowerNotify, rules.PowerAuto},
		{rules.PowerAuto, rules.PowerNotify, rules.PowerAsk},
	} {
		for i := range all {
			for j := i; j < len(all); j++ {
				for k := j; k < len(all); k++ {
					applied := slices.Compact([]int{i, j, k})
					c, want, silence := newRulingInput(newAuthorities(powers...)...), rules.PowerNotify, rules.RollBackOnVoteTimeout
					if len(powers) > 0 {
						want = powers[0]
					}
					var names []string
					for _, n := range applied {
						all[n].changeInput(&c)
						want, names = min(want, all[n].maxPower), append(names, all[n].name)
						if all[n].maxPower <= rules.PowerAsk && all[n].name != "severity warning" {
							silence = rules.KeepOnVoteTimeout
						}
					}
					if asksPeople := slices.Contains(powers, rules.PowerAsk) || slices.Contains(powers, rules.PowerVeto); !asksPeople && (want == rules.PowerAsk || want == rules.PowerVeto) {
						want = rules.PowerNotify
					}
					got := authority.DecideRulingOnBreaches(c)
					switch {
					case got.Power != want:
						t.Fatalf("%v with %q: power is %s, want %s: %+v", powers, names, got.Power, want, got.PowerLimits)
					case got.DecidingRuleName != "errors" || !slices.Equal(got.BreachedRuleNames, []string{"errors"}) || !slices.Equal(got.Reasons, []string{"errors is bad."}):
						t.Fatalf("%v with %q: %q decides, breached are %q because of %q", powers, names, got.DecidingRuleName, got.BreachedRuleNames, got.Reasons)
					case got.IsForMissingData != (c.Evaluations[0].Verdict == rules.VerdictNoData):
						t.Fatalf("%v with %q: IsForMissingData is %v", powers, names, got.IsForMissingData)
					case want == rules.PowerAsk && (len(got.MatchedAuthority.RequiredVotesByGroup) == 0 || got.ActionOnVoteTimeout() != silence):
						t.Fatalf("%v with %q: asks for %v; without an answer: %s, want %s", powers, names, got.MatchedAuthority.RequiredVotesByGroup, got.ActionOnVoteTimeout(), silence)
					}
					for _, l := range got.PowerLimits {
						if l.Name == "" || l.MaxPower < got.Power || l.MaxPower >= rules.PowerAuto {
							t.Fatalf("%v with %q: limit %+v of power %s", powers, names, l, got.Power)
						}
					}
					if len(applied) == 1 && all[i].maxPower < rules.PowerAuto && !slices.ContainsFunc(got.PowerLimits, func(l authority.PowerLimit) bool { return l.Reason == all[i].reason }) {
						t.Fatalf("%v with %q: want the limit %q, got %+v", powers, names, all[i].reason, got.PowerLimits)
					}
					byPower[got.Power]++
				}
			}
		}
	}
	for _, power := range []rules.Power{rules.PowerNone, rules.PowerNotify, rules.PowerAsk, rules.PowerVeto, rules.PowerAuto} {
		if byPower[power] == 0 {
			t.Errorf("no case has the power %s: %v", power, byPower)
		}
	}
}

func TestNoRulingWithoutABreach(t *testing.T) {
	c := newRulingInput(newAuthorities(rules.PowerAuto)...)
	for _, verdict := range []rules.Verdict{rules.VerdictHealthy, rules.VerdictLowTraffic, rules.VerdictBlind, rules.VerdictInconclusive, rules.VerdictNoData} {
		c.Evaluations[0].Verdict = verdict // on_no_data is wait
		if got := authority.DecideRulingOnBreaches(c); got.DecidingRuleName != "" || got.Power != rules.PowerNone || len(got.BreachedRuleNames) > 0 {
			t.Errorf("%s: %+v", verdict, got)
		}
	}
}

func TestARuleWithoutAControlNeedsMoreEvidence(t *testing.T) {
	const needsMore = "No other version has enough traffic to compare with now, so more evidence is needed."
	for name, test := range map[string]struct {
		control rules.ComparisonResult
		want    string
	}{
		"only a baseline":                       {rules.ComparisonResult{ControlKind: rules.ControlBeforeDeployment}, needsMore},
		"the previous version has no data":      {rules.ComparisonResult{ControlKind: rules.ControlPreviousVersion, MissingReason: "no data"}, needsMore},
		"the previous version is a control":     {rules.ComparisonResult{ControlKind: rules.ControlPreviousVersion}, "The evidence is too weak for more."},
		"the toggle's other group is a control": {rules.ComparisonResult{ControlKind: rules.ControlToggleOff}, "The evidence is too weak for more."},
	} {
		t.Run(name, func(t *testing.T) {
			c := newRulingInput(newAuthorities(rules.PowerAuto, rules.PowerAsk)...)
			c.Evaluations[0].MaxPower, c.Evaluations[0].SequentialTest, c.Evaluations[0].Comparisons = rules.PowerAsk, &rules.SequentialTest{}, []rules.ComparisonResult{test.control}
			if got := authority.DecideRulingOnBreaches(c); got.Power != rules.PowerAsk || len(got.PowerLimits) != 1 || got.PowerLimits[0].Reason != test.want {
				t.Errorf("power %s, limits %+v", got.Power, got.PowerLimits)
			}
		})
	}
}

func TestTheRuleWithTheMostPowerDecides(t *testing.T) {
	c := newRulingInput(newAuthorities(rules.PowerAuto, rules.PowerAsk)...)
	c.Plan.Rules = []rules.RuleSpec{
		{Name: "shadow", EnforcementMode: rules.ModeShadow},
		{Name: "info", EnforcementMode: rules.ModeEnforce, Severity: rules.SeverityInfo},
		{Name: "a", EnforcementMode: rules.ModeEnforce},
		{Name: "b", EnforcementMode: rules.ModeEnforce},
		{Name: "silent", EnforcementMode: rules.ModeEnforce, OnNoData: rules.AskOnNoData},
	}
	for name, want := range map[string]struct {
		evaluations []rules.Evaluation
		power       rules.Power
		deciding    string
		breached    string
		reasons     string // the rules whose reasons are given, in order
	}{
		"no breach":                     {nil, rules.PowerNone, "", "", ""},
		"only a shadow rule":            {newBreaches("shadow"), rules.PowerNone, "shadow", "shadow", "shadow"},
		"a shadow rule and another":     {newBreaches("shadow", "info"), rules.PowerNotify, "info", "info", "info shadow"},
		"two equal rules":               {newBreaches("a", "b"), rules.PowerAuto, "a", "a b", "a b"},
		"the stronger rule comes last":  {newBreaches("info", "b"), rules.PowerAuto, "b", "info b", "b info"},
		"a breach and missing data":     {append(newBreaches("a"), rules.Evaluation{RuleName: "silent", Verdict: rules.VerdictNoData, Reason: "silent is bad."}), rules.PowerAuto, "a", "a silent", "a silent"},
		"a rule that isn't in the plan": {newBreaches("unknown"), rules.PowerNone, "", "", ""},
		"all at once":                   {newBreaches("shadow", "info", "a", "b"), rules.PowerAuto, "a", "info a b", "a shadow info b"},
	} {
		t.Run(name, func(t *testing.T) {
			c.Evaluations = want.evaluations
			got := authority.DecideRulingOnBreaches(c)
			reasons := strings.ReplaceAll(strings.Join(got.Reasons, " "), " is bad.", "")
			if got.Power != want.power || got.DecidingRuleName != want.deciding || strings.Join(got.BreachedRuleNames, " ") != want.breached || reasons != want.reasons {
				t.Errorf("%q has power %s, breached are %q because of %q", got.DecidingRuleName, got.Power, got.BreachedRuleNames, reasons)
			}
		})
	}
}

func TestTheFirstMatchingAuthorityCounts(t *testing.T) {
	for name, test := range map[string]struct {
		matchers rules.AuthorityClause
		matches  bool
	}{
		"no matchers":                    {rules.AuthorityClause{}, true},
		"the severity":                   {rules.AuthorityClause{RuleSeverities: []rules.Severity{rules.SeverityInfo, rules.SeverityCritical}}, true},
		"another severity":               {rules.AuthorityClause{RuleSeverities: []rules.Severity{rules.SeverityInfo}}, false},
		"the environment":                {rules.AuthorityClause{Environments: []string{"staging", "production"}}, true},
		"another environment":            {rules.AuthorityClause{Environments: []string{"staging"}}, false},
		"the strategy":                   {rules.AuthorityClause{DeploymentStrategies: []rules.DeploymentStrategy{rules.StrategyRolling}}, true},
		"another strategy":               {rules.AuthorityClause{DeploymentStrategies: []rules.DeploymentStrategy{rules.StrategyCanary}}, false},
		"the tier":                       {rules.AuthorityClause{Tiers: []int{1, 2}}, true},
		"another tier":                   {rules.AuthorityClause{Tiers: []int{3}}, false},
		"the rule":                       {rules.AuthorityClause{RuleNames: []string{"errors"}}, true},
		"another rule":                   {rules.AuthorityClause{RuleNames: []string{"latency"}}, false},
		"the deployer":                   {rules.AuthorityClause{DeployerNames: []string{"ana"}}, true},
		"another deployer":               {rules.AuthorityClause{DeployerNames: []string{"bot"}}, false},
		"a label of the plan":            {rules.AuthorityClause{Labels: map[string]string{"pci": "true"}}, true},
		"a label of the event":           {rules.AuthorityClause{Labels: map[string]string{"size": "small"}}, true},
		"labels of both":                 {rules.AuthorityClause{Labels: map[string]string{"size": "small", "pci": "true"}}, true},
		"a missing label":                {rules.AuthorityClause{Labels: map[string]string{"risk": "low"}}, false},
		"one of two labels":              {rules.AuthorityClause{Labels: map[string]string{"pci": "true", "size": "big"}}, false},
		"the event contradicts the plan": {rules.AuthorityClause{Labels: map[string]string{"pci": "false"}}, false},
		"the cause":                      {rules.AuthorityClause{BreachCauses: []rules.BreachCause{rules.CauseUnknown, rules.CauseThisDeployment}}, true},
		"another cause":                  {rules.AuthorityClause{BreachCauses: []rules.BreachCause{rules.CauseUnknown}}, false},
		"all but one matcher":            {rules.AuthorityClause{Tiers: []int{1}, RuleNames: []string{"errors"}, Environments: []string{"staging"}}, false},
		"all matchers":                   {rules.AuthorityClause{Tiers: []int{1}, RuleNames: []string{"errors"}, Environments: []string{"production"}}, true},
	} {
		t.Run(name, func(t *testing.T) {
			test.matchers.Power = rules.PowerAuto
			c := newRulingInput(test.matchers, rules.AuthorityClause{Power: rules.PowerNotify})
			c.Plan.Tier, c.Plan.Labels = 1, map[string]string{"pci": "true"}
			c.Deployment.Environment, c.Deployment.DeployedBy, c.Deployment.Labels = "production", "ana", map[string]string{"pci": "false", "size": "small"}
			c.Evaluations[0].Attribution.Cause = rules.CauseThisDeployment
			want, index := rules.PowerNotify, 1
			if test.matches {
				want, index = rules.PowerAuto, 0
			}
			if got := authority.DecideRulingOnBreaches(c); got.Power != want || got.AuthorityIndex != index {
				t.Errorf("power %s by authority %d, want %s by %d", got.Power, got.AuthorityIndex, want, index)
			}
		})
	}
}

func TestEquivalentRulings(t *testing.T) {
	ruling := authority.Ruling{Power: rules.PowerAsk, DecidingRuleName: "a", BreachedRuleNames: []string{"a", "b"}, AuthorityIndex: 1, RollbackTarget: authority.RollbackTarget{Version: "1"}, Reasons: []string{"4%"}}
	for name, test := range map[string]struct {
		change     func(*authority.Ruling)
		equivalent bool
	}{
		"other figures":         {func(r *authority.Ruling) { r.Reasons = []string{"5%"} }, true},
		"other evaluations":     {func(r *authority.Ruling) { r.Evaluations = newBreaches("a") }, true},
		"another power":         {func(r *authority.Ruling) { r.Power = rules.PowerNotify }, false},
		"another deciding rule": {func(r *authority.Ruling) { r.DecidingRuleName = "b" }, false},
		"another authority":     {func(r *authority.Ruling) { r.AuthorityIndex = 0 }, false},
		"another target":        {func(r *authority.Ruling) { r.RollbackTarget.Version = "0" }, false},
		"another fallback":      {func(r *authority.Ruling) { r.FallbackExecutorName = "stop-writes" }, false},
		"other breached rules":  {func(r *authority.Ruling) { r.BreachedRuleNames = []string{"a"} }, false},
		"missing data":          {func(r *authority.Ruling) { r.IsForMissingData = true }, false},
	} {
		t.Run(name, func(t *testing.T) {
			changed := ruling
			test.change(&changed)
			if got := ruling.IsEquivalentTo(changed); got != test.equivalent {
				t.Errorf("equivalent: %v", got)
			}
		})
	}
}

func TestTheCauseSelectsTheAuthorityAndLimitsThePower(t *testing.T) {
	authorities := newAuthorities(rules.PowerAuto, rules.PowerAsk)
	authorities[0].BreachCauses = []rules.BreachCause{rules.CauseThisDeployment}
	for name, test := range map[string]struct {
		cause     rules.BreachCause
		power     rules.Power
		index     int
		isLimited bool
		isBlocked bool
	}{
		"this deployment":  {rules.CauseThisDeployment, rules.PowerAuto, 0, false, false},
		"not investigated": {"", rules.PowerAsk, 1, false, false},
		"unclear":          {rules.CauseUnknown, rules.PowerAsk, 1, true, false},
		"something else":   {rules.CauseAffectsAllVersions, rules.PowerNotify, 1, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			c := newRulingInput(authorities...)
			c.Evaluations[0].Attribution.Cause = test.cause
			got := authority.DecideRulingOnBreaches(c)
			isLimited := slices.ContainsFunc(got.PowerLimits, func(l authority.PowerLimit) bool { return l.Name == "attribution" })
			if got.Power != test.power || got.AuthorityIndex != test.index || got.IsNotifyOnlyDueToSafetyGuards() != test.isBlocked || isLimited != test.isLimited || got.BreachAttribution().Cause != test.cause {
				t.Errorf("power %s by authority %d, blocked: %v, limits %+v", got.Power, got.AuthorityIndex, got.IsNotifyOnlyDueToSafetyGuards(), got.PowerLimits)
			}
		})
	}
}

func TestAPolicyAddsItsPeople(t *testing.T) {
	policy := rules.PowerLimitPolicy{Name: "pci", MaxPower: rules.PowerAuto, Labels: map[string]string{"pci": "true"}, MinVotesPerQuestionByGroup: map[string]int{"security": 1}}
	for name, test := range map[string]struct {
		authorities []rules.AuthorityClause
		eventLabels map[string]string
		power       rules.Power
		needs       map[string]int
	}{
		"auto becomes a question":           {newAuthorities(rules.PowerAuto), nil, rules.PowerAsk, map[string]int{"security": 1}},
		"a question needs them too":         {newAuthorities(rules.PowerAsk), nil, rules.PowerAsk, map[string]int{"oncall": 1, "security": 1}},
		"notify stays notify":               {newAuthorities(rules.PowerNotify), nil, rules.PowerNotify, nil},
		"the event can't avoid the policy":  {newAuthorities(rules.PowerAuto), map[string]string{"pci": "false"}, rules.PowerAsk, map[string]int{"security": 1}},
		"auto, with a question after it":    {newAuthorities(rules.PowerAuto, rules.PowerAsk), nil, rules.PowerAsk, map[string]int{"oncall": 1, "security": 1}},
		"a plan that requires more of them": {[]rules.AuthorityClause{{Power: rules.PowerAsk, RequiredVotesByGroup: map[string]int{"security": 2}}}, nil, rules.PowerAsk, map[string]int{"security": 2}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newRulingInput(test.authorities...)
			c.Plan.Labels, c.Deployment.Labels, c.Plan.PowerLimitPolicies = map[string]string{"pci": "true"}, test.eventLabels, []rules.PowerLimitPolicy{policy}
			c.Plan.PeopleByGroup = map[string][]string{"oncall": {"ben", "eve"}, "security": {"sam", "sue"}}
			got := authority.DecideRulingOnBreaches(c)
			if got.Power != test.power || !maps.Equal(got.MatchedAuthority.RequiredVotesByGroup, test.needs) {
				t.Errorf("power %s, needs %v", got.Power, got.MatchedAuthority.RequiredVotesByGroup)
			}
			if len(test.authorities[0].RequiredVotesByGroup) == 0 && test.power == rules.PowerAsk {
				if got.MatchedAuthority.VoteTimeout <= 0 {
					t.Error("they have no time to vote")
				}
				if !slices.ContainsFunc(got.PowerLimits, func(l authority.PowerLimit) bool {
					return l.Reason == `The policy "pci" requires 1 of security to agree.`
				}) {
					t.Errorf("limits %+v", got.PowerLimits)
				}
			}
			if !maps.Equal(oneRequiredOnCallVote, map[string]int{"oncall": 1}) {
				t.Error("the plan's own requirement was changed")
			}
		})
	}
}

func TestAFallbackIsOfferedIfThereIsNoRollback(t *testing.T) {
	target, tooOld := authority.RollbackTarget{Version: "1"}, authority.RollbackTarget{Version: "1", BelowRollbackFloorReason: "1 is too old."}
	for name, test := range map[string]struct {
		plan, event *bool
		target      authority.RollbackTarget
		fallback    string
		power       rules.Power
		offered     string
	}{
		"reversible":                     {&trueVariable, nil, target, "stop-writes", rules.PowerAuto, ""},
		"not set":                        {nil, nil, target, "stop-writes", rules.PowerAsk, ""},
		"irreversible by the plan":       {&falseVariable, nil, target, "stop-writes", rules.PowerAsk, "stop-writes"},
		"irreversible by the event":      {&trueVariable, &falseVariable, target, "stop-writes", rules.PowerAsk, "stop-writes"},
		"target below the floor":         {&trueVariable, nil, tooOld, "stop-writes", rules.PowerAsk, "stop-writes"},
		"irreversible, without a target": {&falseVariable, nil, authority.RollbackTarget{}, "stop-writes", rules.PowerAsk, "stop-writes"},
		"irreversible, no fallback":      {&falseVariable, nil, target, "", rules.PowerNotify, ""},
		"below the floor, no fallback":   {&trueVariable, nil, tooOld, "", rules.PowerNotify, ""},
		"reversible, without a target":   {&trueVariable, nil, authority.RollbackTarget{}, "stop-writes", rules.PowerNotify, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := newRulingInput(newAuthorities(rules.PowerAuto, rules.PowerAsk)...)
			c.Plan.Rollbacks[0].IsDeploymentReversible, c.Plan.Rollbacks[0].ExecutorNameIfRollbackImpossible = test.plan, test.fallback
			c.Deployment.IsReversible, c.RollbackTarget = test.event, test.target
			got := authority.DecideRulingOnBreaches(c)
			if got.Power != test.power || got.FallbackExecutorName != test.offered {
				t.Errorf("power %s, fallback %q, limits %+v", got.Power, got.FallbackExecutorName, got.PowerLimits)
			}
			if test.offered != "" && (got.ActionOnVoteTimeout() != rules.KeepOnVoteTimeout || !strings.HasSuffix(got.PowerLimits[0].Reason, ". Bakewatch can run stop-writes instead.")) {
				t.Errorf("without an answer: %s; limits %+v", got.ActionOnVoteTimeout(), got.PowerLimits)
			}
		})
	}
}

func TestCalendarIntervalsAndHolidays(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	night := rules.Calendar{
		HolidayTimeZone: "Europe/Berlin", DatesActiveAllDay: []string{"2026-12-25"},
		ActiveIntervals: []timeinterval.TimeInterval{{
			Times:    []timeinterval.TimeRange{{StartMinute: 22 * 60, EndMinute: 24 * 60}},
			Location: &timeinterval.Location{Location: berlin},
		}},
	}
	for at, want := range map[string]bool{
		"2026-12-01T21:30:00Z": true, "2026-12-01T20:59:00Z": false, // 22:30 and 21:59 in Berlin, in winter
		"2026-07-01T20:30:00Z": true, "2026-07-01T19:59:00Z": false, // an hour earlier in summer
		"2026-12-24T23:00:00Z": true, "2026-12-25T12:00:00Z": true, "2026-12-26T12:00:00Z": false,
	} {
		instant, err := time.Parse(time.RFC3339, at)
		if err != nil {
			t.Fatal(err)
		}
		if got := night.IsActiveAt(instant); got != want {
			t.Errorf("%s: active: %v", at, got)
		}
	}
}
