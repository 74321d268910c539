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
	var joined []addressedInput
	for _, h := range o.laneStates {
		if passed, counts := h.OpenWatch.ToSharedVote(&votedOn, vote); counts {
			h.unwrittenVotes, joined = append(h.unwrittenVotes, passed), append(joined, addressedInput{lane: h.ID})
		}
	}
	return o.driveLanesInPortions(ctx, joined)
}

// driveLanesInPortions drives the first portion now and returns its errors. Events and votes are handled between the others.
func (o *Owner) driveLanesInPortions(ctx context.Context, inputs []addressedInput) error {
	count := min(len(inputs), maxConcurrentInputs)
	errs := o.applyInputsAndStartRollbacks(ctx, inputs[:count])
	if rest := inputs[count:]; len(rest) > 0 {
		o.continueAfterWaitingInput(func(ctx context.Context) { _ = o.driveLanesInPortions(ctx, rest) }) // failed appends are logged
	}
	return errors.Join(errs...)
}

// forwardMissedVotes queues the votes that the last replica didn't forward before it stopped. No lane may be driven earlier.
func (o *Owner) forwardMissedVotes() {
	openWatches := map[uint64]*watcher.Watch{}
	for _, h := range o.laneStates {
		if w := h.OpenWatch; w != nil {
			openWatches[w.Seq] = w
		}
	}
	for _, h := range o.laneStates {
		if w := h.OpenWatch; w != nil && w.Question != nil && w.LinkedQuestion != nil && openWatches[w.LinkedQuestion.WatchSeq] != nil {
			h.unwrittenVotes = w.ListMissedVotes(openWatches[w.LinkedQuestion.WatchSeq])
		}
	}
}
