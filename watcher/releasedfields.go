package watcher

import (
	"cmp"
	"slices"

	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// The ledger's older fields about versions are for programs that read them, and for older builds. Only this file touches them:
// it writes them from the history, and gives a history to a ledger that has none.

// History returns what served, and how it did.
func (l Ledger) History() history.Rows {
	if len(l.Rows) > 0 {
		return l.Rows
	}
	return l.deriveRows()
}

// withRowsDerived saves doing that at each reading.
func (l Ledger) withRowsDerived() Ledger {
	l.Rows = l.History()
	return l
}

func (l Ledger) withHistory(rows history.Rows) Ledger {
	l.Rows = rows
	l.LiveVersion, l.IsLiveVersionUnwatched = rows.Expected().Version, rows.Expected().IsUnwatched
	l.ReplacedVersion, l.LiveMismatch = findReplacedVersion(rows), toMismatch(rows.Disputed())
	l.HealthyVersions = rows.List(history.Healthy)
	l.ManuallyRevertedVersions = rows.List(history.Left)
	l.UnannouncedVersions = rows.List(history.Unannounced)
	l.ServedVersion = rows.Last(func(r history.Row) bool { return slices.Contains(r.Marks, history.ServedWell) }).Version
	l.PastWatches = slices.Clone(l.PastWatches)
	for i, p := range l.PastWatches {
		if row := rows.OfWatch(p.WatchSeq, p.Version); row.Watch != 0 {
			l.PastWatches[i].Record = row.Record
		}
	}
	return l
}

// findReplacedVersion passes over what was only seen, until that is known to be healthy.
func findReplacedVersion(rows history.Rows) string {
	isOnlySeen := func(r history.Row) bool { return r.Role == history.Seen && !rows.Has(history.ServedWell, r.Version) }
	return slices.DeleteFunc(slices.Clone(rows), isOnlySeen).Predecessor().Version
}

func (l Ledger) deriveRows() (rows history.Rows) {
	remember := func(m history.Mark, versions ...string) {
		for _, version := range withoutVersion(versions, "") {
			rows = append(rows, history.Row{Version: version, Role: history.Remembered, Marks: []history.Mark{m}})
		}
	}
	remember(history.Unannounced, l.UnannouncedVersions...)
	remember(history.Left, l.ManuallyRevertedVersions...)
	remember(history.ServedWell, l.ServedVersion)
	remember(history.Healthy, l.HealthyVersions...)
	for _, p := range l.PastWatches {
		if p.WatchSeq >= l.TrustedFromSeq {
			rows = l.withRowsOfWatch(rows, p)
		}
	}
	rows = l.withRowOfLiveVersion(rows)
	if l.IsLiveVersionUnwatched {
		rows = rows.WithUnwatched()
	}
	if l.LiveMismatch == (LiveVersionMismatch{}) {
		return rows
	}
	return rows.With(newDisputingRow(rows, l.LiveMismatch, history.Executor, rows.Expected().From))
}

func (l Ledger) withRowsOfWatch(rows history.Rows, p PastWatch) history.Rows {
	record := cmp.Or(p.Record, &target.Record{})
	own := history.Row{Version: p.Version, From: cmp.Or(record.DeployedAt, p.OpenedAt), KnownBy: history.Event, Watch: p.WatchSeq, Record: p.Record}
	if p.Outcome == OutcomeCancelled && (p.Record == nil || record.IsPartial) {
		own.Role = history.Beside
		return rows.With(own)
	}
	if record.Replaced != "" && record.Replaced == l.ServedVersion && !l.hasWatchedVersion(record.Replaced) {
		rows = append(rows, history.Row{Version: record.Replaced, KnownBy: history.Label, Role: history.Seen})
	}
	rows = rows.With(own)
	if p.Outcome == OutcomeRolledBack {
		rows = rows.With(history.Row{Version: p.AttemptedRollbackTarget, From: p.RolledBackAt, KnownBy: history.Rollback})
	}
	return rows
}

// withRowOfLiveVersion adds what no past watch tells: a deployment without a plan, one that is being watched, or a cancellation.
func (l Ledger) withRowOfLiveVersion(rows history.Rows) history.Rows {
	last := rows.Expected()
	live := history.Row{Version: l.LiveVersion, From: l.LiveSince, KnownBy: history.Event}
	if last.Version == l.LiveVersion {
		if findReplacedVersion(rows) == l.ReplacedVersion {
			return rows
		}
		live.From = last.From
	}
	switch l.ReplacedVersion {
	case last.Version:
	case "":
		live.KnownBy = history.Return
	default:
		earlier := rows.Last(func(r history.Row) bool { return r.Version == l.ReplacedVersion })
		rows = append(rows, history.Row{Version: l.ReplacedVersion, From: earlier.From, KnownBy: history.NextOne})
	}
	return rows.With(live)
}
