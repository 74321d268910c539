package watcher

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

// A version can still be rolled back after its watch has ended. A new watch then stands for the ended one. It judges
// nothing before the rollback, and if none is decided, it ends and leaves the lane as it was.

// EndedWatch is what that takes. The ledger keeps it until the next deployment.
type EndedWatch struct {
	WatchSeq             uint64                   `json:"watch"`
	Deployment           rules.Deployment         `json:"deployment"`
	RollbackTarget       authority.RollbackTarget `json:"target"`
	IsRollbackDeployment bool                     `json:"rollback,omitempty"`
	WasRolledBackBefore  bool                     `json:"again,omitempty"`
	IsUnannounced        bool                     `json:"unannounced,omitempty"` // only of a recalled one
	// Past is set if it was watched under a former name, so that the lane's past watches lack it.
	Past *PastWatch `json:"past,omitempty"`
}

// toEndedWatch is nil for a version that no event has confirmed, because the plan's authority doesn't apply to it.
func (w *Watch) toEndedWatch() *EndedWatch {
	if w == nil || w.IsUnannounced {
		return nil
	}
	return w.asEnded()
}

func (w *Watch) asEnded() *EndedWatch {
	return &EndedWatch{w.Seq, w.Deployment, w.RollbackTarget, w.IsRollbackDeployment, w.WasRolledBackBefore, w.IsUnannounced, nil}
}

// LastWatched returns the open watch as if it ended now, or the one that can be reopened, or nil.
func (l Lane) LastWatched() *EndedWatch {
	if l.OpenWatch != nil {
		return l.OpenWatch.toEndedWatch()
	}
	return l.Ledger.endedWithTarget()
}

// endedWithTarget chooses the ended watch's target anew if it skips a version, because the reason may be gone. A rollback
// that was tried keeps its target.
func (l Ledger) endedWithTarget() *EndedWatch {
	if l.Ended == nil {
		return nil
	}
	ended, d := *l.Ended, l.Ended.Deployment
	past, _ := l.lastWatchOf(d.Version)
	skips := ended.RollbackTarget.Version != d.PreviousVersion && l.hasWatchedVersion(d.PreviousVersion)
	if !skips || ended.RollbackTarget.Version == "" || past.AttemptedRollbackTarget != "" {
		return l.Ended
	}
	if now := l.withOldWatchesRecorded().withoutTargetFixedBy(d).rollbackTarget(d, rules.Plan{}); now.Version != ended.RollbackTarget.Version && now.Version != "" && now.DoubtReason == "" {
		ended.RollbackTarget = now
	}
	return &ended
}

// RollbackSubjectOf returns what an executor needs to know of one of the lane's watches.
func (l Lane) RollbackSubjectOf(w *EndedWatch) actions.RollbackSubject {
	return actions.RollbackSubject{
		Service: l.ID.Service, Environment: l.ID.Environment, FeatureFlag: l.ID.FeatureFlag, DeploymentStrategy: string(w.Deployment.Strategy), Slot: w.Deployment.Slot,
		FromVersion: w.Deployment.Version, TargetVersion: w.RollbackTarget.Version, WatchID: fmt.Sprint(w.WatchSeq), KnownConfigurations: l.knownConfigurations(),
	}
}

// onlyAsks reports whether the watch was reopened, and has no decision. It may be nil.
func (w *Watch) onlyAsks() bool { return w != nil && w.reopens != nil && w.RollbackDecision == nil }

