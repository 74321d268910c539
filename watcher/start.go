package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

// A watch has one start, Deployment.OccurredAt. It is the event's time until the instances show another. A late event moves it
// back. An early event waits, and the start moves to when they come.

// rolloutsToGiveUp is how many times roll_out a version is awaited. People are paged after the first.
const rolloutsToGiveUp = 3

// timeToSeeSwitch lets new instances start, and shows that the old ones beside them are idle.
const timeToSeeSwitch = 3 * time.Minute

// timeToSeePromptRollout is two usual scrapes: one shows the new instances, and the next that the old ones are gone.
const timeToSeePromptRollout = 30 * time.Second

// watchStart is the fold of a watch's notes about its start.
type watchStart struct {
	arrival history.Arrival
	// announcedAt is the event's time, if the start has moved.
	announcedAt time.Time
	// holdsBake says that the tool's word isn't enough to begin the bake, and isFinished that it has given that.
	holdsBake, isFinished bool
	constant              string
	// witness has shown that the samples are the version's, and isLive that the executor has named it.
	witness         history.Witness
	isLive, isGuess bool
	// rowsBeforeReading are those that the metrics have added to since the watch opened.
	rowsBeforeReading []history.Row
	text              string // of the last note that still holds
}

// isAwaited is true for a version that the witnesses would have seen.
func (s watchStart) isAwaited() bool {
	return s.arrival == history.Awaited || s.arrival == history.Overdue
}

// owesNoShare is true while a version is awaited beyond its tool's word, or beyond roll_out.
func (s watchStart) owesNoShare() bool {
	isAwaitedAfterEnd := s.arrival == history.Awaited && s.isFinished
	return isAwaitedAfterEnd || s.arrival == history.Overdue
}

// eventTime orders the watch among events.
func (w *Watch) eventTime() time.Time { return cmp.Or(w.start.announcedAt, w.Deployment.OccurredAt) }

// movedStart is zero while the event's time stands.
func (w *Watch) movedStart() time.Time {
	if w.start.announcedAt.IsZero() {
		return time.Time{}
	}
	return w.Deployment.OccurredAt
}

func (p PastWatch) startedAt() time.Time { return cmp.Or(p.StartedAt, p.OpenedAt) }

// newStartNote comes before any ruling, so that none rests on a wrong start.
func newStartNote(l Lane, in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if !l.inputHasUsableEvaluations(in) {
		return Entry{}, false
	}
	seen := findTurnover(w, in)
	if seen == nil {
		return Entry{}, false
	}
	if e, isConstant := newConstantLabelNote(l, seen); isConstant {
		return e, true
	}
	if !mayFindStart(w) {
		return Entry{}, false
	}
	found := findSighting(l, in, seen)
	switch {
	case found.arrival == history.Arrived && isAnnouncedLate(l, found, seen.At):
		return newLateEventNote(w, found), true
	case found.arrival == history.Arrived && seen.HasFailedWhileIdle() && found.servesFrom.After(w.Deployment.OccurredAt) && mayMoveStart(w):
		text := w.Deployment.Version + " has its users now. What it answered before the switch doesn't count."
		return newNoteAboutStart(topic.StartFound, history.Start{Arrival: history.Arrived, KnownBy: found.by, MovesTo: found.servesFrom}, text), true
	case found.arrival == history.Arrived && isOlderThanPast(l, found, seen):
		text := fmt.Sprintf("%s has served for over %s before its event. Bakewatch counts from the event, so it compares the version with itself.", w.Deployment.Version, rules.Duration(maxLookBack))
		return newNoteAboutStart(topic.StartFound, history.Start{Arrival: history.Unclear}, text), true
	case found.arrival == history.Arrived:
		return newArrivalNote(w, found, seen.At)
	}
	return newWaitNote(w, found, seen, in.Now)
}

