package messages

import (
	"cmp"
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/watcher"
)

// titleEndingByOutcome continue "checkout 2.4.0 (production)".
var titleEndingByOutcome = map[watcher.WatchOutcome]string{
	watcher.OutcomePassed:                " passed",
	watcher.OutcomeRolledBack:            " was rolled back",
	watcher.OutcomeRollbackFailed:        " couldn't be rolled back",
	watcher.OutcomeRollbackResultUnknown: ": The result of the rollback is unknown",
	watcher.OutcomeKeptByVotes:           " stays live by vote",
	watcher.OutcomeBreachedButLeftLive:   " stays live although a rule was breached",
	watcher.OutcomeUndecided:             ": The watch ended without a result",
	watcher.OutcomeSuperseded:            " was replaced by another version",
	watcher.OutcomeCancelled:             " is no longer being watched",
}

const shadowPassEnding = " passed only because its plan is in shadow mode"

func renderWatchClosed(m *actions.Message, e messageContext) []actions.Audience {
	m.Title = formatTitleWithDeployment(m, "%s", cmp.Or(describeFailedFallback(endedWatch(e.Entry).FallbackExecutorName, e.Outcome), titleEndingByOutcome[e.Outcome], ": "+string(e.Outcome)))
	if e.Text != "" {
		m.Lines = []string{e.Text}
	}
	if e.EndsUnconfirmedJob() {
		return chatAudienceOnly
	}
	switch e.Outcome {
	case watcher.OutcomePassed:
		if ended := endedWatch(e.Entry); ended.Record.PassedOnlyInShadow() {
			return renderShadowPass(m, ended)
		}
		m.Level = actions.LevelGood
		addChatLines(m, endedWatch(e.Entry).Changes.Describe())
		return chatAndStakeholderAudiences
	case watcher.OutcomeUndecided, watcher.OutcomeBreachedButLeftLive:
		next, why := replaceByHandText(m), ""
		if e.Outcome == watcher.OutcomeUndecided {
			next = "The deployment stays as it is. Check yourself whether it works."
		} else if w := e.watchBefore; w != nil {
			isWithdrawn := w.HasRolloutFailed() && e.Ledger != nil && e.Ledger.LastKnownLiveVersion() != w.Deployment.Version
			if canRollBackLater(w) && !isWithdrawn {
				next = "To roll it back: " + watcher.RollbackOffer{WatchSeq: w.Seq, From: w.Deployment.Version, To: w.RollbackTarget.Version}.Command()
			}
			ended := WatchStatus{WatchView: w.ToView(e.Lane)}
			ended.Outcome = e.Outcome
			why = joinSentences(ended.ExplainWhyVersionStaysLive()...)
		}
		m.Level, m.Lines = actions.LevelWarning, nil
		addWholeLine(m, e.Text)
		addUnresolvedEnd(m, e, why)
		addPageLines(m, joinSentences("Bakewatch has stopped watching it.", why), next, "Details: bakewatch show "+m.Watch)
		return pageAndChatAudiences
	case watcher.OutcomeSuperseded, watcher.OutcomeCancelled:
		command := ""
		if e.Outcome == watcher.OutcomeSuperseded && e.Ledger != nil {
			command = prefixNonEmpty("To watch it: ", e.Ledger.History().Disputed().Dispute.AnnounceCommand)
		}
		if e.HarmGoesOn {
			m.Level, m.PageLines = actions.LevelUrgent, slices.Clone(m.Lines)
			addUnresolvedEnd(m, e, "")
			addPageLines(m, "Bakewatch has stopped watching "+m.Version+", and changes nothing.", command, "Details: bakewatch show "+m.Watch)
			return pageAndChatAudiences
		}
		addChatLines(m, command)
		if e.watchBefore != nil && e.watchBefore.Question != nil {
			m.Lines = append(m.Lines, "The approval request is closed.")
			return pageAndChatAudiences
		}
		return chatAudienceOnly
	case watcher.OutcomeRolledBack, watcher.OutcomeRollbackFailed, watcher.OutcomeRollbackResultUnknown, watcher.OutcomeKeptByVotes:
		return chatAudienceOnly // the others were notified when it happened
	}
	return chatAudienceOnly
}

// renderShadowPass is no good news, and nothing for stakeholders.
func renderShadowPass(m *actions.Message, ended watcher.PastWatch) []actions.Audience {
	m.Title = formatTitleWithDeployment(m, shadowPassEnding)
	addChatLines(m, ended.Changes.DescribeChanges())
	if ended.Record.HasFailedInShadow(ended.BreachedRuleName) {
		m.Level = actions.LevelWarning
	}
	if ended.Record.Harm != "" {
		addChatLines(m, "It stays live, and Bakewatch won't roll back to it by itself. Details: bakewatch show "+m.Watch)
	}
	return chatAudienceOnly
}

// addUnresolvedEnd is for a watch that ends without a pass or a rollback. The entry's text has the finding.
func addUnresolvedEnd(m *actions.Message, e messageContext, follows string) {
	w := e.watchBefore
	if w == nil {
		return
	}
	addPageLines(m, describeRemainingBreach(w, e.Evaluations))
	addDeployment(m, w)
	if e.Outcome == watcher.OutcomeBreachedButLeftLive {
		addCause(m, *w.Ruling, follows)
	} else {
		addPageLines(m, describeUnknownCause(w))
	}
}
