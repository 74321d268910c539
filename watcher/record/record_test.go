package record_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/record"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

func formatFeedbackCounts(r record.RuleTrackRecord) string {
	return fmt.Sprintf("%d agreed, %d disagreed, %d unopposed, %d unanswered", r.AgreedBreachCount, r.DisagreedBreachCount, r.UnopposedRollbackCount, r.BreachWithoutFeedbackCount)
}

const (
	oneAgreedBreachText          = "1 agreed, 0 disagreed, 0 unopposed, 0 unanswered"
	oneDisagreedBreachText       = "0 agreed, 1 disagreed, 0 unopposed, 0 unanswered"
	oneUnopposedRollbackText     = "0 agreed, 0 disagreed, 1 unopposed, 0 unanswered"
	oneBreachWithoutFeedbackText = "0 agreed, 0 disagreed, 0 unopposed, 1 unanswered"
	noBreachCountsText           = "0 agreed, 0 disagreed, 0 unopposed, 0 unanswered"
)

func TestFeedbackOnBreach(t *testing.T) {
	for name, test := range map[string]struct {
		mode   rules.EnforcementMode
		decide rules.Power
		play   func(l *laneWithRecordBuilder)
		later  time.Duration
		want   string
	}{
		"no breach": {rules.ModeEnforce, rules.PowerAsk, func(l *laneWithRecordBuilder) { l.deployPassingVersion("2") }, day, noBreachCountsText},
		"voted to roll back": {rules.ModeEnforce, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).castVote(authority.ChoiceRollBack)
		}, 0, oneAgreedBreachText},
		"voted to roll back, and recovered": {rules.ModeEnforce, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).castVote(authority.ChoiceRollBack).completeRollbackAndRecover()
		}, day, oneAgreedBreachText},
		"voted to roll back, then reported as a false alarm": {rules.ModeEnforce, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).castVote(authority.ChoiceRollBack).completeRollbackAndRecover().reportFalseAlarm()
		}, day, oneDisagreedBreachText},
		"voted to keep it": {rules.ModeEnforce, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).castVote(authority.ChoiceKeepVersion).endBakeWithVerdict(rules.VerdictBreached)
		}, 0, oneDisagreedBreachText},
		"voted to keep it, then rolled back": {rules.ModeEnforce, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).castVote(authority.ChoiceKeepVersion).endBakeWithVerdict(rules.VerdictBreached).announceWithLanePlan("1", rules.DeploymentRolledBackToVersion)
		}, day, oneAgreedBreachText},
		"rollback requested during the breach, and approved": {rules.ModeEnforce, rules.PowerNotify, func(l *laneWithRecordBuilder) {
			l.plan.Authorities = append([]rules.AuthorityClause{{RuleNames: []string{"errors"}, Power: rules.PowerNotify}}, l.plan.Authorities...)
			l.plan.Authorities[1].Power = rules.PowerAsk
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).requestRollback().submitVerdicts(rules.VerdictBreached).castVote(authority.ChoiceRollBack)
		}, 0, oneAgreedBreachText},
		"rollback requested during the breach, without an answer": {rules.ModeEnforce, rules.PowerNotify, func(l *laneWithRecordBuilder) {
			l.plan.Authorities = append([]rules.AuthorityClause{{RuleNames: []string{"errors"}, Power: rules.PowerNotify}}, l.plan.Authorities...)
			l.plan.Authorities[1].Power = rules.PowerAsk
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).requestRollback().advanceTime(time.Hour).submitVerdicts(rules.VerdictBreached).deployVersion("3")
		}, 0, oneAgreedBreachText},
		"left live for a week": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached)
		}, week, oneDisagreedBreachText},
		"left live for less than a week": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached)
		}, week - 2*time.Minute, oneBreachWithoutFeedbackText},
		"replaced after less than a day": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached).deployPassingVersion("3")
		}, 0, oneBreachWithoutFeedbackText},
		"replaced after two days": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached).advanceTime(2 * day).deployPassingVersion("3")
		}, 0, oneDisagreedBreachText},
		"rolled back by the deployment tool during the watch": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).announceWithLanePlan("1", rules.DeploymentRolledBackToVersion)
		}, 0, oneAgreedBreachText},
		"old version redeployed after the watch": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached).advanceTime(time.Hour).deployVersion("1")
		}, 0, oneAgreedBreachText},
		"rolled back after three days": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached).advanceTime(3*day).announceWithLanePlan("1", rules.DeploymentRolledBackToVersion)
		}, 0, oneAgreedBreachText},
		"rolled back after more than a week": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached).advanceTime(week).announceWithLanePlan("1", rules.DeploymentRolledBackToVersion)
		}, 0, oneDisagreedBreachText},
		"replaced, then both versions rolled back after a day": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached).advanceTime(day).deployPassingVersion("3").advanceTime(time.Hour).announceWithLanePlan("1", rules.DeploymentRolledBackToVersion)
		}, 0, oneDisagreedBreachText},
		"replaced by an unwatched version, rolled back after two days": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached).announceWithoutPlan("3", rules.DeploymentFinished).advanceTime(2*day).announceWithLanePlan("1", rules.DeploymentRolledBackToVersion)
		}, 0, oneDisagreedBreachText},
		"live again after a cancelled deployment, rolled back after three days": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached)
			l.announceWithLanePlan("3", rules.DeploymentStarted).advanceTime(time.Minute).announceWithLanePlan("3", rules.DeploymentCancelled).advanceTime(3*day).announceWithLanePlan("1", rules.DeploymentRolledBackToVersion)
		}, 0, oneAgreedBreachText},
		"redeployed, rolled back after three days": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached)
			l.redeployVersion("2").endBakeWithVerdict(rules.VerdictHealthy).advanceTime(3*day).announceWithLanePlan("1", rules.DeploymentRolledBackToVersion)
		}, 0, oneAgreedBreachText},
		"rolled back to an unwatched version": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached).announceWithoutPlan("1", rules.DeploymentRolledBackToVersion)
		}, day, oneAgreedBreachText},
		"replaced by an unwatched version": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached).announceWithoutPlan("3", rules.DeploymentFinished)
		}, day, oneDisagreedBreachText},
		"shadow rule, passed, then rolled back": {rules.ModeShadow, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached).advanceTime(time.Hour).deployVersion("1")
		}, 0, oneAgreedBreachText},
		"shadow rule, passed, replaced, then both versions rolled back": {rules.ModeShadow, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached).deployPassingVersion("3").deployVersion("1")
		}, 0, oneAgreedBreachText},
		"shadow rule, only the newer version rolled back": {rules.ModeShadow, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached).deployPassingVersion("3").deployVersion("2")
		}, week, oneDisagreedBreachText},
		"shadow rule, passed": {rules.ModeShadow, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached)
		}, week, oneDisagreedBreachText},
		"recovered and passed": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).submitVerdicts(rules.VerdictHealthy).endBakeWithVerdict(rules.VerdictHealthy)
		}, week, oneDisagreedBreachText},
		"replaced during the breach": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).deployPassingVersion("3")
		}, day, oneBreachWithoutFeedbackText},
		"replaced after the recovery": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).submitVerdicts(rules.VerdictHealthy).deployPassingVersion("3")
		}, day, oneDisagreedBreachText},
		"watch still open": {rules.ModeNotify, rules.PowerAsk, func(l *laneWithRecordBuilder) { l.deployVersion("2").submitVerdicts(rules.VerdictBreached) }, day, oneBreachWithoutFeedbackText},
		"rolled back automatically a day ago": {rules.ModeEnforce, rules.PowerAuto, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).completeRollbackAndRecover()
		}, day, oneUnopposedRollbackText},
		"rolled back automatically an hour ago": {rules.ModeEnforce, rules.PowerAuto, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).completeRollbackAndRecover()
		}, time.Hour, oneBreachWithoutFeedbackText},
		"rolled back automatically, then the old version redeployed": {rules.ModeEnforce, rules.PowerAuto, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).completeRollbackAndRecover().deployPassingVersion("3").deployVersion("1")
		}, day, oneUnopposedRollbackText},
		"rolled back automatically, then reported as a false alarm": {rules.ModeEnforce, rules.PowerAuto, func(l *laneWithRecordBuilder) {
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached).completeRollbackAndRecover().reportFalseAlarm()
		}, 0, oneDisagreedBreachText},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLaneWithPassedVersion(t, test.mode, test.decide)
			test.play(l)
			if got := formatFeedbackCounts(l.recordsByRule(test.later)["errors"]); got != test.want {
				t.Errorf("%s, want %s", got, test.want)
			}
		})
	}
}

