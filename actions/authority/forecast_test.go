package authority_test

import (
	"testing"
	"time"

	"github.com/prometheus/alertmanager/timeinterval"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

func TestAutomaticRollbackIsForecastOnlyIfThePlanWillAllowIt(t *testing.T) {
	now := time.Date(2026, 3, 2, 16, 50, 0, 0, time.UTC)
	in3Minutes := now.Add(3 * time.Minute)
	// The calendar begins at 16:52.
	evening := []timeinterval.TimeInterval{{Times: []timeinterval.TimeRange{{StartMinute: 16*60 + 52, EndMinute: 24 * 60}}}}
	untilThen := []timeinterval.TimeInterval{{Times: []timeinterval.TimeRange{{StartMinute: 0, EndMinute: 16*60 + 52}}}}
	expected, possible, none := authority.AutoRollbackForecast{IsPossible: true, ExpectedAt: in3Minutes}, authority.AutoRollbackForecast{IsPossible: true}, authority.AutoRollbackForecast{}
	for name, test := range map[string]struct {
		change func(c *authority.RulingInput)
		want   authority.AutoRollbackForecast
	}{
		"only time is missing": {func(*authority.RulingInput) {}, expected},
		"no one to ask":        {func(c *authority.RulingInput) { c.Plan.Authorities = newAuthorities(rules.PowerAuto) }, expected},
		"the plan only asks":   {func(c *authority.RulingInput) { c.Plan.Authorities = newAuthorities(rules.PowerAsk) }, none},
		"a countdown":          {func(c *authority.RulingInput) { c.Plan.Authorities = newAuthorities(rules.PowerVeto) }, none},
		"severity warning":     {func(c *authority.RulingInput) { c.Plan.Rules[0].Severity = rules.SeverityWarning }, none},
		"mode notify":          {func(c *authority.RulingInput) { c.Plan.Rules[0].EnforcementMode = rules.ModeNotify }, none},
		"disarmed":             {func(c *authority.RulingInput) { c.RollbacksDisarmedReason = "a freeze" }, none},
		"the budget is spent":  {func(c *authority.RulingInput) { c.BudgetSpentReason = "The budget is spent." }, none},
		"the plan isn't sure":  {func(c *authority.RulingInput) { c.Plan.Rollbacks[0].IsDeploymentReversible = nil }, none},
		"the clock jumped":     {func(c *authority.RulingInput) { c.ClockSkewReason = "The clock jumped." }, possible},
		"unclear cause":        {func(c *authority.RulingInput) { c.Evaluations[0].Attribution.Cause = rules.CauseUnknown }, possible},
		"another cause":        {func(c *authority.RulingInput) { c.Evaluations[0].Attribution.Cause = rules.CauseDependency }, none},
		"no known time":        {func(c *authority.RulingInput) { c.Evaluations[0].AutoRollbackExpectedAt = time.Time{} }, possible},
		"just overdue":         {func(c *authority.RulingInput) { c.Now = in3Minutes.Add(30 * time.Second) }, expected},
		"overdue":              {func(c *authority.RulingInput) { c.Now = in3Minutes.Add(2 * time.Minute) }, possible},
		"enough evidence":      {func(c *authority.RulingInput) { c.Evaluations[0].MaxPower = rules.PowerAuto }, none},
		"no breach":            {func(c *authority.RulingInput) { c.Evaluations[0].Verdict = rules.VerdictHealthy }, none},
		"a calendar that asks by then": {func(c *authority.RulingInput) {
			c.Plan.Calendars = map[string]rules.Calendar{"x": {MaxPowerWhileActive: rules.PowerAsk, ActiveIntervals: evening}}
		}, possible},
		"a calendar that ends by then": {func(c *authority.RulingInput) {
			c.Plan.Calendars = map[string]rules.Calendar{"x": {MaxPowerWhileActive: rules.PowerAsk, ActiveIntervals: untilThen}}
		}, expected},
		"another rule that comes first": {func(c *authority.RulingInput) {
			addBreachThatIsCertainAt(c, now.Add(2*time.Minute), rules.SeverityCritical)
		}, authority.AutoRollbackForecast{IsPossible: true, ExpectedAt: now.Add(2 * time.Minute)}},
		"another rule that only asks": {func(c *authority.RulingInput) {
			addBreachThatIsCertainAt(c, now.Add(2*time.Minute), rules.SeverityWarning)
		}, expected},
	} {
		c := newRulingInput(newAuthorities(rules.PowerAuto, rules.PowerAsk)...)
		c.Now, c.Evaluations[0].MaxPower, c.Evaluations[0].AutoRollbackExpectedAt = now, rules.PowerAsk, in3Minutes
		test.change(&c)
		if got := authority.DecideRulingOnBreaches(c); got.ExpectedAutoRollback != test.want {
			t.Errorf("%s: %+v, want %+v", name, got.ExpectedAutoRollback, test.want)
		}
	}
}

func addBreachThatIsCertainAt(c *authority.RulingInput, at time.Time, severity rules.Severity) {
	breach := newBreaches("latency")[0]
	breach.MaxPower, breach.AutoRollbackExpectedAt = rules.PowerAsk, at
	c.Evaluations = append(c.Evaluations, breach)
	c.Plan.Rules = append(c.Plan.Rules, rules.RuleSpec{Name: "latency", EnforcementMode: rules.ModeEnforce, Severity: severity})
}

func TestAnnouncedMinuteIsNeverAfterTheRollback(t *testing.T) {
	if got := authority.FormatTimeInUTC(time.Date(2026, 5, 4, 16, 53, 45, 0, time.UTC)); got != "16:53 UTC" {
		t.Error(got)
	}
}
