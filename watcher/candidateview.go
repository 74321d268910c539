package watcher

import (
	"fmt"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// PhasePreparing is the phase in the view of a candidate. No watch is ever in it.
const PhasePreparing = "preparing"

// AnyCandidate in a WatchRef means the service's only candidate that waits for an approval. No version has this name.
const AnyCandidate = "*"

// PendingApproval is an open or rejected approval in a list of lanes.
type PendingApproval struct {
	CandidateSeq uint64 `json:"number"`
	Version      string `json:"version"`
	Approval
}

// ListPendingApprovals returns one approval for each candidate that waits for people. A version that went live
// without it waits only while it is watched, for a gate between its stages.
func (l Lane) ListPendingApprovals() (pending []PendingApproval) {
	for _, c := range l.Candidates {
		isReleased := l.OpenWatch == nil && rules.IsSameVersion(c.Deployment.Version, l.Ledger.expectedVersion())
		if a, ok := c.FindUnapproved(); ok && !isReleased {
			pending = append(pending, PendingApproval{c.Seq, c.Deployment.Version, a})
		}
	}
	return pending
}

// ToView returns the candidate in the form of a watch, so that it is shown and voted on in the same ways. It has
// no Question, which is always about a rollback.
func (c Candidate) ToView(lane rules.LaneID) WatchView {
	return WatchView{WatchSeq: c.Seq, Lane: lane, Version: c.Deployment.Version, Phase: PhasePreparing, OpenedAt: c.ChangedAt, PreparedCandidate: &c}
}

// DefaultQuestionSeq returns the question that a vote without one is about, or 0. A vote to override is about the last
// answer of `ready`.
func (c Candidate) DefaultQuestionSeq(choice authority.VoteChoice) uint64 {
	a, isPending := c.FindUnapproved()
	switch answer, _ := c.LastAnswer(); {
	case choice == authority.ChoiceOverride:
		return answer.Seq
	case !isPending && len(c.Approvals) > 0:
		return c.Approvals[len(c.Approvals)-1].QuestionSeq
	}
	return a.QuestionSeq
}

// DescribeState returns a sentence such as `Phase "test" needs approval by 1 of qa.`
func (a Approval) DescribeState() string {
	people := func(choice authority.VoteChoice) (names []string) {
		for _, v := range a.Votes {
			if v.Choice == choice {
				names = append(names, v.Person)
			}
		}
		return names
	}
	switch {
	case !a.RejectedAt.IsZero():
		return fmt.Sprintf("Phase %q is rejected by %s.", a.PhaseName, rules.JoinAnd(people(authority.ChoiceReject)))
	case !a.ApprovedAt.IsZero():
		return fmt.Sprintf("Phase %q is approved by %s.", a.PhaseName, rules.JoinAnd(people(authority.ChoiceApprove)))
	case len(a.Votes) > 0:
		return fmt.Sprintf("Phase %q needs approval by %s, and has it from %s.", a.PhaseName, rules.DescribeRequiredVotes(a.RequiredVotesByGroup), rules.JoinAnd(people(authority.ChoiceApprove)))
	}
	return fmt.Sprintf("Phase %q needs approval by %s.", a.PhaseName, rules.DescribeRequiredVotes(a.RequiredVotesByGroup))
}

// DescribeState says in a sentence what the override covers, and until when.
func (o Override) DescribeState() string {
	if o.AgreedAt.IsZero() {
		return fmt.Sprintf("Overriding %s takes %s by %s.", rules.JoinAnd(o.Conditions), rules.DescribeRequiredVotes(o.RequiredVotesByGroup), authority.FormatTimeInUTC(o.ExpiresAt))
	}
	return fmt.Sprintf("It may be released despite %s until %s.", rules.JoinAnd(o.Conditions), authority.FormatTimeInUTC(o.ExpiresAt))
}

// Describe returns a sentence such as "It isn't ready because of freeze and approvals."
func (a RecordedReadiness) Describe() string {
	var blocking []rules.ReadyCondition
	for _, r := range a.Conditions {
		if r.Blocks {
			blocking = append(blocking, r.Condition)
		}
	}
	if len(blocking) == 0 {
		return "It is ready."
	}
	return "It isn't ready because of " + rules.JoinAnd(blocking) + "."
}