func TestRecordCountsPossiblePowerByPlan(t *testing.T) {
	for name, test := range map[string]struct {
		mode   rules.EnforcementMode
		decide rules.Power
		change func(*rules.Plan)
		want   record.BreachCountsByPower
	}{
		"shadow":                  {rules.ModeShadow, rules.PowerAuto, nil, record.BreachCountsByPower{Auto: 1}},
		"notify":                  {rules.ModeNotify, rules.PowerAsk, nil, record.BreachCountsByPower{Ask: 1}},
		"enforce":                 {rules.ModeEnforce, rules.PowerAsk, nil, record.BreachCountsByPower{Ask: 1}},
		"limited by its severity": {rules.ModeShadow, rules.PowerAuto, func(p *rules.Plan) { p.Rules[0].Severity = rules.SeverityInfo }, record.BreachCountsByPower{Notify: 1}},
		"no authority":            {rules.ModeShadow, rules.PowerAuto, func(p *rules.Plan) { p.Authorities = nil }, record.BreachCountsByPower{Notify: 1}},
		"no rollback in the plan": {rules.ModeShadow, rules.PowerAuto, func(p *rules.Plan) {
			p.Rollbacks = nil
		}, record.BreachCountsByPower{Notify: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLaneWithPassedVersion(t, test.mode, test.decide)
			if test.change != nil {
				test.change(&l.plan)
				l.plan.Hash = name
			}
			r := l.deployVersion("2").submitVerdicts(rules.VerdictBreached).submitVerdicts(rules.VerdictBreached).recordsByRule(0)["errors"]
			if r.BreachCountsByPowerIfEnforced != test.want || r.BreachedWatchCount != 1 || r.WatchCount != 1 || r.RollbackCount != 0 {
				t.Errorf("%+v", r)
			}
		})
	}
}

