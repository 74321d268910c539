package watcher_test

import (
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestLaneContinuesAtNextDeploymentAfterUnreadableEntry(t *testing.T) {
	for _, kind := range watcher.AllEntryKinds() {
		t.Run(string(kind), func(t *testing.T) {
			l := newLaneHarness(t, watchertest.NewPlan()).deployBreachAndStartRollback()
			lane := l.WithEntryApplied(watcher.Entry{Kind: kind, Seq: 99, UnreadableReason: "garbage"})
			isHarmless := slices.Contains([]watcher.EntryKind{"verdicts", "told", "spent", "prepared"}, kind)
			if _, acts := lane.UnfinishedRollbackGrant(); acts != isHarmless || lane.DamageReason == "" {
				t.Fatalf("rolls back: %t, damage: %q", acts, lane.DamageReason)
			}
			if isHarmless {
				return
			}
			opened, _ := lane.NextEntry(watcher.LaneInput{Now: l.now, DeploymentEvent: &watcher.DeploymentEventWithPlan{
				Deployment: rules.Deployment{EventID: "next", Version: "3", Step: rules.DeploymentFinished}, Plan: watchertest.NewPlan(),
			}})
			if lane = lane.WithEntryApplied(opened); lane.DamageReason != "" || lane.OpenWatch == nil || lane.OpenWatch.RollbackTarget.DoubtReason == "" {
				t.Errorf("got %+v, want a watch whose target people must confirm", lane)
			}
		})
	}
}

func TestClockThatWasSetBackLosesNoDeploymentAndNoRollbackFloor(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan()).deployBreachAndStartRollback()
	l.advanceClock(-2 * time.Hour).endRollback(actions.ResultDone)
	if got := l.submitDeploymentEvent("3", rules.DeploymentFinished, func(d *rules.Deployment) { d.IsReversible = new(false) }); got != "opened" {
		t.Fatalf("wrote %q", got)
	}
	l.advanceClock(time.Second).submitDeploymentEvent("4", rules.DeploymentFinished)
	if target := l.OpenWatch.RollbackTarget; target.BelowRollbackFloorReason == "" {
		t.Errorf("may roll back to %+v", target)
	}
}
