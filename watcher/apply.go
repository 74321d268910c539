package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/internal/earlypass"
	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/controlduty"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/internal/lapse"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

// RebuildLane returns the lane that the entries describe, in their order.
func RebuildLane(id rules.LaneID, entries []Entry) Lane {
	lane := Lane{ID: id}
	for _, e := range entries {
		lane = lane.WithEntryApplied(e)
	}
	return lane
}

// WithEntryApplied returns the lane after an acknowledged entry. If this version must understand the entry and
// doesn't, it suspends the lane until a later entry opens or closes a watch: those carry the whole ledger.
func (l Lane) WithEntryApplied(e Entry) Lane {
	l.LastEntrySeq, l.LastEntryHash = e.Seq, e.Hash
	apply, known := entryAppliers[e.Kind]
	switch missing := e.MissingRequiredField(); {
	case e.UnreadableReason != "":
		l.applyDamagedEntry(e, "can't be read: "+e.UnreadableReason)
	case e.MustBeUnderstood && (!known || e.SchemaVersion > EntrySchemaVersion):
		l.SuspendedReason = fmt.Sprintf("Entry %d (%s, schema %d) was written by a newer version of Bakewatch.", e.Seq, e.Kind, e.SchemaVersion)
	case missing != "":
		l.applyDamagedEntry(e, "has no "+missing)
	case known && l.isPrerequisiteEntryMissing(e.Kind):
		l.applyDamagedEntry(e, "is out of order, so the journal is incomplete")
	case known:
		before := l.OpenWatch
		apply(&l, e)
		applyNews(before, &l, e)
		applyWorsening(&l, e)
		applyTotals(&l, e)
		l.applyCandidatesOfEntry(e)
		l.applyReportsOfEntry(e)
	}
	return l
}

// isPrerequisiteEntryMissing reports whether an entry must have come before one of this kind and didn't.
func (l Lane) isPrerequisiteEntryMissing(kind EntryKind) bool {
	w := l.OpenWatch
	switch {
	case w == nil:
		return false
	case kind == EntryRollbackIntended:
		return w.RollbackDecision == nil
	case kind == EntryRollbackEnded:
		return w.RollbackIntent == nil
	case kind == EntryRollbackVerification:
		return w.RollbackResult == nil
	}
	return false
}

// entryAppliers change a copy of the lane, by kind of entry.
var entryAppliers = map[EntryKind]func(*Lane, Entry){
	EntryWatchOpened:               applyWatchOpened,
	EntryWatchClosed:               applyWatchClosed,
	EntryCandidatePrepared:         applyCandidateEntry,
	EntryNoted:                     applyNoteToLane,
	EntryNotificationDeliveryEnded: applyNotificationDelivery,
	EntryStepReported:              applyDeploymentStep,
	EntryVerdicts:                  newOpenWatchApplier(applyVerdicts),
	EntryRulingChanged:             newOpenWatchApplier(applyRulingAndReplaceQuestion),
	EntryVoted:                     newOpenWatchApplier(applyVote),
	EntryRemindedOrEscalated:       newOpenWatchApplier(applyReminderOrEscalation),
	EntryBudgetCharged:             func(l *Lane, e Entry) { l.BudgetLaneChargeEntries = append(slices.Clip(l.BudgetLaneChargeEntries), e) },
	EntryRollbackDecided:           applyDecisionToLane,
	EntryRollbackIntended:          newOpenWatchApplier(applyRollbackIntent),
	EntryRollbackEnded:             applyRollbackEnd,
	EntryRollbackVerification:      newOpenWatchApplier(func(w *Watch, e Entry) { w.VerificationEntry = &e }),
}

// newOpenWatchApplier applies an entry to a copy of the open watch, if there is one.
func newOpenWatchApplier(apply func(*Watch, Entry)) func(*Lane, Entry) {
	return func(l *Lane, e Entry) {
		if l.OpenWatch == nil {
			return
		}
		w := *l.OpenWatch
		apply(&w, e)
		l.OpenWatch = &w
	}
}

