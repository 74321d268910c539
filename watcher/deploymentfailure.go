package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/rules"
)

// A rollout that its tool reports as failed may have left instances behind, so its rules go on for one more bake. That
// is no real bake, so the version can't pass. The failure itself is no breach: a tool also gives up when it waits for room.

// HasRolloutFailed reports whether the tool gave up before the rollout finished, and no rollback was decided since.
func (w *Watch) HasRolloutFailed() bool {
	return w != nil && !w.rolloutFailedAt.IsZero() && w.RollbackDecision == nil
}

func (w *Watch) failedRolloutEndsAt() time.Time {
	return w.rolloutFailedAt.Add(time.Duration(w.Plan.BakeDuration))
}

// outlastsFailure reports whether the event is a tool's failure that must not count as a cancellation.
func (w *Watch) outlastsFailure(d rules.Deployment) bool {
	waiting := w.WaitingDeploymentEntry
	switch {
	case d.FailureStatus == "":
		return false
	case waiting != nil && d.Version == waiting.Deployment.Version:
		return waiting.Deployment.Step != rules.DeploymentStarted
	}
	return d.Version == w.Deployment.Version || w.isIntendedRollbackTarget(d.Version)
}

// newDeploymentFailedNote changes nothing after the rollout has finished: then a later job has failed.
func (w *Watch) newDeploymentFailedNote(d rules.Deployment) Entry {
	e := newEventNote(NoteTopicDeploymentFailed, d, fmt.Sprintf("Your deployment tool reports %q for %s. The watch goes on, because that version may be live.", d.FailureStatus, d.Version))
	isOfEarlierStage := w.Stage != nil && occurredBefore(d, w.Stage.StartedAt)
	if w.BakeStartedAt.IsZero() && w.RollbackDecision == nil && !w.HasRolloutFailed() && !isOfEarlierStage {
		e.FailsRollout = true
		e.Text += fmt.Sprintf(" Only a breached rule leads to a rollback. Unless the rollout finishes, the watch ends in %s without a pass.", w.Plan.BakeDuration)
	}
	return e
}

func occurredBefore(d rules.Deployment, t time.Time) bool {
	return !d.OccurredAt.IsZero() && d.OccurredAt.Before(t.Add(-clockTolerance))
}

func applyDeploymentFailure(w *Watch, e Entry) {
	if e.FailsRollout && e.Deployment != nil {
		w.rolloutFailedAt, w.failureEvent = e.At, e.Deployment
		w.Stage, w.IsRolloutSlow = nil, true // nothing to promote, and no need to say that it is slow
	}
}

// resumeFailedRollout forgets the failure if the step shows that the rollout went on after all.
func (w *Watch) resumeFailedRollout(step rules.Deployment) {
	switch {
	case !w.HasRolloutFailed():
	case isFullyLiveStep(step.Step), w.Stage != nil && !occurredBefore(step, w.failureEvent.OccurredAt):
		w.rolloutFailedAt, w.failureEvent = time.Time{}, nil
	default:
		w.Stage = nil
	}
}

// newEntryAfterFailedRollout ends the watch if the tool goes back or tries again. The event then counts as if the
// failed attempt had never been. That must not be a way to get rid of a breach.
func (l Lane) newEntryAfterFailedRollout(d rules.Deployment, now time.Time) (Entry, bool) {
	switch w := l.OpenWatch; {
	case !w.HasRolloutFailed(), w.isEnforcedRuleBreached(), w.hasOpenOrPausedQuestion():
	case d.Step == rules.DeploymentCancelled, occurredBefore(d, w.failureEvent.OccurredAt), l.hasPastWatchOpenedByEvent(d):
	case d.Version == w.Deployment.Version:
		isNew := !slices.ContainsFunc(w.SeenDeploymentEvents, func(seen SeenDeploymentEvent) bool { return seen.EventID == d.EventID })
		return l.newFailedRolloutClosedEntry(now, OutcomeCancelled, "It tries again."), isNew && w.hasRecordedEvent(d)
	case d.Version == cmp.Or(w.Deployment.PreviousVersion, l.Ledger.predecessor()):
		return l.newFailedRolloutClosedEntry(now, OutcomeCancelled, "It goes back to "+d.Version+", so Bakewatch rolls nothing back."), true
	}
	return Entry{}, false
}

