package record_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/record"
)

// laneWithRecordBuilder is a lane whose entries go to a record.RuleRecordBuilder.
type laneWithRecordBuilder struct {
	t *testing.T
	watcher.Lane
	*record.RuleRecordBuilder
	plan         rules.Plan
	currentTime  time.Time
	lastEntrySeq uint64
}

var (
	testLaneID = rules.LaneID{Environment: "production", Service: "checkout"}
	startTime  = time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
)

// newLaneWithPassedVersion returns a lane with one rule in which version 1 passed.
func newLaneWithPassedVersion(t *testing.T, mode rules.EnforcementMode, power rules.Power) *laneWithRecordBuilder {
	t.Helper()
	yes := true
	l := &laneWithRecordBuilder{
		t: t, Lane: watcher.Lane{ID: testLaneID}, RuleRecordBuilder: record.NewRuleRecordBuilder(startTime.Add(time.Hour)), currentTime: startTime,
		plan: rules.Plan{
			Service: "checkout", BakeDuration: minutesToDuration(30), MaxRolloutDuration: minutesToDuration(30), MaxBlindDuration: minutesToDuration(5), Hash: mode.String(),
			Rules:         []rules.RuleSpec{{Name: "errors", Kind: "query", EnforcementMode: mode, Severity: rules.SeverityCritical}},
			Rollbacks:     []rules.RollbackSpec{{ExecutorName: "tool", TargetChoice: rules.TargetLastPassed, Timeout: minutesToDuration(5), VerifyTimeout: minutesToDuration(10), IsDeploymentReversible: &yes}},
			PeopleByGroup: map[string][]string{"oncall": {"ben", "eve"}},
			Authorities: []rules.AuthorityClause{{
				Power: power, RequiredVotesByGroup: map[string]int{"oncall": 1}, VoteTimeout: minutesToDuration(10), OnVoteTimeout: rules.KeepOnVoteTimeout, WithdrawQuestionOnRecovery: true, SnoozeDurationAfterKeep: minutesToDuration(120),
			}},
		},
	}
	if power == rules.PowerAuto {
		l.plan.Authorities[0].RequiredVotesByGroup = nil
	}
	l.deployPassingVersion("1") // too early to count
	return l.advanceTime(2 * time.Hour)
}

func minutesToDuration(n int) rules.Duration { return rules.Duration(time.Duration(n) * time.Minute) }

func (l *laneWithRecordBuilder) advanceTime(d time.Duration) *laneWithRecordBuilder {
	l.currentTime = l.currentTime.Add(d)
	return l
}

func (l *laneWithRecordBuilder) applyInput(in watcher.LaneInput) *laneWithRecordBuilder {
	l.t.Helper()
	in.Now = l.currentTime
	for range 20 {
		e, ok := l.NextEntry(in)
		if !ok {
			return l
		}
		l.lastEntrySeq++
		e.Seq = l.lastEntrySeq
		l.Lane = l.WithEntryApplied(e)
		if reason := l.SuspendedReason + l.DamageReason; reason != "" {
			l.t.Fatal(reason)
		}
		l.AddEntry(e)
	}
	l.t.Fatal("the input leads to too many entries")
	return l
}

func (l *laneWithRecordBuilder) announceWithLanePlan(version string, step rules.DeploymentStep) *laneWithRecordBuilder {
	l.t.Helper()
	plan := l.plan
	return l.announceDeployment(version, step, &plan)
}

// redeployVersion deploys the live version again.
func (l *laneWithRecordBuilder) redeployVersion(version string) *laneWithRecordBuilder {
	l.t.Helper()
	d := rules.Deployment{
		EventID: version + l.currentTime.String(), Service: "checkout", Environment: "production", Version: version,
		Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: l.currentTime, DeployedBy: "ana", ShouldWatchAgain: true,
	}
	plan := l.plan
	return l.applyInput(watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: &plan}}).advanceTime(time.Minute)
}

func (l *laneWithRecordBuilder) announceWithoutPlan(version string, step rules.DeploymentStep) *laneWithRecordBuilder {
	l.t.Helper()
	return l.announceDeployment(version, step, nil)
}

