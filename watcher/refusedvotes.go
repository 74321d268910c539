package watcher

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/earlypass"
)

// RefusedVote is a vote or an order that doesn't count.
type RefusedVote struct {
	Vote   authority.Vote
	Reason string
}

// Limits of the refused votes that are journaled per question, so that forged votes can't fill the
// journal. Each limit also counts the votes of the lines above it.
const (
	maxRecordedRefusalsWithoutIdentity = 10 // without any proven identity
	maxRecordedRefusalsOfStrangers     = 25 // with an identity that a service vouches for, but no [person.NAME]
	maxRecordedRefusalsInTotal         = 50
)

// Limits of what is journaled of a refused vote, in characters.
const (
	maxRefusalReasonLength    = 500
	maxRefusedVoteFieldLength = 128
)

// newVoteRefusalNote journals a refused vote once, within the limits.
func newVoteRefusalNote(earlier []RefusedVote, v authority.Vote, err error) (Entry, bool) {
	r := RefusedVote{Vote: truncateVote(v), Reason: actions.TruncateText(actions.ToPrintableSingleLine(err.Error()), maxRefusalReasonLength)}
	if hasRecordedRefusal(earlier, r) || !mayRecordRefusal(earlier, r) {
		return Entry{}, false
	}
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicVoteRefused, Vote: &r.Vote, Text: r.Reason}, true
}

func truncateVote(v authority.Vote) authority.Vote {
	v.Terms = ceiling.Terms{} // the refusal quotes what matters
	v.Reason = actions.TruncateText(v.Reason, MaxPersonReasonLength)
	v.Choice = authority.VoteChoice(actions.TruncateText(string(v.Choice), maxRefusedVoteFieldLength))
	v.Proof.Subject = actions.TruncateText(v.Proof.Subject, maxRefusedVoteFieldLength)
	v.Person = actions.TruncateText(v.Person, maxRefusedVoteFieldLength)
	return v
}

func hasRecordedRefusal(earlier []RefusedVote, now RefusedVote) bool {
	return slices.ContainsFunc(earlier, func(r RefusedVote) bool {
		return r.Vote.Person == now.Vote.Person && r.Vote.Proof == now.Vote.Proof && r.Vote.Choice == now.Vote.Choice && r.Reason == now.Reason
	})
}

func mayRecordRefusal(earlier []RefusedVote, now RefusedVote) bool {
	for _, limit := range []int{maxRecordedRefusalsWithoutIdentity, maxRecordedRefusalsOfStrangers, maxRecordedRefusalsInTotal} {
		if limit < now.maxRecordedRefusalsOfSenderKind() {
			continue
		}
		recorded := 0
		for _, r := range earlier {
			if r.maxRecordedRefusalsOfSenderKind() <= limit {
				recorded++
			}
		}
		if recorded >= limit {
			return false
		}
	}
	return true
}

func (r RefusedVote) maxRecordedRefusalsOfSenderKind() int {
	switch {
	case r.Vote.Person != "":
		return maxRecordedRefusalsInTotal
	case r.Vote.Proof.IsConfirmedByOthers():
		return maxRecordedRefusalsOfStrangers
	}
	return maxRecordedRefusalsWithoutIdentity
}

// UnprovenVote is a vote or an order whose sender couldn't prove an identity. Don't trust its fields.
type UnprovenVote struct {
	QuestionSeq uint64 // 0: the open one
	Choice      authority.VoteChoice
	// ClaimedProof is what was given as a proof, such as "the key U…", or "". The caller has checked its form.
	ClaimedProof       string
	IdentityProofError error // contains no text of the sender
}

// RefusalError returns why the vote doesn't count.
func (u UnprovenVote) RefusalError() error {
	if u.ClaimedProof != "" {
		return fmt.Errorf("the voter's identity isn't proven by %s: %w", u.ClaimedProof, u.IdentityProofError)
	}
	return fmt.Errorf("the voter's identity isn't proven: %w", u.IdentityProofError)
}

// ToAnonymousVote returns what may be journaled: no name, proof or reason.
func (u UnprovenVote) ToAnonymousVote() authority.Vote {
	v := authority.Vote{QuestionSeq: u.QuestionSeq}
	if slices.Contains(authority.AllVoteChoices(), u.Choice) || u.Choice.IsOrder() || u.Choice.IsAboutCandidate() || u.Choice.IsAboutFinding() || u.Choice == earlypass.Choice {
		v.Choice = u.Choice
	}
	return v
}
