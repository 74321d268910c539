package watcher

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
)

// LocatePart returns the lane's part of a release with where it stands now.
func (l Lane) LocatePart(p release.Part) release.Part {
	w, last := l.OpenWatch, l.newestWatch(time.Time{})
	p.Live = l.Ledger.LastKnownLiveVersion()
	hasFailed := last.Outcome == OutcomeRollbackFailed || last.Outcome == OutcomeRollbackResultUnknown
	switch {
	case last.Version != p.From && p.Live == p.To:
		p.State = release.RolledBack
	case last.Version != p.From:
		p.State = release.Replaced
	case w != nil && w.isRollbackDecidedAndUnfinished():
		p.State = release.RollingBack
	case w != nil && w.awaitsSync():
		p.State, p.Live = release.RollingBack, p.From
	case hasFailed && (p.Live == p.From || l.Ledger.History().Disputed().Version == ""):
		p.State, p.Why, p.Live = release.Failed, last.Reason, cmp.Or(l.Ledger.History().Disputed().Version, last.LiveAfterFailure)
	case last.Outcome == OutcomeRolledBack && w != nil && !w.onlyAsks():
		p.State, p.Why = release.Verifying, ""
	case last.Outcome == OutcomeRolledBack, p.Live == p.To:
		p.State, p.Why = release.RolledBack, ""
	case last.Outcome == OutcomeCancelled && l.Ledger.History().Expected().IsUnwatched && last.AttemptedRollbackTarget == "": // it has stopped
		p.State, p.Live = release.Replaced, ""
	case p.Live != p.From:
		p.State = release.Replaced
	default:
		p.State = release.Live
	}
	return p
}

// mayHaveStopped reports whether a cancellation, such as the workload's deletion, has come without ending the watch.
func (w *Watch) mayHaveStopped() bool {
	return slices.ContainsFunc(w.SeenDeploymentEvents, func(e SeenDeploymentEvent) bool { return e.Step == rules.DeploymentCancelled })
}

// ToReleasePart adds what the lane's own ruling on the part would depend on. Without an open watch, that takes
// in.PlanToReopen.
func (l Lane) ToReleasePart(p release.Part, in LaneInput) authority.ReleasePart {
	part := authority.ReleasePart{Part: l.LocatePart(p), Obstacle: l.SuspendedReason}
	if !part.State.Remains() {
		return part
	}
	last := l.newestWatch(in.Now)
	l = l.asReopened(in)
	w := l.OpenWatch
	if w == nil || w.RollbackDecision != nil {
		part.Obstacle = cmp.Or(part.Obstacle, "Its plan offers no rollback anymore.")
		return part
	}
	c := l.rulingInput(in, w.Ruling.Evaluations)
	c.RollbackRequest = nil
	if p.To != c.RollbackTarget.Version {
		c.RollbackTarget = l.Ledger.judgeImposedTarget(w.Deployment, p.To)
	}
	part.Input, part.IsLeftToVoters = &c, w.isLeftToVoters(c) && !w.onlyAwaitsSilence() || last.Outcome == OutcomeKeptByVotes
	switch {
	case part.State == release.Failed:
		part.Doubt = "Its last rollback failed."
	case last.Outcome == OutcomeCancelled:
		part.Doubt = "Its watch was cancelled."
	}
	return part
}

// onlyAwaitsSilence reports whether the open question rolls back unless someone objects.
func (w *Watch) onlyAwaitsSilence() bool { return w.Question != nil && w.maySilenceRollBack() }

// judgeImposedTarget is for the version that a tool's step restores, whatever the lane would choose.
func (l Ledger) judgeImposedTarget(d rules.Deployment, version string) authority.RollbackTarget {
	d.WasPreviousHealthy = d.WasPreviousHealthy && d.PreviousVersion == version
	d.PreviousVersion = version
	return l.rollbackTarget(d, rules.Plan{Rollbacks: []rules.RollbackSpec{{TargetChoice: rules.TargetPreviousVersion}}})
}

// HasYetToFollow reports whether the part is as the decision found it: live, and without a rollback since.
func (l Lane) HasYetToFollow(p release.Part) bool {
	last, w := l.LastWatched(), l.OpenWatch
	if last == nil || l.SuspendedReason != "" || w != nil && w.RollbackDecision != nil || !l.LocatePart(p).State.Remains() {
		return false
	}
	isSameDeployment := last.WatchSeq == p.WatchSeq || slices.ContainsFunc(l.Ledger.PastWatches, func(past PastWatch) bool {
		return past.WatchSeq == p.WatchSeq && past.EventID == last.Deployment.EventID
	})
	wasTried := slices.ContainsFunc(l.Ledger.PastWatches, func(past PastWatch) bool {
		isNew := past.WatchSeq > p.WatchSeq || past.WatchSeq == p.WatchSeq && p.State != release.Failed
		return isNew && past.AttemptedRollbackTarget != ""
	})
	return isSameDeployment && !wasTried
}

// LastAnnouncement returns the release that the last watched version has named.
func (l Lane) LastAnnouncement() release.Announcement {
	last := l.LastWatched()
	if last == nil || last.Deployment.Release == "" || l.ID.FeatureFlag != "" {
		return release.Announcement{}
	}
	d := last.Deployment
	target, _ := l.Ledger.lastWatchOf(last.RollbackTarget.Version)
	return release.Announcement{Name: d.Release, Environment: l.ID.Environment, At: d.OccurredAt, IsReused: target.Release == d.Release}
}

// ReleaseKey is the same for watches whose rollbacks count once in the budget; empty: it counts by itself.
func (w *Watch) ReleaseKey(surveyed release.Reach) string {
	switch {
	case w.Plan.Release == rules.ReleaseAlone:
		return ""
	case w.Deployment.Release != "":
		return w.Deployment.Environment + "/" + w.Deployment.Release
	}
	return cmp.Or(surveyed.ID, release.NewImageOf(w.Deployment).Key(), release.CommitKey(w.Deployment))
}

// ToUnwatchedReleasePart is ToReleasePart for a workload that a tool would move, although the lane doesn't have that
// release. Its plan, which is in.PlanToReopen, still has its say.
func (l Lane) ToUnwatchedReleasePart(p release.Part, in LaneInput) authority.ReleasePart {
	p.WatchSeq, p.Live = 0, l.Ledger.LastKnownLiveVersion()
	d := rules.Deployment{Service: l.ID.Service, Environment: l.ID.Environment, Version: p.From}
	if last := l.LastWatched(); last != nil {
		d.Strategy, d.Labels = last.Deployment.Strategy, last.Deployment.Labels
	}
	part, target := authority.ReleasePart{Part: p, Obstacle: l.SuspendedReason}, authority.RollbackTarget{Version: cmp.Or(p.To, p.Live, "its last version")}
	switch {
	case p.From == p.To && p.From != "": // its version stays
	case p.From != "" && p.To == "":
		part.Doubt = "It is new, so it would be removed."
	case p.Live != "" && p.Live != p.From && p.Live != p.To:
		part.Doubt, target = "It runs "+p.Live+" by now.", l.Ledger.guardTarget(target, d)
	default:
		part.Doubt, target = "Its new version isn't watched.", l.Ledger.guardTarget(target, d)
	}
	l.OpenWatch = &Watch{Deployment: d, Plan: in.PlanToReopen, Ruling: noRuling, RollbackTarget: target}
	part.Input = new(l.rulingInput(in, nil))
	return part
}
