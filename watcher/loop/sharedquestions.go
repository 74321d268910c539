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

// listJoinableQuestions returns the open questions without votes about other deployments of the same release or in the same
// outage, the oldest first.
func (o *Owner) listJoinableQuestions(h *laneState, round *watcher.EvaluationRound) (joinable []watcher.JoinableQuestion) {
	inOutage := slices.ContainsFunc(round.Evaluations, func(a rules.Evaluation) bool { return a.Attribution.SharedOutage != nil })
	if !inOutage && (h.OpenWatch.Deployment.Release == "" || h.OpenWatch.Question != nil) {
		return nil
	}
	for _, other := range o.laneStates {
		w := other.OpenWatch
		if w == nil || w.Question == nil || w.LinkedQuestion != nil || other == h || other.ID.Environment != h.ID.Environment {
			continue
		}
		fresh := len(w.Question.Votes) == 0 && w.Question.EscalationLevel == 0
		sameRelease := w.Deployment.Release != "" && w.Deployment.Release == h.OpenWatch.Deployment.Release
		sameOutage := inOutage && w.Ruling.BreachAttribution().SharedOutage != nil
		if (sameRelease || sameOutage) && fresh {
			joinable = append(joinable, watcher.JoinableQuestion{WatchSeq: w.Seq, Question: w.Question})
		}
	}
	slices.SortFunc(joinable, func(a, b watcher.JoinableQuestion) int {
		return cmp.Compare(a.Question.QuestionSeq, b.Question.QuestionSeq)
	})
	return joinable
}

// forwardVoteToJoinedQuestions passes a vote on to the questions that joined this one. Each lane decides whether it
// counts there: people can't keep what they deployed. votedOn is the watch before the vote.
func (o *Owner) forwardVoteToJoinedQuestions(ctx context.Context, votedOn watcher.Watch, vote authority.Vote) error {
	var passedOn []addressedInput
	votedView := votedOn.ToView(votedOn.Deployment.LaneID())
	for _, h := range o.laneStates {
		if w := h.OpenWatch; w != nil && w.LinkedQuestion != nil && w.ToView(h.ID).SharesVotesOf(votedView) {
			passed := vote
			passed.SharedQuestionSeq, passed.QuestionSeq = vote.QuestionSeq, w.Question.QuestionSeq
			passedOn = append(passedOn, addressedInput{h.ID, watcher.LaneInput{Vote: &passed}})
		}
	}
	var errs []error
	for some := range slices.Chunk(passedOn, maxConcurrentInputs) {
		errs = append(errs, o.applyInputsAndStartRollbacks(ctx, some)...)
	}
	return errors.Join(errs...)
}
