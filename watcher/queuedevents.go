package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

// An event doesn't end the watch of the version that serves. It waits in the ledger's queue until its
// instances appear, or that watch ends. Then it is handled as if it had just come.

// Beyond these limits, the oldest version gives way. Every entry that opens or closes a watch carries it.
const (
	maxQueuedEvents = 16
	maxQueuedBytes  = 64 << 10
)

// mustQueue is for an event that would open a watch.
func mustQueue(l Lane, d rules.Deployment, in LaneInput) bool {
	plan := in.DeploymentEvent.Plan
	return l.OpenWatch.keepsJudging() && mayWait(l, d, plan) && !mayHaveCome(l, d, in)
}

// keepsJudging is true for a watch that judges its version, or the recovery after its rollback. It takes nil.
func (w *Watch) keepsJudging() bool {
	if w == nil || w.RollbackDecision == nil {
		return w != nil
	}
	return w.RollbackResult != nil && w.HasRollbackOrFallbackSucceeded() && w.VerificationEntry == nil
}

// wouldShowSuccessor reports whether the lane's witnesses see a version come.
func (l Lane) wouldShowSuccessor() bool {
	w := l.OpenWatch
	return w.Plan.SeriesSelection.TellsVersionsApart() || w.start.arrival == history.Arrived && l.Ledger.Habits.ReplacesInstances
}

// mayWait is false if no witness would see the version come, and for a change that has been made for good already.
func mayWait(l Lane, d rules.Deployment, plan *rules.Plan) bool {
	judgesPods := slices.ContainsFunc(plan.Rules, func(s rules.RuleSpec) bool { return s.Kind == rules.KindPods })
	return bringsInstances(d, l.OpenWatch.Deployment.Version, plan) && !deployed.IsIrreversible(d) && !judgesPods
}

// mayHaveCome is true in doubt. Then the event's time stands.
func mayHaveCome(l Lane, d rules.Deployment, in LaneInput) bool {
	w := l.OpenWatch
	if w.RollbackDecision == nil && (w.start.arrival == history.Overdue || w.isUnconfirmedJob() || w.HasRolloutFailed() && !w.IsBreached()) {
		return true // there is no watch to protect
	}
	hasLabels := w.Plan.SeriesSelection.TellsVersionsApart()
	if !l.wouldShowSuccessor() && !d.IsJob {
		return true // the sender's word is all that there is
	}
	seen := in.Serving.Turnover
	if seen == nil || predatesStart(w, in) {
		return false // the next round will tell
	}
	labels, at := seen.ListLabels(), cmp.Or(d.OccurredAt, in.Now)
	if !hasLabels || len(labels) == 0 {
		hasNeverShown := seen.At.IsZero() && w.start.witness == "" && !seen.LabelsTell // as if no rule reads requests
		isBlindForGood := seen.At.IsZero() && in.Now.Sub(at) > rolloutsToGiveUp*time.Duration(w.Plan.MaxRolloutDuration)
		return (hasNeverShown || isBlindForGood) && !d.IsJob || isBeingRolledOver(w, d, seen, at)
	}
	isNew := func(p course.Presence) bool {
		return isNewLabel(l, p, later(w.Deployment.OccurredAt, at.Add(-maxLookBack))) && !isNamedInQueue(l, p.Label)
	}
	mayBeConstant := w.VersionLabels.isUnlikeLabel(versionname.Code(w.Deployment.Version)) && isBeingRolledOver(w, d, seen, at)
	return mayBeConstant || slices.ContainsFunc(labels, func(p course.Presence) bool { return isLabelOf(l, p.Label, d) || isNew(p) })
}

// isBeingRolledOver reports whether instances were replaced after the watch's own rollout: most before the event, or any since.
func isBeingRolledOver(w *Watch, d rules.Deployment, seen *course.Turnover, at time.Time) bool {
	rolledOutAt := cmp.Or(w.RollbackEndedAt, w.BakeStartedAt, w.Deployment.OccurredAt).Add(maxScrapeDelay)
	since := seen.FindReplacement(at.Add(-maxScrapeDelay))
	addsBeside := d.Strategy == rules.StrategyCanary || d.Strategy == rules.StrategyBlueGreen
	hasBegun := since.New > 0 && (since.Left > 0 || addsBeside)
	isOnlyProxy := !seen.SeesInstances() && !seen.At.IsZero() // no data is no appearance
	return isOnlyProxy && !d.IsJob || hasBegun || seen.FindReplacement(later(rolledOutAt, at.Add(-maxLateness))).IsMost()
}