// newReopeningEntry returns false if another version is live by now. A version that is back already can still need its
// tool's step, which then also ends its verification.
func (l Lane) newReopeningEntry(in LaneInput) (Entry, bool) {
	w, ended, ledger := l.OpenWatch, l.LastWatched(), l.Ledger
	l.Ledger = withAdoptedWatch(ledger)
	if in.PlanToReopen == nil || ended == nil || w != nil && w.outcomeIfSupersededNow() != OutcomeRolledBack {
		return Entry{}, false
	}
	e := Entry{Kind: EntryWatchOpened, ReopensWatchSeq: ended.WatchSeq, Deployment: &ended.Deployment, IsRollbackDeployment: ended.IsRollbackDeployment, Ledger: &ledger}
	plan := in.PlanToReopen
	if ended.Deployment.Strategy == rules.StrategyFeatureToggle {
		plan = planForFlag(plan)
	}
	if ended.IsUnannounced {
		plan, e.DiscoveredVersion = planWithDiscoveryLimit(*plan, l.ID), ended.Deployment.Version
	}
	e.Plan = planForJournal(*plan, ended.Deployment)
	if w != nil {
		e.Outcome, ledger = OutcomeRolledBack, ledger.withPastWatch(l.newestWatch(in.Now))
	}
	ledger.Ended = ended
	live := ledger.LastKnownLiveVersion()
	needsStep := in.Release != nil && in.Release.Reach.Step != "" && live == ended.RollbackTarget.Version
	isMissed := l.newestWatch(in.Now).mayStillServe() && in.RollbackRequest != nil && in.RollbackRequest.IsConfirmed
	return e, live == ended.Deployment.Version || needsStep || isMissed
}

// isOnlyRestLeft is true if the target is live, but a tool's step or some instances have yet to follow.
func (l Lane) isOnlyRestLeft() bool {
	return l.OpenWatch.reopens != nil && l.Ledger.expectedVersion() == l.OpenWatch.RollbackTarget.Version
}

// asReopened returns the lane as it would be after that entry, or as it is.
func (l Lane) asReopened(in LaneInput) Lane {
	e, ok := l.newReopeningEntry(in)
	if !ok || l.SuspendedReason != "" {
		return l
	}
	e.At, e.Seq = in.Now, e.ReopensWatchSeq
	return l.WithEntryApplied(e)
}

func (w *Watch) applyReopening(ledger Ledger, e Entry) {
	past, isKnown := withAdoptedWatch(ledger).lastWatchOf(w.Deployment.Version)
	if e.ReopensWatchSeq == 0 || ledger.Ended == nil || !isKnown {
		return
	}
	w.reopens, w.isUnreadyNoteDue = &past, false
	w.WasRolledBackBefore = w.WasRolledBackBefore && ledger.Ended.WasRolledBackBefore // a pass has ended its quarantine
	w.RollbackTarget = ledger.guardTarget(ledger.Ended.RollbackTarget, w.Deployment)
}

// newReopenedWatchEndEntry ends a reopened watch that has nothing left to ask. A voter still gets to see it.
func (l Lane) newReopenedWatchEndEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if !w.onlyAsks() || in.Vote != nil || w.Question != nil && in.ActiveSafetyGuards.DisarmedReason == "" {
		return Entry{}, false
	}
	return l.closeReopenedWatch(in.Now), true
}

// newEntryForEventWhileReopened makes way for an event that is news to the lane.
func (l Lane) newEntryForEventWhileReopened(in LaneInput) (Entry, bool) {
	closed := l.closeReopenedWatch(in.Now)
	_, isNews := l.WithEntryApplied(closed).newEntryInResponseToDeploymentEvent(in)
	return closed, isNews
}

func (l Lane) closeReopenedWatch(now time.Time) Entry {
	return l.newWatchClosedEntry(now, OutcomeCancelled, fmt.Sprintf("No rollback was decided, so all stays as it was after watch %d.", l.OpenWatch.reopens.WatchSeq))
}

// withEndedWatch completes an entry that closes the watch, or comes after its end.
func (l Lane) withEndedWatch(e Entry) Entry {
	if ended := l.Ledger.Ended; ended != nil && ended.WatchSeq == e.NotedEndedWatchSeq && topic.Of(e.NoteTopic).MayPageAfterEnd {
		e.DeployedText = deployed.Describe(ended.Deployment, deployed.Change{}, e.At.UTC())
		if past, _ := l.Ledger.lastWatchOf(ended.Deployment.Version); past.BreachedRuleName != "" && past.Reason != "" {
			e.DeployedText += " Its watch ended with: " + rules.FirstSentenceWithoutPeriod(past.Reason) + "."
		}
	}
	if w := l.OpenWatch; w != nil && e.Kind == EntryWatchClosed {
		e.Ledger.Ended = w.toEndedWatch()
		if w.reopens != nil {
			e.ReopensWatchSeq = w.reopens.WatchSeq
		}
	}
	return e
}