func TestRecordCountsPossiblePowerWithSafetyGuards(t *testing.T) {
	for name, test := range map[string]struct {
		play func(l *laneWithRecordBuilder)
		want record.BreachCountsByPower
	}{
		"the deployment is a rollback": {func(l *laneWithRecordBuilder) {
			l.deployPassingVersion("1.5").deployVersion("2").announceWithLanePlan("1.5", rules.DeploymentRolledBackToVersion).submitVerdicts(rules.VerdictBreached)
		}, record.BreachCountsByPower{Notify: 1}},
		"the version was rolled back before": {func(l *laneWithRecordBuilder) {
			l.deployVersion("2").announceWithLanePlan("1", rules.DeploymentRolledBackToVersion).endBakeWithVerdict(rules.VerdictHealthy).deployVersion("2").submitVerdicts(rules.VerdictBreached)
		}, record.BreachCountsByPower{Ask: 1}},
		"the only voter deployed it": {func(l *laneWithRecordBuilder) {
			l.plan.PeopleByGroup, l.plan.Hash = map[string][]string{"oncall": {"ana"}}, "one person"
			l.deployVersion("2").submitVerdicts(rules.VerdictBreached)
		}, record.BreachCountsByPower{Ask: 1}},
		"no safety guard": {func(l *laneWithRecordBuilder) { l.deployVersion("2").submitVerdicts(rules.VerdictBreached) }, record.BreachCountsByPower{Ask: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLaneWithPassedVersion(t, rules.ModeShadow, rules.PowerAsk)
			test.play(l)
			if got := l.recordsByRule(0)["errors"].BreachCountsByPowerIfEnforced; got != test.want {
				t.Errorf("%+v, want %+v", got, test.want)
			}
		})
	}
}

func TestShadowRuleHasOwnRecordBesideEnforcedRule(t *testing.T) {
	l := newLaneWithPassedVersion(t, rules.ModeEnforce, rules.PowerAsk)
	l.plan.Hash = "two rules"
	l.plan.Rules = append(l.plan.Rules, rules.RuleSpec{Name: "latency", Kind: "query", EnforcementMode: rules.ModeShadow})
	l.deployVersion("2").submitVerdicts(rules.VerdictBreached, rules.VerdictHealthy).submitVerdicts(rules.VerdictBreached, rules.VerdictBreached).castVote(authority.ChoiceRollBack).completeRollbackAndRecover()
	for name, want := range map[string]struct{ rollbacks, minutes int }{"errors": {1, 1}, "latency": {0, 2}} {
		r := l.recordsByRule(0)[name]
		if r.BreachedWatchCount != 1 || r.BreachCountsByPowerIfEnforced != (record.BreachCountsByPower{Ask: 1}) || r.AgreedBreachCount != 1 {
			t.Errorf("%s: %+v", name, r)
		}
		if r.RollbackCount != want.rollbacks || r.MedianDetectionTime != minutesToDuration(want.minutes) {
			t.Errorf("%s: %d rollbacks, detected after %s", name, r.RollbackCount, r.MedianDetectionTime)
		}
	}
}

func TestRecordRestartsWhenRuleDefinitionChanges(t *testing.T) {
	l := newLaneWithPassedVersion(t, rules.ModeShadow, rules.PowerAsk)
	l.deployPassingVersion("2").deployVersion("3").submitVerdicts(rules.VerdictBreached).endBakeWithVerdict(rules.VerdictBreached)
	l.plan.Rules[0].EnforcementMode, l.plan.Hash = rules.ModeNotify, "another mode"
	l.deployPassingVersion("4")
	if r := l.recordsByRule(0)["errors"]; r.WatchCount != 3 || r.BreachedWatchCount != 1 || r.EnforcementMode != rules.ModeNotify {
		t.Errorf("after another mode: %+v", r)
	}
	l.plan.Rules[0].Window, l.plan.Hash = minutesToDuration(7), "another window"
	l.deployPassingVersion("5")
	if r := l.recordsByRule(0)["errors"]; r.WatchCount != 1 || r.BreachedWatchCount != 0 {
		t.Errorf("after another window: %+v", r)
	}
	l.plan.Rules[0].Name, l.plan.Hash = "latency", "another rule"
	l.deployPassingVersion("6")
	if got := l.recordsByRule(0); len(got) != 1 || got["latency"].WatchCount != 1 {
		t.Errorf("after another rule: %+v", got)
	}
}

func TestWatchesBeforeStartAreNotCounted(t *testing.T) {
	l := newLaneWithPassedVersion(t, rules.ModeShadow, rules.PowerAsk)
	if r := l.recordsByRule(0)["errors"]; r.WatchCount != 0 {
		t.Errorf("an earlier watch counts: %+v", r)
	}
	if r := l.deployPassingVersion("2").recordsByRule(0)["errors"]; r.WatchCount != 1 {
		t.Errorf("%+v", r)
	}
}
