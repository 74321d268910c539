package watchertest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// checkPerformedRollbacks compares the performed rollbacks with the intended ones.
func (c *invariantChecker) checkPerformedRollbacks(performed []PerformedRollback) {
	intents := map[string]watcher.Entry{}
	for _, w := range c.watches {
		for _, e := range w.entriesByKind[watcher.EntryRollbackIntended] {
			if other, twice := intents[e.RollbackIntent.IdempotencyKey]; twice {
				c.addViolation(invariantOneRollbackPerKey, e, "has the same idempotency key as entry %d", other.Seq)
			}
			intents[e.RollbackIntent.IdempotencyKey] = e
		}
	}
	count := map[string]int{}
	for _, rollback := range performed {
		if count[rollback.IdempotencyKey]++; count[rollback.IdempotencyKey] == 2 {
			c.violations = append(c.violations, fmt.Errorf("%s: rollback %s was performed twice", invariantOneRollbackPerKey, rollback.IdempotencyKey))
		}
		intent, ok := intents[rollback.IdempotencyKey]
		switch {
		case !ok:
			c.violations = append(c.violations, fmt.Errorf("%s: rollback %s to %s was never intended", invariantIntentFirst, rollback.IdempotencyKey, rollback.TargetVersion))
		case rollback.TargetVersion != intent.RollbackIntent.Subject.TargetVersion:
			c.addViolation(invariantIntentFirst, intent, "intended a rollback to %s, but %s was rolled back to", intent.RollbackIntent.Subject.TargetVersion, rollback.TargetVersion)
		case !rollback.PerformedAt.IsZero() && rollback.PerformedAt.Before(intent.At):
			c.addViolation(invariantIntentFirst, intent, "was written at %s, after the rollback at %s", intent.At, rollback.PerformedAt)
		}
	}
}

func (c *invariantChecker) checkAcceptedEventsAreJournaled(ids []string) {
	for _, id := range ids {
		if !c.journaledEventIDs[id] {
			c.violations = append(c.violations, fmt.Errorf("%s: event %q isn't in the journal", invariantEventsAndOutcomesJournaled, id))
		}
	}
}

// checkLaneViewsMatchJournal checks that the Desk shows the fold of the journal, both of the whole journal and of
// the part that a restart reads.
func (c *invariantChecker) checkLaneViewsMatchJournal(views []watcher.LaneView) {
	if views == nil {
		return
	}
	shown := map[rules.LaneID]watcher.LaneView{}
	for _, view := range views {
		shown[view.Lane] = view
	}
	for id, l := range c.lanes {
		if id == watcher.BudgetJournalLaneID { // it has the daemon's own notes, and no view
			continue
		}
		view, ok := shown[id]
		if !ok {
			c.violations = append(c.violations, fmt.Errorf("%s: lane %s is not shown", invariantViewMatchesJournal, id))
			continue
		}
		for name, entries := range map[string][]watcher.Entry{"whole": l.entries, "recent": SelectEntriesReadOnRestart(l.entries)} {
			folded := comparableLaneText(watcher.RebuildLane(id, entries))
			if seen := comparableLaneViewText(view); folded != seen {
				c.violations = append(c.violations, fmt.Errorf("%s: lane %s is shown as\n%s\nbut its %s journal folds to\n%s", invariantViewMatchesJournal, id, seen, name, folded))
			}
		}
		if l.openWatch == nil && view.OpenWatch != nil {
			c.violations = append(c.violations, fmt.Errorf("%s: lane %s shows an ended watch as open", invariantViewMatchesJournal, id))
		}
	}
}

// SelectEntriesReadOnRestart returns the lane's entries since the last `opened` or `closed` one.
func SelectEntriesReadOnRestart(entries []watcher.Entry) []watcher.Entry {
	for i, e := range slices.Backward(entries) {
		if e.Kind == watcher.EntryWatchOpened || e.Kind == watcher.EntryWatchClosed {
			return entries[i:]
		}
	}
	return entries
}

// comparableLaneText returns what both a lane and its view contain.
func comparableLaneText(l watcher.Lane) string {
	text := comparableJSON(l.Ledger.History().Expected().Version, l.Ledger.QuarantinedVersions, l.Ledger.PastWatches)
	if w := l.OpenWatch; w != nil {
		text += comparableJSON(w.Seq, w.Deployment.EventID, w.Deployment.Version, w.RollbackTarget.Version, w.Phase(), w.Ruling.DecidingRuleName, w.OpenedAt, w.BakeEndsAt())
	}
	return text
}

func comparableLaneViewText(v watcher.LaneView) string {
	text := comparableJSON(v.LiveVersion, v.QuarantinedVersions, v.PastWatches)
	if w := v.OpenWatch; w != nil {
		text += comparableJSON(w.WatchSeq, w.EventID, w.Version, w.RollbackTarget, w.Phase, w.BreachedRuleName, w.OpenedAt, w.BakeEndsAt)
	}
	return text
}

// comparableJSON treats empty and missing lists as equal.
func comparableJSON(values ...any) string {
	var out bytes.Buffer
	for _, value := range values {
		text, err := json.Marshal(value)
		if err != nil {
			text = []byte(err.Error())
		}
		if string(text) == "null" {
			text = []byte("[]")
		}
		out.Write(append(text, ' '))
	}
	return out.String()
}
