package judge_test

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
)

var (
	noon    = time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)
	enough  = rules.RequiredMeanEValue(0) // for a plan with one test
	errDown = rules.NewQueryError(rules.QueryServerUnreachable, "connection refused")
)

// fakeRule is its own evidence. The result of its first query is its e-value, and its second query is optional.
type fakeRule struct {
	panicsIn      string
	baselinesLeft int
	calls         []string
	startups      []rules.StartupRecord
	excluded      []rules.TimeRange
}

func (f *fakeRule) note(call string) *fakeRule {
	if f.calls = append(f.calls, call); call == f.panicsIn {
		panic(panics.Deliberate)
	}
	return f
}

func (*fakeRule) Queries(rules.Deployment) []rules.Query {
	return []rules.Query{{PromQLTemplate: "own"}, {PromQLTemplate: "other", IsOptional: true}}
}

func (f *fakeRule) NewEvidence(rules.Deployment) rules.Evidence { return f.note("start") }

func (f *fakeRule) NewVerificationEvidence(rules.Deployment) rules.Evidence { return f.note("verify") }

func (f *fakeRule) LearnStartups(earlier []rules.StartupRecord) { f.startups = earlier }

func (f *fakeRule) NextBaselineRequest() (rules.BaselineRequest, bool) {
	return rules.BaselineRequest{}, f.baselinesLeft > 0
}

func (f *fakeRule) LearnBaseline(_ [][]rules.QueryResult, excluded []rules.TimeRange) {
	f.note("learn")
	f.baselinesLeft, f.excluded = f.baselinesLeft-1, excluded
}

func (f *fakeRule) AddQueryResultsAndEvaluate(_ time.Time, got []rules.QueryResult) rules.Evaluation {
	f.note("add")
	return rules.Evaluation{Reason: "Measured.", ShownQueryNumber: 1, SequentialTest: &rules.SequentialTest{EValue: got[0].Samples[0].Value}}
}

// newConfig names the rules a, b, and so on.
func newConfig(built ...rules.Rule) judge.Config {
	plan := &rules.Plan{}
	for i := range built {
		plan.Rules = append(plan.Rules, rules.RuleSpec{Name: "abc"[i : i+1]})
	}
	return judge.Config{Plan: plan, Build: func(rules.Plan) ([]rules.Rule, error) { return built, nil }}
}

func eValue(value float64) []rules.QueryResult {
	return []rules.QueryResult{{Samples: []rules.Sample{{Value: value}}}, {}}
}

func answerNothing(rules.BaselineRequest) [][]rules.QueryResult { return nil }

func breachedNames(evaluations []rules.Evaluation) (names string) {
	for _, e := range evaluations {
		if e.Verdict == rules.VerdictBreached {
			names += e.RuleName
		}
	}
	return names
}

func TestTestsProveABreachTogether(t *testing.T) {
	for name, c := range map[string]struct {
		a, b        float64 // times what one test needs
		modeOfB     rules.EnforcementMode
		FalseAlarms rules.Probability
		want        string
	}{
		"two tests need twice the evidence":     {a: 1.5},
		"their evidence adds up":                {a: 1.5, b: 0.6, want: "a"},
		"a stricter plan needs more":            {a: 1.5, b: 0.6, FalseAlarms: 0.0001},
		"a shadow rule uses up no false alarms": {a: 1.5, modeOfB: rules.ModeShadow, want: "a"},
		"a shadow rule lends no evidence":       {a: 0.9, b: 1.05, modeOfB: rules.ModeShadow, want: "b"},
	} {
		config := newConfig(&fakeRule{}, &fakeRule{})
		config.Plan.Rules[1].EnforcementMode, config.Plan.FalseAlarmRate = c.modeOfB, c.FalseAlarms
		p := judge.Start(config)
		p.Rules[0].Add(noon, eValue(c.a*enough))
		p.Rules[1].Add(noon, eValue(c.b*enough))
		if got := breachedNames(p.Combine(nil)); got != c.want {
			t.Errorf("%s: breached %q, want %q", name, got, c.want)
		}
	}
}

