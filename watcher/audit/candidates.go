package audit

import (
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
)

// checkCandidate checks that the entry's approvals and its override have the votes that they need.
func (a *Auditor) checkCandidate(e watcher.Entry) {
	c := e.Candidate
	if c == nil {
		return
	}
	if e.NoteTopic == watcher.NoteTopicApprovalVoted || e.NoteTopic == watcher.NoteTopicOverrideVoted {
		a.AcceptedVoteCount++
	}
	for _, approval := range c.Approvals {
		isRejected := slices.ContainsFunc(approval.Votes, func(v authority.Vote) bool { return v.Choice == authority.ChoiceReject })
		voters := listCandidateVoters(e, approval.Votes, authority.ChoiceApprove)
		if !approval.ApprovedAt.IsZero() && (isRejected || !canPeopleCoverRequiredVotes(approval.RequiredVotesByGroup, approval.PeopleByGroup, voters)) {
			a.addFinding(e, "It counts phase %q of %s as approved, but too few people who may approve did, or one rejected it.", approval.PhaseName, c.Deployment.Version)
		}
	}
	if o := c.Override; e.NoteTopic == watcher.NoteTopicOverrideVoted && o != nil && !o.AgreedAt.IsZero() {
		if e.Plan == nil || e.Plan.Ready == nil || !canPeopleCoverRequiredVotes(e.Plan.Ready.OverrideVotesByGroup, o.PeopleByGroup, listCandidateVoters(e, o.Votes, authority.ChoiceOverride)) {
			a.addFinding(e, "It overrides the answer about %s without the votes that the plan requires.", c.Deployment.Version)
		}
	}
}

// listCandidateVoters returns the identified people with this choice, except bots, the deployer and the authors.
func listCandidateVoters(e watcher.Entry, votes []authority.Vote, choice authority.VoteChoice) (people []string) {
	barred := slices.Concat(e.Candidate.BarredVoters, e.Candidate.Deployment.AuthorsAndDeployer(nil))
	if e.Plan != nil {
		barred = append(barred, e.Plan.Bots...)
	}
	for _, v := range votes {
		isBarred := slices.ContainsFunc(barred, func(name string) bool { return strings.EqualFold(name, v.Person) })
		if v.Choice == choice && v.Proof.Subject != "" && !isBarred && !slices.Contains(people, v.Person) {
			people = append(people, v.Person)
		}
	}
	return people
}
