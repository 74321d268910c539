package authority

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/rules"
)

// VoteChoice is a person's answer to a question.
type VoteChoice string

// The answers to a question. Keep objects to a countdown.
const (
	ChoiceRollBack       VoteChoice = "roll-back"
	ChoiceKeepVersion    VoteChoice = "keep"
	ChoiceWithdrawVote   VoteChoice = "withdraw"
	ChoiceMoreVotingTime VoteChoice = "looking" // extends the deadline by ExtraVotingTime, once for each question
)

// AllVoteChoices lists every answer.
func AllVoteChoices() []VoteChoice {
	return []VoteChoice{ChoiceRollBack, ChoiceKeepVersion, ChoiceWithdrawVote, ChoiceMoreVotingTime}
}

// The votes about a version before its release. No Question accepts them.
const (
	ChoiceApprove  VoteChoice = "approve"
	ChoiceReject   VoteChoice = "reject"
	ChoiceOverride VoteChoice = "override" // release it although `bakewatch ready` says no
)

// AllApprovalChoices lists every answer to the question whether to approve a release.
func AllApprovalChoices() []VoteChoice {
	return []VoteChoice{ChoiceApprove, ChoiceReject, ChoiceWithdrawVote}
}

// IsAboutCandidate reports whether the choice can only be about a version before its release.
func (c VoteChoice) IsAboutCandidate() bool {
	return c == ChoiceApprove || c == ChoiceReject || c == ChoiceOverride
}

// ExtraVotingTime is how much ChoiceMoreVotingTime extends the deadline.
const ExtraVotingTime = 10 * time.Minute

// Vote is one person's answer to one question.
type Vote struct {
	QuestionSeq uint64        `json:"question"` // the sequence of the entry that asked
	Person      string        `json:"person"`
	Choice      VoteChoice    `json:"choice"`
	Reason      string        `json:"reason,omitempty"`
	At          time.Time     `json:"at"`
	Proof       IdentityProof `json:"proof"`
	// SharedQuestionSeq is the question that the person answered, if that was the shared one of a release.
	SharedQuestionSeq uint64 `json:"through,omitempty"`
	// Terms are for ChoiceAccept and ChoiceUnaccept.
	Terms ceiling.Terms `json:"terms,omitzero"`
}

// Question is a ruling that waits for people: for their agreement or, if it is a countdown,
// for an objection.
type Question struct {
	QuestionSeq      uint64 // the sequence of the ruling's entry; votes name it
	IsVetoCountdown  bool   // rolls back at the deadline unless one person objects
	MatchedAuthority rules.AuthorityClause
	// PolicyRequiredVotesByGroup must be met even after an escalation.
	PolicyRequiredVotesByGroup map[string]int
	PeopleByGroup              map[string][]string // when it was asked
	BarredVoters               []string            // the deployer and the authors, who can't vote to keep
	HasUnknownName             bool                `json:",omitempty"` // one of them is no known person, and may be a voter
	IsExtraVoteOnlyToKeep      bool                `json:",omitempty"` // see Ruling
	IsExtraVoteWaived          bool                `json:",omitempty"` // by the daemon's file
	AskedAt                    time.Time
	Votes                      []Vote
	MoreTimeVote               *Vote // nil until someone asks for more time

	EscalationLevel     int       // 0 before the first escalation
	CurrentLevelAskedAt time.Time // the latest escalation, or AskedAt
	// CurrentLevelNotificationSeq is the entry that notifies the people of this level, and CurrentLevelDeliveredAt its
	// first confirmed delivery; zero if there is none yet.
	CurrentLevelNotificationSeq uint64
	CurrentLevelDeliveredAt     time.Time
	// WasDeliveredAtAnyLevel is true after a confirmed delivery at any level.
	WasDeliveredAtAnyLevel bool
}

// Why a vote does not count.
var (
	ErrVoteForOtherQuestion = errors.New("the vote is for another question")
	ErrInvalidChoice        = errors.New("the answer must be roll-back, keep, withdraw or looking")
	ErrVoterNotAsked        = errors.New("not one of the people asked")
	ErrVoterBarred          = errors.New("deployed or wrote this version and can't keep it")
	ErrOwnRelease           = errors.New("deploys or wrote this version and can't")
	ErrAlreadyVoted         = errors.New("has already voted: withdraw that vote first")
	ErrNoVoteToWithdraw     = errors.New("has no vote to withdraw")
	ErrMoreTimeAlreadyAsked = errors.New("more time was already requested")
)

