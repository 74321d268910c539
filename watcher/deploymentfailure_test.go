package watcher_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func withFailureStatus(d *rules.Deployment) { d.FailureStatus = "failed" }

func TestFailureCancelsNoWatch(t *testing.T) {
	for _, step := range []rules.DeploymentStep{"started", "stage", "finished"} {
		l := newLaneHarness(t, watchertest.NewPlan()).deployAndPass("1")
		l.submitDeploymentEvent("2", step, func(d *rules.Deployment) {
			if step == "stage" {
				d.StageName = "5%"
			}
		})
		assertEntryLabelsOfSteps(t,
			"another version fails", l.submitDeploymentEvent("3", rules.DeploymentCancelled, withFailureStatus), "",
			"it fails after "+string(step), l.submitDeploymentEvent("2", rules.DeploymentCancelled, withFailureStatus), "deploy-failed")
	}
}

func TestFailureKeepsTheWatchOfAHarmfulRollout(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan()).deployAndPass("1")
	l.submitDeploymentEvent("2", rules.DeploymentStarted)
	l.submitVerdicts(rules.VerdictBreached)
	assertEntryLabelsOfSteps(t, "it fails", l.submitDeploymentEvent("2", rules.DeploymentCancelled, withFailureStatus), "deploy-failed")
}

func TestStoppingAServiceDoesNotBringThePreviousVersionBack(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan()).deployAndPass("1")
	l.submitDeploymentEvent("2", rules.DeploymentFinished)
	l.submitDeploymentEvent("2", rules.DeploymentCancelled, func(d *rules.Deployment) { d.StoppedReason = "It was scaled to zero." })
	assertEntryLabelsOfSteps(t, "going back is news", l.submitDeploymentEvent("1", rules.DeploymentStarted, func(d *rules.Deployment) { d.EventID = "back" }), "opened")
}

func newFailedRollout(t *testing.T, changes ...func(*rules.Plan)) *laneHarness {
	l := newLaneHarness(t, watchertest.NewPlan(changes...)).deployAndPass("1")
	l.submitDeploymentEvent("2", rules.DeploymentStarted)
	l.advanceClock(time.Minute).submitDeploymentEvent("2", rules.DeploymentCancelled, withFailureStatus)
	return l
}

func TestFailedRolloutEndsWithoutAPassAndIsNoTarget(t *testing.T) {
	l := newFailedRollout(t, func(p *rules.Plan) { p.Rollbacks[0].TargetChoice = rules.TargetPreviousVersion })
	assertEntryLabelsOfSteps(t,
		"time is left", l.advanceClock(29*time.Minute).submitVerdicts(rules.VerdictHealthy), "",
		"it fails again", l.submitDeploymentEvent("2", rules.DeploymentCancelled, withFailureStatus, withEventID("again")), "deploy-failed",
		"time is over", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy), "cancelled",
		"the next", l.submitDeploymentEvent("3", rules.DeploymentFinished, withPreviousVersion("2")), "opened",
		"its target", l.OpenWatch.RollbackTarget.Version, "")
}

func TestFailedRolloutIsRolledBackOnlyForABreach(t *testing.T) {
	l, unarmed := newFailedRollout(t), newFailedRollout(t).setDisarmedReason("moving")
	assertEntryLabelsOfSteps(t,
		"no data", l.submitVerdicts(rules.VerdictNoData), "",
		"breached in the last round", l.advanceClock(30*time.Minute).submitVerdicts(rules.VerdictBreached), "decided intended",
		"without the power", unarmed.advanceClock(30*time.Minute).submitVerdicts(rules.VerdictBreached), "ruled left")
}

func TestFailedRolloutPassesIfItFinishesAfterAll(t *testing.T) {
	l := newFailedRollout(t)
	assertEntryLabelsOfSteps(t,
		"finished", l.advanceClock(20*time.Minute).submitDeploymentEvent("2", rules.DeploymentFinished), "step",
		"its bake is whole", l.advanceClock(29*time.Minute).submitVerdicts(rules.VerdictHealthy), "",
		"the end", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy), "passed")
}

func TestStageOfAFailedRolloutIsNotPromoted(t *testing.T) {
	l := newFailedRollout(t)
	advise := func() string { return string(l.OpenWatch.ToView(l.ID).PromotionAdviceFor("", "").Verdict) }
	l.submitDeploymentEvent("2", rules.DeploymentStageReached, func(d *rules.Deployment) { d.StageName = "5%" })
	l.advanceClock(30 * time.Minute).submitVerdicts(rules.VerdictHealthy)
	assertEntryLabelsOfSteps(t,
		"it went on", advise(), "promote",
		"it fails", l.submitDeploymentEvent("2", rules.DeploymentCancelled, withFailureStatus, withEventID("again")), "deploy-failed",
		"after that", advise(), "hold")
}

func TestNextEventEndsAFailedRollout(t *testing.T) {
	back, retry, next, breached := newFailedRollout(t), newFailedRollout(t), newFailedRollout(t), newFailedRollout(t, watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout))
	breached.submitVerdicts(rules.VerdictBreached)
	assertEntryLabelsOfSteps(t,
		"the tool goes back", back.submitDeploymentEvent("1", rules.DeploymentRolledBackToVersion), "cancelled",
		"a repeat", retry.submitDeploymentEvent("2", rules.DeploymentStarted), "",
		"a retry", retry.submitDeploymentEvent("2", rules.DeploymentStarted, withEventID("again")), "cancelled opened",
		"a retry during a question", breached.submitDeploymentEvent("2", rules.DeploymentStarted, withEventID("again")), "",
		"a fix", next.submitDeploymentEvent("3", rules.DeploymentStarted), "opened",
		"what it replaces", next.OpenWatch.Deployment.PreviousVersion, "1")
}

func TestInstancesThatStillServeOutweighTheExecutor(t *testing.T) {
	l := newFailedRollout(t)
	breachAfter := func(d time.Duration) string {
		return l.submitInput(watcher.LaneInput{
			LiveVersion:     &watcher.LiveVersionObservation{Version: "1", IsFresh: true, SameAnswerCount: 9, SameAnswerFor: d},
			CurrentVersions: []rules.SeenVersion{{Label: "2", Instances: 1, TrafficShare: 0.3}},
			EvaluationRound: &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: []rules.Evaluation{{RuleName: "errors", Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto}}},
		})
	}
	assertEntryLabelsOfSteps(t, "the metrics may lag", breachAfter(time.Minute), "", "they don't", breachAfter(2*time.Minute), "decided intended")
}