func isLabelOf(l Lane, label string, d rules.Deployment) bool {
	isNamed := l.Ledger.VersionLabels.isNameOf(label, versionname.Code(d.Version))
	return isNamed || rules.IsSameVersion(label, d.Commit) || rules.IsSameVersion(label, d.Artifact)
}

// isNamedInQueue is for a label, or for what the executor calls live.
func isNamedInQueue(l Lane, name string) bool {
	return slices.ContainsFunc(l.Ledger.Queue.Events, func(d rules.Deployment) bool { return name != "" && isLabelOf(l, name, d) })
}

// newEntryForQueuedVersion takes a further event about a version that waits. An entry without a kind means a repeat.
func newEntryForQueuedVersion(l Lane, d rules.Deployment, in LaneInput) (e Entry, isQueued bool) {
	q := l.Ledger.Queue
	isOfVersion := func(queued rules.Deployment) bool { return versionname.IsSameDeployment(queued.Version, d.Version) }
	first := slices.IndexFunc(q.Waiting(), isOfVersion)
	isRepeat := slices.ContainsFunc(q.Waiting(), func(queued rules.Deployment) bool {
		return isOfVersion(queued) && toSeenDeploymentEvent(queued) == toSeenDeploymentEvent(d)
	})
	switch {
	case first < 0 || l.OpenWatch == nil || in.DeploymentEvent.Plan == nil:
		return Entry{}, false
	case isRepeat:
		return Entry{}, true
	case d.Step == rules.DeploymentCancelled && d.FailureStatus == "":
		return newQueueNote(q.Without(isOfVersion, "", in.Now), d.Version+" was cancelled before it appeared."), true
	case q.Due == 0 && !mayWait(l, d, in.DeploymentEvent.Plan):
		return newReleaseFromQueueNote(l, first, in.Now), true
	}
	return newQueuingNote(l, d, in), true
}

// newQueuingNote tells of a version once, and of its failure.
func newQueuingNote(l Lane, d rules.Deployment, in LaneInput) Entry {
	q, serving := l.Ledger.Queue, l.OpenWatch.Deployment.Version
	for len(q.Waiting()) >= maxQueuedEvents || JSONSize(q.Waiting()) >= maxQueuedBytes {
		q = q.WithoutOldest(d.Version, in.Now)
	}
	if d.OccurredAt.IsZero() || d.OccurredAt.After(in.Now) {
		d.OccurredAt = in.Now
	}
	text := ""
	switch {
	case q.Due > 0:
	case d.FailureStatus != "":
		text = fmt.Sprintf("Your deployment tool reports %q for %s, which hasn't appeared. The watch of %s goes on.", d.FailureStatus, d.Version, serving)
	case !isNamedInQueue(l, d.Version):
		text = fmt.Sprintf("%s was announced, and hasn't appeared yet. The watch of %s goes on until it does.", d.Version, serving)
	}
	q.Events, q.Plan = append(slices.Clip(q.Events), d), planForJournal(*in.DeploymentEvent.Plan, d)
	e := newQueueNote(q, text)
	if !isNamedInQueue(l, d.Version) {
		e.Evaluations = EvaluationsWithoutQueries(EvaluationsWithoutCurves(lastMeasurements(l, in)))
	}
	return e
}

func applyQueue(l *Lane, e Entry) {
	if e.Queue == nil {
		return
	}
	l.Ledger.Queue = *e.Queue
	if slices.ContainsFunc(e.Queue.Events, func(d rules.Deployment) bool { return l.OpenWatch.isWaiting(d.Version) }) && l.OpenWatch.RollbackResult != nil {
		newOpenWatchApplier(func(w *Watch, _ Entry) { w.WaitingDeploymentEntry = nil })(l, e)
	}
	if len(e.Evaluations) > 0 {
		newOpenWatchApplier(func(w *Watch, e Entry) { w.evaluationsWhenQueued = e.Evaluations })(l, e)
	}
}

