package watcher

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// OverrideDuration is how long an override lasts, from its first vote.
const OverrideDuration = 4 * time.Hour

// Override lets a candidate go although these conditions block it. It doesn't cover conditions that fail later.
type Override struct {
	Conditions           []rules.ReadyCondition `json:"conditions"`
	RequiredVotesByGroup map[string]int         `json:"needs,omitempty"`
	PeopleByGroup        map[string][]string    `json:"people,omitempty"`
	Votes                []authority.Vote       `json:"votes"`
	AgreedAt             time.Time              `json:"agreed,omitzero"` // zero: it needs more votes
	ExpiresAt            time.Time              `json:"expires,omitzero"`
}

// Covers reports whether the condition may be ignored now, unless a policy demands it. The override may be nil.
func (o *Override) Covers(condition rules.ReadyCondition, now time.Time) bool {
	return o.isCurrent(now) && !o.AgreedAt.IsZero() && slices.Contains(o.Conditions, condition)
}

// isCurrent is false if the clock was set back to before the first vote.
func (o *Override) isCurrent(now time.Time) bool {
	return o != nil && now.Before(o.ExpiresAt) && o.ExpiresAt.Sub(now) <= OverrideDuration+clockTolerance
}

// withOverrideChecked drops an override if one of its voters is now known as deployer or author, or if the plan no
// longer gives them that authority.
func (c Candidate) withOverrideChecked(plan rules.Plan, now time.Time) Candidate {
	o := c.Override
	if o == nil {
		return c
	}
	if needs := requiredOverrideVotes(plan); len(needs) == 0 || !rules.IncludesRequiredVotes(o.RequiredVotesByGroup, c.raiseIfNameUnknown(needs, o.PeopleByGroup)) ||
		o.isCurrent(now) && slices.ContainsFunc(o.Votes, func(v authority.Vote) bool { return c.isBarred(v.Person) }) {
		c.Override = nil
	}
	return c
}

func requiredOverrideVotes(plan rules.Plan) map[string]int {
	if plan.Ready == nil {
		return nil
	}
	return plan.Ready.OverrideVotesByGroup
}

// listOverridableConditions returns what blocks in the answer, or would without the override so far.
func (a RecordedReadiness) listOverridableConditions() (conditions []rules.ReadyCondition, err error) {
	err = errors.New("nothing blocked in the last answer of `bakewatch ready`")
	isAnyBlocking := false
	for _, r := range a.Conditions {
		switch {
		case r.Blocks && r.PolicyName != "":
			err = fmt.Errorf("policy %q demands %q, and no one can override that", r.PolicyName, r.Condition)
		case r.Blocks || r.IsOverridden:
			conditions, isAnyBlocking = append(conditions, r.Condition), isAnyBlocking || r.Blocks
		}
	}
	if isAnyBlocking {
		return conditions, nil
	}
	return nil, err
}

// withOverrideVote adds the vote to the override that covers the last answer, or starts one.
func (c Candidate) withOverrideVote(v authority.Vote, plan rules.Plan, onCall OnCallPeople) (Candidate, error) {
	answer, _ := c.LastAnswer()
	conditions, err := answer.listOverridableConditions()
	switch {
	case len(requiredOverrideVotes(plan)) == 0:
		return c, errors.New("the plan names no one who can override: see override in [ready]")
	case strings.TrimSpace(v.Reason) == "":
		return c, errors.New("an override needs a reason")
	case err != nil:
		return c, err
	case v.QuestionSeq != answer.Seq:
		return c, fmt.Errorf("%w: the answer of `bakewatch ready` has changed, so look at it again", authority.ErrVoteForOtherQuestion)
	}
	ballot, expiresAt := c.newApproval(requiredOverrideVotes(plan), plan, onCall), v.At.Add(OverrideDuration)
	if o := c.Override; o.isCurrent(v.At) && !slices.ContainsFunc(conditions, func(x rules.ReadyCondition) bool { return !slices.Contains(o.Conditions, x) }) {
		if !o.AgreedAt.IsZero() {
			return c, errors.New("it is already overridden: run `bakewatch ready` again")
		}
		ballot, expiresAt = Approval{RequiredVotesByGroup: o.RequiredVotesByGroup, PeopleByGroup: o.PeopleByGroup, Votes: o.Votes}, o.ExpiresAt
		ballot.PeopleByGroup = c.listVoters(ballot, plan, onCall)
	}
	if hasVoted(ballot.Votes, v.Person) {
		return c, fmt.Errorf("%s has already voted to override it: it takes %s", v.Person, rules.DescribeRequiredVotes(ballot.RequiredVotesByGroup))
	}
	if err := c.CheckVoter(ballot, v); err != nil {
		return c, err
	}
	c.Override = &Override{
		Conditions: conditions, RequiredVotesByGroup: ballot.RequiredVotesByGroup, PeopleByGroup: ballot.PeopleByGroup, Votes: append(slices.Clip(ballot.Votes), v), ExpiresAt: expiresAt,
	}
	if hasQuorum(ballot.RequiredVotesByGroup, ballot.PeopleByGroup, c.Override.Votes) {
		c.Override.AgreedAt = v.At
	}
	return c, nil
}