func applyWatchOpened(l *Lane, e Entry) {
	if e.Ledger != nil {
		l.Ledger = e.Ledger.withRowsDerived()
	}
	if image := e.Deployment.Image; image != "" {
		l.Ledger.Image = image
	}
	w := &Watch{
		Seq: e.Seq, OpenedAt: e.At, Deployment: *e.Deployment, Plan: e.Plan, IsRollbackDeployment: e.IsRollbackDeployment,
		WasRolledBackBefore: l.Ledger.IsBlamed(e.Deployment.Version),
		Ruling:              noRuling, wasDiscovered: e.DiscoveredVersion != "",
	}
	w.IsUnannounced, w.VersionLabels = e.DiscoveredVersion != "", l.Ledger.VersionLabels
	w.Change = w.Change.With(w.Deployment)
	if e.Candidate != nil {
		w.Change = w.Change.With(e.Candidate.Deployment)
	}
	w.RollbackTarget = l.Ledger.rollbackTarget(w.Deployment, *w.Plan)
	w.mayBeRollbackJob = l.Ledger.mayBeRollbackJob(w.Deployment, e.At)
	w.isUnreadyNoteDue = !e.IsRollbackDeployment && describeUnreadyRelease(w.Deployment, *w.Plan, e.Candidate, e.At) != ""
	w.accepted.Book, w.leftBefore = l.Ledger.Accepted, findLeftTrouble(l.Ledger, e.At)
	w.applyReopening(l.Ledger, e)
	w.SeenDeploymentEvents = []SeenDeploymentEvent{toSeenDeploymentEvent(w.Deployment)}
	step := w.Deployment
	if !e.StepReachedAt.IsZero() {
		step.OccurredAt = e.StepReachedAt
	}
	w.startStageIfNew(step, e.At)
	w.startBakeIfLive(step, e.At)
	l.replaceWatchAndClearTransientState(w)
}

func applyWatchClosed(l *Lane, e Entry) {
	if e.Ledger != nil {
		l.Ledger = e.Ledger.withRowsDerived()
	}
	l.replaceWatchAndClearTransientState(nil)
}

// replaceWatchAndClearTransientState replaces the open watch. It also clears what a replica that reads
// the journal from here wouldn't know.
func (l *Lane) replaceWatchAndClearTransientState(w *Watch) {
	l.OpenWatch, l.RecentlyNotedEvents, l.recentNotificationDeliveries, l.SuspendedReason = w, nil, nil, ""
	l.DamageReason, l.WasDamageReported = "", false
	l.refusedLateOrders = nil
	l.contradictedFields = nil
	l.lateMarks = nil
}

func applyNoteToLane(l *Lane, e Entry) {
	if deployed.IsAmendment(e.NoteTopic) {
		applyAmendment(l, e)
		return
	}
	if e.Deployment != nil {
		l.RecentlyNotedEvents = appendAndKeepRecent(l.RecentlyNotedEvents, toSeenDeploymentEvent(*e.Deployment))
	}
	if e.NoteTopic == NoteTopicNoPlan {
		l.Ledger, l.DamageReason = l.Ledger.withDeploymentApplied(*e.Deployment, history.Event).withUnclearLiveVersion(), ""
	}
	if e.NoteTopic == NoteTopicFalseAlarm {
		l.Ledger = l.Ledger.withFalseAlarmAndQuarantineEnded(e.NotedEndedWatchSeq)
	}
	if e.ClockStep != 0 {
		l.Ledger = l.Ledger.withClockStep(e.ClockStep)
	}
	applyLossNoteToLane(l, e)
	applyHeritage(l, e)
	applyStart(l, e)
	applyQueue(l, e)
	applyAcceptanceToLane(l, e)
	applyReleaseNoteToLane(l, e)
	applyRecalledWatch(l, e)
	applyLook(l, e)
	applyControlNote(l, e)
	applyFollowUp(l, e)
	applyRefusedLateOrder(l, e)
	newOpenWatchApplier(applyNoteToJob)(l, e)
	applyRollbackFloorNoteToLane(l, e)
	l.ArmingHistory = l.ArmingHistory.withNoteApplied(e)
	applyLiveVersionNoteToLane(l, e)
	applyProposalToLane(l, e)
	if _, known := topic.Find(e.NoteTopic); !known && e.MustBeUnderstood {
		l.SuspendedReason = fmt.Sprintf("Entry %d (note %q) was written by a newer version of Bakewatch.", e.Seq, e.NoteTopic)
	}
	if apply := noteAppliers[e.NoteTopic]; apply != nil {
		newOpenWatchApplier(apply)(l, e)
	}
}

