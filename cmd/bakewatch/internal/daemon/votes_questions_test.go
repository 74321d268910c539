package daemon

import (
	"fmt"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// testVotingPlanTOML needs three votes of oncall within two hours. Its rules aren't evaluated during
// the test.
const testVotingPlanTOML = `
service   = "cell"
owner     = "team-cell"
mode      = "enforce"
bake      = "24h"
interval  = "1h"
window    = "2h"
blind_for = "12h"
[[rule]]
name  = "first"
kind  = "query"
judge = "threshold"
expr  = 'first{version="$version"}'
max   = 0
[[rule]]
name  = "second"
kind  = "query"
judge = "threshold"
expr  = 'second{version="$version"}'
max   = 0
[[rollback]]
use        = "tool"
verify     = "12h"
reversible = true
[[authority]]
decide  = "ask"
needs   = { oncall = 3 }
within  = "2h"
silence = "keep"
snooze  = "12h"
[notify]
chat = ["log"]
`

// testQuestionStateDriver brings the question of a lane into a state, without a loop.
type testQuestionStateDriver struct {
	*testing.T
	watcher.Lane
	journal          watcher.Journal
	simulatedTime    time.Time
	firstQuestionSeq uint64
}

func (s *testQuestionStateDriver) applyInputAndAppendEntries(in watcher.LaneInput) {
	s.Helper()
	in.Now = s.simulatedTime
	for {
		e, ok := s.NextEntry(in)
		if !ok {
			return
		}
		e.ReplicaName = "stager"
		written, err := s.journal.AppendIfLaneUnchanged(s.Context(), e)
		if err != nil {
			s.Fatal(err)
		}
		s.Lane = s.WithEntryApplied(written)
	}
}

func (s *testQuestionStateDriver) openTestWatch(plan rules.Plan) {
	s.Helper()
	d := rules.Deployment{
		EventID: "event-" + s.ID.Service, Service: s.ID.Service, Environment: s.ID.Environment, Version: "2", PreviousVersion: "1",
		Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: s.simulatedTime, DeployedBy: testVoterNamesByRole[voterRoleDeployer], Authors: []string{testVoterNamesByRole[voterRoleChangeAuthor]},
	}
	s.applyInputAndAppendEntries(watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: &plan}})
}

// breachRuleAndRecordQuestionDelivery breaches the first rule and confirms the question's delivery.
func (s *testQuestionStateDriver) breachRuleAndRecordQuestionDelivery() {
	s.Helper()
	s.recordVerdictsOfBothRules(rules.VerdictBreached, rules.VerdictHealthy)
	if s.OpenWatch.Question == nil {
		s.Fatalf("no question: %+v", s.OpenWatch.Ruling)
	}
	s.firstQuestionSeq = s.OpenWatch.Question.QuestionSeq
	s.applyInputAndAppendEntries(watcher.LaneInput{NotificationDelivery: &watcher.NotificationDelivery{Channel: "log", Audience: actions.AudienceChat, NotifiedEntrySeq: s.firstQuestionSeq, Receipt: "1"}})
}

func (s *testQuestionStateDriver) recordVerdictsOfBothRules(first, second rules.Verdict) {
	s.Helper()
	s.applyInputAndAppendEntries(watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: s.OpenWatch.Seq, Evaluations: []rules.Evaluation{
		{RuleName: "first", Verdict: first, MaxPower: rules.PowerAuto, Reason: "first"},
		{RuleName: "second", Verdict: second, MaxPower: rules.PowerAuto, Reason: "second"},
	}}})
}

func (s *testQuestionStateDriver) castVotes(choice authority.VoteChoice, people ...string) {
	s.Helper()
	for _, person := range people {
		v := authority.Vote{QuestionSeq: s.firstQuestionSeq, Person: person, Choice: choice, At: s.simulatedTime, Proof: authority.NewClaimedLocalNameProof(person)}
		s.applyInputAndAppendEntries(watcher.LaneInput{Vote: &v})
	}
}

