package watcher

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
)

// This file tells the lane's history what events, rollbacks and witnesses say.

// expectedVersion was announced, watched or restored last.
func (l Ledger) expectedVersion() string { return l.History().Expected().Version }

// predecessor served before that one. It is empty if it is unknown, and after a rollback.
func (l Ledger) predecessor() string { return l.History().Predecessor().Version }

// LastKnownLiveVersion returns the announced version, unless people were told that another one is live.
func (l Ledger) LastKnownLiveVersion() string {
	return cmp.Or(l.History().Disputed().Version, l.expectedVersion())
}

// Mismatch is zero unless the executor or a label names another version than the expected one.
func (l Ledger) Mismatch() LiveVersionMismatch { return toMismatch(l.History().Disputed()) }

// NewLedgerAfterPass is for simulations, in which a version is live and has passed without a watch.
func NewLedgerAfterPass(version string) Ledger {
	if version == "" {
		return Ledger{}
	}
	rows := history.Rows{{Version: version, Role: history.Remembered, Marks: []history.Mark{history.Healthy}}}
	return Ledger{Rows: rows.With(history.Row{Version: version, KnownBy: history.Event})}
}

// withHistory also gives the past watches their records.
func (l Ledger) withHistory(rows history.Rows) Ledger {
	l.Rows = rows
	l.formerVersions = formerVersions{}
	l.PastWatches = slices.Clone(l.PastWatches)
	for i, p := range l.PastWatches {
		if row := rows.OfWatch(p.WatchSeq, p.Version); row.Watch != 0 {
			l.PastWatches[i].Record = row.Record
		}
	}
	return l
}

func (l Ledger) isHealthy(version string) bool { return l.History().IsHealthy(version) }

func (l Ledger) withMark(m history.Mark, version string) Ledger {
	return l.withHistory(l.History().WithMark(m, version))
}

func (l Ledger) withoutMark(m history.Mark, version string) Ledger {
	return l.withHistory(l.History().WithoutMark(m, version))
}

// findReplacedBy returns what a deployment replaces. A version that was seen before its event doesn't replace itself.
func (l Ledger) findReplacedBy(d rules.Deployment) string {
	rows := l.History()
	return rows.Last(func(r history.Row) bool {
		return r.Role == history.Expected || r.Role == history.Seen && !rules.IsSameVersion(r.Version, d.Version)
	}).Version
}

func (l Ledger) withDeploymentApplied(d rules.Deployment, by history.Witness) Ledger {
	l.Ended = nil
	if l.Release != nil && !l.Release.IsOpen {
		l.Release = nil
	}
	before, rows := l.expectedVersion(), l.History()
	isReturn := d.Version != before && (d.Step == rules.DeploymentRolledBackToVersion || l.isReturnByPeople(d))
	if d.Version != before {
		l.CompanionNames = l.companionsThatOutlast(d)
	}
	if before == "" && d.PreviousVersion != "" {
		rows = rows.With(history.Row{Version: d.PreviousVersion, KnownBy: history.NextOne})
	}
	row := history.Row{Version: d.Version, From: d.OccurredAt, KnownBy: by, ReplacesLeft: rows.Has(history.Left, before)}
	l = l.withHistory(rows.WithoutMark(history.Unannounced, d.Version).With(row))
	l.LiveSince = d.OccurredAt
	if isReturn {
		l = l.withMark(history.Left, before).withTrustRestored(d.Version)
	}
	return l.withRollbackFloorIfIrreversible(d)
}

// withDeploymentCancelled makes the previous version live again.
func (l Ledger) withDeploymentCancelled(d rules.Deployment) Ledger {
	l.CompanionNames = l.companionsThatOutlast(d)
	return l.withHistory(l.History().WithCancellation(d.PreviousVersion))
}

// withUnclearLiveVersion is for a deployment without a plan, a rollback that failed or whose result is unknown, and a service that has stopped.
func (l Ledger) withUnclearLiveVersion() Ledger { return l.withHistory(l.History().WithUnwatched()) }