// applyRollbackFloorNoteToLane applies what a note says about irreversible changes.
func applyRollbackFloorNoteToLane(l *Lane, e Entry) {
	l.Ledger = l.ledgerAfterWaitingDeploymentDropped(e)
	if e.Deployment == nil || e.NoteTopic != NoteTopicRollbackFloorLifted && e.NoteTopic != NoteTopicNewerDeploymentCancelled {
		return
	}
	l.Ledger = l.Ledger.withoutRollbackFloorsLiftedBy(*e.Deployment)
	newOpenWatchApplier(func(w *Watch, _ Entry) {
		w.RollbackTarget = l.Ledger.markTargetIfBelowRollbackFloor(w.RollbackTarget, w.Deployment)
	})(l, e)
}

// noteAppliers change the open watch, by topic.
var noteAppliers = map[NoteTopic]func(*Watch, Entry){
	NoteTopicNewerDeploymentWaits:     storeWaitingDeployment,
	NoteTopicNewerDeploymentCancelled: func(w *Watch, _ Entry) { w.WaitingDeploymentEntry = nil },
	NoteTopicDeployedUnready:          func(w *Watch, _ Entry) { w.isUnreadyNoteDue = false },
	NoteTopicRolledBackElsewhere:      applyElsewhereNote,
	earlypass.TopicVoted:              applyPassVote,
	earlypass.TopicPassed:             applyPassVote,
	earlypass.TopicWithdrawn:          applyPassWithdrawal,
	NoteTopicElsewhereLifted:          applyElsewhereNote,
	noteTopicElsewhereUpdated:         applyElsewhereNote,
	NoteTopicDeploymentFailed:         applyDeploymentFailure,
	NoteTopicMetricsLost:              func(w *Watch, e Entry) { w.AreMetricsLost, w.HasPagedAboutLostMetrics = true, e.PagedByWatchSeq == 0 },
	NoteTopicMetricsBack:              func(w *Watch, _ Entry) { w.AreMetricsLost, w.HasPagedAboutLostMetrics = false, false },
	NoteTopicRolloutSlow:              func(w *Watch, _ Entry) { w.IsRolloutSlow = true },
	NoteTopicRollbackUndone:           func(w *Watch, e Entry) { w.RollbackUndoneText = e.Text },
	NoteTopicRollbackInterrupted:      applyRollbackDelayNote,
	NoteTopicRollbackWaits:            func(w *Watch, _ Entry) { w.hasOpenedPullRequest = true },
	NoteTopicRollbackStuck:            applyRollbackDelayNote,
	NoteTopicRollbackStalled:          applyRollbackDelayNote,
	NoteTopicTrafficOnOtherVersions:   applyTrafficNote,
	NoteTopicTrafficStopped:           applyTrafficNote,
	NoteTopicTrafficArrived:           applyTrafficNote,
	NoteTopicGraveHarm:                applyGraveHarmNote,
	NoteTopicGraveHarmOver:            applyGraveHarmNote,
	serving.TopicCannotYet:            func(w *Watch, _ Entry) { w.wasRangeNoted = true },
	NoteTopicColdStart:                func(w *Watch, _ Entry) { w.wasColdStartNoted = true },
	controlduty.Barred:                func(w *Watch, e Entry) { w.ControlObstacle = e.Text },
	noteTopicWithinMax:                applyWithinMaxNote,
	NoteTopicOwnSigns:                 applyFindings,
	callers.Topic:                     applyFindings,
	NoteTopicCannotJudge:              applyCannotJudgeNote,
	NoteTopicClockStepped:             applyClockStep,
	NoteTopicBakeExtended:             applyBakeExtension,
	NoteTopicVersionDiscovered:        applyNewerVersion,
	NoteTopicQuestionUnanswered: func(w *Watch, e Entry) {
		w.applyCurrentFigures(e)
		w.lapsed = lapse.Of(w.Question, w.Ruling)
		w.WasQuestionUnanswered, w.Question = w.WasQuestionUnanswered || !w.isAskedAboutRest(), nil
	},
	NoteTopicQuestionUndelivered: func(w *Watch, e Entry) {
		w.applyCurrentFigures(e)
		w.WasQuestionUndelivered, w.Question = true, nil
	},
	NoteTopicVersionKeptByVotes: func(w *Watch, e Entry) {
		w.SnoozeDurationAfterKeep, w.EvaluationsWhenVersionKept, w.VotesWhenVersionKept = SnoozeDurationAfterKeep(w.Question), w.LastJournaledEvaluations, votesOnQuestion(w.Question)
		w.KeptByVoteAt, w.Question, w.Ruling = e.At, nil, new(*w.Ruling)
		w.Ruling.Power, w.Ruling.PersonRollbackRequest = rules.PowerNone, nil // so the same ruling asks again after the snooze
		w.Ruling.ExpectedAutoRollback, w.Ruling.PowerOnRequest = authority.AutoRollbackForecast{}, min(w.Ruling.PowerOnRequest, rules.PowerAsk)
	},
	NoteTopicVoteRefused: func(w *Watch, e Entry) {
		if e.Vote != nil {
			w.OpenQuestionRefusedVotes = append(slices.Clip(w.OpenQuestionRefusedVotes), RefusedVote{*e.Vote, e.Text})
			w.lapsed = w.lapsed.After(*e.Vote)
		}
	},
	NoteTopicBreachOverDuringQuestion: func(w *Watch, _ Entry) { w.HasRecoveredDuringQuestion = true },
	NoteTopicAutoRollbackRescheduled:  applyAutoRollbackForecast,
	NoteTopicStagePassed:              func(w *Watch, e Entry) { w.Stage = w.Stage.withPass(e.At) },
	NoteTopicStageHeld:                func(w *Watch, e Entry) { w.Stage = w.Stage.withHold(e.At) },
	NoteTopicAcceptIgnored:            func(w *Watch, _ Entry) { w.accepted.wasLabelRead = true },
}

