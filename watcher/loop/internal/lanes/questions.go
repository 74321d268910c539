package lanes

import (
	"cmp"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// JoinableQuestions returns the open questions without votes about other deployments of the same release or in the same
// outage, the oldest first.
func (t *Table) JoinableQuestions(h *State, in watcher.LaneInput) (joinable []watcher.JoinableQuestion) {
	inOutage := slices.ContainsFunc(in.EvaluationRound.Evaluations, func(a rules.Evaluation) bool { return a.Attribution.SharedOutage != nil })
	keepsOwnQuestion := h.OpenWatch.Question != nil && in.JoinedQuestionState != watcher.JoinedQuestionWithdrawn
	if !inOutage && (h.OpenWatch.Deployment.Release == "" || keepsOwnQuestion) {
		return nil
	}
	for _, other := range t.All {
		w := other.OpenWatch
		if w == nil || w.Question == nil || w.LinkedQuestion != nil || other == h || other.ID.Environment != h.ID.Environment {
			continue
		}
		fresh := len(w.Question.Votes) == 0 && w.Question.EscalationLevel == 0
		sameRelease := w.Deployment.Release != "" && w.Deployment.Release == h.OpenWatch.Deployment.Release
		sameOutage := slices.ContainsFunc(in.EvaluationRound.Evaluations, func(a rules.Evaluation) bool {
			return guard.IsSameOutage(a.Attribution.SharedOutage, w.Ruling.BreachAttribution().SharedOutage)
		})
		if (sameRelease || sameOutage) && fresh {
			joinable = append(joinable, watcher.JoinableQuestion{Lane: other.ID, WatchSeq: w.Seq, Question: w.Question})
		}
	}
	slices.SortFunc(joinable, func(a, b watcher.JoinableQuestion) int {
		return cmp.Compare(a.Question.QuestionSeq, b.Question.QuestionSeq)
	})
	return joinable
}

// JoinedQuestionState reads a snapshot, so the other lane may be driven at the same time.
func (t *Table) JoinedQuestionState(w *watcher.Watch) watcher.JoinedQuestionState {
	if w.Question == nil || w.LinkedQuestion == nil {
		return 0
	}
	if asker, isKnown := t.Snapshot(w.LinkedQuestion.Lane); isKnown {
		return asker.StateOfQuestionJoinedBy(w)
	}
	return 0
}

// ForwardMissedVotes queues the votes that the last replica didn't forward before it stopped. No lane may be driven earlier.
func (t *Table) ForwardMissedVotes() {
	openWatches, lastVotedByJoinedQuestion := map[uint64]*watcher.Watch{}, map[uint64]*watcher.Watch{}
	for _, h := range t.All {
		w := h.OpenWatch
		if w == nil {
			continue
		}
		openWatches[w.Seq] = w
		if vote := w.LastVote; vote != nil && vote.SharedQuestionSeq != 0 {
			if last := lastVotedByJoinedQuestion[vote.SharedQuestionSeq]; last == nil || vote.At.After(last.LastVote.At) {
				lastVotedByJoinedQuestion[vote.SharedQuestionSeq] = w
			}
		}
	}
	for _, h := range t.All {
		if w := h.OpenWatch; w != nil && w.Question != nil && w.LinkedQuestion != nil {
			h.UnwrittenVotes = w.ListMissedVotes(openWatches[w.LinkedQuestion.WatchSeq], lastVotedByJoinedQuestion[w.LinkedQuestion.QuestionSeq])
		}
	}
}
