package watcher

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
)

// ToView returns the open watch as people see it.
func (w *Watch) ToView(lane rules.LaneID) WatchView {
	view := WatchView{
		EventID: w.Deployment.EventID, WatchSeq: w.Seq, Lane: lane, Version: w.Deployment.Version, RollbackTarget: ProposedTarget(w),
		Phase: w.Phase(), OpenedAt: w.OpenedAt, BakeEndsAt: w.BakeEndsAt(), VerificationEndsAt: w.verificationEndsAt(), BreachedRuleName: w.Ruling.DecidingRuleName,
		AutoRollbackExpectedAt: w.Ruling.ExpectedAutoRollback.ExpectedAt,
		Reason:                 strings.Join(w.Ruling.Reasons, " "), Ruling: new(*w.Ruling), RollbackDecision: w.RollbackDecision, RollbackResult: w.RollbackResult, VotesWhenVersionKept: w.VotesWhenVersionKept,
		Deployment: &w.Deployment, Plan: new(*w.Plan), NoTrafficText: w.describeMissingWork(), VersionText: w.DescribeVersion(),
	}
	view.LastAskedAt, view.RollbackStartedAt, view.FallbackExecutorName = w.LastAskedAt, w.RollbackIntendedAt, w.decidedFallback()
	view.OwnSignsText = ownsigns.Summarize(w.OwnSigns)
	view.CallersText = callers.Describe(w.Callers)
	view.Controls, view.Change = w.Controls.WorthTelling(), w.Change
	view.Acceptances = w.accepted.Of(w.Deployment)
	view.EarlyPass, view.PassedEarlyAt = w.earlyPass, w.passedEarlyAt()
	if w.RollbackDecision == nil {
		view.ElsewhereText = w.ElsewhereText
	}
	if w.HasRolloutFailed() {
		view.RolloutFailureText, view.FailedRolloutEndsAt = w.describeRolloutFailure(), w.failedRolloutEndsAt()
	}
	if w.isInAnyRolloutStage() {
		ends := w.stageBakeEndsAt()
		if next := w.Stage.nextPassAllowedAt(); next.After(ends) {
			ends = next
		}
		view.Stage = &RolloutStageView{Name: w.Stage.Name, StartedAt: w.Stage.StartedAt, BakeEndsAt: ends, PromotableSince: w.promotableSince()}
	}
	view.IsWorse = w.isWorse
	if w.VerificationEntry != nil {
		view.VerificationText, view.Recovery, view.IsCleared = w.VerificationEntry.Text, w.VerificationEntry.Recovery, w.VerificationEntry.IsCleared
	}
	if q := w.Question; q != nil {
		deadline, _ := q.CurrentLevelDeadline()
		view.Question = &QuestionView{
			State: q, QuestionSeq: q.QuestionSeq, IsVetoCountdown: q.IsVetoCountdown, EscalationLevel: q.EscalationLevel, AskedAt: q.AskedAt, CurrentLevelDeliveredAt: q.CurrentLevelDeliveredAt, CurrentLevelDeadline: deadline,
			RequiredVotesByGroup: q.RequiredVotesByGroup(), AlternativeQuorums: q.AlternativeQuorums(), Votes: q.Votes, VoteTimeoutAction: w.Ruling.AnnouncedTimeoutAction(),
		}
		if toKeep := q.ForChoice(authority.ChoiceKeepVersion).RequiredVotesByGroup(); !q.IsVetoCountdown && !maps.Equal(toKeep, q.RequiredVotesByGroup()) {
			view.Question.VotesToKeep = toKeep
		}
		view.Question.Joined, view.Question.HasMoreTime = w.LinkedQuestion, q.MoreTimeVote != nil
		if q.HasVoteForChoice(authority.ChoiceKeepVersion) {
			view.Question.VoteTimeoutAction = rules.KeepOnVoteTimeout
		} else if q.IsVetoCountdown {
			view.Question.VoteTimeoutAction = rules.RollBackOnVoteTimeout
		}
	}
	return view.WithEvaluations(w.JournaledEvaluationsToShow())
}

func (w *Watch) verificationEndsAt() time.Time {
	if w.RollbackResult == nil {
		return time.Time{}
	}
	rollback, _ := w.Plan.RollbackForStrategy(w.Deployment.Strategy)
	return w.RollbackEndedAt.Add(time.Duration(rollback.VerifyTimeout))
}

