package watcher

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/rules"
)

// RollbackFloor is a version whose deployment can't be undone, for example because it migrated a
// database. Bakewatch never rolls back to a version from before it.
type RollbackFloor struct {
	Version    string    `json:"version"`
	DeployedAt time.Time `json:"at,omitzero"`
	// NeverWentLive deployments started and never went live. Only their tool, or a person, knows
	// whether they made their irreversible change.
	NeverWentLive bool `json:"begun,omitempty"`
}

const maxRollbackFloors = 20

// isCancelledBeforeIrreversibleChange reports whether the event says that a deployment was cancelled before it
// made its irreversible change.
func isCancelledBeforeIrreversibleChange(d rules.Deployment) bool {
	return d.Step == rules.DeploymentCancelled && d.FailureStatus == "" && d.IsReversible != nil && *d.IsReversible
}

// rollbackFloorHistory returns all floors. The last one applies.
func (l Ledger) rollbackFloorHistory() []RollbackFloor {
	if l.RollbackFloorVersion == "" {
		return nil
	}
	return append(slices.Clone(l.SupersededRollbackFloors), RollbackFloor{l.RollbackFloorVersion, l.RollbackFloorDeployedAt, l.RollbackFloorNeverWentLive})
}

func (l Ledger) withRollbackFloorsReplaced(all []RollbackFloor) Ledger {
	if len(all) == 0 {
		l.RollbackFloorVersion, l.RollbackFloorDeployedAt, l.RollbackFloorNeverWentLive, l.SupersededRollbackFloors = "", time.Time{}, false, nil
		return l
	}
	all = all[max(0, len(all)-maxRollbackFloors):]
	last := all[len(all)-1]
	l.RollbackFloorVersion, l.RollbackFloorDeployedAt, l.RollbackFloorNeverWentLive, l.SupersededRollbackFloors = last.Version, last.DeployedAt, last.NeverWentLive, all[:len(all)-1]
	return l
}

// withRollbackFloorIfIrreversible makes an irreversible deployment the new floor. If an earlier attempt of the same
// version finished, the floor counts as finished.
func (l Ledger) withRollbackFloorIfIrreversible(d rules.Deployment) Ledger {
	if !deployed.IsIrreversible(d) {
		return l
	}
	floor, all := RollbackFloor{d.Version, d.OccurredAt, !isFullyLiveStep(d.Step)}, l.rollbackFloorHistory()
	for _, p := range l.PastWatches {
		if p.OpenedAt.After(floor.DeployedAt) { // it came before, whatever the clocks say
			floor.DeployedAt = p.OpenedAt.Add(time.Nanosecond)
		}
	}
	all = slices.DeleteFunc(all, func(f RollbackFloor) bool {
		floor.NeverWentLive = floor.NeverWentLive && (f.Version != d.Version || f.NeverWentLive)
		return f.Version == d.Version
	})
	return l.withRollbackFloorsReplaced(append(all, floor))
}

// withRollbackFloorWentLive marks the version's floor as finished.
func (l Ledger) withRollbackFloorWentLive(version string) Ledger {
	all := l.rollbackFloorHistory()
	for i := range all {
		all[i].NeverWentLive = all[i].NeverWentLive && all[i].Version != version
	}
	return l.withRollbackFloorsReplaced(all)
}

// isAnyRollbackFloorLiftedBy reports whether the event removes a floor. A floor stays if its deployment went
// live, or if it belongs to a later attempt than the event.
func (l Ledger) isAnyRollbackFloorLiftedBy(d rules.Deployment) bool {
	return isCancelledBeforeIrreversibleChange(d) && slices.ContainsFunc(l.rollbackFloorHistory(), func(f RollbackFloor) bool { return f.isLiftedBy(d) })
}

func (f RollbackFloor) isLiftedBy(d rules.Deployment) bool {
	return f.NeverWentLive && f.Version == d.Version && (d.OccurredAt.IsZero() || !d.OccurredAt.Before(f.DeployedAt.Add(-clockTolerance)))
}

// withoutRollbackFloorsLiftedBy removes the floors that the event lifts, so that the one before applies again.
func (l Ledger) withoutRollbackFloorsLiftedBy(d rules.Deployment) Ledger {
	if !l.isAnyRollbackFloorLiftedBy(d) {
		return l
	}
	return l.withRollbackFloorsReplaced(slices.DeleteFunc(l.rollbackFloorHistory(), func(f RollbackFloor) bool { return f.isLiftedBy(d) }))
}

// markTargetIfBelowRollbackFloor sets the target's BelowRollbackFloorReason if the target is from before the
// last irreversible deployment.
func (l Ledger) markTargetIfBelowRollbackFloor(target authority.RollbackTarget, d rules.Deployment) authority.RollbackTarget {
	target.BelowRollbackFloorReason = ""
	if d.Version == l.RollbackFloorVersion || !l.isBelowRollbackFloor(target.Version) {
		return target
	}
	target.BelowRollbackFloorReason = fmt.Sprintf("%s is older than %s, which can't be undone.", target.Version, l.RollbackFloorVersion)
	if l.RollbackFloorNeverWentLive {
		target.BelowRollbackFloorReason += fmt.Sprintf(" %s never went live. If it made no irreversible change, announce it as cancelled and reversible.", l.RollbackFloorVersion)
	}
	return target
}

func (l Ledger) isBelowRollbackFloor(version string) bool {
	return version != "" && version != l.RollbackFloorVersion && !l.wasDeployedSince(version, l.RollbackFloorDeployedAt)
}

func (l Ledger) wasDeployedSince(version string, since time.Time) bool {
	if at, isInherited := l.Inherited.DeployedAt[version]; isInherited && !at.Before(since) {
		return true
	}
	return since.IsZero() || slices.ContainsFunc(l.PastWatches, func(p PastWatch) bool { return p.Version == version && !p.OpenedAt.Before(since) })
}

// newRollbackFloorLiftedNote notes that a deployment which was cancelled earlier made no irreversible change.
// If its version is being watched or waits, the event is a step of that instead.
func (l Lane) newRollbackFloorLiftedNote(d rules.Deployment) (Entry, bool) {
	w := l.OpenWatch
	if !l.Ledger.isAnyRollbackFloorLiftedBy(d) || w != nil && (w.Deployment.Version == d.Version || w.WaitingDeploymentEntry != nil && w.WaitingDeploymentEntry.Deployment.Version == d.Version) {
		return Entry{}, false
	}
	return newEventNote(NoteTopicRollbackFloorLifted, d, fmt.Sprintf("%s was cancelled before its irreversible change, so Bakewatch can roll back to earlier versions again.", d.Version)), true
}

// ledgerAfterWaitingDeploymentDropped returns the ledger after a note that replaces or cancels the
// waiting deployment. It was never watched, but may have made an irreversible change.
func (l Lane) ledgerAfterWaitingDeploymentDropped(e Entry) Ledger {
	w := l.OpenWatch
	if w == nil || w.WaitingDeploymentEntry == nil || e.NoteTopic != NoteTopicNewerDeploymentCancelled && (e.NoteTopic != NoteTopicNewerDeploymentWaits || w.WaitingDeploymentEntry.Deployment.Version == e.Deployment.Version) {
		return l.Ledger
	}
	return l.Ledger.withRollbackFloorIfIrreversible(*w.WaitingDeploymentEntry.Deployment)
}
