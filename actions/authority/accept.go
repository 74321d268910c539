package authority

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// The answers about a finding. They need no open question.
const (
	ChoiceAccept   VoteChoice = "accept" // the change is meant
	ChoiceUnaccept VoteChoice = "unaccept"
)

// IsAboutFinding reports whether the choice accepts a change, or takes that back.
func (c VoteChoice) IsAboutFinding() bool { return c == ChoiceAccept || c == ChoiceUnaccept }

// QuestionToKeep returns the question that the plan and the policies would put to people about a breach, whatever keeps Bakewatch
// from asking it. If they name no one, it needs no votes.
func QuestionToKeep(c RulingInput, breach rules.Evaluation) Question {
	spec, _ := c.Plan.FindRule(breach.RuleName)
	breach.Attribution.Cause = rules.CauseThisDeployment // that is what accepting says
	index, clause := findFirstMatchingAuthority(c, breach, spec, doesAuthorityNameVoterGroups)
	if other := slices.IndexFunc(c.Plan.Authorities, doesAuthorityNameVoterGroups); index < 0 && other >= 0 {
		clause = c.Plan.Authorities[other] // it may match at another hour, and an acceptance lasts
	}
	required := c.votesRequiredByOthers()
	clause.RequiredVotesByGroup = rules.MaxRequiredVotes(clause.RequiredVotesByGroup, required)
	q := Question{
		IsVetoCountdown: clause.Power == rules.PowerVeto && len(required) == 0, MatchedAuthority: clause, PolicyRequiredVotesByGroup: required,
		PeopleByGroup: c.onCallOrPlanPeopleByGroup(), BarredVoters: c.BarredVoters, IsExtraVoteWaived: c.Plan.WaivesExtraVote,
	}
	_, q.HasUnknownName = c.Plan.IdentifyPeople(q.BarredVoters)
	return q
}
