package watcher

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/phrase"
)

// The topics of notes about the store.
const (
	NoteTopicCarriedOver   NoteTopic = "carried-over"   // the lane's earlier entries have expired
	NoteTopicEntriesLost   NoteTopic = "entries-lost"   // the lane may have lost some
	NoteTopicDamageCleared NoteTopic = "damage-cleared" // a person has checked it since
	NoteTopicStoreDamaged  NoteTopic = "store-damaged"  // in the budget's lane
	NoteTopicLaneRestored  NoteTopic = "lane-restored"  // it lacks whatever came after the backup
	NoteTopicStoreRestored NoteTopic = "store-restored" // in the budget's lane
	// NoteTopicDefaultsChanged is in the budget's lane too, after the first start on an older store.
	NoteTopicDefaultsChanged NoteTopic = "defaults-changed"
)

// Summary returns a note that can stand in for all entries of the lane. An open watch ends in it.
func (l Lane) Summary(at time.Time) Entry {
	return l.summarize(at, "Its entries are missing from the journal.")
}

func (l Lane) summarize(at time.Time, whyWatchEnds string) Entry {
	candidates := l.withCandidates(Entry{Kind: EntryWatchClosed, At: at}).OtherCandidates
	if w := l.OpenWatch; w != nil {
		if w.WaitingDeploymentEntry != nil {
			l.Ledger = l.Ledger.withRollbackFloorIfIrreversible(*w.WaitingDeploymentEntry.Deployment)
		}
		l.DamageReason = whyWatchEnds
		l.abandonOpenWatch(Entry{At: at})
	}
	return Entry{
		Kind: EntryNoted, NoteTopic: NoteTopicCarriedOver, Ledger: &l.Ledger, OtherCandidates: candidates,
		Text: "Earlier entries have expired. This one keeps what they said about versions.",
	}
}

// EntriesAfterLoss returns what to append to a lane that may have lost entries up to lostSeq. They end its watch, and
// go on from the summary, in which people must confirm every rollback.
func (l Lane) EntriesAfterLoss(summary Entry, lostSeq uint64, reason string) []Entry {
	ledger := summary.Ledger.withUnclearLiveVersion()
	ledger.DamagedEntrySeq = lostSeq
	note := summary
	note.NoteTopic, note.Ledger, note.Text, note.MustBeUnderstood = NoteTopicEntriesLost, &ledger, reason, true
	w := l.OpenWatch
	if w == nil {
		return []Entry{note}
	}
	closed := note
	closed.Kind, closed.NoteTopic, closed.WatchSeq, closed.Outcome = EntryWatchClosed, "", w.Seq, OutcomeUndecided
	if i := slices.IndexFunc(ledger.PastWatches, func(p PastWatch) bool { return p.WatchSeq == w.Seq }); i >= 0 {
		closed.Outcome = ledger.PastWatches[i].Outcome
	}
	return []Entry{closed, note}
}

func (l Lane) newDamageClearedNote(in LaneInput) (Entry, bool) {
	if in.DamageClearance == nil || l.Ledger.DamagedEntrySeq == 0 {
		return Entry{}, false
	}
	text := in.DamageClearance.Person + " has checked it after the damage, so its plan applies in full again."
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicDamageCleared, Order: in.DamageClearance, Text: text}, true
}

func applyLossNoteToLane(l *Lane, e Entry) {
	if e.Ledger != nil {
		l.Ledger, l.Candidates = e.Ledger.withRowsDerived(), e.OtherCandidates
		l.replaceWatchAndClearTransientState(nil)
	}
	switch e.NoteTopic {
	case NoteTopicEntriesLost:
		l.DamageReason, l.WasDamageReported = cmp.Or(e.Text, "The journal has lost entries."), true
	case NoteTopicLaneRestored:
		applyRestoreNote(l, e)
	case NoteTopicDamageCleared:
		doubt := l.Ledger.doubtAfterDamage()
		l.Ledger.DamagedEntrySeq, l.DamageReason, l.WasDamageReported = 0, "", false
		l.Ledger.RestoredAt = time.Time{}
		newOpenWatchApplier(func(w *Watch, _ Entry) {
			w.RollbackTarget.DoubtReason = strings.TrimSpace(phrase.After(w.RollbackTarget.DoubtReason, doubt))
		})(l, e)
	default:
	}
}
