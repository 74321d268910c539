package loop

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// findJoinableQuestion returns the oldest open question without votes about another deployment of the same
// release or in the same outage, or nil. There may be thousands of lanes, so it searches only if this
// round may open a question.
func (o *Owner) findJoinableQuestion(h *laneState, round *watcher.EvaluationRound) *watcher.JoinableQuestion {
	accuses := func(a rules.Evaluation) bool {
		return a.Verdict == rules.VerdictBreached || a.Verdict == rules.VerdictNoData
	}
	inOutage := slices.ContainsFunc(round.Evaluations, func(a rules.Evaluation) bool { return a.Attribution.SharedOutage != nil })
	if h.OpenWatch == nil || h.OpenWatch.Deployment.Release == "" && !inOutage || h.OpenWatch.Question != nil && !inOutage || !slices.ContainsFunc(round.Evaluations, accuses) {
		return nil
	}
	var oldest *watcher.JoinableQuestion
	for id, other := range o.laneStatesByID {
		w := other.OpenWatch
		if id == h.ID || id.Environment != h.ID.Environment || w == nil || w.Question == nil || w.LinkedQuestion != nil {
			continue
		}
		fresh := len(w.Question.Votes) == 0 && w.Question.EscalationLevel == 0
		sameRelease := w.Deployment.Release != "" && w.Deployment.Release == h.OpenWatch.Deployment.Release
		sameOutage := inOutage && w.Ruling.BreachAttribution().SharedOutage != nil
		if (sameRelease || sameOutage) && fresh && (oldest == nil || w.Question.QuestionSeq < oldest.Question.QuestionSeq) {
			oldest = &watcher.JoinableQuestion{WatchSeq: w.Seq, Question: *w.Question}
		}
	}
	return oldest
}

// forwardVoteToJoinedQuestions passes a vote on to the questions that joined this one. Each lane decides whether it
// counts there: people can't keep what they deployed. votedOn is the watch before the vote.
func (o *Owner) forwardVoteToJoinedQuestions(ctx context.Context, votedOn watcher.Watch, vote authority.Vote) error {
	var joined []*laneState
	for _, h := range o.laneStatesByID {
		if w := h.OpenWatch; w != nil && w.LinkedQuestion != nil && w.ToView(h.ID).SharesVotesOf(votedOn.ToView(votedOn.Deployment.LaneID())) {
			joined = append(joined, h)
		}
	}
	slices.SortFunc(joined, func(a, b *laneState) int { return cmp.Compare(a.OpenWatch.Seq, b.OpenWatch.Seq) })
	var errs []error
	for _, h := range joined {
		passed := vote
		passed.SharedQuestionSeq, passed.QuestionSeq = vote.QuestionSeq, h.OpenWatch.Question.QuestionSeq
		errs = append(errs, o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{Vote: &passed}))
	}
	return errors.Join(errs...)
}
