package watcher_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// withVetoCountdown rolls back unless someone objects within ten minutes.
func withVetoCountdown(p *rules.Plan) {
	watchertest.WithQuestionNeedingOneVote("")(p)
	p.Authorities[0].Power = rules.PowerVeto
}

// withManagerEscalation also asks managers if too few people answer.
func withManagerEscalation(p *rules.Plan) {
	p.PeopleByGroup["managers"] = []string{"zoe", "max"}
	p.Authorities[0].Escalations = []rules.EscalationStep{{AddedGroup: "managers", VoteTimeout: watchertest.Minutes(15)}}
}

// withImpossibleRollbackAndFallback makes the version irreversible and offers to run stop-writes instead.
func withImpossibleRollbackAndFallback(p *rules.Plan) {
	no := false
	p.Rollbacks[0].IsDeploymentReversible, p.Rollbacks[0].ExecutorNameIfRollbackImpossible = &no, "stop-writes"
}

// deployAndRollBackByVotes deploys a version after 2.3.9 and rolls it back by vote.
func (l *laneHarness) deployAndRollBackByVotes(version string) {
	l.t.Helper()
	l.deployAndPass("2.3.9").submitDeploymentEvent(version, rules.DeploymentFinished)
	l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
	l.castVote("ben", authority.ChoiceRollBack)
	l.advanceClock(40 * time.Second).endRollback(actions.ResultDone)
	l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy)
}

// newBreachedRound returns a round in which every rule is breached.
func (l *laneHarness) newBreachedRound() *watcher.EvaluationRound {
	round := &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq}
	for _, spec := range l.OpenWatch.Plan.Rules {
		round.Evaluations = append(round.Evaluations, rules.Evaluation{RuleName: spec.Name, Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Reason: typicalReasonsByVerdict[rules.VerdictBreached]})
	}
	return round
}

// submitBreachAfterMinute submits, a minute later, a round in which the first rule measured the given figures.
func (l *laneHarness) submitBreachAfterMinute(figures rules.Evaluation) string {
	l.advanceClock(time.Minute)
	round := l.newBreachedRound()
	e := &round.Evaluations[0]
	e.BadEvents, e.GoodEvents, e.TotalEvents, e.MeasuredValue, e.Limit = figures.BadEvents, figures.GoodEvents, figures.TotalEvents, figures.MeasuredValue, figures.Limit
	return strings.TrimSpace(strings.ReplaceAll(l.submitInput(watcher.LaneInput{EvaluationRound: round}), "verdicts", ""))
}

