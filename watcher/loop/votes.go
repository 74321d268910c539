package loop

import (
	"context"
	"errors"
	"fmt"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
)

// RecordVote implements watcher.Desk. Without a QuestionSeq, the vote is for the open question.
// Refused votes are recorded too.
func (o *Owner) RecordVote(ctx context.Context, ref watcher.WatchRef, vote authority.Vote) (watcher.WatchView, error) {
	person, unproved := o.identifyPersonByProof(vote.Proof)
	if unproved != nil {
		return watcher.WatchView{}, o.refuseUnprovenVote(ctx, ref, vote, unproved)
	}
	vote.Person = person
	if c, err := o.findCandidateOfVote(ref, vote); err != nil {
		return watcher.WatchView{}, err
	} else if c != nil {
		return o.recordCandidateVote(ctx, *c, vote, nil)
	}
	var view watcher.WatchView
	err := o.runInLoopAndWait(ctx, func(ctx context.Context) error {
		found, h, err := o.findWatch(ref)
		if err != nil {
			return err
		}
		vote.At = o.Now()
		if joined := o.listLanesThatJoinedClosedQuestion(found, vote); len(joined) > 0 {
			view, err = o.recordVoteThroughClosedQuestion(ctx, found.WatchSeq, vote, joined)
		} else {
			view, err = o.runIfWatchIsOpen(found, h, func() error { return o.recordAndForwardVote(ctx, h, vote) })
		}
		return err
	})
	return view, err
}

func (o *Owner) recordAndForwardVote(ctx context.Context, h *laneState, vote authority.Vote) error {
	if q := h.OpenWatch.Question; q != nil && vote.QuestionSeq == 0 {
		vote.QuestionSeq = q.QuestionSeq
	}
	votedOn, refused := *h.OpenWatch, h.OpenWatch.CheckVote(vote)
	if err := o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{Vote: &vote}); err != nil {
		if refused == nil && vote.Choice == authority.ChoiceKeepVersion {
			_ = o.forwardVoteToJoinedQuestions(ctx, votedOn, vote) // every lane keeps trying to record it
		}
		return err
	}
	if refused != nil {
		return fmt.Errorf("%w: %w", watcher.ErrRefused, refused)
	}
	if w := h.OpenWatch; w == nil || !w.IsLastRecordedVote(vote) { // another replica was faster
		return fmt.Errorf("%w: the question has just been closed", watcher.ErrRefused)
	}
	return o.forwardVoteToJoinedQuestions(ctx, votedOn, vote)
}

// recordUnwrittenVotes comes before every other input. Otherwise a countdown that has ended meanwhile
// would roll back as if no one had objected.
func (o *Owner) recordUnwrittenVotes(ctx context.Context, h *laneState) error {
	votes := h.unwrittenVotes
	h.unwrittenVotes = nil // recordFailedAppend puts a vote to keep back
	for i := range votes {
		if err := o.appendEntriesForInput(ctx, h, watcher.LaneInput{Vote: &votes[i]}); err != nil {
			h.unwrittenVotes = append(h.unwrittenVotes, votes[i+1:]...)
			return err
		}
	}
	return nil
}

var errNameOnlyClaimed = errors.New("only a name was given")

// refuseUnprovenVote records a vote of an unknown person and returns unproved. The journal keeps
// the proof only if a service vouches for it.
func (o *Owner) refuseUnprovenVote(ctx context.Context, ref watcher.WatchRef, vote authority.Vote, unproved error) error {
	var err error
	switch {
	case vote.Proof.IsConfirmedByOthers():
		err = o.recordRefusedVote(ctx, ref, vote, unproved)
	case vote.Proof.Method == authority.AuthSignature:
		err = o.RecordUnprovenVote(ctx, ref, watcher.UnprovenVote{
			QuestionSeq: vote.QuestionSeq, Choice: vote.Choice, ClaimedProof: "the key " + vote.Proof.Subject, IdentityProofError: authority.ErrIdentityNotProven,
		})
	default:
		err = o.RecordUnprovenVote(ctx, ref, watcher.UnprovenVote{QuestionSeq: vote.QuestionSeq, Choice: vote.Choice, IdentityProofError: errNameOnlyClaimed})
	}
	if err != nil && !errors.Is(err, watcher.ErrRefused) {
		return err
	}
	return unproved
}

// RecordUnprovenVote records that an unidentified person tried to vote on an open question. If
// there is no such question, it records nothing and returns ErrNotFound or ErrRefused.
func (o *Owner) RecordUnprovenVote(ctx context.Context, ref watcher.WatchRef, answer watcher.UnprovenVote) error {
	return o.recordRefusedVote(ctx, ref, answer.ToAnonymousVote(), answer.RefusalError())
}

// recordRefusedVote records a vote that doesn't count, and why.
func (o *Owner) recordRefusedVote(ctx context.Context, ref watcher.WatchRef, vote authority.Vote, why error) error {
	if vote.Choice.IsOrder() {
		return o.recordRefusedOrder(ctx, ref, vote, why)
	}
	c, err := o.findCandidateOfVote(ref, vote)
	if c != nil {
		_, err = o.recordCandidateVote(ctx, *c, vote, why)
	}
	if c != nil || err != nil {
		return err
	}
	_, err = o.runForOpenWatch(ctx, ref, func(ctx context.Context, h *laneState) error {
		q := h.OpenWatch.Question
		if q == nil {
			return fmt.Errorf("%w: %w", watcher.ErrRefused, watcher.ErrNoOpenQuestion)
		}
		if vote.QuestionSeq == 0 {
			vote.QuestionSeq = q.QuestionSeq
		}
		if vote.QuestionSeq != q.QuestionSeq {
			return fmt.Errorf("%w: %w", watcher.ErrRefused, authority.ErrVoteForOtherQuestion)
		}
		vote.At = o.Now()
		return o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{Vote: &vote, KnownVoteRefusal: why})
	})
	return err
}
