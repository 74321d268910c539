package record

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// A manual rollback within this time after the watch counts as agreement. A breach may hurt people only
// days later, for example a memory leak. Later rollbacks usually have other reasons.
const (
	manualRollbackWindowWhileLive    = 7 * 24 * time.Hour
	manualRollbackWindowOnceReplaced = 24 * time.Hour // a newer version is live
)

type breachFeedback int

const (
	feedbackUnknown breachFeedback = iota
	feedbackAgreedWithBreach
	feedbackDisagreedWithBreach
	feedbackUnopposedRollback // an automatic rollback that no one reported as a false alarm
)

func (l *laneHistory) manualRollbackWindow(w *watchHistory) time.Duration {
	if l.liveVersion == w.version {
		return manualRollbackWindowWhileLive
	}
	return manualRollbackWindowOnceReplaced
}

// inferBreachFeedback returns whether people agreed with a breach. Actions count more than inaction, and
// later ones more than earlier ones.
func (w *watchHistory) inferBreachFeedback(b *ruleBreach, now time.Time) breachFeedback {
	past := now.Sub(w.endedAt)
	switch {
	case w.wasReportedAsFalseAlarm:
		return feedbackDisagreedWithBreach
	case !w.manualRollbackAt.IsZero(), w.rollbackDecisionMethod == watcher.DecidedByVotes, w.rollbackDecisionMethod == watcher.DecidedByOrder:
		return feedbackAgreedWithBreach
	case w.rollbackDecisionMethod != "" && w.wasRolledBack && w.outcome != "" && past >= manualRollbackWindowOnceReplaced:
		return feedbackUnopposedRollback
	case w.rollbackDecisionMethod != "":
		return feedbackUnknown
	case w.wasKeptByVotes:
		return feedbackDisagreedWithBreach
	case b.wasRollbackRequested && w.outcome != "":
		return feedbackAgreedWithBreach
	case w.outcome != "" && past >= w.laneHistory.manualRollbackWindow(w) && w.keptVersionDespiteBreach(b):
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

// markManuallyRolledBackWatches marks the watches that a redeployment of an older version undoes: those of newer
// versions, unless Bakewatch rolled them back itself.
func (l *laneHistory) markManuallyRolledBackWatches(e watcher.Entry) {
	d := e.Deployment
	if d == nil || len(l.countedPastAndOpenWatches) == 0 {
		return
	}
	if d.Step != rules.DeploymentRolledBackToVersion && !e.IsRollbackDeployment {
		return
	}
	for _, w := range slices.Backward(l.countedPastAndOpenWatches) {
		if w.version == d.Version {
			return
		}
		late := w.outcome != "" && e.At.Sub(w.endedAt) > l.manualRollbackWindow(w)
		if !w.wasRolledBack && !late {
			w.manualRollbackAt = e.At
		}
	}
}
