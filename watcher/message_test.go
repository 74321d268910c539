package watcher_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

var updateGoldenFiles = flag.Bool("update", false, "update the golden files")

// secretValue is in fields that no message may show.
const secretValue = "s3cr3t"

func withPlanSecrets(p *rules.Plan) {
	p.Rollbacks[0].ExecutorOptions = map[string]any{"token": secretValue}
	p.Rollbacks[0].RunbookURL = "https://wiki/checkout"
	p.Labels = map[string]string{"hidden": secretValue}
}

func withDeploymentSecrets(d *rules.Deployment) {
	d.Labels = map[string]string{"hidden": secretValue}
	d.UnknownFieldsByName = map[string]json.RawMessage{"token": json.RawMessage(`"` + secretValue + `"`)}
}

// messageCases build journals. Together, their last entries are of every kind.
var messageCases = []struct {
	name string
	play func(l *laneHarness)
}{
	{"opened", func(l *laneHarness) {
		l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	}},
	{"prepared: stakeholders are told", func(l *laneHarness) {
		withStakeholderNotices(l.plan)
		l.askReady("2.4.0", withReleaseDescription)
		l.recordNo("2.4.0", rules.ConditionStakeholders)
	}},
	{"opened: stakeholders are told", func(l *laneHarness) {
		withStakeholderNotices(l.plan)
		l.askReady("2.4.0", withReleaseDescription)
		l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	}},
	{"passed: stakeholders are told", func(l *laneHarness) {
		withStakeholderNotices(l.plan)
		l.deployAndPass("2.4.0")
	}},
	{"prepared: asked", func(l *laneHarness) {
		withTwoPhases(l.plan)
		l.askReady("2.4.0", withReleaseDescription, withFunctionalTest(true), withBuildCommit("4f2a9c1"))
	}},
	{"prepared: approved", func(l *laneHarness) {
		withTwoPhases(l.plan)
		l.approveBothPhases("2.4.0")
	}},
	{"prepared: void", func(l *laneHarness) {
		withTwoPhases(l.plan)
		l.approveBothPhases("2.4.0")
		l.askReady("2.4.0", withFunctionalTest(false))
	}},
	{"prepared: overridden", func(l *laneHarness) {
		withTwoPhases(l.plan)
		l.recordNo("2.4.0", rules.ConditionNoFreeze)
		l.voteOnCandidate("2.4.0", "ben", authority.ChoiceOverride)
		l.voteOnCandidate("2.4.0", "eve", authority.ChoiceOverride)
	}},
	{"opened: first version, unknown deployer", func(l *laneHarness) {
		l.submitDeploymentEvent("2.4.0", rules.DeploymentStarted, func(d *rules.Deployment) { d.DeployedBy = "" })
	}},
	{"opened: rolled back here before", func(l *laneHarness) {
		l.deployBreachAndStartRollback().endRollback(actions.ResultDone)
		l.submitVerdicts(rules.VerdictHealthy)
		l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withEventID("again"))
	}},
	{"opened: closes an open question", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		l.deployBreachAndOpenQuestion().submitDeploymentEvent("2.5.0", rules.DeploymentFinished)
	}},
	{"step", func(l *laneHarness) {
		l.submitDeploymentEvent("2.4.0", rules.DeploymentStarted)
		l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	}},
	{"verdicts", func(l *laneHarness) {
		l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
		l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy)
	}},
	{"ruled: question", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)(l.plan)
		l.deployBreachAndOpenQuestion()
	}},
	{"ruled: question, unknown deployer", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished, func(d *rules.Deployment) { d.DeployedBy = "" })
		l.submitVerdicts(rules.VerdictBreached)
	}},
	{"ruled: veto countdown", func(l *laneHarness) { withVetoCountdown(l.plan); l.deployBreachAndOpenQuestion() }},
	{"ruled: question with every detail", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)(l.plan)
		withManagerEscalation(l.plan)
		l.plan.Rollbacks[0].ExpectedDuration = watchertest.Minutes(1)
		l.deployAndRollBackByVotes("2.4.0")
		l.advanceClock(time.Hour).submitDeploymentEvent("2.5.0", rules.DeploymentFinished)
		l.advanceClock(time.Minute).submitInput(watcher.LaneInput{EvaluationRound: l.newBreachedRound(), OnCall: watcher.OnCallPeople{FallbackReasonsByGroup: map[string]string{"oncall": "PagerDuty doesn't answer."}}})
	}},
	{"ruled: question, automatic rollback expected", func(l *laneHarness) {
		withAutoRollbackElseVoting(l.plan)
		l.deployAndBreachWeakly()
	}},
	{"ruled: question, automatic rollback possible", func(l *laneHarness) {
		withAutoRollbackElseVoting(l.plan)
		l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
		l.submitWeakBreach(time.Time{})
	}},
	{"ruled: notification, automatic rollback expected", func(l *laneHarness) { l.deployAndBreachWeakly() }},
	{"noted: expected rollback withdrawn", func(l *laneHarness) {
		withAutoRollbackElseVoting(l.plan)
		l.deployAndBreachWeakly()
		l.submitWeakBreach(time.Time{})
	}},
	{"ruled: question about the fallback", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		withImpossibleRollbackAndFallback(l.plan)
		l.deployBreachAndOpenQuestion()
	}},
	{"ruled: question requested by a person", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
		l.submitInput(watcher.LaneInput{RollbackRequest: &watcher.PersonRequest{RequestedBy: "zoe", Reason: "customers can't pay"}})
	}},
	{"reminded: half-time", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
		l.advanceClock(5 * time.Minute).submitInput(watcher.LaneInput{})
	}},
	{"reminded: last minute of a veto countdown", func(l *laneHarness) {
		withVetoCountdown(l.plan)
		l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
		l.advanceClock(9*time.Minute + 30*time.Second).submitInput(watcher.LaneInput{})
	}},
	{"reminded: escalated", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		withManagerEscalation(l.plan)
		l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
		l.advanceClock(11 * time.Minute).submitInput(watcher.LaneInput{})
	}},
	{"noted: vote refused", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		l.deployBreachAndOpenQuestion().castVote("mallory", authority.ChoiceRollBack)
	}},
	{"noted: breach over", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		l.plan.Authorities[0].WithdrawQuestionOnRecovery = false
		l.deployBreachAndOpenQuestion().submitVerdicts(rules.VerdictHealthy)
	}},
	{"noted: false alarm", func(l *laneHarness) {
		l.deployBreachAndStartRollback().endRollback(actions.ResultDone)
		l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy)
		l.submitInput(watcher.LaneInput{FalseAlarmReport: &watcher.PersonRequest{RequestedBy: "zoe", Reason: "the load balancer", FalseAlarmWatchSeq: l.Ledger.PastWatches[1].WatchSeq}})
	}},
	{"voted: more time", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		l.deployBreachAndOpenQuestion().markJournalEndAtNextEntryOfKind(watcher.EntryVoted).castVote("ben", authority.ChoiceMoreVotingTime)
	}},
	{"decided: no objection", func(l *laneHarness) {
		withVetoCountdown(l.plan)
		l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
		l.advanceClock(11 * time.Minute).markJournalEndAtNextEntryOfKind(watcher.EntryRollbackDecided).submitVerdicts(rules.VerdictBreached)
	}},
	{"decided: fallback", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		withImpossibleRollbackAndFallback(l.plan)
		l.deployBreachAndOpenQuestion().markJournalEndAtNextEntryOfKind(watcher.EntryRollbackDecided).castVote("ben", authority.ChoiceRollBack)
	}},
	{"done: fallback", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		withImpossibleRollbackAndFallback(l.plan)
		l.deployBreachAndOpenQuestion().castVote("ben", authority.ChoiceRollBack)
		l.markJournalEndAtNextEntryOfKind(watcher.EntryRollbackEnded).endRollback(actions.ResultDone)
	}},
	{"done: fallback failed", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		withImpossibleRollbackAndFallback(l.plan)
		l.deployBreachAndOpenQuestion().castVote("ben", authority.ChoiceRollBack)
		l.markJournalEndAtNextEntryOfKind(watcher.EntryRollbackEnded).endRollback(actions.ResultFailed)
	}},
	{"verified: fallback didn't help", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		withImpossibleRollbackAndFallback(l.plan)
		l.deployBreachAndOpenQuestion().castVote("ben", authority.ChoiceRollBack)
		l.endRollback(actions.ResultDone)
		l.advanceClock(time.Hour).markJournalEndAtNextEntryOfKind(watcher.EntryRollbackVerification).submitVerdicts(rules.VerdictBreached)
	}},
	{"ruled: question withdrawn", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		l.deployBreachAndOpenQuestion().submitVerdicts(rules.VerdictHealthy)
	}},
	{"ruled: notification", func(l *laneHarness) {
		l.plan.Rules[0].EnforcementMode = rules.ModeNotify
		l.deployAndPass("2.3.9").deployAndBreachAllRules("2.4.0")
	}},
	{"ruled: notification without a chat channel", func(l *laneHarness) {
		l.plan.Rules[0].EnforcementMode, l.plan.NotificationChannels = rules.ModeNotify, rules.NotificationChannels{PagingChannels: []string{"pager"}}
		l.deployAndPass("2.3.9").deployAndBreachAllRules("2.4.0")
	}},
	{"ruled: notification, no rollback target", func(l *laneHarness) { l.deployAndBreachAllRules("2.4.0") }},
	{"ruled: breach over", func(l *laneHarness) {
		l.plan.Rules[0].EnforcementMode = rules.ModeNotify
		l.deployAndBreachAllRules("2.4.0")
		l.submitVerdicts(rules.VerdictHealthy)
	}},
	{"ruled: breach over, metrics lost", func(l *laneHarness) {
		l.deployAndBreachAllRules("2.4.0")
		l.submitRoundWithoutMetrics(l.now.Add(-30 * time.Minute))
		l.appendToJournal(watcher.Entry{Lane: watchertest.CheckoutLaneID, Kind: watcher.EntryRulingChanged, Ruling: &authority.Ruling{AuthorityIndex: -1}, At: l.now, WatchSeq: l.OpenWatch.Seq})
	}},
	{"ruled: shadow mode", func(l *laneHarness) {
		l.plan.Rules[0].EnforcementMode = rules.ModeShadow
		l.deployAndBreachAllRules("2.4.0")
	}},
	{"voted", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		l.deployBreachAndOpenQuestion().markJournalEndAtNextEntryOfKind(watcher.EntryVoted).castVote("ben", authority.ChoiceRollBack)
	}},
	{"decided by votes", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		l.deployBreachAndOpenQuestion().markJournalEndAtNextEntryOfKind(watcher.EntryRollbackDecided).castVote("ben", authority.ChoiceRollBack)
	}},
	{"decided by authority", func(l *laneHarness) {
		l.deployAndPass("2.3.9").markJournalEndAtNextEntryOfKind(watcher.EntryRollbackDecided).deployAndBreachAllRules("2.4.0")
	}},
	{"decided: with the cause", func(l *laneHarness) {
		l.deployAndPass("2.3.9").markJournalEndAtNextEntryOfKind(watcher.EntryRollbackDecided).deployAndBreachWithCause(rules.CauseThisDeployment, "Only 2.4.0's instances are affected.", "Nothing else was deployed.")
	}},
	{"ruled: question with the cause", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)(l.plan)
		l.deployAndPass("2.3.9").deployAndBreachWithCause(rules.CauseThisDeployment, "Only 2.4.0's instances are affected.", "Nothing else was deployed.")
	}},
	{"ruled: question, unclear cause", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)(l.plan)
		l.deployAndPass("2.3.9").deployAndBreachWithCause(rules.CauseUnknown, "payments 3.1.0 went live when it began.")
	}},
	{"ruled: notification, other cause", func(l *laneHarness) {
		l.deployAndPass("2.3.9").deployAndBreachWithCause(rules.CauseAffectsAllVersions, "2.3.9 fails as well.")
	}},
	{"intended", func(l *laneHarness) { l.deployBreachAndStartRollback() }},
	{"done", func(l *laneHarness) { l.deployBreachAndStartRollback().endRollback(actions.ResultDone) }},
	{"done: failed", func(l *laneHarness) {
		l.deployBreachAndStartRollback().markJournalEndAtNextEntryOfKind(watcher.EntryRollbackEnded).endRollback(actions.ResultFailed)
	}},
	{"done: unknown", func(l *laneHarness) {
		l.deployBreachAndStartRollback().markJournalEndAtNextEntryOfKind(watcher.EntryRollbackEnded).endRollback(actions.ResultUnknown)
	}},
	{"done: unknown, but confirmed by an event", func(l *laneHarness) {
		l.deployBreachAndStartRollback().submitDeploymentEvent("2.3.9", rules.DeploymentRolledBackToVersion)
		l.markJournalEndAtNextEntryOfKind(watcher.EntryRollbackEnded).endRollback(actions.ResultUnknown)
	}},
	{"verified", func(l *laneHarness) {
		l.deployBreachAndStartRollback().endRollback(actions.ResultDone)
		l.advanceClock(time.Minute).markJournalEndAtNextEntryOfKind(watcher.EntryRollbackVerification).submitVerdicts(rules.VerdictHealthy)
	}},
	{"verified: not recovered", func(l *laneHarness) {
		l.deployBreachAndStartRollback().endRollback(actions.ResultDone)
		l.advanceClock(time.Hour).markJournalEndAtNextEntryOfKind(watcher.EntryRollbackVerification).submitVerdicts(rules.VerdictBreached)
	}},
	{"verified: unclear", func(l *laneHarness) {
		l.deployBreachAndStartRollback().endRollback(actions.ResultDone)
		l.advanceClock(time.Hour).markJournalEndAtNextEntryOfKind(watcher.EntryRollbackVerification).submitVerdicts(rules.VerdictBlind)
	}},
	{"verified: confirmed by an event", func(l *laneHarness) {
		l.deployBreachAndStartRollback().submitDeploymentEvent("2.3.9", rules.DeploymentRolledBackToVersion)
		l.endRollback(actions.ResultDone)
		l.advanceClock(time.Minute).markJournalEndAtNextEntryOfKind(watcher.EntryRollbackVerification).submitVerdicts(rules.VerdictHealthy)
	}},
	{"delivered", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
	}},
	{"delivery failed", func(l *laneHarness) {
		l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
		l.submitInput(watcher.LaneInput{NotificationDelivery: &watcher.NotificationDelivery{Channel: "pager", NotifiedEntrySeq: 1, FailureReason: "503 Service Unavailable"}})
	}},
	{"delivery failed: about a candidate", func(l *laneHarness) {
		l.submitInput(watcher.LaneInput{NotificationDelivery: &watcher.NotificationDelivery{Channel: "mail", NotifiedEntrySeq: 1, FailureReason: "550 No such user", IsAboutCandidate: true}})
	}},
	{"noted: no plan", func(l *laneHarness) { l.plan = nil; l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished) }},
	{"noted: outdated event", func(l *laneHarness) {
		l.deployAndPass("2.4.0").submitDeploymentEvent("2.3.9", rules.DeploymentFinished, withEventTime(l.now.Add(-3*time.Hour)))
	}},
	{"noted: waiting deployment cancelled", func(l *laneHarness) {
		l.deployBreachAndStartRollback().submitDeploymentEvent("2.5.0", rules.DeploymentStarted)
		l.submitDeploymentEvent("2.5.0", rules.DeploymentCancelled)
	}},
	{"closed: cancelled with an open question", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		l.deployBreachAndOpenQuestion().submitInput(watcher.LaneInput{CancelRequest: &watcher.PersonRequest{RequestedBy: "ben", Reason: "load test"}})
	}},
	{"noted: deployment waits", func(l *laneHarness) {
		l.deployBreachAndStartRollback().submitDeploymentEvent("2.5.0", rules.DeploymentFinished)
	}},
	{"noted: metrics lost", func(l *laneHarness) {
		l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
		l.advanceClock(10 * time.Minute).markJournalEndAtNextEntryOfKind(watcher.EntryNoted).submitRoundWithoutMetrics(l.now.Add(-5 * time.Minute))
	}},
	{"noted: metrics back", func(l *laneHarness) {
		l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
		l.advanceClock(10 * time.Minute).submitRoundWithoutMetrics(l.now.Add(-5 * time.Minute))
		l.markJournalEndAtNextEntryOfKind(watcher.EntryNoted).submitVerdicts(rules.VerdictHealthy)
	}},
	{"noted: rollout slow", func(l *laneHarness) {
		l.submitDeploymentEvent("2.4.0", rules.DeploymentStarted)
		l.advanceClock(time.Hour).markJournalEndAtNextEntryOfKind(watcher.EntryNoted).submitVerdicts(rules.VerdictHealthy)
	}},
	{"noted: traffic on another version", func(l *laneHarness) { l.rollOutWithTrafficOn("2.3.9") }},
	{"noted: traffic on unusual versions", func(l *laneHarness) { l.rollOutWithTrafficOn("", "2.4.0\n", strings.Repeat("ä", 500)) }},
	{"noted: traffic arrived", func(l *laneHarness) {
		l.rollOutWithTrafficOn("2.3.9")
		l.submitInput(watcher.LaneInput{SeenVersions: l.versionsWithNewLabels("2.4.0")})
	}},
	{"noted: bake extended", func(l *laneHarness) {
		l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
		l.advanceClock(time.Hour).markJournalEndAtNextEntryOfKind(watcher.EntryNoted).submitVerdicts(rules.VerdictLowTraffic)
	}},
	{"noted: kept by vote", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		l.deployBreachAndOpenQuestion().castVote("ben", authority.ChoiceKeepVersion)
	}},
	{"noted: question unanswered", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
		l.advanceClock(time.Hour).submitInput(watcher.LaneInput{})
	}},
	{"noted: nobody reached", func(l *laneHarness) {
		watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(l.plan)
		l.deployBreachAndOpenQuestion().advanceClock(time.Hour).submitInput(watcher.LaneInput{})
	}},
	{"noted: lane suspended", func(l *laneHarness) {
		l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
		l.appendToJournal(watcher.Entry{Lane: watchertest.CheckoutLaneID, Kind: watcher.EntryNoted, NoteTopic: watcher.NoteTopicLaneSuspendedAfterPanics, At: l.now, WatchSeq: 1, Text: "Bakewatch doesn't watch this service until you restart it. It caused 3 panics. The last one: index out of range."})
	}},
	{"noted: unknown topic", func(l *laneHarness) {
		l.appendToJournal(watcher.Entry{Lane: watchertest.CheckoutLaneID, Kind: watcher.EntryNoted, NoteTopic: "fun", At: l.now, Text: "fun"})
	}},
	{"closed: passed", func(l *laneHarness) { l.deployAndPass("2.4.0") }},
	{"closed: rolled back", func(l *laneHarness) {
		l.deployBreachAndStartRollback().endRollback(actions.ResultDone)
		l.submitVerdicts(rules.VerdictHealthy)
	}},
	{"closed: rolled back, not recovered", func(l *laneHarness) {
		l.deployBreachAndStartRollback().endRollback(actions.ResultDone)
		l.advanceClock(time.Hour).submitVerdicts(rules.VerdictBreached)
	}},
	{"closed: rollback failed", func(l *laneHarness) { l.deployBreachAndStartRollback().endRollback(actions.ResultFailed) }},
	{"closed: rollback unknown", func(l *laneHarness) { l.deployBreachAndStartRollback().endRollback(actions.ResultUnknown) }},
	{"closed: left live", func(l *laneHarness) {
		l.deployAndBreachAllRules("2.4.0")
		l.advanceClock(time.Hour).submitVerdicts(rules.VerdictBreached)
	}},
	{"closed: undecided", func(l *laneHarness) {
		l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
		for range 3 {
			l.advanceClock(time.Hour).submitVerdicts(rules.VerdictNoData)
		}
	}},
	{"closed: cancelled", func(l *laneHarness) {
		l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
		l.submitInput(watcher.LaneInput{CancelRequest: &watcher.PersonRequest{RequestedBy: "ben", Reason: "load test"}})
	}},
	{"closed: superseded by a version without a plan", func(l *laneHarness) {
		l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
		l.plan = nil
		l.markJournalEndAtNextEntryOfKind(watcher.EntryWatchClosed).advanceClock(time.Minute).submitDeploymentEvent("2.5.0", rules.DeploymentFinished)
	}},
}

