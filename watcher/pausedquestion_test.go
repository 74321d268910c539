package watcher_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func (l *laneHarness) setDisarmedReason(reason string) *laneHarness {
	l.safetyGuards.DisarmedReason = reason
	return l
}

func (l *laneHarness) requestRollback() string {
	return l.submitInput(watcher.LaneInput{RollbackRequest: &watcher.PersonRequest{RequestedBy: "zoe"}})
}

func newLaneWithSecondVersion(t *testing.T) *laneHarness {
	l := newLaneHarness(t, watchertest.NewPlan(withAutoRollbackElseVoting))
	l.plan.Authorities[0].RuleNames = []string{"errors"} // so a request without a breach is a question
	l.deployAndPass("1").submitDeploymentEvent("2", rules.DeploymentFinished)
	return l
}

func TestRequestedRollbackIsAskedAgainAfterDisarming(t *testing.T) {
	l := newLaneWithSecondVersion(t)
	l.requestRollback()
	l.castVote("eve", authority.ChoiceKeepVersion) // its snooze must not hide the second request
	assertEntryLabelsOfSteps(t,
		"requested", l.requestRollback(), "ruled",
		"disarmed", l.setDisarmedReason("fine").submitVerdicts(rules.VerdictHealthy), "ruled",
		"the deployer", l.cancelWatchAs("ana"), "",
		"armed", l.setDisarmedReason("").submitVerdicts(rules.VerdictHealthy), "ruled")
	if l.OpenWatch == nil || l.OpenWatch.Question == nil {
		t.Error("no question is open")
	}
}

func TestBakeEndWaitsForPausedQuestionAsLongAsForVotes(t *testing.T) {
	for _, verdict := range []rules.Verdict{rules.VerdictHealthy, rules.VerdictBreached} {
		l := newLaneWithSecondVersion(t)
		l.advanceClock(29 * time.Minute).requestRollback()
		l.confirmQuestionDelivery()
		assertEntryLabelsOfSteps(t,
			"disarmed after the bake", l.advanceClock(2*time.Minute).setDisarmedReason("fine").submitVerdicts(verdict), "ruled",
			"time is left", l.advanceClock(9*time.Minute).submitVerdicts(verdict), "",
			"time is over", l.advanceClock(time.Minute).submitVerdicts(verdict), "left")
	}
}

func TestStrongerEvidenceWhileDisarmedDoesNotLetTheDeployerCancel(t *testing.T) {
	l := newLaneWithSecondVersion(t)
	assertEntryLabelsOfSteps(t,
		"weak evidence", l.submitWeakBreach(time.Time{}), "ruled",
		"strong evidence", l.setDisarmedReason("fine").submitVerdicts(rules.VerdictBreached), "ruled",
		"the deployer", l.cancelWatchAs("ana"), "",
		"a voter", l.cancelWatchAs("ben"), "cancelled")
}

func TestStageDoesNotPassDuringPausedQuestion(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withAutoRollbackElseVoting)).deployAndPass("1")
	l.plan.Authorities[0].RuleNames = []string{"errors"}
	l.submitDeploymentEvent("2", "stage", func(d *rules.Deployment) { d.Strategy, d.StageName = rules.StrategyCanary, "5%" })
	l.advanceClock(31 * time.Minute).requestRollback()
	l.setDisarmedReason("fine").submitVerdicts(rules.VerdictHealthy)
	if !l.OpenWatch.Stage.PassedAt.IsZero() {
		t.Error("the stage passed at once")
	}
	l.advanceClock(10 * time.Minute).submitVerdicts(rules.VerdictHealthy)
	if l.OpenWatch.Stage.PassedAt.IsZero() {
		t.Error("the stage still waits after the time to vote")
	}
}