func (s *testQuestionStateDriver) prepareQuestionInState(what testQuestionState) {
	s.Helper()
	switch what {
	case questionStateNeverAsked, questionStateOpen, questionStateCountdown:
	case questionStateOneKeepMissing:
		s.castVotes(authority.ChoiceKeepVersion, testVoterNamesByRole[voterRoleWithoutAccount], "pia")
	case questionStateReplaced: // a dropped vote makes it page again. Otherwise the first page still stands for it
		s.castVotes(authority.ChoiceRollBack, "pia")
		s.recordVerdictsOfBothRules(rules.VerdictBreached, rules.VerdictBreached)
	case questionStateAnsweredWithRollBack:
		s.castVotes(authority.ChoiceRollBack, testVoterNamesByRole[voterRoleAskedToVote], testVoterNamesByRole[voterRoleWithoutAccount], "pia")
		s.applyInputAndAppendEntries(watcher.LaneInput{RollbackResult: &actions.RollbackResult{IdempotencyKey: s.OpenWatch.RollbackIntent.IdempotencyKey, Status: actions.ResultDone, LiveVersion: "1"}})
	case questionStateAnsweredWithKeep:
		s.castVotes(authority.ChoiceKeepVersion, testVoterNamesByRole[voterRoleAskedToVote], testVoterNamesByRole[voterRoleWithoutAccount], "pia")
	case questionStateWithdrawn:
		s.recordVerdictsOfBothRules(rules.VerdictHealthy, rules.VerdictHealthy)
	case questionStateExpired:
		s.simulatedTime = s.simulatedTime.Add(3 * time.Hour)
		s.applyInputAndAppendEntries(watcher.LaneInput{})
	case questionStateWatchClosed:
		s.recordVerdictsOfBothRules(rules.VerdictHealthy, rules.VerdictHealthy)
		s.applyInputAndAppendEntries(watcher.LaneInput{CancelRequest: &watcher.PersonRequest{RequestedBy: testVoterNamesByRole[voterRoleInOtherGroup], Reason: "over"}})
	case questionStateAlreadyVotedOn:
		s.castVotes(authority.ChoiceMoreVotingTime, testVoterNamesByRole[voterRoleAskedToVote])
		s.castVotes(authority.ChoiceRollBack, testVoterNamesByRole[voterRoleAskedToVote])
	}
	s.expectQuestionState(what)
}

func (s *testQuestionStateDriver) expectQuestionState(what testQuestionState) {
	s.Helper()
	w := s.OpenWatch
	fine := map[testQuestionState]func() bool{
		questionStateNeverAsked:           func() bool { return w.Question == nil },
		questionStateOpen:                 func() bool { return w.Question.QuestionSeq == s.firstQuestionSeq },
		questionStateReplaced:             func() bool { return w.Question != nil && w.Question.QuestionSeq != s.firstQuestionSeq },
		questionStateAnsweredWithRollBack: func() bool { return w.Phase() == watcher.PhaseVerifyingRollback },
		questionStateAnsweredWithKeep:     func() bool { return w.Question == nil && !w.KeptByVoteAt.IsZero() },
		questionStateWithdrawn:            func() bool { return w.Question == nil && w.Ruling.Power == rules.PowerNone },
		questionStateExpired:              func() bool { return w.Question == nil && w.WasQuestionUnanswered },
		questionStateOneKeepMissing:       func() bool { return len(w.Question.Votes) == 2 },
		questionStateCountdown:            func() bool { return w.Question.IsVetoCountdown },
		questionStateWatchClosed:          func() bool { return w == nil },
		questionStateAlreadyVotedOn:       func() bool { return w.Question.MoreTimeVote != nil && len(w.Question.Votes) == 1 },
	}
	if !fine[what]() {
		s.Fatalf("the question is not %s: %+v", what, w)
	}
}

// createQuestionsForVoteTestCases gives every case a lane with a question in its state.
func createQuestionsForVoteTestCases(t *testing.T, journal watcher.Journal, plan rules.Plan, cells []voteTestCase) {
	t.Helper()
	for i := range cells {
		plan.Service = fmt.Sprint("cell-", i)
		began := time.Now().Add(-5 * time.Minute)
		if cells[i].testQuestionState == questionStateExpired {
			began = began.Add(-3 * time.Hour)
		}
		s := &testQuestionStateDriver{T: t, journal: journal, simulatedTime: began.UTC(), Lane: watcher.Lane{ID: rules.LaneID{Environment: "test", Service: plan.Service}}}
		if cells[i].voteChoiceToSend == authority.OrderReportFalseAlarm || cells[i].testQuestionState == questionStateCountdown {
			cells[i].endedWatchSeq = s.passEarlierVersion(plan)
		}
		s.openTestWatch(planForQuestionState(plan, cells[i].testQuestionState))
		cells[i].watchSeq, cells[i].questionSeq = s.OpenWatch.Seq, 1
		if cells[i].testQuestionState != questionStateNeverAsked {
			s.breachRuleAndRecordQuestionDelivery()
			cells[i].questionSeq = s.firstQuestionSeq
		}
		s.prepareQuestionInState(cells[i].testQuestionState)
		cells[i].lastSeqBeforeVote = s.LastEntrySeq
	}
}
