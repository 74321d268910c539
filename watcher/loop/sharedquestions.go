package loop

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// listJoinableQuestions returns the open questions without votes about other deployments of the same release or in the same
// outage, the oldest first.
func (o *Owner) listJoinableQuestions(h *laneState, in watcher.LaneInput) (joinable []watcher.JoinableQuestion) {
	inOutage := slices.ContainsFunc(in.EvaluationRound.Evaluations, func(a rules.Evaluation) bool { return a.Attribution.SharedOutage != nil })
	keepsOwnQuestion := h.OpenWatch.Question != nil && in.JoinedQuestionState != watcher.JoinedQuestionWithdrawn
	if !inOutage && (h.OpenWatch.Deployment.Release == "" || keepsOwnQuestion) {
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
			joinable = append(joinable, watcher.JoinableQuestion{Lane: other.ID, WatchSeq: w.Seq, Question: w.Question})
		}
	}
	slices.SortFunc(joinable, func(a, b watcher.JoinableQuestion) int {
		return cmp.Compare(a.Question.QuestionSeq, b.Question.QuestionSeq)
	})
	return joinable
}

// findStateOfJoinedQuestion reads a snapshot, so the other lane may be driven at the same time.
func (o *Owner) findStateOfJoinedQuestion(w *watcher.Watch) watcher.JoinedQuestionState {
	if w.Question == nil || w.LinkedQuestion == nil {
		return 0
	}
	stored, _ := o.laneSnapshotsByID.Load(w.LinkedQuestion.Lane)
	if asker, isKnown := stored.(*laneSnapshot); isKnown {
		return asker.StateOfQuestionJoinedBy(w)
	}
	return 0
}

// listLanesThatJoinedClosedQuestion also counts a question as closed if its watch has asked another, whose votes don't reach them.
func (o *Owner) listLanesThatJoinedClosedQuestion(votedOn watcher.WatchView, vote authority.Vote) (joined []*laneState) {
	if q := votedOn.Question; q != nil && q.QuestionSeq == vote.QuestionSeq {
		return nil
	}
	for _, h := range o.laneStates {
		_, hasJoined := h.OpenWatch.ToVoteThroughClosedQuestion(votedOn.WatchSeq, vote)
		if hasJoined && o.findStateOfJoinedQuestion(h.OpenWatch) != watcher.JoinedQuestionOpen {
			joined = append(joined, h)
		}
	}
	return joined
}

// recordVoteThroughClosedQuestion returns a watch in which the vote counts. That has recorded it by then, so a later
// replica finds it there.
func (o *Owner) recordVoteThroughClosedQuestion(ctx context.Context, watch uint64, vote authority.Vote, joined []*laneState) (watcher.WatchView, error) {
	var inputs []addressedInput
	var counted string
	var refused error
	for i, h := range joined {
		passed, _ := h.OpenWatch.ToVoteThroughClosedQuestion(watch, vote)
		h.unwrittenVotes, inputs = append(h.unwrittenVotes, passed), append(inputs, addressedInput{lane: h.ID})
		if refused = h.OpenWatch.CheckVote(passed); refused == nil && counted == "" {
			counted, inputs[0], inputs[i] = h.OpenWatch.ID(), inputs[i], inputs[0]
		}
	}
	if err := o.driveLanesInPortions(ctx, inputs); err != nil {
		return watcher.WatchView{}, err
	}
	if counted == "" {
		return watcher.WatchView{}, fmt.Errorf("%w: %w", watcher.ErrRefused, refused)
	}
	view, _, err := o.findWatch(watcher.WatchRef{NumberEventIDOrService: counted})
	return view, err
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
	openWatches, lastVotedByJoinedQuestion := map[uint64]*watcher.Watch{}, map[uint64]*watcher.Watch{}
	for _, h := range o.laneStates {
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
	for _, h := range o.laneStates {
		if w := h.OpenWatch; w != nil && w.Question != nil && w.LinkedQuestion != nil {
			h.unwrittenVotes = w.ListMissedVotes(openWatches[w.LinkedQuestion.WatchSeq], lastVotedByJoinedQuestion[w.LinkedQuestion.QuestionSeq])
		}
	}
}
