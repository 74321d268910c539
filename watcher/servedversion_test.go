package watcher_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func (l *laneHarness) findServedVersion(name string) {
	l.submitInput(watcher.LaneInput{ServedVersions: []watcher.ServedVersion{{Name: name, IsNamedByExecutor: true}}})
}

func TestServedVersionIsATargetUnlessTheLaneKnowsBetter(t *testing.T) {
	endAfter := func(l *laneHarness, verdict rules.Verdict) {
		for range 4 {
			l.advanceClock(31 * time.Minute).submitVerdicts(verdict)
		}
	}
	for name, c := range map[string]struct {
		past func(*laneHarness)
		want string
	}{
		"no past":                     {func(*laneHarness) {}, "auto 2"},
		"it followed one that passed": {func(l *laneHarness) { l.deployAndPass("1") }, "auto 2"},
		"it is quarantined": {func(l *laneHarness) {
			l.deployAndPass("1").submitDeploymentEvent("2", rules.DeploymentFinished)
			l.submitVerdicts(rules.VerdictBreached)
			l.endRollback(actions.ResultDone)
		}, "auto 1"},
		"it is below a floor": {func(l *laneHarness) {
			l.submitDeploymentEvent("3", rules.DeploymentStarted, func(d *rules.Deployment) { d.IsReversible = new(false) })
			l.submitDeploymentEvent("3", rules.DeploymentCancelled)
		}, "notify 2"},
		"its watch was undecided": {func(l *laneHarness) {
			l.submitDeploymentEvent("2", rules.DeploymentFinished)
			endAfter(l, rules.VerdictNoData)
		}, "auto 2"},
		"it was breached, and followed a served one": {func(l *laneHarness) {
			l.submitDeploymentEvent("2", rules.DeploymentFinished)
			l.findServedVersion("1")
			endAfter(l.setDisarmedReason("moving"), rules.VerdictBreached)
		}, "auto 1"},
		"it never started": {func(l *laneHarness) {
			l.plan.Rules[0].Kind = rules.KindInstances
			l.submitDeploymentEvent("2", rules.DeploymentFinished)
			l.submitVerdicts(rules.VerdictBreached)
		}, "notify "},
		"another was live instead": {func(l *laneHarness) {
			l.submitDeploymentEvent("2", rules.DeploymentFinished, withPreviousVersion("1"))
			l.advanceClock(5 * time.Minute).submitInput(watcher.LaneInput{LiveVersion: &watcher.LiveVersionObservation{Version: "1", IsFresh: true, SameAnswerCount: 9, SameAnswerFor: time.Hour}})
		}, "ask 1"},
	} {
		l := newLaneHarness(t, watchertest.NewPlan(withAutoRollbackElseVoting))
		c.past(l)
		l.setDisarmedReason("").advanceClock(time.Minute).submitDeploymentEvent("9", rules.DeploymentFinished)
		l.findServedVersion("2")
		l.Lane = watcher.RebuildLane(l.ID, watchertest.SelectEntriesReadOnRestart(l.entries))
		l.submitVerdicts(rules.VerdictBreached)
		assertEntryLabelsOfSteps(t, name, l.OpenWatch.Ruling.Power.String()+" "+l.OpenWatch.Ruling.RollbackTarget.Version, c.want)
	}
}

func TestUpgradeGivesNoTargetToAWatchWithAnOldRuling(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan())
	l.submitDeploymentEvent("2", rules.DeploymentFinished)
	l.submitVerdicts(rules.VerdictBreached)
	l.OpenWatch.Ruling.PowerOnRequest = rules.PowerNone
	l.findServedVersion("1")
	assertEntryLabelsOfSteps(t, "still breached", l.submitVerdicts(rules.VerdictBreached), "")
}

func seenHealthy(d *rules.Deployment) { d.WasPreviousHealthy = true }

func TestRevisionThatTheClusterShowedHealthyIsATargetUnlessTheLaneKnowsBetter(t *testing.T) {
	for want, past := range map[string]func(*laneHarness){
		"auto 2": func(*laneHarness) {},
		"auto 1": func(l *laneHarness) {
			l.deployAndPass("1").submitDeploymentEvent("2", rules.DeploymentFinished)
			l.submitVerdicts(rules.VerdictBreached)
			l.endRollback(actions.ResultDone)
		},
		"notify 2": func(l *laneHarness) {
			l.submitDeploymentEvent("3", rules.DeploymentStarted, func(d *rules.Deployment) { d.IsReversible = new(false) })
			l.submitDeploymentEvent("3", rules.DeploymentCancelled)
		},
		"auto 0": func(l *laneHarness) {
			l.submitDeploymentEvent("2", rules.DeploymentStarted, withPreviousVersion("0"), seenHealthy)
		},
	} {
		l := newLaneHarness(t, watchertest.NewPlan(withAutoRollbackElseVoting))
		past(l)
		l.advanceClock(time.Minute).submitDeploymentEvent("9", rules.DeploymentFinished, withPreviousVersion("2"), seenHealthy)
		l.Lane = watcher.RebuildLane(l.ID, watchertest.SelectEntriesReadOnRestart(l.entries))
		l.submitVerdicts(rules.VerdictBreached)
		assertEntryLabelsOfSteps(t, "the ruling", l.OpenWatch.Ruling.Power.String()+" "+l.OpenWatch.Ruling.RollbackTarget.Version, want)
	}
}