// withVersionBack is for a version that was to be replaced, and is live after all.
func (l Ledger) withVersionBack(version string, at time.Time) Ledger {
	return l.withHistory(l.History().WithReturn(version, at))
}

// withRollbackApplied makes the target live, and quarantines the version that it replaced. The time of the intent counts for
// events: what went live after it is newer than the target.
func (l Ledger) withRollbackApplied(s actions.RollbackSubject, intendedAt, endedAt time.Time) Ledger {
	l = l.withHistory(l.History().With(history.Row{Version: s.TargetVersion, From: endedAt, KnownBy: history.Rollback}))
	l.LiveSince = intendedAt
	return l.withQuarantinedVersion(s.FromVersion)
}

// withPredecessor is for a version that the metrics show right before the expected one.
func (l Ledger) withPredecessor(version string) Ledger {
	return l.withHistory(l.History().WithPredecessor(history.Row{Version: version, KnownBy: history.Label}))
}

// withPredecessor corrects what the watched deployment has replaced, unless its event knows better than the history did.
func (l Lane) withPredecessor(d rules.Deployment, version string) rules.Deployment {
	if d.PreviousVersion == l.Ledger.predecessor() || d.PreviousVersion == "" {
		d.PreviousVersion = version
	}
	return d
}

// withServedPredecessor is for a version that was found to be healthy right before the expected one.
func (l Ledger) withServedPredecessor(version string, by history.Witness) Ledger {
	rows := l.History().WithPredecessor(history.Row{Version: version, KnownBy: by})
	return l.withHistory(rows.WithMark(history.ServedWell, version))
}

// timeToSeeReplacement is how long a version may have served before a witness is believed: a poll, and the wait for its event.
const timeToSeeReplacement = time.Minute + lateAnnouncementGracePeriod

// withDispute takes what people were told is live. A zero mismatch ends the dispute.
func (l Ledger) withDispute(m LiveVersionMismatch, by history.Witness, now time.Time) Ledger {
	rows := l.History()
	if m == (LiveVersionMismatch{}) {
		return l.withHistory(rows.WithExecutorAgreeing())
	}
	from := slices.MaxFunc([]time.Time{now.Add(-timeToSeeReplacement), rows.Current().From}, time.Time.Compare)
	return l.withHistory(rows.With(newDisputingRow(rows, m, by, from)))
}

// newDisputingRow doesn't take a name of another kind for another version. An executor may print a digest or a revision.
func newDisputingRow(rows history.Rows, m LiveVersionMismatch, by history.Witness, from time.Time) history.Row {
	row := history.Row{Version: m.LiveVersion, From: from, KnownBy: by, Role: history.Beside}
	row.Dispute = history.Dispute{Text: m.Text, AnnounceCommand: m.AnnounceCommand}
	isKnown := slices.ContainsFunc(rows, func(r history.Row) bool {
		return r.Version == m.LiveVersion && (r.Role != history.Beside || rows.Has(history.Unannounced, r.Version))
	})
	if by == history.Label || isKnown || areSpelledAlike(m.LiveVersion, rows.Expected().Version) {
		row.Role = history.Seen
	}
	return row
}

func toMismatch(disputed history.Row) LiveVersionMismatch {
	return LiveVersionMismatch{LiveVersion: disputed.Version, Text: disputed.Dispute.Text, AnnounceCommand: disputed.Dispute.AnnounceCommand}
}

// withDiscovery is for a label that isn't watched. It may be that of a stray instance.
func (l Ledger) withDiscovery(label string, at time.Time) Ledger {
	rows := l.History()
	if rows.Disputed().Version != label {
		rows = rows.With(history.Row{Version: label, From: at, KnownBy: history.Label, Role: history.Beside})
	}
	return l.withHistory(rows.WithMark(history.Unannounced, label))
}
