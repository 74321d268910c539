package watcher

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
)

// ToSharedVote returns a vote on another watch as one on this watch's question, or false if that hasn't joined the other's.
// The watch may be nil.
func (w *Watch) ToSharedVote(votedOn *Watch, vote authority.Vote) (authority.Vote, bool) {
	if w == nil || w.Question == nil || !w.LinkedQuestion.coversQuestion(votedOn.Seq, vote.QuestionSeq, *w.Ruling, *votedOn.Ruling) {
		return vote, false
	}
	vote.SharedQuestionSeq, vote.QuestionSeq = vote.QuestionSeq, w.Question.QuestionSeq
	return vote, true
}

// ToVoteThroughClosedQuestion is ToSharedVote for a question that is no longer open. The messages about this watch
// name that question, so it takes votes for as long as this one does.
func (w *Watch) ToVoteThroughClosedQuestion(watch uint64, vote authority.Vote) (authority.Vote, bool) {
	return w.ToSharedVote(&Watch{Seq: watch, Ruling: noRuling}, vote)
}

// SharesVotesOf reports whether votes on another watch's question count on this watch's too.
func (v WatchView) SharesVotesOf(other WatchView) bool {
	if v.Question == nil || v.Question.Joined == nil || other.Question == nil {
		return false
	}
	return v.Question.Joined.coversQuestion(other.WatchSeq, other.Question.QuestionSeq, *v.Ruling, *other.Ruling)
}

// coversQuestion is true for the joined question. In an outage it still is after that was asked again, for example
// because another rule is breached as well.
func (joined *JoinedQuestionRef) coversQuestion(watch, question uint64, own, other authority.Ruling) bool {
	bothInOutage := own.BreachAttribution().SharedOutage != nil && other.BreachAttribution().SharedOutage != nil
	return joined != nil && joined.WatchSeq == watch && (joined.QuestionSeq == question || bothInOutage)
}

// ListMissedVotes returns the votes on the joined question that haven't reached this watch, the oldest first. They are
// in the joined watch or, if they came after its question had closed, in a sibling that joined it too. Both may be nil.
// Votes arrive in order, so one that is older than the last was handled, and may have been withdrawn since.
func (w *Watch) ListMissedVotes(joined, sibling *Watch) (missed []authority.Vote) {
	handledUntil := w.lastQuestionOrVoteAt()
	addIfMissed := func(vote authority.Vote, counts bool) {
		if counts && vote.At.After(handledUntil) {
			missed, handledUntil = append(missed, vote), vote.At
		}
	}
	for _, vote := range joined.listRecentVotes() {
		addIfMissed(w.ToSharedVote(joined, vote))
	}
	for _, vote := range sibling.listRecentVotes() {
		vote.QuestionSeq = vote.SharedQuestionSeq
		addIfMissed(w.ToVoteThroughClosedQuestion(w.LinkedQuestion.WatchSeq, vote))
	}
	return missed
}

func (w *Watch) listRecentVotes() []authority.Vote {
	if w == nil {
		return nil
	}
	votes := slices.Concat(w.VotesWhenVersionKept, votesOnQuestion(w.Question))
	if w.RollbackDecision != nil {
		votes = append(votes, w.RollbackDecision.Votes...)
	}
	if w.LastVote != nil { // it may withdraw one, or ask for more time
		votes = append(votes, *w.LastVote)
	}
	return votes
}

func (w *Watch) lastQuestionOrVoteAt() time.Time {
	times := []time.Time{w.LastAskedAt}
	if w.LastVote != nil {
		times = append(times, w.LastVote.At)
	}
	for _, refused := range w.OpenQuestionRefusedVotes {
		times = append(times, refused.Vote.At)
	}
	return slices.MaxFunc(times, time.Time.Compare)
}