// deployAndBreachAllRules deploys a version that breaches every rule.
func (l *laneHarness) deployAndBreachAllRules(version string) {
	l.t.Helper()
	l.submitDeploymentEvent(version, rules.DeploymentFinished)
	l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
}

// deployAndBreachWithCause deploys 2.4.0, which breaches its rule with this likely cause.
func (l *laneHarness) deployAndBreachWithCause(cause rules.BreachCause, reasons ...string) {
	l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished, func(d *rules.Deployment) { d.PreviousVersion = "2.3.9" })
	l.advanceClock(time.Minute).submitInput(watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: []rules.Evaluation{{
		RuleName: "errors", Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Reason: typicalReasonsByVerdict[rules.VerdictBreached],
		Attribution: rules.BreachAttribution{Cause: cause, Reasons: reasons},
	}}}})
}

func (l *laneHarness) rollOutWithTrafficOn(labels ...string) {
	l.t.Helper()
	l.submitDeploymentEvent("2.4.0", rules.DeploymentStarted)
	l.advanceClock(2 * time.Minute)
	l.submitInput(watcher.LaneInput{SeenVersions: l.versionsWithNewLabels(labels...)[1:]})
}

func (l *laneHarness) submitRoundWithoutMetrics(since time.Time) {
	l.t.Helper()
	evaluations := []rules.Evaluation{{RuleName: "errors", Verdict: rules.VerdictBlind, Reason: typicalReasonsByVerdict[rules.VerdictBlind]}}
	l.submitInput(watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: evaluations, MetricsLostSince: since}})
}