// triesFailedRolloutAgain reports whether the event is of a bad version that its failed rollout has left live. It mustn't be compared with itself.
func triesFailedRolloutAgain(l Ledger, d rules.Deployment) bool {
	last, live := l.lastWatch(), l.History().Expected()
	if last == nil || l.Ended == nil || last.Version != d.Version || live.Version != d.Version {
		return false
	}
	return last.Outcome == OutcomeBreachedButLeftLive && last.DidNotServe && live.IsUnwatched
}

// isEarlierVersionBack reports whether the executor has just named an earlier version than that of a failed rollout.
func (l Lane) isEarlierVersionBack(in LaneInput) bool {
	w, seen := l.OpenWatch, in.LiveVersion
	return w.HasRolloutFailed() && seen != nil && seen.IsFresh && seen.Version != "" && seen.Version != w.Deployment.Version &&
		(slices.Contains(l.knownVersions(), seen.Version) || rules.LookLikeDifferentReleases(seen.Version, w.Deployment.Version))
}

// mayToolHaveGoneBack holds decisions until the metrics have had time to show whether the executor is right.
func (l Lane) mayToolHaveGoneBack(in LaneInput) bool {
	return l.isEarlierVersionBack(in) && !in.LiveVersion.isSteadyFor(lateAnnouncementGracePeriod)
}

// newFailedRolloutEndEntry ends the watch when the version is gone, or when its time is over.
func (l Lane) newFailedRolloutEndEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if !w.HasRolloutFailed() {
		return Entry{}, false
	}
	stillServes := slices.ContainsFunc(in.CurrentVersions, func(v rules.SeenVersion) bool {
		return v.Label == w.CurrentlyJudgedDeployment().Version && v.Label != w.CurrentlyJudgedDeployment().PreviousVersion && v.Instances > 0 && v.TrafficShare > 0
	})
	if l.isEarlierVersionBack(in) && in.LiveVersion.isSteadyFor(lateRolloutGracePeriod) && !stillServes {
		e := l.newFailedRolloutClosedEntry(in.Now, OutcomeCancelled, "The executor sees "+in.LiveVersion.Version+" live, so Bakewatch rolls nothing back.")
		e.Ledger = new(e.Ledger.withVersionBack(in.LiveVersion.Version, in.Now))
		return e, true
	}
	endsAt := w.failedRolloutEndsAt()
	if in.Now.Before(endsAt) || !l.inputHasUsableEvaluations(in) || w.Question != nil || w.waitsForArming(in.Now) || w.waitsForCatchUp(in, endsAt) {
		return Entry{}, false
	}
	outcome, text := OutcomeCancelled, "Check that no instance still runs "+w.Deployment.Version+"."
	switch breached, _ := w.OneBreachedAndOneUnjudgedReason(in.EvaluationRound.Evaluations); {
	case !w.KeptByVoteAt.IsZero():
		outcome, text = OutcomeKeptByVotes, "Kept by vote."
	case l.waitsForGuards(in, endsAt):
		return Entry{}, false
	case breached == "" && w.awaitsPods(in.EvaluationRound.Evaluations) && in.Now.Before(endsAt.Add(maxBreachWaitAfterBake)):
		return Entry{}, false
	case breached == "":
	case (!w.IsBreached() || l.mayBreachStillBeRolledBack(in)) && in.Now.Before(endsAt.Add(maxBreachWaitAfterBake)):
		return Entry{}, false
	default:
		outcome, text = OutcomeBreachedButLeftLive, breached
	}
	// A bad version that serves stays the live one, so that people can still roll it back.
	if outcome != OutcomeBreachedButLeftLive || !isSeenServing(l, in) {
		l.Ledger = l.ledgerWithoutDeployment()
	}
	e := l.newWatchClosedEntry(in.Now, outcome, describeFailedRolloutEnd(w, text))
	e.Ledger = new(e.Ledger.withUnclearLiveVersion())
	return e, true
}

func (l Lane) newFailedRolloutClosedEntry(now time.Time, outcome WatchOutcome, text string) Entry {
	l.Ledger = l.ledgerWithoutDeployment()
	return l.newWatchClosedEntry(now, outcome, describeFailedRolloutEnd(l.OpenWatch, text))
}

func describeFailedRolloutEnd(w *Watch, text string) string {
	text = w.describeRolloutFailure() + " " + text
	if deployed.IsIrreversible(w.Deployment) {
		text += mayHaveMigratedText
	}
	return text
}

func (w *Watch) describeRolloutFailure() string {
	return fmt.Sprintf("The rollout didn't finish: your deployment tool reports %q.", w.failureEvent.FailureStatus)
}