// CheckVote returns nil if the vote counts, or why it doesn't. It is the only place that decides
// this, whichever way the vote came. The deployer and the authors may always answer roll-back. It adds to
// the quorum only if they are asked, or an event could appoint voters.
func (q Question) CheckVote(v Vote) error {
	switch {
	case v.QuestionSeq != q.QuestionSeq:
		return fmt.Errorf("%w: answer question %d, not %d", ErrVoteForOtherQuestion, q.QuestionSeq, v.QuestionSeq)
	case !slices.Contains(AllVoteChoices(), v.Choice):
		return fmt.Errorf("%w, not %q", ErrInvalidChoice, v.Choice)
	case !q.IsPersonAsked(v.Person) && (!q.isPersonBarred(v.Person) || v.Choice == ChoiceMoreVotingTime):
		return fmt.Errorf("%s is %w: %s", v.Person, ErrVoterNotAsked, q.DescribeVoters(v.Choice))
	case v.Choice == ChoiceKeepVersion && q.isPersonBarred(v.Person):
		return fmt.Errorf("%s %w: %s", v.Person, ErrVoterBarred, q.DescribeVoters(v.Choice))
	case v.Choice == ChoiceMoreVotingTime && q.MoreTimeVote != nil:
		return fmt.Errorf("%w by %s", ErrMoreTimeAlreadyAsked, q.MoreTimeVote.Person)
	case v.Choice == ChoiceMoreVotingTime:
		return nil
	case v.Choice == ChoiceWithdrawVote && !q.hasVoted(v.Person):
		return fmt.Errorf("%s %w", v.Person, ErrNoVoteToWithdraw)
	case v.Choice != ChoiceWithdrawVote && q.hasVoted(v.Person):
		return fmt.Errorf("%s %w", v.Person, ErrAlreadyVoted)
	}
	return nil
}

// WithVoteApplied returns the question after a vote that CheckVote accepted.
func (q Question) WithVoteApplied(v Vote) Question {
	switch v.Choice {
	case ChoiceMoreVotingTime:
		q.MoreTimeVote = &v
	case ChoiceWithdrawVote:
		q.Votes = slices.DeleteFunc(slices.Clone(q.Votes), func(w Vote) bool { return w.Person == v.Person })
	case ChoiceRollBack, ChoiceKeepVersion:
		q.Votes = append(slices.Clip(q.Votes), v)
	default: // other orders are no votes
	}
	return q
}

// AgreedChoice returns the choice that enough people of each group agree on; in a countdown one
// objection is enough. If there are enough votes for both, keep wins.
func (q Question) AgreedChoice() (VoteChoice, bool) {
	if q.IsVetoCountdown && q.HasVoteForChoice(ChoiceKeepVersion) {
		return ChoiceKeepVersion, true
	}
	for _, choice := range []VoteChoice{ChoiceKeepVersion, ChoiceRollBack} {
		if q.ForChoice(choice).isAnyQuorumMetByPeopleMatching(func(person string) bool {
			return slices.ContainsFunc(q.Votes, func(v Vote) bool { return v.Choice == choice && v.Person == person })
		}) {
			return choice, true
		}
	}
	return "", false
}

// ForChoice returns the question with the quorums of that choice. If neither the deployer nor the authors are known,
// keeping takes one more vote (as far as there are enough different people), because a voter may be the deployer.
func (q Question) ForChoice(choice VoteChoice) Question {
	if choice == ChoiceKeepVersion {
		q.IsExtraVoteOnlyToKeep = false
	}
	return q
}

// RequiredVotesByGroup returns how many people of each group must agree to roll back.
func (q Question) RequiredVotesByGroup() map[string]int {
	return q.raiseRequiredVotesIfDeployerUnknown(q.MatchedAuthority.RequiredVotesByGroup)
}

func (q Question) raiseRequiredVotesIfDeployerUnknown(needs map[string]int) map[string]int {
	isDeployerKnown := len(q.BarredVoters) > 0 && !q.HasUnknownName
	if q.IsExtraVoteOnlyToKeep || q.IsExtraVoteWaived || isDeployerKnown {
		return maps.Clone(needs)
	}
	return rules.RaiseRequiredVotes(needs, rules.WithoutPeople(q.PeopleByGroup, q.BarredVoters))
}

// AlternativeQuorums returns what is required of each group that was asked by an escalation.
// Any one of them is enough.
func (q Question) AlternativeQuorums() (ways []map[string]int) {
	for _, e := range q.MatchedAuthority.Escalations[:min(q.EscalationLevel, len(q.MatchedAuthority.Escalations))] {
		ways = append(ways, q.raiseRequiredVotesIfDeployerUnknown(rules.MaxRequiredVotes(map[string]int{e.AddedGroup: max(1, e.RequiredVotes)}, q.PolicyRequiredVotesByGroup)))
	}
	return ways
}

