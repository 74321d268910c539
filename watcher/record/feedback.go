package record

import (
	"time"

	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/undo"
)

type breachFeedback int

const (
	feedbackUnknown breachFeedback = iota
	feedbackAgreedWithBreach
	feedbackDisagreedWithBreach
	feedbackUnopposedRollback // an automatic rollback that no one reported as a false alarm
)

// inferBreachFeedback returns whether people agreed with a breach. Actions count more than inaction, and
// later ones more than earlier ones.
func (w *watchHistory) inferBreachFeedback(b *ruleBreach, now time.Time) breachFeedback {
	past := now.Sub(w.endedAt)
	switch {
	case w.wasReportedAsFalseAlarm:
		return feedbackDisagreedWithBreach
	case w.wasRolledBackByPeople, w.rollbackDecisionMethod == watcher.DecidedByVotes, w.rollbackDecisionMethod == watcher.DecidedByOrder:
		return feedbackAgreedWithBreach
	case w.rollbackDecisionMethod != "" && w.wasRolledBack && w.outcome != "" && past >= undo.OnceReplaced:
		return feedbackUnopposedRollback
	case w.rollbackDecisionMethod != "":
		return feedbackUnknown
	case w.wasKeptByVotes:
		return feedbackDisagreedWithBreach
	case b.wasRollbackRequested && w.outcome != "":
		return feedbackAgreedWithBreach
	case w.outcome != "" && past >= w.laneHistory.returns.Window(w.version) && w.keptVersionDespiteBreach(b):
		return feedbackDisagreedWithBreach
	}
	return feedbackUnknown
}

// keptVersionDespiteBreach returns false if the version was replaced during the breach, because the
// newer version may have been the fix.
func (w *watchHistory) keptVersionDespiteBreach(b *ruleBreach) bool {
	switch w.outcome {
	case watcher.OutcomePassed, watcher.OutcomeBreachedButLeftLive, watcher.OutcomeKeptByVotes:
		return true
	case watcher.OutcomeSuperseded, watcher.OutcomeUndecided:
		return b.hasRecovered
	case watcher.OutcomeRolledBack, watcher.OutcomeRollbackFailed, watcher.OutcomeRollbackResultUnknown, watcher.OutcomeCancelled:
	}
	return false
}
