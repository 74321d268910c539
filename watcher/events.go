package watcher

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
)

// newEntryInResponseToDeploymentEvent decides what a deployment event means: a repeat, a step of the
// watched deployment, a confirmation of a rollback, something to note, or a new deployment to watch.
func (l Lane) newEntryInResponseToDeploymentEvent(in LaneInput) (Entry, bool) {
	if l.OpenWatch.onlyAsks() {
		return l.newEntryForEventWhileReopened(in)
	}
	if e, ok := l.newJobEventEntry(in); ok {
		return e, e.Kind != ""
	}
	if e, ok := l.newDiscoveryAnnouncedEntry(in.DeploymentEvent.Deployment, in); ok {
		return e, true
	}
	d := l.withAnnouncedNames(in.DeploymentEvent.Deployment)
	w := l.OpenWatch
	if e, isQueued := newEntryForQueuedVersion(l, d, in); isQueued {
		return e, e.Kind != ""
	}
	if e, ok := l.newRollbackFloorLiftedNote(d); ok {
		return e, true
	}
	if e, ok := l.newEntryAfterFailedRollout(d, in.Now); ok {
		return e, true
	}
	if e, ok := l.newCompanionEventEntry(d, in); ok {
		return e, true
	}
	switch {
	case w.isUndoneWhileRunning(d):
		return l.newUndoneByGitOpsNote(in), true
	case l.isDuplicateEvent(d), l.isKnownCompanion(d):
		return Entry{}, false
	case w != nil && w.isEventOfEarlierDeployment(d):
		return newEventNote(NoteTopicOutdatedEvent, d, fmt.Sprintf("Ignored a late event (%s). It belongs to an earlier deployment of %s.", d.Step, d.Version)), true
	case w != nil && w.outlastsFailure(d):
		return w.newDeploymentFailedNote(d), true
	case w != nil && w.WaitingDeploymentEntry != nil && d.Step == rules.DeploymentCancelled && d.Version == l.newestDeployedVersion():
		return newEventNote(NoteTopicNewerDeploymentCancelled, d, fmt.Sprintf("%s was cancelled while it waited for the rollback of %s.", d.Version, w.Deployment.Version)), true
	case w != nil && w.RollbackDecision == nil && d.Version == w.Deployment.Version && d.Step == rules.DeploymentCancelled:
		return l.newWatchEndOnDeploymentCancelEntry(in), true
	case w != nil && w.concernsEvent(d):
		return l.newDeploymentStepEntry(d, in), true
	case d.Step == rules.DeploymentCancelled:
		return Entry{}, false // its deployment isn't watched
	case l.isOutdatedEvent(d, in.Now):
		return newEventNote(NoteTopicOutdatedEvent, d, fmt.Sprintf("Ignored an old event. %s was deployed before %s.", d.Version, l.newestDeployedVersion())), true
	case d.MovesTo != "", in.DeploymentEvent.NewName != "":
		return l.newHandoverEntry(d, in)
	case in.DeploymentEvent.Plan == nil && w != nil && !w.mayExecutorBeRunning():
		reason := fmt.Sprintf("%s went live without a rollback plan.", d.Version)
		ledger := l.ledgerAfterReplacement(in, successor{d, history.Event}, reason)
		return Entry{Kind: EntryWatchClosed, Outcome: w.outcomeIfSupersededNow(), Text: reason, Ledger: &ledger}, true
	case in.DeploymentEvent.Plan == nil:
		return newEventNote(NoteTopicNoPlan, d, strings.TrimSpace(d.Version+" went live without a rollback plan, so it isn't watched. "+in.DeploymentEvent.PlanSuggestion)), true
	case l.isUndoByGitOps(d, in.Now):
		return l.newUndoneByGitOpsNote(in), true
	case w != nil && w.mayExecutorBeRunning():
		return w.newWaitingNote(d, in.DeploymentEvent.Plan), true
	case mustQueue(l, d, in):
		return newQueuingNote(l, d, in), true
	}
	return l.newWatchOpenedEntry(d, in.DeploymentEvent.Plan, in), true
}

func (w *Watch) newWaitingNote(d rules.Deployment, plan *rules.Plan) Entry {
	e := newEventNote(NoteTopicNewerDeploymentWaits, d, fmt.Sprintf("%s was deployed while %s is being rolled back. It is watched as soon as that ends.", d.Version, w.Deployment.Version))
	e.Plan = planForJournal(*plan, d)
	return e
}

// newHandoverEntry ends the open watch, and leaves the event to the next partition or name. A running rollback must know of
// the deployment at once, so that stays here, with the rollback's plan.
func (l Lane) newHandoverEntry(d rules.Deployment, in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	switch {
	case w == nil:
		return Entry{}, false
	case w.mayExecutorBeRunning():
		return w.newWaitingNote(d, w.Plan), true
	}
	l.Ledger = l.ledgerBefore(d)
	reason := fmt.Sprintf("%s replaces it, and partition %s watches that.", d.Version, d.MovesTo)
	if name := in.DeploymentEvent.NewName; name != "" {
		reason = fmt.Sprintf("%s replaces it, under the new name %s.", d.Version, name)
	}
	return Entry{Kind: EntryWatchClosed, Outcome: w.outcomeIfSupersededNow(), Text: reason, Ledger: new(l.ledgerAfterReplacement(in, successor{d, history.Event}, reason))}, true
}

