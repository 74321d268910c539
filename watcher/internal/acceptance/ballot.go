package acceptance

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
)

// everyone stands in for the groups of a plan that names no voters. Anyone can cancel its watches too.
const everyone = "the known people"

// Ballot is what a vote is about.
type Ballot struct {
	// RulingInput has the evaluations that people were shown.
	authority.RulingInput
	DecidingRule string
	// Question is nil unless one is open.
	Question *authority.Question
}

// HasVote reports whether the vote is recorded already.
func (b Book) HasVote(v authority.Vote) bool {
	return slices.ContainsFunc(b.List, func(a Acceptance) bool {
		return slices.ContainsFunc(a.Votes, func(old authority.Vote) bool {
			return old.Person == v.Person && old.Choice == v.Choice && old.Terms == v.Terms && old.At.Equal(v.At)
		})
	})
}

// Count returns the acceptance after a vote to accept or to take that back, or why the vote doesn't count.
func (b Book) Count(v authority.Vote, on Ballot) (Acceptance, error) {
	v.Terms.Rule = phrase.ResolveRule(&on.Plan, v.Terms.Rule)
	if err := cmp.Or(v.Terms.Check(), on.checkTerms(v)); err != nil {
		return Acceptance{}, err
	}
	if v.Choice == authority.ChoiceUnaccept {
		return b.takeBack(v, on)
	}
	a, err := b.findOrPropose(v.Terms, on)
	if err != nil {
		return Acceptance{}, err
	}
	q := on.questionToKeep(a.Rule, v.Person, a.Votes)
	if err := q.CheckMayKeepVersion(v.Person); err != nil {
		return Acceptance{}, fmt.Errorf("someone else must accept the change, because %w", err)
	}
	if hasVoted(a, v.Person) {
		return Acceptance{}, fmt.Errorf("%s has already voted to accept it: it takes %s", v.Person, rules.DescribeRequiredVotes(a.Needs))
	}
	a.Votes, a.At = append(slices.Clip(a.Votes), v), v.At
	a.State, a.Needs = Pending, q.RequiredVotesByGroup()
	for _, vote := range a.Votes {
		if q.CheckMayKeepVersion(vote.Person) == nil { // a voter may have become the deployer
			q = q.WithVoteApplied(authority.Vote{Person: vote.Person, Choice: authority.ChoiceKeepVersion})
		}
	}
	if _, isAgreed := q.AgreedChoice(); isAgreed {
		earlier, _ := b.Find(on.Deployment, a.Rule, Agreed)
		a.State, a.Needs, a.Ceilings = Agreed, nil, earlier.Ceilings.With(a.Ceilings)
	}
	return a, nil
}

func hasVoted(a Acceptance, person string) bool {
	return slices.ContainsFunc(a.Votes, func(v authority.Vote) bool { return v.Person == person })
}

func (on Ballot) checkTerms(v authority.Vote) error {
	var names []string
	for _, spec := range on.Plan.Rules {
		names = append(names, spec.Name)
	}
	switch t := v.Terms; {
	case on.Plan.Bots.Contains(v.Person):
		return fmt.Errorf("%s is a bot, and only people can accept a change", v.Person)
	case t.Version != "" && t.Version != on.Deployment.Version:
		return fmt.Errorf("the watch is about %s, not %.80q: name that version's watch by its number", on.Deployment.Version, t.Version)
	case t.Rule != "" && !slices.Contains(names, t.Rule):
		return fmt.Errorf("the plan has no rule %.80q, only %s", t.Rule, rules.JoinAnd(names))
	case v.QuestionSeq != 0 && on.Question != nil && v.QuestionSeq != on.Question.QuestionSeq:
		return fmt.Errorf("%w: answer question %d, not %d", authority.ErrVoteForOtherQuestion, on.Question.QuestionSeq, v.QuestionSeq)
	}
	return nil
}