// markJournalEndAtNextEntryOfKind makes entriesUntilMarkedEnd end with the next entry of this kind.
func (l *laneHarness) markJournalEndAtNextEntryOfKind(kind watcher.EntryKind) *laneHarness {
	l.journalEndEntryKind = kind
	l.journalEndSearchIndex = len(l.entries)
	return l
}

func (l *laneHarness) entriesUntilMarkedEnd() []watcher.Entry {
	for i, e := range l.entries {
		if i >= l.journalEndSearchIndex && e.Kind == l.journalEndEntryKind {
			return l.entries[:i+1]
		}
	}
	return l.entries
}

// entriesOfLastWatch returns the entries of the last entry's watch, as channels get them.
func entriesOfLastWatch(entries []watcher.Entry) []watcher.Entry {
	last := entries[len(entries)-1]
	watch := last.WatchSeq
	if last.Kind == watcher.EntryWatchOpened {
		watch = last.Seq
	}
	return slices.DeleteFunc(slices.Clone(entries), func(e watcher.Entry) bool {
		return e.Seq != last.Seq && (watch == 0 || e.Kind == watcher.EntryVerdicts || e.WatchSeq != watch && e.Seq != watch)
	})
}

func TestMessagesMatchGoldenFile(t *testing.T) {
	var text strings.Builder
	covered := map[watcher.EntryKind]bool{watcher.EntryBudgetCharged: true} // never leads to a message
	for _, c := range messageCases {
		l := newLaneHarness(t, watchertest.NewPlan(withPlanSecrets))
		l.modifyEveryEvent = withDeploymentSecrets
		c.play(l)
		entries := l.entriesUntilMarkedEnd()
		covered[entries[len(entries)-1].Kind] = true
		m, audiences := messages.BuildMessageAboutLastEntry(entriesOfLastWatch(entries))
		if slices.Contains(audiences, actions.AudiencePage) && !messages.MayAskOrPage(entries[len(entries)-1]) {
			t.Errorf("the page %q would wait behind other messages", m.Title)
		}
		fmt.Fprintf(&text, "## %s\n%v %s %s %s\n", c.name, audiences, m.Level, m.Topic, m.Target)
		if len(audiences) > 0 {
			fmt.Fprintf(&text, "%s\n", m.PlainText())
		}
		if m.Question != nil {
			fmt.Fprintf(&text, "%+v\n", *m.Question)
		}
		text.WriteString("\n")
		all, err := json.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(all), secretValue) {
			t.Errorf("%s: the message contains a secret: %s", c.name, all)
		}
		if len(audiences) > 0 && (m.Title == "" || m.Service != "checkout" || m.At.IsZero() || m.Level == "") {
			t.Errorf("%s: %+v", c.name, m)
		}
	}
	for _, kind := range watcher.AllEntryKinds() {
		if !covered[kind] {
			t.Errorf("no case ends with an entry of kind %s", kind)
		}
	}
	assertGoldenFile(t, "testdata/messages.golden", text.String())
}

