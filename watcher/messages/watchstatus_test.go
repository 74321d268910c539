package messages

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestNoOutcomeTellsPeopleToDeployAFlag(t *testing.T) {
	var s WatchStatus
	s.Lane.FeatureFlag, s.RollbackTarget = "one-click", "off"
	for s.Outcome = range outcomeTexts {
		if _, next := s.DescribeOutcome(); strings.Contains(next, "deploy") {
			t.Errorf("%s: %s", s.Outcome, next)
		}
	}
}

func newStatus() WatchStatus {
	return WatchStatus{
		WatchView: watcher.WatchView{Version: "2.4.0", RollbackTarget: "2.3.9"}, Now: noon,
		FormatDeadline: func(at time.Time) string { return at.Format("15:04") },
	}
}

func newAskingStatus() WatchStatus {
	s := newStatus()
	s.BreachedRuleName, s.Evaluations = "errors", []rules.Evaluation{{RuleName: "errors", Verdict: rules.VerdictBreached}}
	s.Ruling = &authority.Ruling{DecidingRuleName: "errors", Power: rules.PowerAsk}
	s.Question = &watcher.QuestionView{VoteTimeoutAction: rules.RollBackOnVoteTimeout, CurrentLevelDeadline: noon}
	return s
}

func TestFindingIsTheMostPressingReason(t *testing.T) {
	s := newStatus()
	s.Evaluations = []rules.Evaluation{{Verdict: rules.VerdictNoData, Sign: rules.SignNotJudged, Reason: "not judged"}}
	expect(t, s.Finding(), "")
	s.Evaluations = []rules.Evaluation{{RuleName: "errors", Verdict: rules.VerdictInconclusive, Reason: "It is behind."}}
	expect(t, s.Finding(), `Rule "errors" has no verdict now. It is behind.`)
	for _, e := range []rules.Evaluation{
		{Verdict: rules.VerdictLowTraffic, Reason: "few requests"},
		{Verdict: rules.VerdictNoData, Reason: "no series"},
		{Verdict: rules.VerdictBlind, Reason: "no answer"},
		{Verdict: rules.VerdictInconclusive, SequentialTest: &rules.SequentialTest{EValue: 10}, Reason: "some evidence"},
	} {
		s.Evaluations = append(s.Evaluations, e)
		expect(t, s.Finding(), e.Reason)
	}
	s.NoTrafficText, s.Ruling = "no traffic", &authority.Ruling{Reasons: []string{"a breach"}}
	expect(t, s.Finding(), "a breach")
	s.Ruling.IsForMissingData = true
	expect(t, s.Finding(), "no traffic")
}

func TestNextStepPromisesAPassOnlyWithoutAFinding(t *testing.T) {
	s := newStatus()
	s.Plan = watchertest.NewPlan()
	expect(t, s.DescribeNextStep(), "The rollout isn't finished. After it, 2.4.0 is watched for 30m.")
	s.BakeEndsAt = noon
	expect(t, s.DescribeNextStep(), "If that stays so, it passes at 12:00.")
	s.Plan.Rules = append(s.Plan.Rules, rules.RuleSpec{Name: "5xx", Kind: "error-rate", EnforcementMode: rules.ModeEnforce})
	unproven := rules.Evaluation{RuleName: "5xx", Verdict: rules.VerdictInconclusive, MeasuredValue: new(0.2), Limit: new(0.02), SequentialTest: &rules.SequentialTest{EValue: 1}}
	s.Evaluations = []rules.Evaluation{unproven}
	expectPart(t, s.DescribeNextStep(), "That is above the limit.")
	s.Evaluations = []rules.Evaluation{{Verdict: rules.VerdictBlind, Reason: "no answer"}}
	expect(t, s.DescribeNextStep(), "It is watched until 12:00.")
	s.Now = noon.Add(time.Minute)
	expect(t, s.DescribeNextStep(), "The bake is over. 2.4.0 is watched until the result is clear.")
	s.Stage = &watcher.RolloutStageView{Name: "5%", BakeEndsAt: noon}
	expect(t, s.DescribeNextStep(), "Stage 5% is on hold, because it hasn't passed in time.")
	s.Stage.PromotableSince = noon
	expect(t, s.DescribeNextStep(), "Stage 5% passed. Promote it.")
	s.RolloutFailureText = "It timed out."
	expectPart(t, s.DescribeNextStep(), "It can't pass unless the rollout finishes.")
}