func newLateEventNote(w *Watch, found sighting) Entry {
	s := history.Start{Arrival: history.Arrived, KnownBy: found.by, MovesTo: found.servesFrom}
	s.IsGuess = found.by == history.Instances && w.eventTime().Sub(found.lastAt) > rules.MaxDeployAnnouncementDelay
	lateness := phrase.Duration(w.eventTime().Sub(s.MovesTo).Round(time.Second))
	text := fmt.Sprintf("%s began to roll out %s before its event. Bakewatch judges it from there, and compares with the time before.", w.Deployment.Version, lateness)
	if s.IsGuess {
		text = fmt.Sprintf("The instances were replaced %s before the event of %s. Bakewatch judges it from there. That is a guess, so it asks before a rollback.", lateness, w.Deployment.Version)
	}
	return newNoteAboutStart(topic.StartFound, s, text)
}

func newNoteAboutStart(name NoteTopic, s history.Start, text string) Entry {
	return Entry{Kind: EntryNoted, NoteTopic: name, Start: &s, Text: text}
}

// mayMoveStart is false once people have been told of a breach: its evidence must stay.
func mayMoveStart(w *Watch) bool { return w.start.announcedAt.IsZero() && !wasBreachTold(w) }

func wasBreachTold(w *Watch) bool {
	return w.Ruling.DecidingRuleName != "" || w.hasOpenOrPausedQuestion() || !w.KeptByVoteAt.IsZero()
}

// isAnnouncedLate trusts instances without a label only once the metrics are past the event. Until then, they may lack its real rollout.
func isAnnouncedLate(l Lane, found sighting, readUntil time.Time) bool {
	w := l.OpenWatch
	isLate := found.servesFrom.After(findEndOfLastRollout(l)) && w.eventTime().Sub(found.servesFrom) > usualAnnouncementDelay
	isLastRollout := found.isRolledOut && isFullyLiveStep(w.SeenDeploymentEvents[0].Step) && readUntil.Sub(w.eventTime()) >= timeToSeePromptRollout
	isProven := found.by == history.Label || isLastRollout
	return isLate && isProven && mayMoveStart(w)
}

// isOlderThanPast is true for a label that has been there for as long as the metrics go back, although the lane knew another version.
func isOlderThanPast(l Lane, found sighting, seen *course.Turnover) bool {
	w := l.OpenWatch
	isOld := found.SeenAt.IsZero() && w.eventTime().Sub(seen.FirstAt) >= maxLookBack && found.isRolledOut
	previous := w.Deployment.PreviousVersion
	knewAnother := l.Ledger.hasWatchedVersion(previous) || l.Ledger.History().IsHealthy(previous)
	return isOld && w.start.arrival == "" && knewAnother
}

// newArrivalNote ends the wait. A later one begins the bake, if the tool had reported the rollout's end ahead of time.
func newArrivalNote(w *Watch, found sighting, now time.Time) (Entry, bool) {
	switch w.start.arrival {
	case history.Unclear:
		return Entry{}, false
	case history.Arrived:
		isOver := found.isRolledOut || w.Deployment.Strategy == rules.StrategyCanary || !now.Before(findRolloutDeadline(w))
		return newNoteAboutStart(topic.RolledOut, history.Start{RolledOutAt: now}, ""), w.start.holdsBake && isOver
	default:
	}
	s, text := history.Start{Arrival: history.Arrived, KnownBy: found.by}, ""
	earliness := found.BeganAt.Sub(w.eventTime())
	isWithinRollOut := w.start.arrival != "" || earliness <= time.Duration(w.Plan.MaxRolloutDuration) || found.by == history.Label
	switch {
	case earliness > w.labelSettleTime() && isWithinRollOut && mayMoveStart(w):
		s.MovesTo = found.BeganAt
		text = fmt.Sprintf("%s began to roll out %s after its event. Bakewatch judges it from there.", w.Deployment.Version, phrase.Duration(earliness.Round(time.Second)))
	case w.start.text != "" && w.start.arrival.IsPending():
		text = w.Deployment.Version + " has appeared."
	}
	if w.start.arrival == history.Overdue {
		return newNoteAboutStart(topic.AppearedLate, s, text), true
	}
	return newNoteAboutStart(topic.StartFound, s, text), true
}

