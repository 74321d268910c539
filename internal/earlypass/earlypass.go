// Package earlypass decides who may let a version pass before its bake is over. It is pure.
// Such a pass only releases those who wait. The watch goes on, and the version is no rollback target before its end.
package earlypass

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// Choice is the vote for an early pass. It needs no question.
const Choice authority.VoteChoice = "pass"

// The topics of its notes.
const (
	TopicVoted     = "pass-vote" // it needs one more
	TopicPassed    = "passed-early"
	TopicWithdrawn = "pass-withdrawn"
)

// Pass has the votes about one watch. It is a value.
type Pass struct {
	Votes []authority.Vote `json:"votes"`
	// AgreedAt is zero while it needs more votes.
	AgreedAt time.Time `json:"agreed,omitzero"`
}

// Ballot says who may vote.
type Ballot struct {
	Plan          *rules.Plan
	PeopleByGroup map[string][]string // with those who are on call now
	Deployment    rules.Deployment
}

// Count returns the pass after a vote, or why the vote doesn't count. As with a vote to keep, it takes a second person if the deployer is unknown.
func Count(p Pass, v authority.Vote, on Ballot) (Pass, error) {
	q, groups := on.newQuestion(), on.Plan.EarlyPassGroups
	switch refusal := q.CheckMayKeepVersion(v.Person); {
	case len(groups) == 0:
		return p, errors.New("the plan of this watch names no one who can pass a version early: name groups in pass_by")
	case strings.TrimSpace(v.Reason) == "":
		return p, errors.New("an early pass needs a reason")
	case errors.Is(refusal, authority.ErrVoterBarred):
		return p, fmt.Errorf("%s %w pass it: ask someone else in %s", v.Person, authority.ErrOwnRelease, rules.JoinOr(groups))
	case refusal != nil:
		return p, fmt.Errorf("%s can't pass a version early: ask someone in %s", v.Person, rules.JoinOr(groups))
	case !p.AgreedAt.IsZero():
		return p, fmt.Errorf("%s has already passed early", on.Deployment.Version)
	case slices.ContainsFunc(p.Votes, func(old authority.Vote) bool { return old.Person == v.Person }):
		return p, fmt.Errorf("%s has already voted to pass it: it takes a second person in %s", v.Person, rules.JoinOr(groups))
	}
	p.Votes = append(slices.Clip(p.Votes), v)
	for _, vote := range p.Votes {
		q = q.WithVoteApplied(authority.Vote{Person: vote.Person, Choice: authority.ChoiceKeepVersion})
	}
	if _, isAgreed := q.AgreedChoice(); isAgreed {
		p.AgreedAt = v.At
	}
	return p, nil
}

// newQuestion makes one group of all, because a person of any of them is enough.
func (on Ballot) newQuestion() authority.Question {
	const group = "pass_by"
	var people []string
	for _, name := range on.Plan.EarlyPassGroups {
		people = append(people, on.PeopleByGroup[name]...)
	}
	slices.Sort(people)
	q := authority.Question{
		MatchedAuthority:  rules.AuthorityClause{RequiredVotesByGroup: map[string]int{group: 1}},
		PeopleByGroup:     map[string][]string{group: slices.DeleteFunc(slices.Compact(people), on.Plan.Bots.Contains)},
		BarredVoters:      on.Plan.ListBarredVoters(on.Deployment),
		IsExtraVoteWaived: on.Plan.WaivesExtraVote,
	}
	_, q.HasUnknownName = on.Plan.IdentifyPeople(q.BarredVoters)
	return q
}

// Describe returns "" if no one has voted.
func (p Pass) Describe(version string) string {
	var people []string
	reasons := ""
	for _, v := range p.Votes {
		people = append(people, v.Person)
		reasons += fmt.Sprintf(" Reason: %q.", v.Reason)
	}
	switch {
	case len(people) == 0:
		return ""
	case p.AgreedAt.IsZero():
		return fmt.Sprintf("%s voted to pass %s early.%s It takes a second person, because its deployer isn't known.", rules.JoinAnd(people), version, reasons)
	}
	return fmt.Sprintf("%s passed %s early.%s", rules.JoinAnd(people), version, reasons)
}
