package messages

import (
	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/attention"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

// rankMessage says whether a chat that takes less than all gets the message.
func rankMessage(m actions.Message, e messageContext) paging.Rank {
	switch {
	case isProgress(m, e):
		return paging.Progress
	case e.Kind == watcher.EntryWatchClosed && (m.Level == actions.LevelGood || m.Level == actions.LevelInfo) && !hasOtherPageReason(e.watchBefore):
		return paging.Result
	}
	return paging.Problem
}

// isProgress is true if a later message tells the result, or an earlier one has.
func isProgress(m actions.Message, e messageContext) bool {
	switch w := e.watchAfter; e.Kind {
	case watcher.EntryWatchOpened:
		return m.Level == actions.LevelInfo
	case watcher.EntryRulingChanged:
		isSkipped := e.IsOnlyForChat && attention.IsImminent(e.Ruling.ExpectedAutoRollback.ExpectedAt, e.At, w.Plan.Paging.Once)
		return isSkipped || e.KeepsQuestion && e.PagedByWatchSeq == w.Seq
	case watcher.EntryVoted:
		return isDecidingVote(w)
	case watcher.EntryRollbackEnded:
		return m.Level == actions.LevelInfo && e.RollbackResult.Proposal.State != proposal.Withdrawn
	case watcher.EntryWatchClosed:
		return w != nil && w.RollbackDecision != nil || e.Outcome == watcher.OutcomeKeptByVotes
	default:
		return topic.Of(e.NoteTopic).IsProgress
	}
}

func isDecidingVote(w *watcher.Watch) bool {
	if w.Question == nil {
		return false
	}
	_, isAgreed := w.Question.AgreedChoice()
	return isAgreed
}
