package messages

import (
	"fmt"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// DescribeAcceptance begins the line with the command, or returns "" if the ruling has nothing to accept. It may be nil.
func DescribeAcceptance(r *authority.Ruling) string {
	change := watcher.AcceptableChange(r)
	if len(change) == 0 {
		return ""
	}
	return fmt.Sprintf("If the change is meant, accept %q %s", r.DecidingRuleName, change)
}

// MayBeMeant reports whether accepting deserves a button. Errors are seldom meant, and people press buttons in a hurry.
func MayBeMeant(r *authority.Ruling, plan *rules.Plan) bool {
	if plan == nil || len(watcher.AcceptableChange(r)) == 0 {
		return false
	}
	spec, _ := plan.FindRule(r.DecidingRuleName)
	return spec.Kind != "error-rate"
}

// offerAcceptance is for each message about a finding, and for what people answer when they may mean to accept it.
func offerAcceptance(m *actions.Message, e messageContext) {
	w := e.watchAfter
	isAboutFinding := e.Kind == watcher.EntryRulingChanged || e.Kind == watcher.EntryRollbackDecided || m.Question != nil ||
		e.NoteTopic == watcher.NoteTopicVersionKeptByVotes || e.Outcome == watcher.OutcomeRolledBack && e.Kind == watcher.EntryWatchClosed
	if w == nil || !isAboutFinding || w.VerificationEntry != nil && w.VerificationEntry.Recovery == serving.Unchanged || DescribeAcceptance(w.Ruling) == "" {
		return
	}
	offer, command := DescribeAcceptance(w.Ruling), "bakewatch answer "+w.ID()+" accept"
	if e.Kind == watcher.EntryRollbackDecided {
		offer += " after the rollback"
	}
	addChatLines(m, offer+": "+command+" --reason …")
	if q := m.Question; q != nil && w.LinkedQuestion == nil && MayBeMeant(w.Ruling, w.Plan) {
		q.Answers = append(q.Answers, actions.AnswerOption{Choice: string(authority.ChoiceAccept), Command: fmt.Sprint(command, " --question ", q.QuestionSeq)})
	}
}