// measuredBeforeSuccessor is for a watch that ends because a queued version has come. Its last rounds have measured that rollout too.
// A label keeps the requests apart, but not what a breach is blamed on.
func measuredBeforeSuccessor(w *Watch, last []rules.Evaluation, now time.Time) []rules.Evaluation {
	hasLabels := w.Plan.SeriesSelection.TellsVersionsApart()
	for i, e := range last {
		ruled := evaluationOfRule(e.RuleName, w.Ruling.Evaluations)
		if hasLabels && e.Verdict == rules.VerdictBreached && ruled.Verdict == rules.VerdictBreached {
			last[i] = ruled
		}
		newest := evaluationOfRule(e.RuleName, w.evaluationsWhenQueued)
		isKeptApart := hasLabels && !newest.Sign.MeansNoWork() // the successor's requests excuse that its own have stopped
		if isKeptApart || e.Verdict == rules.VerdictHealthy || newest.EvaluatedInstant.IsZero() {
			continue
		}
		for _, later := range []rules.Evaluation{ruled, evaluationOfRule(e.RuleName, w.LastJournaledEvaluations)} {
			if later.EvaluatedInstant.After(newest.EvaluatedInstant) && now.Sub(later.EvaluatedInstant) >= usualAnnouncementDelay {
				newest = later
			}
		}
		last[i] = newest
	}
	return withVerdictsAtBakeEnd(last)
}

func newQueueNote(q history.Queue, text string) Entry {
	if len(q.Events) == 0 {
		q = history.Queue{Ended: q.Ended}
	}
	return Entry{Kind: EntryNoted, NoteTopic: topic.Queued, Queue: &q, Text: text}
}

// newReleaseFromQueueNote makes the events from one on due. Earlier versions were overtaken, and never came.
func newReleaseFromQueueNote(l Lane, first int, now time.Time) Entry {
	q := l.Ledger.Queue
	if first > 0 {
		overtaken := history.Queue{Events: q.Events[:first], Ended: q.Ended}
		q.Ended = overtaken.Without(isAnyEvent, q.Events[first].Version, now).Ended
	}
	q.Events = slices.Clone(q.Events[first:])
	for i := range q.Events { // they come after a rollback, or a change of settings, that was made meanwhile
		q.Events[i].OccurredAt = later(q.Events[i].OccurredAt, l.Ledger.LiveSince)
	}
	q.Due = len(q.Events)
	return newQueueNote(q, "")
}

// newEntryFromQueue comes before the input's own event, which is newer.
func newEntryFromQueue(l Lane, in LaneInput) (Entry, bool) {
	q := l.Ledger.Queue
	switch {
	case len(q.Events) == 0 || q.Plan == nil:
		return Entry{}, false
	case q.Due > 0:
		in.DeploymentEvent = &DeploymentEventWithPlan{Deployment: q.Events[0], Plan: q.Plan}
		if e, isNews := l.newEntryForEvent(in); isNews {
			return e, true
		}
		q.Events, q.Due = q.Events[1:], q.Due-1
		return newQueueNote(q, ""), true
	case l.OpenWatch == nil:
		l.Ledger.Queue = q.WithoutFailures(in.Now)
		return newReleaseFromQueueNote(l, 0, in.Now), true
	}
	first := findFirstThatCame(l, in)
	if first < 0 {
		return Entry{}, false
	}
	return newReleaseFromQueueNote(l, first, in.Now), true
}

// findFirstThatCame returns the index of an event, or -1. Without labels, instances have the version that was announced last.
func findFirstThatCame(l Lane, in LaneInput) int {
	events := l.Ledger.Queue.Events
	if in.EvaluationRound == nil || in.EvaluationRound.WatchSeq != l.OpenWatch.Seq || l.OpenWatch.isRollbackDecidedAndUnfinished() {
		return -1
	}
	first := slices.IndexFunc(events, func(d rules.Deployment) bool { return mayHaveCome(l, d, in) })
	if first >= 0 && !l.OpenWatch.Plan.SeriesSelection.TellsVersionsApart() {
		return l.Ledger.Queue.IndexOfLastVersion()
	}
	return first
}

// withoutOvertakenEvents is for a deployment that ends the open watch. What waited for that is older, and won't come any more.
func withoutOvertakenEvents(l Ledger, w *Watch, newer successor, now time.Time) Ledger {
	if l.Queue.Due == 0 && newer.knownBy == history.Event && !versionname.IsSameCode(newer.Version, w.Deployment.Version) {
		l.Queue = l.Queue.Without(isAnyEvent, newer.Version, now)
	}
	return l
}

func isAnyEvent(rules.Deployment) bool { return true }