// maxRememberedEventsAndDeliveries limits the events and the deliveries that a lane recognizes as repeats.
const maxRememberedEventsAndDeliveries = 100

func appendAndKeepRecent[T any](list []T, one T) []T {
	list = append(slices.Clip(list), one)
	return list[max(0, len(list)-maxRememberedEventsAndDeliveries):]
}

func toSeenDeploymentEvent(d rules.Deployment) SeenDeploymentEvent {
	return SeenDeploymentEvent{d.EventID, d.Step, d.StageName}
}

func applyNotificationDelivery(l *Lane, e Entry) {
	l.recentNotificationDeliveries = appendAndKeepRecent(l.recentNotificationDeliveries, *e.NotificationDelivery)
	newOpenWatchApplier(func(w *Watch, e Entry) {
		q := w.Question
		if q == nil || e.NotificationDelivery.NotifiedEntrySeq != q.QuestionSeq && e.NotificationDelivery.NotifiedEntrySeq != q.CurrentLevelNotificationSeq || !e.NotificationDelivery.IsConfirmed() {
			return
		}
		reached := *q
		reached.WasDeliveredAtAnyLevel = true
		if e.NotificationDelivery.NotifiedEntrySeq == q.CurrentLevelNotificationSeq && q.CurrentLevelDeliveredAt.IsZero() {
			reached.CurrentLevelDeliveredAt = e.At
		}
		w.Question = &reached
	})(l, e)
}