// ledgerBefore leaves out a failed rollout that the deployment replaces, and one that never came.
func (l Lane) ledgerBefore(d rules.Deployment) Ledger {
	w := l.OpenWatch
	if w == nil && triesFailedRolloutAgain(l.Ledger, d) {
		return l.Ledger.withDeploymentCancelled(l.Ledger.Ended.Deployment).withUnclearLiveVersion()
	}
	hasNotCome := w != nil && w.mayNotHaveCome() && w.RollbackDecision == nil
	if (w.HasRolloutFailed() || hasNotCome) && d.Step != rules.DeploymentRolledBackToVersion && !l.Ledger.isReturnByPeople(d) {
		return l.ledgerWithoutDeployment()
	}
	return l.Ledger
}

// isDuplicateEvent reports whether the lane has recorded the event, or what it says.
func (l Lane) isDuplicateEvent(d rules.Deployment) bool {
	w := l.OpenWatch
	switch {
	case slices.Contains(l.RecentlyNotedEvents, toSeenDeploymentEvent(d)):
		return true
	case w != nil && w.hasRecordedEvent(d), l.hasPastWatchOpenedByEvent(d) && (w == nil || !w.isIntendedRollbackTarget(d.Version)):
		return true
	case w != nil || d.Step == rules.DeploymentCancelled || d.ShouldWatchAgain || l.Ledger.History().Expected().IsUnwatched || l.Ledger.IsUnannounced(d.Version):
		return false
	}
	return d.Version == l.Ledger.expectedVersion()
}

// hasPastWatchOpenedByEvent reports whether this event opened a past watch.
func (l Lane) hasPastWatchOpenedByEvent(d rules.Deployment) bool {
	return slices.ContainsFunc(l.Ledger.PastWatches, func(p PastWatch) bool { return p.EventID == d.EventID && p.Version == d.Version })
}

// clockTolerance is how far the clocks of the tools that report one deployment may differ.
const clockTolerance = 5 * time.Second

// isEventOfEarlierDeployment reports whether the event ends an earlier deployment of the watched version.
// Such an event must neither start the bake nor end the watch.
func (w *Watch) isEventOfEarlierDeployment(d rules.Deployment) bool {
	sameVersion := d.Version == w.Deployment.Version && w.RollbackResult == nil && d.EventID != w.Deployment.EventID && !d.ShouldWatchAgain
	return sameVersion && d.Step != rules.DeploymentStarted && !d.OccurredAt.IsZero() && d.OccurredAt.Before(w.eventTime().Add(-clockTolerance))
}

// concernsEvent reports whether the event is a step of the watched version or, during a rollback,
// of its target.
func (w *Watch) concernsEvent(d rules.Deployment) bool {
	if d.Version == w.Deployment.Version {
		return w.RollbackResult == nil && (!d.ShouldWatchAgain || w.RollbackDecision == nil) || w.isRolloutBeforeSync(d)
	}
	return w.isIntendedRollbackTarget(d.Version)
}

// isOutdatedEvent reports whether the event is older than the newest deployment. If that is in the future, the
// clock was set back since, and the times can't be compared.
func (l Lane) isOutdatedEvent(d rules.Deployment, now time.Time) bool {
	if d.OccurredAt.IsZero() || l.Ledger.LiveSince.After(now) {
		return false
	}
	if w := l.OpenWatch; w != nil && w.WaitingDeploymentEntry != nil && d.Version != l.newestDeployedVersion() && d.OccurredAt.Before(w.WaitingDeploymentEntry.Deployment.OccurredAt) {
		return true
	}
	return d.OccurredAt.Before(l.Ledger.LiveSince) && d.Version != l.Ledger.expectedVersion()
}

// newestDeployedVersion returns the version that was deployed last.
func (l Lane) newestDeployedVersion() string {
	if l.OpenWatch != nil && l.OpenWatch.WaitingDeploymentEntry != nil {
		return l.OpenWatch.WaitingDeploymentEntry.Deployment.Version
	}
	return l.Ledger.expectedVersion()
}

func newEventNote(topic NoteTopic, d rules.Deployment, text string) Entry {
	return Entry{Kind: EntryNoted, NoteTopic: topic, Deployment: &d, Text: text}
}

// newWatchOpenedEntry opens a watch. The same entry ends the lane's open watch, if there is one.
func (l Lane) newWatchOpenedEntry(d rules.Deployment, plan *rules.Plan, in LaneInput) Entry {
	return l.newWatchOpenedEntryKnownBy(history.Event, d, plan, in)
}