// CurrentLevelVoteTimeout returns how long the people of the current level have.
func (q Question) CurrentLevelVoteTimeout() time.Duration {
	if q.EscalationLevel > 0 && q.EscalationLevel <= len(q.MatchedAuthority.Escalations) {
		return time.Duration(q.MatchedAuthority.Escalations[q.EscalationLevel-1].VoteTimeout)
	}
	return time.Duration(q.MatchedAuthority.VoteTimeout)
}

// NextEscalationStep returns who is asked next if this level doesn't answer.
func (q Question) NextEscalationStep() (rules.EscalationStep, bool) {
	if q.EscalationLevel >= len(q.MatchedAuthority.Escalations) {
		return rules.EscalationStep{}, false
	}
	return q.MatchedAuthority.Escalations[q.EscalationLevel], true
}

// CurrentLevelVotingStart returns when the time of this level began: with its first confirmed delivery or,
// if only an earlier level has one, with the escalation. Without any delivery it hasn't begun.
func (q Question) CurrentLevelVotingStart() (time.Time, bool) {
	switch {
	case !q.CurrentLevelDeliveredAt.IsZero():
		return q.CurrentLevelDeliveredAt, true
	case q.WasDeliveredAtAnyLevel:
		return q.CurrentLevelAskedAt, true
	}
	return time.Time{}, false
}

// CurrentLevelDeadline returns when the time of this level ends. There is none before the countdown starts.
func (q Question) CurrentLevelDeadline() (time.Time, bool) {
	start, hasBegun := q.CurrentLevelVotingStart()
	if !hasBegun {
		return time.Time{}, false
	}
	deadline := start.Add(q.CurrentLevelVoteTimeout())
	if q.MoreTimeVote != nil && !q.MoreTimeVote.At.Before(q.CurrentLevelAskedAt) {
		deadline = deadline.Add(ExtraVotingTime)
	}
	return deadline, true
}

// HasVoteForChoice says whether anyone made this choice.
func (q Question) HasVoteForChoice(choice VoteChoice) bool {
	return slices.ContainsFunc(q.Votes, func(v Vote) bool { return v.Choice == choice })
}

// WithVotersBarredAndVotesRemoved returns the question with these people barred and their votes removed.
func (q Question) WithVotersBarredAndVotesRemoved(people []string) Question {
	q.BarredVoters = people
	q.Votes = slices.DeleteFunc(slices.Clone(q.Votes), func(v Vote) bool { return q.isPersonBarred(v.Person) })
	return q
}

// isPersonBarred ignores case, because tools write names differently.
func (q Question) isPersonBarred(person string) bool {
	return rules.ContainsPerson(q.BarredVoters, person)
}

func (q Question) hasVoted(person string) bool {
	return slices.ContainsFunc(q.Votes, func(v Vote) bool { return v.Person == person })
}

// groupNames returns every group that the question may go to, sorted.
func (q Question) groupNames() []string {
	names := slices.Collect(maps.Keys(q.MatchedAuthority.RequiredVotesByGroup))
	for _, e := range q.MatchedAuthority.Escalations {
		names = append(names, e.AddedGroup)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// canReachQuorum says whether enough people may vote, after all escalations.
func (q Question) canReachQuorum() bool {
	q.EscalationLevel = len(q.MatchedAuthority.Escalations)
	return q.isAnyQuorumMetByPeopleMatching(func(string) bool { return true })
}

func (q Question) canAnyoneObject() bool {
	for _, group := range q.groupNames() {
		if slices.ContainsFunc(q.PeopleByGroup[group], func(person string) bool { return !q.isPersonBarred(person) }) {
			return true
		}
	}
	return false
}

// IsPersonAsked says whether the person is in a group that has been asked so far.
func (q Question) IsPersonAsked(person string) bool {
	for _, needs := range append(q.AlternativeQuorums(), q.MatchedAuthority.RequiredVotesByGroup) {
		for group := range needs {
			if slices.Contains(q.PeopleByGroup[group], person) {
				return true
			}
		}
	}
	return false
}

// isAnyQuorumMetByPeopleMatching says whether the people who count meet the authority's requirement, or that of
// an escalation. No one can answer a question that requires no one.
func (q Question) isAnyQuorumMetByPeopleMatching(counts func(person string) bool) bool {
	return slices.ContainsFunc(append(q.AlternativeQuorums(), q.RequiredVotesByGroup()), func(needs map[string]int) bool {
		return len(needs) > 0 && rules.HasEnoughEligibleVoters(needs, q.PeopleByGroup, counts)
	})
}
