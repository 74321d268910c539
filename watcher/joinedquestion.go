package watcher

import (
	"slices"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

// JoinedQuestionState is what has become of the question that a watch has joined.
type JoinedQuestionState uint8

// The states of a joined question. The zero value says that there is none, or that nothing is known about it.
const (
	JoinedQuestionOpen      JoinedQuestionState = iota + 1
	JoinedQuestionSettled                       // by a rollback, or because its time was over
	JoinedQuestionWithdrawn                     // people no longer expect anything to follow from it
)

// outcomesOfSettledQuestions are those of a watch whose breach was real until the end.
var outcomesOfSettledQuestions = []WatchOutcome{OutcomeRolledBack, OutcomeRollbackFailed, OutcomeRollbackResultUnknown, OutcomeBreachedButLeftLive}

// StateOfQuestionJoinedBy is called on the lane that w.LinkedQuestion names.
func (l Lane) StateOfQuestionJoinedBy(w *Watch) JoinedQuestionState {
	joined, asker := w.LinkedQuestion, l.OpenWatch
	switch {
	case asker == nil || asker.Seq != joined.WatchSeq:
		if slices.ContainsFunc(l.Ledger.PastWatches, func(past PastWatch) bool {
			return past.WatchSeq == joined.WatchSeq && slices.Contains(outcomesOfSettledQuestions, past.Outcome)
		}) {
			return JoinedQuestionSettled
		}
	case asker.Question == nil:
		if asker.Ruling.Power >= rules.PowerAsk {
			return JoinedQuestionSettled
		}
	case asker.LinkedQuestion == nil && joined.coversQuestion(asker.Seq, asker.Question.QuestionSeq, *w.Ruling, *asker.Ruling):
		return JoinedQuestionOpen
	}
	return JoinedQuestionWithdrawn
}

// mustAskAgain reports whether time is up for a question that people were only paged about through a withdrawn one.
// Their silence says nothing then. It doesn't ask earlier, because services mostly recover one soon after the other.
func (w *Watch) mustAskAgain(in LaneInput) bool {
	q := w.Question
	return in.JoinedQuestionState == JoinedQuestionWithdrawn && q != nil && q.WasDeliveredAtAnyLevel &&
		!q.HasVoteForChoice(authority.ChoiceKeepVersion) && w.isQuestionOverdue(in.Now)
}

// findWatchThatPagesInstead returns the joined watch if it pages for what the entry says, or 0. In an outage it
// stands for all even after its question has ended, because there may be thousands, and silence rolls back none.
func (w *Watch) findWatchThatPagesInstead(e Entry, in LaneInput) uint64 {
	isAboutQuestion := e.Kind == EntryRemindedOrEscalated || topic.Of(e.NoteTopic).IsAboutQuestion
	if !isAboutQuestion || w == nil || w.LinkedQuestion == nil || len(w.Plan.NotificationChannels.ChatChannels) == 0 {
		return 0
	}
	if in.JoinedQuestionState == JoinedQuestionOpen || w.Ruling.BreachAttribution().SharedOutage != nil {
		return w.LinkedQuestion.WatchSeq
	}
	return 0
}

// ToVoteOnOpenQuestion keeps the commands of a page working after another rule was breached without a new page. A vote to
// keep must name the new question, because its voter may not know of that rule.
func (w *Watch) ToVoteOnOpenQuestion(vote authority.Vote) authority.Vote {
	if q := w.Question; q != nil && (vote.QuestionSeq == 0 || vote.QuestionSeq == w.pagedQuestionSeq && vote.Choice != authority.ChoiceKeepVersion) {
		vote.QuestionSeq = q.QuestionSeq
	}
	return vote
}