// newWaitNote begins the wait for a version's instances, and ends it after roll_out.
func newWaitNote(w *Watch, found sighting, seen *course.Turnover, now time.Time) (Entry, bool) {
	version, rollOut := w.Deployment.Version, w.Plan.MaxRolloutDuration
	isTimeUp := now.Sub(w.eventTime()) >= time.Duration(rollOut) && !seen.At.Before(w.OpenedAt)
	mayBeUnderWay := found.hasBegun && seen.At.Sub(found.SeenAt) < min(timeToSeeSwitch, time.Duration(w.Plan.MinBakeDuration)/2)
	switch arrival := w.start.arrival; {
	case arrival == "" && found.arrival.IsPending() && seen.At.Sub(w.eventTime()) >= w.labelSettleTime() && !w.mayBeHeldAtGate() && !mayBeUnderWay:
		return newNoteAboutStart(topic.Awaited, history.Start{Arrival: found.arrival, KnownBy: found.by}, describeWait(w, found)), true
	case arrival == history.Unseen && isTimeUp:
		text := fmt.Sprintf("No rollout has replaced the instances within %s. %s may need none, so Bakewatch counts from its event.", rollOut, version)
		return newNoteAboutStart(topic.StartFound, history.Start{Arrival: history.Unclear, RolledOutAt: now}, text), true
	case arrival == history.Awaited && isTimeUp && !w.HasRolloutFailed() && w.Question == nil:
		text := fmt.Sprintf("%s hasn't appeared %s after its event. %s Bakewatch waits for it for up to %s in all, and won't roll back meanwhile. Check the rollout, or end the watch: bakewatch cancel %d",
			version, rollOut, describeWhatServes(seen), rolloutsToGiveUp*rollOut, w.Seq)
		if serving.IsInShadow(w.Plan) || w.isUnconfirmedJob() { // they page no one
			return newNoteAboutStart(topic.Awaited, history.Start{Arrival: history.Overdue}, text), true
		}
		return newNoteAboutStart(topic.NeverAppeared, history.Start{Arrival: history.Overdue}, text), true
	}
	return Entry{}, false
}

// describeWait is empty after the event of a rollout's start, which promises nothing else.
func describeWait(w *Watch, found sighting) string {
	switch {
	case w.BakeStartedAt.IsZero() && !w.start.isFinished:
		return ""
	case found.arrival == history.Unseen:
		return fmt.Sprintf("No rollout has replaced the instances yet. %s passes only after one has, or after %s.", w.Deployment.Version, w.Plan.MaxRolloutDuration)
	}
	return fmt.Sprintf("%s hasn't appeared yet. Its bake begins when it does. If that takes more than %s, Bakewatch pages.", w.Deployment.Version, w.Plan.MaxRolloutDuration)
}

func describeWhatServes(seen *course.Turnover) string {
	var labels []string
	for _, p := range seen.ListLabels() {
		labels = append(labels, p.Label)
	}
	if len(labels) == 0 {
		return "Most instances are still those from before."
	}
	return "The metrics show " + formatVersionLabels(labels) + "."
}

func findRolloutDeadline(w *Watch) time.Time {
	return findRolloutBeginning(w).Add(time.Duration(w.Plan.MaxRolloutDuration))
}

// findRolloutBeginning is when roll_out begins to count.
func findRolloutBeginning(w *Watch) time.Time { return later(w.OpenedAt, w.movedStart()) }

// mayYetArrive keeps the executor's answer from being told as a mismatch, while an early event explains it.
func mayYetArrive(l Lane, live string, now time.Time) bool {
	w := l.OpenWatch
	if w == nil {
		return false
	}
	isYoung := w.start.arrival == "" && now.Sub(w.OpenedAt) < usualAnnouncementDelay
	return isNamedInQueue(l, live) || isYoung && mayFindStart(w) && live == w.Deployment.PreviousVersion
}

