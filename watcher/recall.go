package watcher

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// NoteTopicWatchRecalled puts an ended watch back into the ledger, so that an order can reopen it. The ledger lacks it
// if an older version of Bakewatch ended it, if it was discovered, or if a cancelled deployment came after it.
const NoteTopicWatchRecalled NoteTopic = "recalled"

// MustRecall reports whether the ledger lacks what it takes to reopen the watch.
func (l Lane) MustRecall(past PastWatch) bool {
	return l.Ledger.Ended == nil || l.Ledger.Ended.WatchSeq != past.WatchSeq
}

// RecallWatch rebuilds that from the watch's entries. If they have expired, it makes do with the ledger, and people
// must confirm the target.
func (l Lane) RecallWatch(past PastWatch, entries []Entry) *EndedWatch {
	if w := RebuildWatchBeforeEnd(past.ToView(l.ID), entries); w != nil {
		ended := w.asEnded()
		ended.Deployment = l.withKnownMark(ended.Deployment)
		return ended
	}
	d := rules.Deployment{
		EventID: past.EventID, Service: l.ID.Service, Environment: l.ID.Environment, FeatureFlag: l.ID.FeatureFlag, Step: rules.DeploymentFinished, OccurredAt: past.OpenedAt,
		Version: past.Version, PreviousVersion: l.Ledger.predecessor(), Strategy: past.Strategy, Slot: past.Slot, Commit: past.Commit,
	}
	if l.Ledger.RollbackFloorVersion == past.Version {
		d.IsReversible = new(false)
	}
	target := l.Ledger.withOldWatchesRecorded().chooseRollbackTarget(d, rules.Plan{}, ServedVersion{})
	target.DoubtReason = strings.TrimSpace(fmt.Sprintf("The journal no longer says how %s was deployed. %s", past.Version, target.DoubtReason))
	return &EndedWatch{
		WatchSeq: past.WatchSeq, Deployment: d, RollbackTarget: target, IsUnannounced: l.Ledger.IsUnannounced(past.Version),
		IsRollbackDeployment: l.Ledger.isSuspect(d.PreviousVersion), WasRolledBackBefore: l.Ledger.isSuspect(past.Version),
	}
}

func (l Lane) newWatchRecalledNote(in LaneInput) (Entry, bool) {
	if in.RecalledWatch == nil || l.OpenWatch != nil {
		return Entry{}, false
	}
	after := l
	after.Ledger.Ended = in.RecalledWatch
	past, err := after.FindWatchToReopen()
	if err != nil || past.WatchSeq != in.RecalledWatch.WatchSeq || !l.MustRecall(past) {
		return Entry{}, false
	}
	text := fmt.Sprintf("Read watch %d again, for a command to roll back %s.", past.WatchSeq, past.Version)
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicWatchRecalled, RecalledWatch: in.RecalledWatch, Text: text}, true
}

func applyRecalledWatch(l *Lane, e Entry) {
	if e.RecalledWatch != nil && l.OpenWatch == nil {
		l.Ledger.Ended = e.RecalledWatch
	}
}

// withAdoptedWatch returns the ledger by which to check an order. It is never stored, so that each watch stays in one lane.
func withAdoptedWatch(l Ledger) Ledger {
	if l.Ended != nil && l.Ended.Past != nil {
		l.PastWatches = append(slices.Clip(l.PastWatches), *l.Ended.Past)
	}
	return l
}