func TestCombiningAgainChangesNothing(t *testing.T) {
	p := judge.Start(newConfig(&fakeRule{}))
	p.Rules[0].Add(noon, eValue(2))
	first, second := p.Combine(nil)[0], p.Combine(nil)[0]
	if first.Reason != "Measured. Evidence: 2 to 1, needed: 300." || !reflect.DeepEqual(first, second) || p.Rules[0].Last.Reason != "Measured." {
		t.Errorf("%+v, then %+v", first, second)
	}
}

func TestRuleWithoutVerdictProvesNothingButKeepsItsShare(t *testing.T) {
	p := judge.Start(newConfig(&fakeRule{}, &fakeRule{}))
	p.Rules[0].Add(noon, eValue(1.5*enough))
	p.Rules[1].Add(noon, eValue(9*enough))
	if got := breachedNames(p.Combine(nil)); got != "ab" {
		t.Fatalf("breached: %q", got)
	}
	behind := p.Combine(func(i int) string { return []string{"", "Catching up."}[i] })
	p.Rules[1].Add(noon.Add(time.Minute), []rules.QueryResult{{Err: errDown}, {}})
	for _, got := range [][]rules.Evaluation{behind, p.Combine(nil)} {
		if breachedNames(got) != "" || got[1].SequentialTest.EValue != 9*enough {
			t.Errorf("%+v", got)
		}
	}
}

func TestEvidenceNeverSeesAFailedRequiredQuery(t *testing.T) {
	for _, c := range []struct {
		err   error
		want  rules.Verdict
		retry bool
	}{
		{errDown, rules.VerdictBlind, true},
		{errors.New("unknown"), rules.VerdictBlind, true},
		{rules.NewQueryError(rules.QueryInvalid, "many-to-many"), rules.VerdictBlind, false},
		{rules.NewQueryError(rules.QueryPlaceholderUnbound, "no slot"), rules.VerdictNoData, false},
	} {
		fake := &fakeRule{}
		r := judge.Start(newConfig(fake)).Rules[0]
		r.Add(noon, []rules.QueryResult{{Err: c.err}, {}})
		if r.Last.Verdict != c.want || r.MustRetry() != c.retry || slices.Contains(fake.calls, "add") {
			t.Errorf("%v: %+v, calls %v", c.err, r.Last, fake.calls)
		}
		r.Add(noon, []rules.QueryResult{eValue(1)[0], {Err: c.err}})
		if r.Err != nil || r.Last.PromQL.String() != "own" || !r.Last.EvaluatedInstant.Equal(noon) {
			t.Errorf("%v in the optional query: %+v", c.err, r.Last)
		}
	}
}

func TestFaultyRuleIsBlindAndOthersGoOn(t *testing.T) {
	for faulty, want := range map[*fakeRule]string{
		{panicsIn: "start"}:                   "internal error",
		{panicsIn: "learn", baselinesLeft: 1}: "internal error",
		{panicsIn: "add"}:                     "internal error",
		{baselinesLeft: 121}:                  "more than 120 baselines",
	} {
		p := judge.Start(newConfig(faulty, &fakeRule{baselinesLeft: 80}))
		for _, r := range p.Rules {
			r.ReadBaseline(answerNothing, nil)
			r.Add(noon, eValue(9*enough))
		}
		if got := p.Combine(nil); got[0].Verdict != rules.VerdictBlind || !strings.Contains(got[0].Reason, want) || breachedNames(got) != "b" {
			t.Errorf("%s: %+v", want, got)
		}
	}
}

func TestRulesThatWereNotBuiltAreBlind(t *testing.T) {
	for want, err := range map[string]error{"no such kind": errors.New("no such kind"), "a rule is missing": nil} {
		c := newConfig(&fakeRule{})
		c.Build = func(rules.Plan) ([]rules.Rule, error) { return nil, err }
		if got := judge.Start(c).Combine(nil)[0]; got.Verdict != rules.VerdictBlind || !strings.Contains(got.Reason, want) {
			t.Errorf("%s: %+v", want, got)
		}
	}
}

func TestRollbackIsVerifiedWithItsOwnEvidence(t *testing.T) {
	fake := &fakeRule{}
	c := newConfig(fake)
	c.VerifiesRollback = true
	if judge.Start(c); !slices.Equal(fake.calls, []string{"verify"}) {
		t.Errorf("calls: %v", fake.calls)
	}
}
