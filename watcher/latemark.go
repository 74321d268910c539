package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
)

// This file has what follows when a deployment is called irreversible after its first event.

// maxMarkDelay is how long after a version has left that its pipeline may still be running. Later, its event is a new deployment.
const maxMarkDelay = time.Hour

// maxMarkRepeatDelay covers a step of a pipeline that runs again. Later, the same event may mean that people have gone back.
const maxMarkRepeatDelay = 5 * time.Minute

// lateMark is an event that only marked a version, although it looked like a new deployment.
type lateMark struct {
	version string
	at      time.Time
}

func (l Lane) repeatsLateMark(version string, now time.Time) bool {
	return slices.ContainsFunc(l.lateMarks, func(m lateMark) bool { return m.version == version && now.Sub(m.at) <= maxMarkRepeatDelay })
}

func (l Ledger) hasRollbackFloor(version string) bool {
	return slices.ContainsFunc(l.rollbackFloorHistory(), func(f RollbackFloor) bool { return f.Version == version })
}

func (l Lane) addsMark(d rules.Deployment) bool {
	if !deployed.IsIrreversible(d) {
		return false
	}
	if known, isKnown := l.findDeployment(d.Version); isKnown {
		return !deployed.IsIrreversible(known)
	}
	return !l.Ledger.hasRollbackFloor(d.Version)
}

// isLateMark reports whether the event only marks a version that was watched earlier, although it looks like a new deployment of it.
func (l Lane) isLateMark(d rules.Deployment, now time.Time) bool {
	if !deployed.IsIrreversible(d) || d.Step != rules.DeploymentFinished || d.ShouldWatchAgain || l.ID.FeatureFlag != "" {
		return false
	}
	past, wasWatched := l.Ledger.lastWatchOf(d.Version)
	switch w := l.OpenWatch; {
	case w == nil:
	case w.Deployment.Version == d.Version:
		return w.RollbackResult != nil
	case w.isWaiting(d.Version), w.isIntendedRollbackTarget(d.Version):
		return false
	}
	if !wasWatched || past.Outcome == OutcomeCancelled || now.Sub(l.Ledger.LiveSince) > maxMarkDelay {
		return false
	}
	if past.Outcome == OutcomeRolledBack {
		return slices.Contains(l.Ledger.QuarantinedVersions, d.Version) && now.Sub(past.RolledBackAt) <= maxMarkDelay
	}
	if l.repeatsLateMark(d.Version, now) {
		return true
	}
	next, hasNext := findFirst(l.Ledger.PastWatches, func(p PastWatch) bool { return p.WatchSeq > past.WatchSeq })
	isNextRecent := hasNext && now.Sub(next.OpenedAt) <= maxMarkDelay
	isRecent := isNextRecent || d.Version == l.Ledger.predecessor() || past.AttemptedRollbackTarget != ""
	return isRecent && l.addsMark(d)
}

// ledgerWithMark dates the floor by the deployment, and not by its mark. What was deployed since stays a rollback target.
func (l Lane) ledgerWithMark(d rules.Deployment, now time.Time) Ledger {
	if w := l.OpenWatch; w != nil && w.Deployment.Version == d.Version && w.reopens == nil {
		marked := *w
		marked.Deployment.IsReversible = d.IsReversible
		return marked.ledgerWithUpdatedRollbackFloor(l.Ledger, false)
	}
	floor := RollbackFloor{Version: d.Version, DeployedAt: cmp.Or(d.OccurredAt, now), NeverWentLive: !isFullyLiveStep(d.Step)}
	if past, wasWatched := l.Ledger.lastWatchOf(d.Version); wasWatched {
		floor.DeployedAt = past.OpenedAt
		floor.NeverWentLive = floor.NeverWentLive && past.Outcome == OutcomeCancelled
	}
	floors := slices.DeleteFunc(l.Ledger.rollbackFloorHistory(), func(f RollbackFloor) bool { return f.Version == d.Version })
	floors = floors[max(0, len(floors)+1-maxRollbackFloors):]
	i := slices.IndexFunc(floors, func(f RollbackFloor) bool { return f.DeployedAt.After(floor.DeployedAt) })
	if i < 0 {
		i = len(floors)
	}
	return l.Ledger.withRollbackFloorsReplaced(slices.Insert(floors, i, floor))
}

