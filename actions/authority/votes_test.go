package authority_test

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

func newQuestionAwaitingVotes(changes ...func(*authority.Question)) authority.Question {
	q := authority.Question{
		QuestionSeq:      7,
		MatchedAuthority: rules.AuthorityClause{Power: rules.PowerAsk, RequiredVotesByGroup: map[string]int{"oncall": 1}, VoteTimeout: rules.Duration(10 * time.Minute)},
		PeopleByGroup:    map[string][]string{"oncall": {"ben", "ana", "eve"}, "owners": {"ben", "zoe"}, "bystanders": {"mallory"}},
		BarredVoters:     []string{"ana"},
	}
	for _, change := range changes {
		change(&q)
	}
	return q
}

func withVotes(votes ...authority.Vote) func(*authority.Question) {
	return func(q *authority.Question) { q.Votes = votes }
}

func newVote(person string, choice authority.VoteChoice) authority.Vote {
	return authority.Vote{QuestionSeq: 7, Person: person, Choice: choice}
}

func withRequiredVotesForQuestion(needs map[string]int) func(*authority.Question) {
	return func(q *authority.Question) { q.MatchedAuthority.RequiredVotesByGroup = needs }
}

func withNobodyBarred(q *authority.Question) { q.BarredVoters = nil }

func TestWhichVotesCount(t *testing.T) {
	benKeeps := withVotes(newVote("ben", authority.ChoiceKeepVersion))
	for name, c := range map[string]struct {
		question authority.Question
		vote     authority.Vote
		want     error
	}{
		"roll back":                  {newQuestionAwaitingVotes(), newVote("ben", authority.ChoiceRollBack), nil},
		"keep":                       {newQuestionAwaitingVotes(), newVote("eve", authority.ChoiceKeepVersion), nil},
		"an older question":          {newQuestionAwaitingVotes(), authority.Vote{QuestionSeq: 6, Person: "ben", Choice: authority.ChoiceKeepVersion}, authority.ErrVoteForOtherQuestion},
		"no question":                {newQuestionAwaitingVotes(), authority.Vote{Person: "ben", Choice: authority.ChoiceKeepVersion}, authority.ErrVoteForOtherQuestion},
		"an unknown choice":          {newQuestionAwaitingVotes(), newVote("ben", "maybe"), authority.ErrInvalidChoice},
		"no choice":                  {newQuestionAwaitingVotes(), newVote("ben", ""), authority.ErrInvalidChoice},
		"an unknown person":          {newQuestionAwaitingVotes(), newVote("trent", authority.ChoiceKeepVersion), authority.ErrVoterNotAsked},
		"no person":                  {newQuestionAwaitingVotes(), newVote("", authority.ChoiceKeepVersion), authority.ErrVoterNotAsked},
		"a group that isn't asked":   {newQuestionAwaitingVotes(), newVote("mallory", authority.ChoiceRollBack), authority.ErrVoterNotAsked},
		"the deployer: roll back":    {newQuestionAwaitingVotes(), newVote("ana", authority.ChoiceRollBack), nil},
		"an order as an answer":      {newQuestionAwaitingVotes(), newVote("ben", authority.OrderCancelWatch), authority.ErrInvalidChoice},
		"the deployer: keep":         {newQuestionAwaitingVotes(), newVote("ana", authority.ChoiceKeepVersion), authority.ErrVoterBarred},
		"the same vote again":        {newQuestionAwaitingVotes(benKeeps), newVote("ben", authority.ChoiceKeepVersion), authority.ErrAlreadyVoted},
		"a changed vote":             {newQuestionAwaitingVotes(benKeeps), newVote("ben", authority.ChoiceRollBack), authority.ErrAlreadyVoted},
		"after another person":       {newQuestionAwaitingVotes(benKeeps), newVote("eve", authority.ChoiceRollBack), nil},
		"withdraw":                   {newQuestionAwaitingVotes(benKeeps), newVote("ben", authority.ChoiceWithdrawVote), nil},
		"withdraw without a vote":    {newQuestionAwaitingVotes(benKeeps), newVote("eve", authority.ChoiceWithdrawVote), authority.ErrNoVoteToWithdraw},
		"more time":                  {newQuestionAwaitingVotes(), newVote("eve", authority.ChoiceMoreVotingTime), nil},
		"more time again":            {newQuestionAwaitingVotes().WithVoteApplied(newVote("ben", authority.ChoiceMoreVotingTime)), newVote("eve", authority.ChoiceMoreVotingTime), authority.ErrMoreTimeAlreadyAsked},
		"no one is asked":            {newQuestionAwaitingVotes(withRequiredVotesForQuestion(nil)), newVote("ben", authority.ChoiceRollBack), authority.ErrVoterNotAsked},
		"the second group":           {newQuestionAwaitingVotes(withRequiredVotesForQuestion(map[string]int{"oncall": 1, "owners": 1})), newVote("zoe", authority.ChoiceKeepVersion), nil},
		"a group that has no people": {newQuestionAwaitingVotes(withRequiredVotesForQuestion(map[string]int{"ghosts": 1})), newVote("ben", authority.ChoiceKeepVersion), authority.ErrVoterNotAsked},
	} {
		t.Run(name, func(t *testing.T) {
			if err := c.question.CheckVote(c.vote); !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}

// TestAgreedChoice compares AgreedChoice with a simpler count, for all votes of five people.
func TestAgreedChoice(t *testing.T) {
	groups := map[string][]string{"oncall": {"ben", "eve", "ana"}, "owners": {"ben", "zoe"}, "managers": {"zoe", "max"}}
	everybody := []string{"ben", "eve", "ana", "zoe", "max"}
	choices := []authority.VoteChoice{"", authority.ChoiceRollBack, authority.ChoiceKeepVersion}
	for _, needs := range []map[string]int{nil, {"oncall": 1}, {"oncall": 2}, {"oncall": 1, "owners": 1}, {"oncall": 2, "owners": 1}, {"oncall": 1, "owners": 2}, {"owners": 2}} {
		for _, barred := range [][]string{{"ana"}, {"ben"}, {"nobody"}, nil} {
			for _, level := range []int{0, 1} {
				for _, veto := range []bool{false, true} {
					for votes := range 243 { // three choices of five people
						q := authority.Question{
							QuestionSeq: 7, IsVetoCountdown: veto, PeopleByGroup: groups, BarredVoters: barred, EscalationLevel: level,
							MatchedAuthority: rules.AuthorityClause{RequiredVotesByGroup: needs, Escalations: []rules.EscalationStep{{AddedGroup: "managers"}}},
						}
						voters := map[authority.VoteChoice][]string{}
						for i, n := 0, votes; i < len(everybody); i, n = i+1, n/3 {
							v := newVote(everybody[i], choices[n%3])
							if v.Choice != "" && q.CheckVote(v) == nil {
								q = q.WithVoteApplied(v)
								voters[v.Choice] = append(voters[v.Choice], v.Person)
							}
						}
						want := computeExpectedChoice(q, voters)
						if got, ok := q.AgreedChoice(); got != want || ok != (want != "") {
							t.Fatalf("needs %v, barred %v, level %d, veto %v, votes %v: %q, want %q", needs, barred, level, veto, voters, got, want)
						}
					}
				}
			}
		}
	}
}

// computeExpectedChoice tries every way to fill the required seats with the voters.
func computeExpectedChoice(q authority.Question, voters map[authority.VoteChoice][]string) authority.VoteChoice {
	for _, person := range voters[authority.ChoiceKeepVersion] {
		if slices.Contains(q.BarredVoters, person) {
			return "a barred person voted: " + authority.VoteChoice(person)
		}
	}
	if q.IsVetoCountdown && len(voters[authority.ChoiceKeepVersion]) > 0 {
		return authority.ChoiceKeepVersion
	}
	ways := []map[string]int{q.MatchedAuthority.RequiredVotesByGroup}
	if q.EscalationLevel > 0 {
		ways = append(ways, map[string]int{"managers": 1})
	}
	for _, choice := range []authority.VoteChoice{authority.ChoiceKeepVersion, authority.ChoiceRollBack} {
		for _, way := range ways {
			var seats []string
			for group, n := range way {
				for range n {
					seats = append(seats, group)
				}
			}
			for _, group := range slices.Sorted(maps.Keys(way)) {
				if more := append(slices.Clip(seats), group); len(q.BarredVoters) == 0 && canFillRequiredVotes(more, []string{"ben", "eve", "ana", "zoe", "max"}, q.PeopleByGroup) {
					seats = more // the deployer is unknown
				}
			}
			if len(seats) > 0 && canFillRequiredVotes(seats, voters[choice], q.PeopleByGroup) {
				return choice
			}
		}
	}
	return ""
}

func canFillRequiredVotes(seats, people []string, groups map[string][]string) bool {
	if len(seats) == 0 {
		return true
	}
	for i, person := range people {
		if slices.Contains(groups[seats[0]], person) && canFillRequiredVotes(seats[1:], slices.Delete(slices.Clone(people), i, i+1), groups) {
			return true
		}
	}
	return false
}

func TestOneMoreVoteIsRequiredIfTheDeployerIsUnknown(t *testing.T) {
	for name, c := range map[string]struct {
		question authority.Question
		want     map[string]int
	}{
		"known":                                 {newQuestionAwaitingVotes(), map[string]int{"oncall": 1}},
		"unknown":                               {newQuestionAwaitingVotes(withNobodyBarred), map[string]int{"oncall": 2}},
		"unknown, but the group has one person": {newQuestionAwaitingVotes(withNobodyBarred, withRequiredVotesForQuestion(map[string]int{"bystanders": 1})), map[string]int{"bystanders": 1}},
		"unknown, two groups of four people":    {newQuestionAwaitingVotes(withNobodyBarred, withRequiredVotesForQuestion(map[string]int{"oncall": 2, "owners": 1})), map[string]int{"oncall": 3, "owners": 1}},
		"unknown, and the group is too small":   {newQuestionAwaitingVotes(withNobodyBarred, withRequiredVotesForQuestion(map[string]int{"owners": 5})), map[string]int{"owners": 5}},
	} {
		t.Run(name, func(t *testing.T) {
			if got := c.question.RequiredVotesByGroup(); !maps.Equal(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func TestAPolicysVotesAreRequiredAfterAnEscalation(t *testing.T) {
	c := newRulingInput(rules.AuthorityClause{Power: rules.PowerAsk, RequiredVotesByGroup: oneRequiredOnCallVote, Escalations: []rules.EscalationStep{{AddedGroup: "managers"}}})
	c.Plan.PowerLimitPolicies = []rules.PowerLimitPolicy{{MaxPower: rules.PowerAsk, MinVotesPerQuestionByGroup: map[string]int{"security": 1}}}
	c.Plan.PeopleByGroup = map[string][]string{"oncall": {"ben", "eve"}, "security": {"sam", "sue"}, "managers": {"max"}}
	ruling := authority.DecideRulingOnBreaches(c)
	question := authority.Question{QuestionSeq: 7, MatchedAuthority: ruling.MatchedAuthority, PolicyRequiredVotesByGroup: ruling.PolicyRequiredVotesByGroup, PeopleByGroup: ruling.AskedPeopleByGroup, BarredVoters: c.BarredVoters, EscalationLevel: 1}
	for voters, want := range map[string]authority.VoteChoice{"max": "", "ben": "", "max sam": authority.ChoiceRollBack, "ben sue": authority.ChoiceRollBack, "sam sue": ""} {
		q := question
		for _, person := range strings.Fields(voters) {
			v := newVote(person, authority.ChoiceRollBack)
			if err := q.CheckVote(v); err != nil {
				t.Errorf("%s: %v", person, err)
			}
			q = q.WithVoteApplied(v)
		}
		if got, _ := q.AgreedChoice(); got != want {
			t.Errorf("%s: %q, want %q", voters, got, want)
		}
	}
}

func TestTheDeadlineCountsFromTheFirstConfirmedDelivery(t *testing.T) {
	if at, hasDeadline := newQuestionAwaitingVotes().CurrentLevelDeadline(); hasDeadline || !at.IsZero() {
		t.Errorf("without a delivery the deadline is %s", at)
	}
	delivered := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	q := newQuestionAwaitingVotes(func(q *authority.Question) {
		q.CurrentLevelDeliveredAt, q.AskedAt = delivered, delivered.Add(-time.Hour)
	})
	if at, hasDeadline := q.CurrentLevelDeadline(); !hasDeadline || !at.Equal(delivered.Add(10*time.Minute)) {
		t.Errorf("deadline %s, %v", at, hasDeadline)
	}
}