func TestLaneHandlesVotesAndVetoCountdowns(t *testing.T) {
	for name, c := range map[string]struct {
		plan *rules.Plan
		play func(t *testing.T, l *laneHarness)
	}{
		"a countdown without an objection rolls back": {watchertest.NewPlan(withVetoCountdown), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "ruled",
				"delivered", l.confirmQuestionDelivery(), "told",
				"half-time", l.advanceClock(5*time.Minute).submitVerdicts(rules.VerdictBreached), "reminded",
				"the last minute", l.advanceClock(4*time.Minute+time.Second).submitVerdicts(rules.VerdictBreached), "reminded",
			)
			if l.OpenWatch.Phase() != watcher.PhaseVetoCountdown {
				t.Errorf("phase %s", l.OpenWatch.Phase())
			}
			assertEntryLabelsOfSteps(t, "the end", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "decided intended")
			if by := l.OpenWatch.RollbackDecision.DecisionMethod; by != watcher.DecidedByVetoCountdown {
				t.Errorf("decided by %s", by)
			}
		}},
		"one objection stops a countdown": {watchertest.NewPlan(withVetoCountdown), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
			assertEntryLabelsOfSteps(
				t, "an objection", l.castVote("eve", authority.ChoiceKeepVersion), "voted kept",
				"the end", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictBreached), "",
				"of the bake", l.advanceClock(18*time.Minute+30*time.Second).submitVerdicts(rules.VerdictBreached), "kept",
			)
		}},
		"neither a stranger nor the deployer can stop a countdown": {watchertest.NewPlan(withVetoCountdown), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
			assertEntryLabelsOfSteps(
				t, "a stranger", l.castVote("mallory", authority.ChoiceKeepVersion), "refused",
				"the deployer", l.castVote("ana", authority.ChoiceKeepVersion), "refused",
				"the deployer again", l.castVote("ana", authority.ChoiceKeepVersion), "",
				"the end", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictBreached), "decided intended",
			)
		}},
		"a vote to roll back ends a countdown early": {watchertest.NewPlan(withVetoCountdown), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
			assertEntryLabelsOfSteps(t, "a vote", l.castVote("ben", authority.ChoiceRollBack), "voted decided intended")
		}},
		"an undelivered countdown becomes a question and never rolls back": {watchertest.NewPlan(withVetoCountdown), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion()
			assertEntryLabelsOfSteps(t, "the end of the countdown", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictBreached), "",
				"the end of the bake", l.advanceClock(19*time.Minute).submitVerdicts(rules.VerdictBreached), "ruled")
			if l.OpenWatch.Question == nil || l.OpenWatch.Question.IsVetoCountdown || l.OpenWatch.Ruling.Power != rules.PowerAsk {
				t.Fatalf("ruling %+v", l.OpenWatch.Ruling)
			}
			assertEntryLabelsOfSteps(t, "delivered at last", l.confirmQuestionDelivery(), "told", "the next round", l.submitVerdicts(rules.VerdictBreached), "",
				"no answer in time", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictBreached), "silence left")
		}},
		"a countdown doesn't roll back without data": {watchertest.NewPlan(withVetoCountdown), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
			assertEntryLabelsOfSteps(t, "blind at the end", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictBlind), "",
				"blind at the end of the bake", l.advanceClock(30*time.Minute).submitVerdicts(rules.VerdictBlind), "silence left")
		}},
		"disarming rollbacks turns a countdown into a notification": {watchertest.NewPlan(withVetoCountdown), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
			l.safetyGuards.DisarmedReason = "freeze"
			assertEntryLabelsOfSteps(t, "the end", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictBreached), "ruled")
			if l.OpenWatch.Question != nil {
				t.Errorf("question %+v", l.OpenWatch.Question)
			}
		}},
		"an unanswered question rolls back only after its last escalation": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout), withManagerEscalation), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
			assertEntryLabelsOfSteps(
				t, "a manager votes too early", l.castVote("zoe", authority.ChoiceRollBack), "refused",
				"the end", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictBreached), "reminded",
				"the next round", l.submitVerdicts(rules.VerdictBreached), "",
				"half of the managers' time", l.advanceClock(8*time.Minute).submitVerdicts(rules.VerdictBreached), "reminded",
				"their time is over", l.advanceClock(8*time.Minute).submitVerdicts(rules.VerdictBreached), "decided intended",
			)
		}},
		"after an escalation, the added group's votes are enough": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), withManagerEscalation, func(p *rules.Plan) { p.Authorities[0].RequiredVotesByGroup["oncall"] = 2 }), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
			assertEntryLabelsOfSteps(
				t, "one of two", l.castVote("ben", authority.ChoiceRollBack), "voted",
				"the end", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictBreached), "reminded",
				"a manager", l.castVote("zoe", authority.ChoiceRollBack), "voted decided intended",
			)
		}},
		"after an escalation, the first group can still answer": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), withManagerEscalation), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
			assertEntryLabelsOfSteps(
				t, "the end", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictBreached), "reminded",
				"one of the first group", l.castVote("eve", authority.ChoiceKeepVersion), "voted kept",
			)
		}},
		"an undelivered question is escalated, but never rolls back without votes": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout), withManagerEscalation), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion()
			assertEntryLabelsOfSteps(
				t, "the end", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictBreached), "reminded",
				"the end of the bake", l.advanceClock(30*time.Minute).submitVerdicts(rules.VerdictBreached), "unheard undecided",
			)
		}},
		"after an escalation, the deadline counts from the next delivery": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), withManagerEscalation), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
			l.advanceClock(11 * time.Minute).submitInput(watcher.LaneInput{})
			l.advanceClock(5 * time.Minute).submitInput(watcher.LaneInput{NotificationDelivery: &watcher.NotificationDelivery{Channel: "pager", Audience: actions.AudiencePage, NotifiedEntrySeq: l.OpenWatch.Question.CurrentLevelNotificationSeq, Receipt: "2"}})
			if deadline, _ := l.OpenWatch.Question.CurrentLevelDeadline(); !deadline.Equal(l.now.Add(15 * time.Minute)) {
				t.Errorf("deadline %s at %s", deadline, l.now)
			}
		}},
		"a vote can be withdrawn and cast again": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), func(p *rules.Plan) { p.Authorities[0].RequiredVotesByGroup["oncall"] = 2 }), func(t *testing.T, l *laneHarness) {
			l.plan.PeopleByGroup["oncall"] = append(l.plan.PeopleByGroup["oncall"], "max")
			l.deployBreachAndOpenQuestion()
			assertEntryLabelsOfSteps(
				t, "ben votes", l.castVote("ben", authority.ChoiceRollBack), "voted",
				"ben votes differently", l.advanceClock(time.Second).castVote("ben", authority.ChoiceKeepVersion), "refused",
				"ben withdraws it", l.advanceClock(time.Second).castVote("ben", authority.ChoiceWithdrawVote), "voted",
				"ben withdraws it again", l.advanceClock(time.Second).castVote("ben", authority.ChoiceWithdrawVote), "refused",
				"eve votes", l.castVote("eve", authority.ChoiceRollBack), "voted",
				"ben votes again", l.advanceClock(time.Second).castVote("ben", authority.ChoiceRollBack), "voted decided intended",
			)
		}},
		"one voter can ask for ten more minutes, once": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
			before, _ := l.OpenWatch.Question.CurrentLevelDeadline()
			assertEntryLabelsOfSteps(t, "ben asks for time", l.castVote("ben", authority.ChoiceMoreVotingTime), "voted", "eve asks too", l.castVote("eve", authority.ChoiceMoreVotingTime), "refused")
			if after, _ := l.OpenWatch.Question.CurrentLevelDeadline(); after.Sub(before) != authority.ExtraVotingTime {
				t.Errorf("%s more", after.Sub(before))
			}
			assertEntryLabelsOfSteps(t, "ben votes", l.castVote("ben", authority.ChoiceKeepVersion), "voted kept")
		}},
		"a question that isn't withdrawn on recovery notes the recovery once": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), func(p *rules.Plan) { p.Authorities[0].WithdrawQuestionOnRecovery = false }), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion()
			assertEntryLabelsOfSteps(
				t, "healthy", l.submitVerdicts(rules.VerdictHealthy), "healed",
				"still healthy", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy), "",
				"a vote", l.castVote("ben", authority.ChoiceRollBack), "voted decided intended",
			)
		}},
		"a kept version is asked about again if its errors more than double": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "2%", l.submitBreachAfterMinute(rules.Evaluation{BadEvents: 20, TotalEvents: 1000}), "ruled",
				"kept", l.castVote("ben", authority.ChoiceKeepVersion), "voted kept",
				"4%", l.submitBreachAfterMinute(rules.Evaluation{BadEvents: 40, TotalEvents: 1000}), "",
				"5%", l.submitBreachAfterMinute(rules.Evaluation{BadEvents: 50, TotalEvents: 1000}), "ruled",
			)
		}},
		"a kept version is asked about again if its wanted events fall below half": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "40 events", l.submitBreachAfterMinute(rules.Evaluation{GoodEvents: 40, TotalEvents: 1000}), "ruled",
				"kept", l.castVote("ben", authority.ChoiceKeepVersion), "voted kept",
				"90 events", l.submitBreachAfterMinute(rules.Evaluation{GoodEvents: 90, TotalEvents: 1000}), "",
				"20 events", l.submitBreachAfterMinute(rules.Evaluation{GoodEvents: 20, TotalEvents: 1000}), "",
				"19 events", l.submitBreachAfterMinute(rules.Evaluation{GoodEvents: 19, TotalEvents: 1000}), "ruled",
			)
		}},
		"a kept version is asked about again if a value that is too low falls below half": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			tooLow := func(value, limit float64) rules.Evaluation {
				return rules.Evaluation{MeasuredValue: &value, Limit: &limit}
			}
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "4", l.submitBreachAfterMinute(tooLow(4, 10)), "ruled",
				"kept", l.castVote("ben", authority.ChoiceKeepVersion), "voted kept",
				"9", l.submitBreachAfterMinute(tooLow(9, 10)), "",
				"1", l.submitBreachAfterMinute(tooLow(1, 10)), "ruled",
			)
		}},
		"the authority sets how long the snooze lasts": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), func(p *rules.Plan) { p.Authorities[0].SnoozeDurationAfterKeep = watchertest.Minutes(5) }), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion()
			assertEntryLabelsOfSteps(
				t, "kept", l.castVote("ben", authority.ChoiceKeepVersion), "voted kept",
				"during the snooze", l.advanceClock(4*time.Minute).submitVerdicts(rules.VerdictBreached), "",
				"after the snooze", l.advanceClock(2*time.Minute).submitVerdicts(rules.VerdictBreached), "ruled",
			)
		}},
		"a requested rollback needs the agreement of others": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			request := watcher.LaneInput{RollbackRequest: &watcher.PersonRequest{RequestedBy: "zoe", Reason: "customers can't pay"}}
			assertEntryLabelsOfSteps(
				t, "requested", l.advanceClock(time.Minute).submitInput(request), "ruled",
				"requested again", l.submitInput(request), "",
				"every rule is healthy", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy), "",
				"delivered", l.confirmQuestionDelivery(), "told",
				"ben agrees", l.castVote("ben", authority.ChoiceRollBack), "voted decided intended",
			)
			if l.OpenWatch.Ruling.PersonRollbackRequest == nil || l.OpenWatch.Ruling.PersonRollbackRequest.RequestedBy != "zoe" {
				t.Errorf("ruling %+v", l.OpenWatch.Ruling)
			}
		}},
		"a requested rollback doesn't happen without votes": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			l.submitInput(watcher.LaneInput{RollbackRequest: &watcher.PersonRequest{RequestedBy: "zoe", Reason: "so"}})
			l.confirmQuestionDelivery()
			assertEntryLabelsOfSteps(t, "the end", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictHealthy), "silence ruled")
		}},
		"a requested rollback needs votes if the plan allows automatic ones only for a rule that holds": {watchertest.NewPlan(func(p *rules.Plan) {
			watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(p)
			p.Authorities = append([]rules.AuthorityClause{{Power: rules.PowerAuto, RuleNames: []string{"errors"}}}, p.Authorities...)
		}), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(t, "requested", l.submitInput(watcher.LaneInput{RollbackRequest: &watcher.PersonRequest{RequestedBy: "zoe", Reason: "so"}}), "ruled")
			if l.OpenWatch.Ruling.Power != rules.PowerAsk {
				t.Errorf("power %s", l.OpenWatch.Ruling.Power)
			}
		}},
		"a requested rollback is refused if there is no target": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished) // the first version
			in := watcher.LaneInput{Now: l.now, RollbackRequest: &watcher.PersonRequest{RequestedBy: "zoe", Reason: "so"}}
			if err := l.CheckRollbackRequest(in); !errors.Is(err, watcher.ErrRefused) || !strings.Contains(err.Error(), "No earlier version is known.") {
				t.Errorf("got error %v", err)
			}
			assertEntryLabelsOfSteps(t, "requested", l.submitInput(in), "")
		}},
		"the fallback runs instead of a rollback, and the version stays live": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), withImpossibleRollbackAndFallback), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion()
			assertEntryLabelsOfSteps(t, "ben agrees", l.castVote("ben", authority.ChoiceRollBack), "voted decided intended")
			intent := l.OpenWatch.RollbackIntent
			if !intent.RunsFallbackInsteadOfRollback || intent.ExecutorName != "stop-writes" || intent.Subject.TargetVersion != "" || intent.Subject.FromVersion != "2.4.0" {
				t.Errorf("intent %+v", intent)
			}
			if grant, owed := l.UnfinishedRollbackGrant(); !owed || grant.IdempotencyKey() != intent.IdempotencyKey {
				t.Error("the fallback isn't pending")
			}
			l.endRollback(actions.ResultDone)
			assertEntryLabelsOfSteps(t, "healthy", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy), "verified left")
			if l.Ledger.LiveVersion != "2.4.0" || slices.Contains(l.Ledger.QuarantinedVersions, "2.4.0") {
				t.Errorf("ledger %+v", l.Ledger)
			}
		}},
		"the fallback doesn't run without votes": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout), withImpossibleRollbackAndFallback), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
			assertEntryLabelsOfSteps(t, "the end", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictBreached), "silence")
		}},
		"no rollback to a version from before an irreversible deployment": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			no := false
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished, func(d *rules.Deployment) { d.IsReversible = &no })
			l.advanceClock(time.Minute).submitDeploymentEvent("2.5.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(t, "breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "ruled")
			if l.OpenWatch.Ruling.Power != rules.PowerNotify || !slices.ContainsFunc(l.OpenWatch.Ruling.PowerLimits, func(limit authority.PowerLimit) bool {
				return strings.Contains(limit.Reason, "2.3.9 is older than 2.4.0")
			}) {
				t.Errorf("ruling %+v", l.OpenWatch.Ruling)
			}
		}},
		"an irreversible version that passed can be a rollback target": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			no := false
			l.modifyEveryEvent = func(d *rules.Deployment) {
				if d.Version == "2.4.0" {
					d.IsReversible = &no
				}
			}
			l.deployAndPass("2.3.9").deployAndPass("2.4.0").submitDeploymentEvent("2.5.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(t, "breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "ruled")
			if l.OpenWatch.Ruling.Power != rules.PowerAsk || l.OpenWatch.Ruling.RollbackTarget.Version != "2.4.0" {
				t.Errorf("ruling %+v", l.OpenWatch.Ruling)
			}
		}},
		"reporting a false alarm ends the version's quarantine": {watchertest.NewPlan(), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback().endRollback(actions.ResultDone)
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy)
			report := watcher.LaneInput{FalseAlarmReport: &watcher.PersonRequest{RequestedBy: "zoe", Reason: "the load balancer", FalseAlarmWatchSeq: l.Ledger.PastWatches[1].WatchSeq}}
			assertEntryLabelsOfSteps(t, "reported", l.submitInput(report), "wrong", "reported again", l.submitInput(report), "")
			if slices.Contains(l.Ledger.QuarantinedVersions, "2.4.0") || !l.Ledger.PastWatches[1].IsFalseAlarm {
				t.Errorf("ledger %+v", l.Ledger)
			}
			l.advanceClock(time.Minute).submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withEventID("again"))
			if l.OpenWatch == nil || l.OpenWatch.WasRolledBackBefore || l.OpenWatch.IsRollbackDeployment {
				t.Errorf("watch %+v", l.OpenWatch)
			}
		}},
		"a deadline that passed during an outage is applied late and noted as late": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
			assertEntryLabelsOfSteps(t, "two hours later", l.advanceClock(2*time.Hour).submitInput(watcher.LaneInput{}), "silence")
			if text := l.lastNoteOfTopic(watcher.NoteTopicQuestionUnanswered).Text; !strings.Contains(text, "1h50m late") {
				t.Errorf("got %q", text)
			}
		}},
		"a vote after the deadline is refused": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
			question := l.OpenWatch.Question.QuestionSeq
			l.advanceClock(time.Hour).submitInput(watcher.LaneInput{})
			vote := authority.Vote{QuestionSeq: question, Person: "ben", Choice: authority.ChoiceRollBack, At: l.now}
			assertEntryLabelsOfSteps(t, "the vote", l.submitInput(watcher.LaneInput{Vote: &vote}), "refused", "again", l.submitInput(watcher.LaneInput{Vote: &vote}), "")
		}},
		"people on call are asked instead of those in the plan": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			in := watcher.LaneInput{EvaluationRound: l.newBreachedRound(), OnCall: newOnCall("kim")}
			assertEntryLabelsOfSteps(t, "breached", l.advanceClock(time.Minute).submitInput(in), "ruled")
			assertEntryLabelsOfSteps(t, "ben", l.castVote("ben", authority.ChoiceRollBack), "refused", "kim", l.castVote("kim", authority.ChoiceRollBack), "voted decided intended")
		}},
	} {
		t.Run(name, func(t *testing.T) { c.play(t, newLaneHarness(t, c.plan)) })
	}
}