// ToView returns the past watch as people see it, with what the ledger keeps.
func (p PastWatch) ToView(lane rules.LaneID) WatchView {
	view := WatchView{
		EventID: p.EventID, WatchSeq: p.WatchSeq, Lane: lane, Version: p.Version, RollbackTarget: p.AttemptedRollbackTarget, Phase: PhaseClosed,
		Outcome: p.Outcome, OpenedAt: p.OpenedAt, ClosedAt: p.ClosedAt, BreachedRuleName: p.BreachedRuleName, Reason: p.Reason, IsFalseAlarm: p.IsFalseAlarm,
		FallbackExecutorName: p.FallbackExecutorName, Changes: p.Changes, ChangesText: describeChanges(p), Recovery: p.Recovery, IsWorse: p.IsWorse, IsCleared: p.IsCleared,
		HasFailedInShadow: p.hasFailedInShadow(), PassedEarlyAt: p.PassedEarlyAt,
	}
	if p.LateControl != nil {
		view.Controls = view.Controls.With(*p.LateControl).WorthTelling()
	}
	return view
}

// CompleteEndedWatchView adds what the journal still has about a watch that the ledger knows.
func CompleteEndedWatchView(past WatchView, entries []Entry) WatchView {
	w := RebuildWatchBeforeEnd(past, entries)
	if w == nil {
		return past // its first entries have expired
	}
	// Entries from older versions of Bakewatch lack the final evaluations. Then those of the ruling
	// are the best ones known.
	final := FindFinalEvaluations(past.WatchSeq, entries)
	if final == nil {
		final = w.Ruling.Evaluations
	}
	w.LastJournaledEvaluations = slices.Clone(final)
	view := w.ToView(past.Lane)
	view.Phase, view.Outcome, view.ClosedAt, view.Question = PhaseClosed, past.Outcome, past.ClosedAt, nil
	view.AutoRollbackExpectedAt, view.LiveMismatch = time.Time{}, past.LiveMismatch
	view.GitText, view.AwaitedPullRequest = past.GitText, past.AwaitedPullRequest
	view.HasFailedInShadow, view.PassedEarlyAt = past.HasFailedInShadow, past.PassedEarlyAt
	view.Acceptances, view.Changes, view.ChangesText = past.Acceptances, past.Changes, past.ChangesText
	for _, late := range past.Controls {
		view.Controls = view.Controls.With(late)
	}
	view.ElsewhereText = "" // it may have been lifted since
	if past.Outcome == OutcomeRollbackFailed {
		view.VerificationText = "" // the rollback was undone after it
	}
	view.RollbackTarget, view.BreachedRuleName, view.Reason, view.IsFalseAlarm = past.RollbackTarget, past.BreachedRuleName, past.Reason, past.IsFalseAlarm
	if w.Ruling.DecidingRuleName == "" {
		view.Ruling = nil
	}
	if view.Reasoning == nil && past.Outcome != OutcomePassed {
		view.Reasoning = findLastReasoning(past.WatchSeq, entries)
	}
	return view.withDoubtOfBlame()
}

// RebuildWatchBeforeEnd returns a past watch as it was just before it closed, or nil if the journal has
// dropped its `opened` entry.
func RebuildWatchBeforeEnd(past WatchView, entries []Entry) *Watch {
	lane := Lane{ID: past.Lane}
	for _, e := range entries {
		if e.EffectiveWatchSeq() == past.WatchSeq && e.Kind != EntryWatchClosed {
			lane = lane.WithEntryApplied(e)
		}
	}
	return lane.OpenWatch
}

// ViewQueuedEvent returns an event that has no watch, because its version hasn't appeared.
func (l Lane) ViewQueuedEvent(id string, now time.Time) (WatchView, bool) {
	q := l.Ledger.Queue
	if len(q.Events)+len(q.Ended) == 0 {
		return WatchView{}, false
	}
	q = q.WithoutFailures(now)
	if d, isWaiting := findFirst(q.Events, func(d rules.Deployment) bool { return d.EventID == id }); isWaiting && l.OpenWatch != nil {
		return WatchView{
			EventID: id, Lane: l.ID, Version: d.Version, Phase: PhaseRollingOut, OpenedAt: d.OccurredAt, Deployment: &d,
			VersionText: fmt.Sprintf("%s hasn't appeared yet. The watch of %s goes on until it does.", d.Version, l.OpenWatch.Deployment.Version),
		}, true
	}
	ended, hasEnded := findFirst(q.Ended, func(e history.EndedEvent) bool { return e.EventID == id })
	view := WatchView{
		EventID: id, Lane: l.ID, Version: ended.Version, Phase: PhaseClosed, OpenedAt: ended.At, ClosedAt: ended.EndedAt,
		Outcome: OutcomeCancelled, Reason: "It was cancelled, or its job failed, before it appeared.",
	}
	if ended.ReplacedBy != "" {
		view.Outcome, view.Reason = OutcomeSuperseded, ended.ReplacedBy+" has overtaken it before it appeared."
	}
	return view, hasEnded
}
