package budget

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestPreviewCountsChargesWhileTheJournalWrites(t *testing.T) {
	now, id := time.Unix(1e9, 0), rules.LaneID{Service: "shop"}
	plan := &rules.Plan{UnattendedRollbackBudget: &rules.UnattendedRollbackBudget{MaxUnattendedRollbacks: 1, Period: rules.Duration(time.Hour)}}
	b := New(Config{Limit: func() rules.OverallBudget { return rules.OverallBudget{Limit: nil} }})
	b.Load([]watcher.Entry{{
		SchemaVersion: watcher.EntrySchemaVersion, Kind: watcher.EntryBudgetCharged, Lane: watcher.BudgetJournalLaneID, Seq: 2, At: now,
		BudgetCharge: &watcher.RollbackBudgetCharge{Lane: id, WatchSeq: 1},
	}})
	b.mu.Lock()
	defer b.mu.Unlock()
	if spent, later := b.PreviewSpentReason(id, plan, now), b.PreviewSpentReason(id, plan, now.Add(time.Hour)); spent == "" || later != "" {
		t.Errorf("now: %q, an hour later: %q", spent, later)
	}
}