func TestSilencePromisesARollbackOnlyIfItWouldHappen(t *testing.T) {
	s := newAskingStatus()
	expect(t, s.DescribeEffectOfSilence(), "Bakewatch will roll back to 2.3.9")
	s.Ruling.SilenceNeedsEvidence = true
	expectPart(t, s.DescribeEffectOfSilence(), "if the evidence is strong enough")
	s.Evaluations[0].Verdict, s.Ruling.FallbackExecutorName = rules.VerdictBlind, "stop-writes"
	expect(t, s.DescribeEffectOfSilence(), "Bakewatch will run stop-writes only if it sees the breach again")
	s.DisarmedReason = "freeze"
	expect(t, s.DescribeEffectOfSilence(), "2.4.0 stays live")
	s.DisarmedReason, s.Question.VoteTimeoutAction = "", rules.KeepOnVoteTimeout
	expect(t, s.DescribeEffectOfSilence(), "2.4.0 stays live")
	s.Ruling.MatchedAuthority.Escalations = []rules.EscalationStep{{AddedGroup: "managers"}}
	expect(t, s.DescribeEffectOfSilence(), "Bakewatch will also ask managers")
}

func TestForecastHoldsOnlyWhileTheBreachIsSeen(t *testing.T) {
	s := newAskingStatus()
	s.Ruling.ExpectedAutoRollback.IsPossible, s.AutoRollbackExpectedAt = true, noon
	expect(t, s.DoesAutoRollbackComeFirst(), true)
	s.AutoRollbackExpectedAt = noon.Add(time.Minute)
	expect(t, s.DoesAutoRollbackComeFirst(), false)
	s.Question.VoteTimeoutAction = rules.KeepOnVoteTimeout
	expect(t, s.DoesAutoRollbackComeFirst(), true)
	s.Evaluations[0].Verdict = rules.VerdictBlind
	expect(t, s.DoesAutoRollbackComeFirst(), false)
	expect(t, s.DescribeAutoRollbackForecast(), forecastWhileUnseen)
}

func TestStatusSaysWhyABreachedVersionStaysLive(t *testing.T) {
	s := newAskingStatus()
	why := func() string { return strings.Join(s.ExplainWhyVersionStaysLive(), " ") }
	expectPart(t, why(), "ended without enough votes")
	s.Ruling.Power = rules.PowerNotify
	expect(t, why(), "Not rolling back now: The plan says to only notify you.")
	s.Ruling.MatchedAuthority.Power = rules.PowerAuto
	s.Ruling.PowerLimits = []authority.PowerLimit{{MaxPower: rules.PowerAsk, Reason: "A doubt."}, {MaxPower: rules.PowerNotify, Reason: "A freeze."}}
	expect(t, why(), "Not rolling back now: A freeze.")
	s.Outcome = watcher.OutcomeBreachedButLeftLive
	expect(t, why(), "It wasn't rolled back: A freeze.")
	s.VotesWhenVersionKept = []authority.Vote{{Person: "ben", Choice: authority.ChoiceKeepVersion}}
	expectPart(t, why(), "ben")
	s.Ruling = nil
	expect(t, why(), "")
}

func TestOutcomeNamesTheTargetOrTheFallback(t *testing.T) {
	s := newStatus()
	s.Outcome = watcher.OutcomeRollbackFailed
	expectPart(t, fmt.Sprint(s.DescribeOutcome()), "couldn't be rolled back to 2.3.9.", "deploy 2.3.9 yourself")
	s.FallbackExecutorName = "stop-writes"
	expectPart(t, fmt.Sprint(s.DescribeOutcome()), "The fallback stop-writes failed.", "deploy another version")
	s.Outcome = "new"
	expectPart(t, fmt.Sprint(s.DescribeOutcome()), `ended as "new"`)
}

func TestTheBudgetOfAnOpenQuestionIsThatOfItsStart(t *testing.T) {
	s := newAskingStatus()
	s.Ruling.MatchedAuthority.Power = rules.PowerAuto
	s.Ruling.PowerLimits = []authority.PowerLimit{{Name: authority.BudgetPowerLimitName, MaxPower: rules.PowerAsk, Reason: "The budget is used up."}}
	expect(t, strings.Join(s.ExplainPowerLimits(), "|"), "Asking first: The budget is used up. This rollback needs approval even if the budget resets.")
}
