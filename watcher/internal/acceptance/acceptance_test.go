package acceptance

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

var noon = time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)

func newBallot() Ballot {
	return Ballot{DecidingRule: "latency", RulingInput: authority.RulingInput{
		Deployment: rules.Deployment{Version: "1.1", Commit: "abc", OccurredAt: noon}, BarredVoters: []string{"eve"},
		Plan: rules.Plan{
			Rules: []rules.RuleSpec{{Name: "latency", Kind: "latency"}, {Name: "scan"}, {Name: "work"}}, Bots: rules.BotNames{"ci"}, RulesAcceptedByLabel: []string{"latency"},
			Authorities:   []rules.AuthorityClause{{Power: rules.PowerAuto}, {Power: rules.PowerAsk, RequiredVotesByGroup: map[string]int{"oncall": 1}}},
			PeopleByGroup: map[string][]string{"oncall": {"ana", "ben", "eve"}, "risk": {"rui"}},
		},
		Evaluations: []rules.Evaluation{
			{RuleName: "latency", Verdict: rules.VerdictBreached, Acceptable: ceiling.List{{Value: 0.45, Measured: 0.3, Unit: quantity.UnitSeconds}}},
			{RuleName: "scan", Verdict: rules.VerdictBreached},
		},
	}}
}

func accept(person string, terms ceiling.Terms) authority.Vote {
	return authority.Vote{Person: person, Choice: authority.ChoiceAccept, Terms: terms, At: noon}
}

func TestRefusalsSayWhy(t *testing.T) {
	for want, vote := range map[string]authority.Vote{
		"deployed or wrote":           accept("eve", ceiling.Terms{}),
		"not one of the people":       accept("rui", ceiling.Terms{}),
		"is a bot":                    accept("ci", ceiling.Terms{}),
		"only latency, scan and work": accept("ana", ceiling.Terms{Rule: "lateny"}),
		"about 1.1, not":              accept("ana", ceiling.Terms{Version: "1.2"}),
		"can't be accepted":           accept("ana", ceiling.Terms{Rule: "scan"}),
		"no such finding":             accept("ana", ceiling.Terms{Rule: "work"}),
		"isn't about the route":       accept("ana", ceiling.Terms{Route: "/pay"}),
		"absolute value":              accept("ana", ceiling.Terms{UpTo: "2x"}),
		"wrong unit":                  accept("ana", ceiling.Terms{UpTo: "500"}),
		"beyond 100ms already":        accept("ana", ceiling.Terms{UpTo: "100ms"}),
		"no such acceptance":          {Person: "ana", Choice: authority.ChoiceUnaccept},
	} {
		if _, err := (Book{}).Count(vote, newBallot()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestPolicysPeopleMustAgreeOnTheSameCeiling(t *testing.T) {
	on, book := newBallot(), Book{}
	on.Plan.PowerLimitPolicies = []rules.PowerLimitPolicy{{MaxPower: rules.PowerAsk, MinVotesPerQuestionByGroup: map[string]int{"risk": 1}}}
	for _, step := range []struct{ person, upTo, want string }{{"ana", "", ""}, {"rui", "9s", ""}, {"ben", "", "up to 9s"}, {"ana", "1s", "up to 9s"}, {"rui", "1s", "up to 1s"}} {
		a, err := book.Count(accept(step.person, ceiling.Terms{UpTo: step.upTo}), on)
		book = book.With(a)
		if got := book.Ceilings(on.Deployment)["latency"]; err != nil || got.String() != step.want {
			t.Fatalf("%+v: got %s, %v", step, got, err)
		}
	}
	for _, other := range []rules.Deployment{{Version: "1.2"}, {Version: "1.1", Commit: "def"}} {
		if got := book.Ceilings(other)["latency"]; !got[0].IsInherited {
			t.Errorf("it counts in full for %+v", other)
		}
	}
}

func TestLabelYieldsToPoliciesAndPeople(t *testing.T) {
	on := newBallot()
	on.Deployment.Labels = map[string]string{Label: "latency 1s"}
	a, err := Book{}.ReadLabel(on.Deployment, on.Plan, noon)
	if err != nil || a.State != Agreed {
		t.Fatal(a, err)
	}
	book := Book{}.With(a)
	back, _ := book.Count(authority.Vote{Person: "ana", Choice: authority.ChoiceUnaccept}, on)
	if _, err := book.With(back).ReadLabel(on.Deployment, on.Plan, noon); err == nil {
		t.Error("a retry undoes what people took back")
	}
	on.Plan.PowerLimitPolicies = []rules.PowerLimitPolicy{{ForbidsAcceptLabel: true}}
	if _, err := book.ReadLabel(on.Deployment, on.Plan, noon); err == nil {
		t.Error("the policy is ignored")
	}
}