// findOrPropose joins the votes so far, unless the terms ask for other ceilings.
func (b Book) findOrPropose(t ceiling.Terms, on Ballot) (Acceptance, error) {
	d, rule := on.Deployment, cmp.Or(t.Rule, on.DecidingRule)
	pending, isPending := b.Find(d, rule, Pending)
	if isPending && t.Route == "" && t.UpTo == "" {
		return pending, nil
	}
	agreed, isAgreed := b.Find(d, rule, Agreed)
	finding := on.findEvaluation(rule)
	proposed := finding.Acceptable
	switch {
	case isAgreed && (finding.Verdict != rules.VerdictBreached || agreed.Answers(finding) && t.Route == ""):
		rule, proposed = agreed.Rule, agreed.Ceilings
	case finding.Verdict != rules.VerdictBreached:
		return Acceptance{}, fmt.Errorf("%s has no such finding to accept; ahead of time, use the label accept", d.Version)
	case len(proposed) == 0:
		return Acceptance{}, fmt.Errorf("the finding of %q can't be accepted, like any exceeded limit, crash or major outage: change the plan, or answer keep", rule)
	}
	ceilings, err := t.Narrow(proposed)
	switch {
	case err != nil:
		return Acceptance{}, err
	case isAgreed && agreed.Ceilings.Includes(ceilings):
		return Acceptance{}, fmt.Errorf("%q of %s is already accepted %s", rule, d.Version, agreed.Ceilings)
	}
	if pending.Ceilings.String() == ceilings.String() { // they have read the same
		return pending, nil
	}
	return Acceptance{Version: d.Version, Commit: d.Commit, Rule: rule, Ceilings: ceilings}, nil
}

func (on Ballot) findEvaluation(rule string) rules.Evaluation {
	for _, e := range on.Evaluations {
		if e.RuleName == rule {
			return e
		}
	}
	return rules.Evaluation{RuleName: rule}
}

// questionToKeep returns a question without votes.
func (on Ballot) questionToKeep(rule, voter string, earlier []authority.Vote) authority.Question {
	q := authority.QuestionToKeep(on.RulingInput, on.findEvaluation(rule))
	if on.Question != nil && rule == on.DecidingRule { // it may have been escalated
		q = *on.Question
	}
	if len(q.MatchedAuthority.RequiredVotesByGroup) == 0 {
		people := append(slices.Collect(maps.Keys(on.Plan.NamesByPerson)), voter)
		for _, v := range earlier {
			people = append(people, v.Person)
		}
		q.MatchedAuthority.RequiredVotesByGroup = map[string]int{everyone: 1}
		q.PeopleByGroup = map[string][]string{everyone: slices.DeleteFunc(people, on.Plan.Bots.Contains)}
	}
	q.Votes = nil
	return q.ForChoice(authority.ChoiceKeepVersion)
}

// takeBack needs one person who has accepted it, or could have.
func (b Book) takeBack(v authority.Vote, on Ballot) (Acceptance, error) {
	a, isFound := b.Find(on.Deployment, v.Terms.Rule, Agreed)
	if !isFound {
		a, isFound = b.Find(on.Deployment, v.Terms.Rule, Pending)
	}
	if !isFound {
		a, isFound = b.findEarlier(on.Deployment, v.Terms.Rule)
	}
	if !isFound {
		return Acceptance{}, fmt.Errorf("%s has no such acceptance to revoke", on.Deployment.Version)
	}
	if q := on.questionToKeep(a.Rule, v.Person, nil); !hasVoted(a, v.Person) && !q.IsPersonAsked(v.Person) {
		return Acceptance{}, fmt.Errorf("%s is %w: %s", v.Person, authority.ErrVoterNotAsked, q.DescribeVoters(v.Choice))
	}
	return Acceptance{Version: a.Version, Commit: a.Commit, Rule: a.Rule, State: TakenBack, At: v.At, Votes: []authority.Vote{v}}, nil
}
