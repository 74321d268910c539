package watcher_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func movingToB(d *rules.Deployment) { d.MovesTo = "b" }

func TestDeploymentDuringAMoveIsLeftToTheNextPartition(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan())
	l.deployAndPass("1").submitDeploymentEvent("2", rules.DeploymentStarted)
	if l.advanceClock(time.Second).submitDeploymentEvent("2", rules.DeploymentFinished, movingToB); l.OpenWatch == nil {
		t.Fatal("a step of the watched version ended its watch")
	}
	assertEntryLabelsOfSteps(t, "the old partition", l.advanceClock(time.Second).submitDeploymentEvent("3", rules.DeploymentFinished, movingToB), "superseded")
	if l.submitDeploymentEvent("3", rules.DeploymentFinished); l.OpenWatch == nil || l.OpenWatch.RollbackTarget.Version != "1" {
		t.Errorf("the next partition watches %+v", l.OpenWatch)
	}
}

func TestRunningRollbackLearnsOfADeploymentDuringAMove(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan()).deployBreachAndStartRollback()
	assertEntryLabelsOfSteps(t, "the event", l.advanceClock(time.Second).submitDeploymentEvent("3", rules.DeploymentFinished, movingToB), "newer-waits")
}