func (l Lane) newWatchOpenedEntryKnownBy(by history.Witness, d rules.Deployment, plan *rules.Plan, in LaneInput) Entry {
	if d.Strategy == rules.StrategyFeatureToggle {
		plan = planForFlag(plan)
	}
	l.Ledger = l.ledgerBefore(d).withOldWatchesRecorded()
	d = l.withKnownMark(d)
	ledger, e := l.Ledger, Entry{Kind: EntryWatchOpened, Deployment: &d, Plan: planForJournal(*plan, d)}
	if d.PreviousVersion == "" {
		d.PreviousVersion = ledger.findReplacedBy(d)
	}
	if d.OccurredAt.IsZero() || d.OccurredAt.After(in.Now) {
		d.OccurredAt = in.Now // a clock that is ahead must not make later events look old
	}
	if w := l.OpenWatch; w != nil {
		e.Outcome = w.outcomeIfSupersededNow()
		newer := successor{d, by}
		if ledger.Queue.Due > 0 { // the open watch's version has served until now
			newer.OccurredAt = in.Now
		}
		ledger = l.ledgerAfterReplacement(in, newer, l.describeRollbackByHelm(d))
		if w.Question != nil {
			e.Text = fmt.Sprintf("The approval request for %s is closed, because %s replaces it.", w.Deployment.Version, d.Version)
		}
	}
	e.IsRollbackDeployment = d.Step == rules.DeploymentRolledBackToVersion || ledger.isReturnByPeople(d)
	if d.Version != ledger.expectedVersion() && (d.Step == rules.DeploymentRolledBackToVersion || ledger.isTargetOfLastUnconfirmedRollback(d.Version)) {
		ledger = ledger.withQuarantinedVersion(ledger.expectedVersion())
	}
	ledger = ledger.withDeploymentApplied(d, by).withoutQuarantinedLabels().withoutTargetFixedBy(d)
	if ledger.trustsPreviousVersion(d) {
		ledger = ledger.withServedPredecessor(d.PreviousVersion, history.NextOne)
	}
	e.Ledger = &ledger
	return e
}

const mayHaveMigratedText = " It may have made its irreversible change, so Bakewatch won't roll back past it. If it hasn't, announce it as cancelled and reversible."

// ledgerWithoutDeployment returns the ledger in which the watched version hasn't replaced the previous one.
func (l Lane) ledgerWithoutDeployment() Ledger {
	ledger := l.Ledger.withDeploymentCancelled(l.OpenWatch.Deployment)
	wasLeftEarlier := l.Ledger.History().Expected().ReplacesLeft
	if l.OpenWatch.IsRollbackDeployment && !wasLeftEarlier { // people stay with the version that they wanted to leave
		return ledger.withTrustRestored(l.Ledger.predecessor())
	}
	return ledger
}

func (l Lane) newWatchEndOnDeploymentCancelEntry(in LaneInput) Entry {
	w, d := l.OpenWatch, l.withAnnouncedNames(in.DeploymentEvent.Deployment)
	text := cmp.Or(d.StoppedReason, "The deployment was cancelled.")
	ledger := l.ledgerWithoutDeployment()
	if d.StoppedReason != "" {
		ledger = l.Ledger.withUnclearLiveVersion()
	}
	switch {
	case !deployed.IsIrreversible(w.Deployment):
	case ledger.isAnyRollbackFloorLiftedBy(d):
		text = "The deployment was cancelled before its irreversible change."
	case w.BakeStartedAt.IsZero():
		text += mayHaveMigratedText
	}
	ledger = ledger.withoutRollbackFloorsLiftedBy(d).withPastWatch(w.toPastWatch(in.Now, OutcomeCancelled, text))
	return Entry{Kind: EntryWatchClosed, Outcome: OutcomeCancelled, Text: text, Ledger: &ledger}
}

// newWaitingDeploymentWatchEntry returns the entry that opens the watch of a version that was
// deployed during a rollback.
func (l Lane) newWaitingDeploymentWatchEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || w.WaitingDeploymentEntry == nil || w.RollbackResult == nil {
		return Entry{}, false
	}
	in.DeploymentEvent = &DeploymentEventWithPlan{Deployment: *w.WaitingDeploymentEntry.Deployment, Plan: w.WaitingDeploymentEntry.Plan}
	if d := in.DeploymentEvent.Deployment; mustQueue(l, d, in) { // the check of the recovery goes on
		return newQueuingNote(l, d, in), true
	}
	e := l.newWatchOpenedEntry(*w.WaitingDeploymentEntry.Deployment, w.WaitingDeploymentEntry.Plan, in)
	if w.WaitingDeploymentEntry.StepReachedAt.After(e.Deployment.OccurredAt) {
		e.StepReachedAt = w.WaitingDeploymentEntry.StepReachedAt
	}
	return e, true
}

// idempotencyKey identifies an action of a watch. It is the same after every restart. It includes the event, because
// a restored journal uses the numbers of later watches again.
func idempotencyKey(lane rules.LaneID, w *Watch, action string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\x00%s\x00%s\x00%d\x00%s\x00%s", lane.Environment, lane.Service, lane.FeatureFlag, w.Seq, w.Deployment.EventID, action))
	return hex.EncodeToString(sum[:16])
}