// newGivenUpEntry ends the watch of a version that never came. The one before it is still live.
func newGivenUpEntry(l Lane, in LaneInput) (Entry, bool) {
	if !l.inputHasUsableEvaluations(in) {
		return Entry{}, false
	}
	w := l.OpenWatch
	patience := rolloutsToGiveUp * time.Duration(w.Plan.MaxRolloutDuration)
	if w.start.arrival != history.Overdue || in.Now.Sub(w.OpenedAt) < patience || w.Question != nil || in.EvaluationRound.CatchingUp {
		return Entry{}, false
	}
	l.Ledger = l.ledgerWithoutDeployment()
	return l.newWatchClosedEntry(in.Now, OutcomeCancelled, fmt.Sprintf("It hasn't appeared within %s. If it still comes, announce it again.", rules.Duration(patience))), true
}

func applyStart(l *Lane, e Entry) {
	if e.Start == nil || l.OpenWatch == nil {
		return
	}
	w, s := *l.OpenWatch, *e.Start
	l.OpenWatch = &w
	l.Ledger.Habits = l.Ledger.Habits.After(w.start.arrival, s)
	switch {
	case s.Constant != "":
		applyConstantLabel(l, s.Constant)
		return
	case s.KnownBy == history.Executor:
		w.start.isLive = true
	case s.IsGuess:
		w.start.witness, w.start.isGuess = "", true
	case s.KnownBy != "" && !s.Arrival.IsPending():
		w.start.witness = s.KnownBy
	}
	if s.Arrival != "" {
		w.start.arrival, w.start.text = s.Arrival, e.Text
	}
	cameLater := s.MovesTo.After(w.Deployment.OccurredAt)
	if !s.MovesTo.IsZero() && !cameLater && len(w.start.rowsBeforeReading) > 0 { // that reading had this version's minutes too
		l.Ledger = l.Ledger.withHistory(l.Ledger.History().WithRowsAsBefore(w.start.rowsBeforeReading))
		w.start.rowsBeforeReading, w.RollbackTarget = nil, l.Ledger.rollbackTarget(w.Deployment, *w.Plan)
	}
	if !s.MovesTo.IsZero() {
		w.start.announcedAt, w.Deployment.OccurredAt = w.eventTime(), s.MovesTo
		l.Ledger = l.Ledger.withHistory(l.Ledger.History().WithStart(s.MovesTo))
	}
	if s.Arrival == history.Awaited || cameLater {
		w.start.holdsBake = true
		w.start.isFinished = w.start.isFinished || !w.BakeStartedAt.IsZero()
		w.BakeStartedAt = time.Time{}
	}
	switch {
	case !w.start.holdsBake:
	case !w.start.isFinished: // then the tool's word will do
		w.start.holdsBake = w.start.arrival.IsPending()
	case !s.RolledOutAt.IsZero():
		w.start.holdsBake, w.BakeStartedAt = false, later(s.RolledOutAt, w.Deployment.OccurredAt)
	}
}

// endWaitAtStage takes a stage for the tool's word that instances serve.
func endWaitAtStage(w *Watch) {
	if w.Stage != nil && (w.start.arrival.IsPending() || w.start.holdsBake) {
		w.start.arrival, w.start.text, w.start.holdsBake, w.start.isFinished = history.Unclear, "", false, false
	}
}

// withoutServingTarget takes the rollback out of a ruling whose only complaint is that the version hasn't appeared. It would restore what serves.
func withoutServingTarget(l Lane, in LaneInput, c authority.RulingInput) authority.RulingInput {
	w := l.OpenWatch
	isOtherBreach := func(e rules.Evaluation) bool { return stopsPass(w.Plan, e) && e.Sign != rules.SignNoUsers }
	seen := findTurnover(w, in)
	if seen == nil || !mayFindStart(w) || c.RollbackRequest != nil || slices.ContainsFunc(c.Evaluations, isOtherBreach) {
		return c
	}
	found := findSighting(l, in, seen)
	hasJustCome := found.arrival == history.Arrived && seen.At.Sub(found.SeenAt) < maxTimeWithoutData && found.SeenAt.After(w.eventTime())
	isMissing := found.arrival == history.Awaited || hasJustCome
	if isMissing && seen.LabelsTell && c.RollbackTarget.Version == w.Deployment.PreviousVersion {
		reason := w.Deployment.PreviousVersion + " still serves, so there is nothing to undo."
		c.RollbackTarget = authority.RollbackTarget{MissingReason: reason}
	}
	return c
}
