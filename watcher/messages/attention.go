package messages

import (
	"slices"
	"strconv"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

// attentionStateAfterEntry says what the entry means for a person who was paged about its watch.
func attentionStateAfterEntry(level actions.MessageLevel, e messageContext) actions.AttentionState {
	byLevel := actions.AttentionState("")
	if level == actions.LevelUrgent {
		byLevel = actions.AttentionNeeded
	}
	switch {
	case e.Kind == watcher.EntryRollbackDecided:
		return actions.AttentionNotNeeded
	case e.Kind == watcher.EntryVoted && e.Vote.Choice == authority.ChoiceMoreVotingTime:
		return actions.AttentionAcknowledged
	case e.Kind == watcher.EntryRulingChanged && e.Ruling.DecidingRuleName == "" && !hasOtherPageReason(e.watchAfter):
		return actions.AttentionResolved
	case e.Kind == watcher.EntryRollbackVerification && e.ServiceRecovered, e.Kind == watcher.EntryWatchClosed && outcomeNeedsNoAttention(e):
		return actions.AttentionResolved
	case e.Kind == watcher.EntryNoted && e.NoteTopic == watcher.NoteTopicVersionKeptByVotes:
		return actions.AttentionResolved
	case e.Kind == watcher.EntryNoted && e.NoteTopic == watcher.NoteTopicMetricsBack && !hasOtherPageReason(e.watchAfter):
		return actions.AttentionResolved
	case e.NoteTopic == watcher.NoteTopicAccepted && e.Order != nil && !hasOtherPageReason(e.watchAfter):
		return actions.AttentionResolved
	case e.NoteTopic == topic.AppearedLate && !hasOtherPageReason(e.watchAfter):
		return actions.AttentionResolved
	case e.NoteTopic == watcher.NoteTopicGraveHarmOver && !hasOtherPageReason(e.watchAfter):
		return actions.AttentionResolved
	case e.Kind == watcher.EntryNoted && hasTrafficStopped(e.watchBefore) && !hasOtherPageReason(e.watchAfter):
		return actions.AttentionResolved
	}
	return byLevel
}

// hasOtherPageReason reports whether the watch has another reason for a page.
func hasOtherPageReason(w *watcher.Watch) bool {
	return w != nil && (w.Question != nil || w.RollbackDecision != nil || w.IsBreached() || w.AreMetricsLost || hasTrafficStopped(w) || w.HasGraveHarm())
}

func hasTrafficStopped(w *watcher.Watch) bool {
	return w != nil && w.LastTrafficNoteTopic == watcher.NoteTopicTrafficStopped
}

// outcomeNeedsNoAttention reports whether no person has to look at the outcome.
func outcomeNeedsNoAttention(e messageContext) bool {
	switch e.Outcome {
	case watcher.OutcomePassed, watcher.OutcomeKeptByVotes, watcher.OutcomeSuperseded, watcher.OutcomeCancelled:
		return !e.HarmGoesOn
	case watcher.OutcomeRolledBack:
		return e.watchBefore != nil && e.watchBefore.VerificationEntry != nil && e.watchBefore.VerificationEntry.ServiceRecovered
	case watcher.OutcomeRollbackFailed, watcher.OutcomeRollbackResultUnknown, watcher.OutcomeBreachedButLeftLive, watcher.OutcomeUndecided:
	}
	return e.EndsUnconfirmedJob()
}

// findSupersededWatch returns the watch that the `opened` entry ended, if that also settles what was open
// about it, or nil.
func findSupersededWatch(e watcher.Entry) *actions.SupersededWatch {
	settled := []watcher.WatchOutcome{watcher.OutcomeSuperseded, watcher.OutcomeRolledBack, watcher.OutcomeKeptByVotes}
	last := endedWatch(e)
	if e.Kind != watcher.EntryWatchOpened || last.Outcome == "" || !slices.Contains(settled, e.Outcome) {
		return nil
	}
	return &actions.SupersededWatch{WatchID: strconv.FormatUint(last.WatchSeq, 10), Version: last.Version}
}
