package audit_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
)

var startTime = time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)

// journalBuilder builds a journal of rollbacks, each in its own lane.
type journalBuilder struct {
	entries []watcher.Entry
	now     time.Time
}

func (l *journalBuilder) appendEntry(e watcher.Entry) uint64 {
	e.Seq, e.At = uint64(len(l.entries)+1), l.now
	l.entries = append(l.entries, e)
	return e.Seq
}

// addDecidedWatch adds a watch with a decided rollback in a new lane.
func (l *journalBuilder) addDecidedWatch(by string, budget *rules.OverallBudget, charged bool) *journalBuilder {
	lane := rules.LaneID{Environment: "production", Service: fmt.Sprint("service-", len(l.entries))}
	seq := l.appendEntry(watcher.Entry{
		Kind: watcher.EntryWatchOpened, Lane: lane, Deployment: &rules.Deployment{Version: "2"},
		Plan: &rules.Plan{Authorities: []rules.AuthorityClause{{Power: rules.PowerAuto}}},
	})
	if charged {
		l.appendEntry(watcher.Entry{Kind: watcher.EntryBudgetCharged, Lane: watcher.BudgetJournalLaneID, BudgetCharge: &watcher.RollbackBudgetCharge{Lane: lane, WatchSeq: seq, DecisionMethod: by, OverallBudgetLimit: budget}})
	}
	l.appendEntry(watcher.Entry{
		Kind: watcher.EntryRollbackDecided, Lane: lane, WatchSeq: seq, Ruling: &authority.Ruling{Power: rules.PowerAuto},
		RollbackDecision: &watcher.RollbackDecision{DecisionMethod: by, OverallBudgetLimit: budget},
	})
	l.now = l.now.Add(time.Minute)
	return l
}

func TestBudgetOfAllLanesIsAudited(t *testing.T) {
	atMost := func(n int, per time.Duration) *rules.OverallBudget {
		return &rules.OverallBudget{Limit: &rules.UnattendedRollbackBudget{MaxUnattendedRollbacks: n, Period: rules.Duration(per)}}
	}
	for name, test := range map[string]struct {
		play      func(*journalBuilder)
		want      string // the only finding, or empty if there is none
		uncounted int
	}{
		"budget used up": {func(l *journalBuilder) {
			l.addDecidedWatch(watcher.DecidedAutomatically, atMost(2, time.Hour), true).addDecidedWatch(watcher.DecidedAutomatically, atMost(2, time.Hour), true)
		}, "", 0},
		"one too many": {func(l *journalBuilder) {
			l.addDecidedWatch(watcher.DecidedAutomatically, atMost(2, time.Hour), true).addDecidedWatch(watcher.DecidedAutomatically, atMost(2, time.Hour), true).addDecidedWatch(watcher.DecidedAutomatically, atMost(2, time.Hour), true)
		}, "It exceeds the rollback budget of all services (2 in 1h). Already used: 2.", 0},
		"one more after the first has left the period": {func(l *journalBuilder) {
			l.addDecidedWatch(watcher.DecidedAutomatically, atMost(2, 2*time.Minute), true).addDecidedWatch(watcher.DecidedAutomatically, atMost(2, 2*time.Minute), true).addDecidedWatch(watcher.DecidedAutomatically, atMost(2, 2*time.Minute), true)
		}, "", 0},
		"one more after the budget was raised": {func(l *journalBuilder) {
			l.addDecidedWatch(watcher.DecidedAutomatically, atMost(1, time.Hour), true).addDecidedWatch(watcher.DecidedAutomatically, atMost(2, time.Hour), true)
		}, "", 0},
		"another rollback is charged before the decision is written": {func(l *journalBuilder) {
			l.addDecidedWatch(watcher.DecidedAutomatically, atMost(1, time.Hour), true)
			decided := l.entries[2]
			l.entries[2] = watcher.Entry{Seq: 3, At: l.entries[1].At, Kind: watcher.EntryBudgetCharged, Lane: watcher.BudgetJournalLaneID, BudgetCharge: &watcher.RollbackBudgetCharge{WatchSeq: 99, DecisionMethod: watcher.DecidedByVotes}}
			l.entries = append(l.entries, decided)
		}, "", 0},
		"not charged": {func(l *journalBuilder) {
			l.addDecidedWatch(watcher.DecidedAutomatically, atMost(2, time.Hour), false)
		}, "It wasn't charged to the rollback budget.", 0},
		"no budget, not charged": {func(l *journalBuilder) {
			l.addDecidedWatch(watcher.DecidedAutomatically, &rules.OverallBudget{}, false)
		}, "", 0},
		"by an older version, which doesn't journal the budget": {func(l *journalBuilder) {
			l.addDecidedWatch(watcher.DecidedAutomatically, nil, true).addDecidedWatch(watcher.DecidedAutomatically, nil, false)
		}, "", 2},
		"charges of an older version count": {func(l *journalBuilder) {
			l.addDecidedWatch(watcher.DecidedAutomatically, nil, true).addDecidedWatch(watcher.DecidedAutomatically, atMost(1, time.Hour), true)
		}, "It exceeds the rollback budget of all services (1 in 1h). Already used: 1.", 1},
	} {
		t.Run(name, func(t *testing.T) {
			l := &journalBuilder{now: startTime}
			test.play(l)
			got := audit.CheckEntries(l.entries)
			if got.UnknownBudgetDecisionCount != test.uncounted {
				t.Errorf("%d decisions with an unknown budget, want %d", got.UnknownBudgetDecisionCount, test.uncounted)
			}
			if test.want == "" && len(got.Findings) == 0 {
				return
			}
			if test.want == "" || len(got.Findings) != 1 || !strings.HasSuffix(got.Findings[0].String(), test.want) {
				t.Errorf("found %v, want %q", got.Findings, test.want)
			}
		})
	}
}

func TestVotedRollbackMayExceedBudgetOfAllLanes(t *testing.T) {
	l := &journalBuilder{now: startTime}
	budget := &rules.OverallBudget{Limit: &rules.UnattendedRollbackBudget{MaxUnattendedRollbacks: 1, Period: rules.Duration(time.Hour)}}
	l.addDecidedWatch(watcher.DecidedAutomatically, budget, true).addDecidedWatch(watcher.DecidedByVotes, budget, true)
	for _, f := range audit.CheckEntries(l.entries).Findings {
		if strings.Contains(f.Description, "exceeds") {
			t.Error(f)
		}
	}
}