// assertGoldenFile compares the text with the file, or writes the file with -update.
func assertGoldenFile(t *testing.T, file, text string) {
	t.Helper()
	if *updateGoldenFiles {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if text != string(want) {
		t.Errorf("%s has changed. Update it with `go test ./watcher -args -update` and check the difference. Got:\n%s", file, text)
	}
}

func TestRenderHandlesMissingOpeningEntry(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)))
	l.deployBreachAndOpenQuestion().castVote("ben", authority.ChoiceRollBack)
	l.endRollback(actions.ResultDone)
	l.submitVerdicts(rules.VerdictHealthy)
	for _, e := range l.entries { // none may panic
		if _, audiences := messages.BuildMessageAboutLastEntry([]watcher.Entry{e}); e.Kind == watcher.EntryRollbackDecided && len(audiences) > 0 {
			t.Errorf("a decision without its watch is sent to %v", audiences)
		}
	}
	if _, audiences := messages.BuildMessageAboutLastEntry(nil); audiences != nil {
		t.Error("no entries lead to a message")
	}
}

func TestPlanOfWatchIsReadFromOpeningEntry(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan())
	l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	if p := messages.PlanFromEntries(l.entries); p == nil || p.Owner != "team-checkout" {
		t.Errorf("got %+v", p)
	}
	if p := messages.PlanFromEntries(l.entries[1:]); p != nil {
		t.Errorf("got %+v", p)
	}
}
