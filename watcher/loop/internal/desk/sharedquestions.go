package desk

import (
	"context"
	"errors"
	"fmt"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// listLanesThatJoinedClosedQuestion also counts a question as closed if its watch has asked another, whose votes don't reach them.
func (d *Desk) listLanesThatJoinedClosedQuestion(votedOn watcher.WatchView, vote authority.Vote) (joined []*lanes.State) {
	if q := votedOn.Question; q != nil && q.QuestionSeq == vote.QuestionSeq {
		return nil
	}
	for _, h := range d.cfg.Lanes.All {
		_, hasJoined := h.OpenWatch.ToVoteThroughClosedQuestion(votedOn.WatchSeq, vote)
		if hasJoined && d.cfg.Lanes.JoinedQuestionState(h.OpenWatch) != watcher.JoinedQuestionOpen {
			joined = append(joined, h)
		}
	}
	return joined
}

// recordVoteThroughClosedQuestion returns a watch in which the vote counts. That has recorded it by then, so a later
// replica finds it there.
func (d *Desk) recordVoteThroughClosedQuestion(ctx context.Context, watch uint64, vote authority.Vote, joined []*lanes.State) (watcher.WatchView, error) {
	var inputs []lanes.Input
	var counted string
	var refused error
	for i, h := range joined {
		passed, _ := h.OpenWatch.ToVoteThroughClosedQuestion(watch, vote)
		h.UnwrittenVotes, inputs = append(h.UnwrittenVotes, passed), append(inputs, lanes.Input{Lane: h.ID})
		if refused = h.OpenWatch.CheckVote(passed); refused == nil && counted == "" {
			counted, inputs[0], inputs[i] = h.OpenWatch.ID(), inputs[i], inputs[0]
		}
	}
	if err := d.driveLanesInPortions(ctx, inputs); err != nil {
		return watcher.WatchView{}, err
	}
	if counted == "" {
		return watcher.WatchView{}, fmt.Errorf("%w: %w", watcher.ErrRefused, refused)
	}
	view, _, err := d.findWatch(watcher.WatchRef{NumberEventIDOrService: counted})
	return view, err
}

// forwardVoteToJoinedQuestions passes a vote on to the questions that joined this one. Each lane decides whether it
// counts there: people can't keep what they deployed. votedOn is the watch before the vote.
func (d *Desk) forwardVoteToJoinedQuestions(ctx context.Context, votedOn watcher.Watch, vote authority.Vote) error {
	var joined []lanes.Input
	for _, h := range d.cfg.Lanes.All {
		if passed, counts := h.OpenWatch.ToSharedVote(&votedOn, vote); counts {
			h.UnwrittenVotes, joined = append(h.UnwrittenVotes, passed), append(joined, lanes.Input{Lane: h.ID})
		}
	}
	return d.driveLanesInPortions(ctx, joined)
}

// driveLanesInPortions drives the first portion now and returns its errors. Events and votes are handled between the others.
func (d *Desk) driveLanesInPortions(ctx context.Context, inputs []lanes.Input) error {
	count := min(len(inputs), lanes.MaxConcurrentInputs)
	errs := d.cfg.ApplyAll(ctx, inputs[:count])
	if rest := inputs[count:]; len(rest) > 0 {
		d.cfg.Loop.Later(func(ctx context.Context) { _ = d.driveLanesInPortions(ctx, rest) }) // failed appends are logged
	}
	return errors.Join(errs...)
}
