package lanes_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

func TestBadVersionIsNotUsualWhileItStaysLive(t *testing.T) {
	closed := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		outcome        watcher.WatchOutcome
		liveFor, after time.Duration
		want           picture.Mark
	}{
		"in its watch":        {watcher.OutcomeBreachedButLeftLive, time.Hour, -time.Minute, picture.Bad},
		"left live":           {watcher.OutcomeBreachedButLeftLive, 2 * time.Hour, time.Hour, picture.Lingering},
		"its rollback failed": {watcher.OutcomeRollbackFailed, 2 * time.Hour, time.Hour, picture.Lingering},
		"replaced":            {watcher.OutcomeBreachedButLeftLive, time.Hour, 2 * time.Hour, picture.Usual},
		"live for days":       {watcher.OutcomeBreachedButLeftLive, picture.Week, picture.Day, picture.Usual},
		"rolled back":         {watcher.OutcomeRolledBack, 2 * time.Hour, time.Hour, picture.Usual},
		"kept by people":      {watcher.OutcomeKeptByVotes, 2 * time.Hour, time.Hour, picture.Usual},
	} {
		h := lanes.State{Lane: &watcher.Lane{OpenWatch: &watcher.Watch{OpenedAt: closed.Add(c.liveFor)}}}
		h.Ledger.PastWatches = []watcher.PastWatch{{Version: "2", OpenedAt: closed.Add(-time.Hour), ClosedAt: closed, Outcome: c.outcome, BreachedRuleName: "errors"}}
		if got := h.Periods().Mark(closed.Add(c.after), time.Minute); got != c.want {
			t.Errorf("%s: mark %d, want %d", name, got, c.want)
		}
	}
}