func applyRulingAndReplaceQuestion(w *Watch, e Entry) {
	wasBreached := w.isEnforcedRuleBreached()
	w.pauseQuestionIfDisarmed(*e.Ruling, e.At)
	w.followWithheldRollback(e.At)
	w.Ruling, w.LastJournaledEvaluations, w.LastEvaluationsJournaledAt = e.Ruling, slices.Clone(e.Ruling.Evaluations), e.At
	w.breachFadedAt = time.Time{}
	w.HasRecoveredDuringQuestion, w.owesControlRuling = false, false
	if !e.KeepsQuestion {
		w.Question, w.OpenQuestionReminders, w.OpenQuestionRefusedVotes, w.LinkedQuestion = nil, nil, nil, e.JoinedQuestion
	}
	if wasBreached && !w.isEnforcedRuleBreached() {
		w.LastBreachEndedAt, w.lapsed = e.At, lapse.Question{}
		w.trouble.ends++
	}
	w.followHarm(e.Ruling.Evaluations)
	w.trouble = w.trouble.with(w, e.Ruling.Evaluations)
	w.trouble.wasRequested = w.trouble.wasRequested || e.Ruling.PersonRollbackRequest != nil
	if e.KeepsQuestion || e.Ruling.Power != rules.PowerAsk && e.Ruling.Power != rules.PowerVeto {
		return
	}
	w.Stage, w.LastAskedAt = w.Stage.withPassWithdrawn(), e.At
	w.Question, w.lapsed = w.newQuestion(*e.Ruling, e.Seq, e.At), lapse.Question{}
	if e.PagedByWatchSeq != w.Seq {
		w.pagedQuestionSeq = e.Seq
	}
}

// applyReminderOrEscalation records the reminder. An escalation restarts the deadline, and so does a page that was held back.
func applyReminderOrEscalation(w *Watch, e Entry) {
	if w.Question == nil || e.Reminder.QuestionSeq != w.Question.QuestionSeq {
		return
	}
	w.applyCurrentFigures(e)
	w.proposeCurrentCeilings(e.Evaluations)
	w.OpenQuestionReminders = append(slices.Clip(w.OpenQuestionReminders), *e.Reminder)
	if e.Reminder.Occasion != ReminderOnEscalation && e.Reminder.Occasion != ReminderWithoutRollback {
		return
	}
	q := *w.Question
	if e.Reminder.Occasion == ReminderOnEscalation {
		q.EscalationLevel++
	}
	q.CurrentLevelAskedAt, q.CurrentLevelNotificationSeq, q.CurrentLevelDeliveredAt = e.At, e.Seq, time.Time{}
	w.Question = &q
}

func applyVote(w *Watch, e Entry) {
	if w.Question == nil {
		return
	}
	q := w.Question.WithVoteApplied(*e.Vote)
	w.Question, w.LastVote = &q, e.Vote
}

func applyRollbackDecision(w *Watch, e Entry) {
	w.Ruling, w.RollbackDecision, w.Question, w.PausedQuestion = e.Ruling, e.RollbackDecision, nil, nil
	w.RollbackTarget = cmp.Or(chosenTargetOf(e.Ruling), w.RollbackTarget)
}

func applyRollbackIntent(w *Watch, e Entry) {
	w.RollbackIntent, w.RollbackIntentSeq, w.RollbackIntendedAt, w.RollbackIntentLeaseHolder = e.RollbackIntent, e.Seq, e.At, LeaseHolder{e.ReplicaName, e.LeaseEpoch}
}

func applyRollbackEnd(l *Lane, e Entry) {
	newOpenWatchApplier(func(w *Watch, e Entry) { w.RollbackResult, w.RollbackEndedAt = e.RollbackResult, e.At })(l, e)
	applyMissedStepToLane(l, e)
	applyProposalToLane(l, e)
	if w := l.OpenWatch; w != nil && w.RollbackIntent != nil && w.HasRollbackOrFallbackSucceeded() && !w.RollbackIntent.RunsFallbackInsteadOfRollback {
		l.Ledger = l.Ledger.withRollbackApplied(w.RollbackIntent.Subject, w.RollbackIntendedAt, e.At)
		if w.goesBackHealthy() && !w.WasRolledBackBefore { // the next release may bring it again, as a new version
			l.Ledger = l.Ledger.withoutSuspicion(w.Deployment.Version).withoutTarget(w.Deployment.Version)
		}
		if w.RollbackUndoneText != "" {
			l.Ledger = l.Ledger.withRollbackUndone(l.newestWatch(e.At), w.RollbackUndoneText, e.At)
		}
	}
}