func (l *laneWithRecordBuilder) announceDeployment(version string, step rules.DeploymentStep, plan *rules.Plan) *laneWithRecordBuilder {
	l.t.Helper()
	d := rules.Deployment{
		EventID: version + l.currentTime.String(), Service: "checkout", Environment: "production", Version: version,
		Step: step, Strategy: rules.StrategyRolling, OccurredAt: l.currentTime, DeployedBy: "ana",
	}
	return l.applyInput(watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: plan}})
}

func (l *laneWithRecordBuilder) deployVersion(version string) *laneWithRecordBuilder {
	l.t.Helper()
	return l.announceWithLanePlan(version, rules.DeploymentFinished).advanceTime(time.Minute)
}

// submitVerdicts submits a verdict for each rule, in the plan's order.
func (l *laneWithRecordBuilder) submitVerdicts(verdicts ...rules.Verdict) *laneWithRecordBuilder {
	l.t.Helper()
	if l.OpenWatch == nil {
		l.t.Fatal("no watch is open")
	}
	round := &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, VerifiesRollback: l.OpenWatch.RollbackResult != nil}
	for i, spec := range l.plan.Rules {
		v := verdicts[min(i, len(verdicts)-1)]
		round.Evaluations = append(round.Evaluations, rules.Evaluation{RuleName: spec.Name, Verdict: v, MaxPower: rules.PowerAuto, Reason: v.String(), EvaluatedInstant: l.currentTime})
	}
	if round.VerifiesRollback {
		round.ConsecutiveHealthyRounds = 4
	}
	return l.applyInput(watcher.LaneInput{EvaluationRound: round}).advanceTime(time.Minute)
}

// endBakeWithVerdict ends the bake with this verdict, which must close the watch.
func (l *laneWithRecordBuilder) endBakeWithVerdict(v rules.Verdict) *laneWithRecordBuilder {
	l.t.Helper()
	l.advanceTime(time.Hour).submitVerdicts(v)
	if l.OpenWatch != nil {
		l.t.Fatalf("the watch is %s", l.OpenWatch.Phase())
	}
	return l
}

func (l *laneWithRecordBuilder) deployPassingVersion(version string) *laneWithRecordBuilder {
	l.t.Helper()
	return l.deployVersion(version).endBakeWithVerdict(rules.VerdictHealthy)
}

// completeRollbackAndRecover ends the running rollback, after which the service recovers.
func (l *laneWithRecordBuilder) completeRollbackAndRecover() *laneWithRecordBuilder {
	l.t.Helper()
	if l.OpenWatch == nil || l.OpenWatch.RollbackIntent == nil {
		l.t.Fatal("no rollback is running")
	}
	l.applyInput(watcher.LaneInput{RollbackResult: &actions.RollbackResult{IdempotencyKey: l.OpenWatch.RollbackIntent.IdempotencyKey, Status: actions.ResultDone}})
	return l.advanceTime(time.Minute).submitVerdicts(rules.VerdictHealthy)
}

func (l *laneWithRecordBuilder) castVote(choice authority.VoteChoice) *laneWithRecordBuilder {
	l.t.Helper()
	if l.OpenWatch == nil || l.OpenWatch.Question == nil {
		l.t.Fatal("no question is open")
	}
	return l.applyInput(watcher.LaneInput{Vote: &authority.Vote{QuestionSeq: l.OpenWatch.Question.QuestionSeq, Person: "ben", Choice: choice, At: l.currentTime}})
}

// reportFalseAlarm reports the last watch as a false alarm.
func (l *laneWithRecordBuilder) reportFalseAlarm() *laneWithRecordBuilder {
	l.t.Helper()
	past := l.Ledger.PastWatches
	return l.applyInput(watcher.LaneInput{FalseAlarmReport: &watcher.PersonRequest{RequestedBy: "ben", FalseAlarmWatchSeq: past[len(past)-1].WatchSeq}})
}

func (l *laneWithRecordBuilder) requestRollback() *laneWithRecordBuilder {
	l.t.Helper()
	return l.applyInput(watcher.LaneInput{RollbackRequest: &watcher.PersonRequest{RequestedBy: "ben", Reason: "it is slow"}})
}

// recordsByRule returns the records as they are later, by rule.
func (l *laneWithRecordBuilder) recordsByRule(later time.Duration) map[string]record.RuleTrackRecord {
	byName := map[string]record.RuleTrackRecord{}
	for _, r := range l.BuildRecords(l.currentTime.Add(later)) {
		byName[r.RuleName] = r
	}
	return byName
}
