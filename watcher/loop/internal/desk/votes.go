package desk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/earlypass"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// RecordVote implements watcher.Desk. Without a QuestionSeq, the vote is for the open question.
// Refused votes are recorded too.
func (d *Desk) RecordVote(ctx context.Context, ref watcher.WatchRef, vote authority.Vote) (watcher.WatchView, error) {
	person, unproved := d.identifyPersonByProof(vote.Proof)
	if unproved != nil {
		return watcher.WatchView{}, d.refuseUnprovenVote(ctx, ref, vote, unproved)
	}
	vote.Person = person
	if vote.Choice.IsAboutFinding() {
		return d.recordAcceptanceVote(ctx, ref, vote)
	}
	vote.Terms = ceiling.Terms{}
	if vote.Choice == earlypass.Choice {
		return d.recordPassVote(ctx, ref, vote)
	}
	if c, err := d.findCandidateOfVote(ref, vote); err != nil {
		return watcher.WatchView{}, err
	} else if c != nil {
		return d.recordCandidateVote(ctx, *c, vote, nil)
	}
	var view watcher.WatchView
	var late watcher.RollbackOffer
	err := d.cfg.Loop.Call(ctx, func(ctx context.Context) error {
		found, h, err := d.findWatch(ref)
		if err != nil {
			return err
		}
		vote.At = d.cfg.Loop.Now()
		if joined := d.listLanesThatJoinedClosedQuestion(found, vote); len(joined) > 0 {
			view, err = d.recordVoteThroughClosedQuestion(ctx, found.WatchSeq, vote, joined)
			if err == nil && found.Question != nil && h.OpenWatch.ToVoteOnOpenQuestion(vote).QuestionSeq == found.Question.QuestionSeq {
				_ = d.recordAndForwardVote(ctx, h, vote) // its page stands for the new question too; the journal has any refusal
			}
		} else if offer, isLate := watcher.FindLateAnswer(h.Lane, vote); isLate && offer.WatchSeq == found.WatchSeq {
			late, err = offer, d.refuseLateObjection(ctx, h, vote)
		} else {
			view, err = d.runIfWatchIsOpen(found, h, func() error { return d.recordAndForwardVote(ctx, h, vote) })
		}
		return err
	})
	if err == nil && late.WatchSeq != 0 {
		order := watcher.WatchRef{NumberEventIDOrService: strconv.FormatUint(late.WatchSeq, 10), FromVersion: late.From, ToVersion: late.To}
		return d.OpenRollbackQuestion(ctx, order, vote.Proof, cmp.Or(vote.Reason, "a late answer"))
	}
	return view, err
}

// refuseLateObjection journals a late vote to keep, so that no late answer of another person overrules it.
func (d *Desk) refuseLateObjection(ctx context.Context, h *lanes.State, vote authority.Vote) error {
	if vote.Choice != authority.ChoiceKeepVersion {
		return nil
	}
	err := d.cfg.Apply(ctx, h.ID, watcher.LaneInput{Vote: &vote, KnownVoteRefusal: watcher.ErrNoOpenQuestion})
	return cmp.Or(err, fmt.Errorf("%w: %w", watcher.ErrRefused, watcher.ErrNoOpenQuestion))
}

func (d *Desk) recordAndForwardVote(ctx context.Context, h *lanes.State, vote authority.Vote) error {
	vote = h.OpenWatch.ToVoteOnOpenQuestion(vote)
	votedOn, refused := *h.OpenWatch, h.OpenWatch.CheckVote(vote)
	if err := d.cfg.Apply(ctx, h.ID, watcher.LaneInput{Vote: &vote}); err != nil {
		if refused == nil && vote.Choice == authority.ChoiceKeepVersion {
			_ = d.forwardVoteToJoinedQuestions(ctx, votedOn, vote) // every lane keeps trying to record it
		}
		return err
	}
	if refused != nil {
		return fmt.Errorf("%w: %w", watcher.ErrRefused, refused)
	}
	if w := h.OpenWatch; w == nil || !w.IsLastRecordedVote(vote) { // another replica was faster
		return fmt.Errorf("%w: the approval request has just been closed", watcher.ErrRefused)
	}
	return d.forwardVoteToJoinedQuestions(ctx, votedOn, vote)
}

var errNameOnlyClaimed = errors.New("only a name was given")

// refuseUnprovenVote records a vote of an unknown person and returns unproved. The journal keeps
// the proof only if a service vouches for it.
func (d *Desk) refuseUnprovenVote(ctx context.Context, ref watcher.WatchRef, vote authority.Vote, unproved error) error {
	var err error
	switch {
	case vote.Proof.IsConfirmedByOthers():
		err = d.recordRefusedVote(ctx, ref, vote, unproved)
	case vote.Proof.Method == authority.AuthSignature:
		err = d.RecordUnprovenVote(ctx, ref, watcher.UnprovenVote{
			QuestionSeq: vote.QuestionSeq, Choice: vote.Choice, ClaimedProof: "the key " + vote.Proof.Subject, IdentityProofError: authority.ErrIdentityNotProven,
		})
	default:
		err = d.RecordUnprovenVote(ctx, ref, watcher.UnprovenVote{QuestionSeq: vote.QuestionSeq, Choice: vote.Choice, IdentityProofError: errNameOnlyClaimed})
	}
	if err != nil && !errors.Is(err, watcher.ErrRefused) {
		return err
	}
	return unproved
}

// RecordUnprovenVote records that an unidentified person tried to vote on an open question. If
// there is no such question, it records nothing and returns ErrNotFound or ErrRefused.
func (d *Desk) RecordUnprovenVote(ctx context.Context, ref watcher.WatchRef, answer watcher.UnprovenVote) error {
	return d.recordRefusedVote(ctx, ref, answer.ToAnonymousVote(), answer.RefusalError())
}

// recordRefusedVote records a vote that doesn't count, and why.
func (d *Desk) recordRefusedVote(ctx context.Context, ref watcher.WatchRef, vote authority.Vote, why error) error {
	if vote.Choice.IsOrder() || vote.Choice == earlypass.Choice {
		return d.recordRefusedOrder(ctx, ref, vote, why)
	}
	c, err := d.findCandidateOfVote(ref, vote)
	if c != nil {
		_, err = d.recordCandidateVote(ctx, *c, vote, why)
	}
	if c != nil || err != nil {
		return err
	}
	_, err = d.runForOpenWatch(ctx, ref, func(ctx context.Context, h *lanes.State) error {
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
		vote.At = d.cfg.Loop.Now()
		return d.cfg.Apply(ctx, h.ID, watcher.LaneInput{Vote: &vote, KnownVoteRefusal: why})
	})
	return err
}
