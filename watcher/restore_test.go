package watcher_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

var restoredAt = time.Date(2026, time.March, 2, 12, 0, 0, 0, time.UTC)

func applyLaneNote(l watcher.Lane, topic watcher.NoteTopic) watcher.Lane {
	return l.WithEntryApplied(watcher.Entry{Lane: l.ID, Seq: l.LastEntrySeq + 1, At: restoredAt, Kind: watcher.EntryNoted, NoteTopic: topic})
}

func TestMilderDoubtNeitherHidesARestoreNorEndsWithIt(t *testing.T) {
	d := rules.Deployment{Service: "shop", Environment: "production", Version: "1.1", PreviousVersion: "1.0", Step: rules.DeploymentFinished, OccurredAt: restoredAt}
	event := watcher.DeploymentEventWithPlan{Deployment: d, Plan: watchertest.NewPlan()}
	lane := watcher.Lane{ID: d.LaneID()}.PreviewWatch(watcher.LaneInput{Now: restoredAt, DeploymentEvent: &event}).Opened
	milder := lane.OpenWatch.RollbackTarget.DoubtReason

	for range 2 {
		lane = applyLaneNote(lane, watcher.NoteTopicLaneRestored)
	}
	if got := lane.OpenWatch.RollbackTarget.DoubtReason; strings.Count(got, "restored from a backup") != 1 {
		t.Errorf("after two restores, the doubt is %q", got)
	}
	lane = applyLaneNote(lane, watcher.NoteTopicDamageCleared)
	if got := lane.OpenWatch.RollbackTarget.DoubtReason; got == "" || got != milder {
		t.Errorf("once that is cleared, the doubt is %q, want %q", got, milder)
	}
}

func TestOnlyPeopleMergeAProposalFromBeforeARestore(t *testing.T) {
	lane := applyLaneNote(watcher.Lane{LastEntrySeq: 10, Ledger: watcher.Ledger{LiveVersion: "1.0"}}, watcher.NoteTopicLaneRestored)
	for seq, want := range map[uint64]string{5: "Bakewatch was restored from a backup", 20: ""} {
		p := watcher.Proposal{IntentSeq: seq}
		p.Intent.Subject.TargetVersion = "1.0"
		if _, request := lane.NextProposalStep(p, watcher.ActiveSafetyGuards{}); request.NeedsPeople != want {
			t.Errorf("intent %d needs people for %q, want %q", seq, request.NeedsPeople, want)
		}
	}
}