func (l Lane) newMarkNote(d rules.Deployment, now time.Time) Entry {
	e := newEventNote(deployed.Marked, d, d.Version+" can't be undone, so Bakewatch won't roll back to a version before it.")
	if started := l.describeStartOfOlderCode(d, now); started != "" {
		e.NoteTopic = deployed.MarkedTooLate
		e.Text = fmt.Sprintf("%s can't be undone, but %s. Bakewatch has only learned that now. Check your data, and which version is live.", d.Version, started)
	}
	if l.isLateMark(d, now) && d.Version != l.Ledger.expectedVersion() {
		e.Text += " If you have deployed it again, announce it with --retry."
	}
	return e
}

// describeStartOfOlderCode continues a sentence, or returns "" if Bakewatch knows of none since the marked deployment.
func (l Lane) describeStartOfOlderCode(d rules.Deployment, now time.Time) string {
	if l.OpenWatch.isWaiting(d.Version) {
		return ""
	}
	floor, _ := findFirst(l.ledgerWithMark(d, now).rollbackFloorHistory(), func(f RollbackFloor) bool { return f.Version == d.Version })
	isOlder := func(version string) bool {
		return version != "" && version != d.Version && !l.Ledger.wasDeployedSince(version, floor.DeployedAt)
	}
	if w := l.OpenWatch; w != nil && w.mayExecutorBeRunning() && isOlder(w.RollbackIntent.Subject.TargetVersion) {
		return "the rollback to " + w.RollbackIntent.Subject.TargetVersion + " may have begun"
	}
	for _, p := range append(slices.Clip(l.Ledger.PastWatches), l.newestWatch(now)) {
		switch {
		case !isOlder(p.AttemptedRollbackTarget), !p.ClosedAt.After(floor.DeployedAt):
		case p.Outcome != OutcomeRolledBack:
			return "a rollback to " + p.AttemptedRollbackTarget + " was tried"
		case !p.RolledBackAt.Before(floor.DeployedAt):
			return "the service was rolled back to " + p.AttemptedRollbackTarget
		}
	}
	if c := l.Ledger.Control; c != nil && isOlder(c.Version) && !c.StartedAt.Before(floor.DeployedAt) {
		return c.Version + " was started as a control"
	}
	if l.Ledger.History().Has(history.Left, d.Version) {
		return "people have gone back from it"
	}
	return ""
}

// wouldCrossFloor reports whether the rollback that the ruling allows is one that a mark forbids.
func (l Lane) wouldCrossFloor() bool {
	w := l.OpenWatch
	if w.Ruling.FallbackExecutorName != "" {
		return false
	}
	target := l.Ledger.markTargetIfBelowRollbackFloor(w.Ruling.RollbackTarget, w.Deployment)
	return deployed.IsIrreversible(w.Deployment) || target.BelowRollbackFloorReason != ""
}

func (l Lane) describeLateMark() string {
	return l.Ledger.RollbackFloorVersion + " was declared irreversible in the meantime"
}

// newRulingAfterMark takes back a question about such a rollback, before a vote can decide it.
func newRulingAfterMark(l Lane, in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || w.Question == nil || !l.wouldCrossFloor() {
		return Entry{}, false
	}
	input := l.rulingInput(in, w.Ruling.Evaluations)
	ruling := authority.DecideRulingOnBreaches(input)
	ruling.PowerOnRequest = authority.DecideRulingOnRequest(input).Power
	return Entry{Kind: EntryRulingChanged, Ruling: &ruling}, ruling.Power < rules.PowerAsk || ruling.FallbackExecutorName != ""
}

// withKnownMark carries the mark over to a new watch: from an earlier attempt, or from what the pipeline has told `ready`.
func (l Lane) withKnownMark(d rules.Deployment) rules.Deployment {
	if l.ID.FeatureFlag != "" || d.Step == rules.DeploymentRolledBackToVersion || l.Ledger.isReturnByPeople(d) {
		return d
	}
	candidate, _ := l.FindCandidate(l.CandidateName(d.Version))
	wasPrepared := deployed.IsIrreversible(candidate.Deployment) && candidate.IsSameBuild(d) && !l.Ledger.hasWatchedVersion(d.Version)
	if wasPrepared || l.Ledger.RollbackFloorVersion == d.Version {
		d.IsReversible = new(false)
	}
	return d
}
