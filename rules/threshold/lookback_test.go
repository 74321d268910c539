package threshold_test

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// newEvidenceAfterPast starts the evidence about version 2 after past returned the results of an instant before the
// deployment.
func newEvidenceAfterPast(t rapid.TB, c threshold.Config, past func(before time.Duration) []rules.QueryResult, bad ...rules.TimeRange) rules.Evidence {
	t.Helper()
	rule, err := threshold.NewRule(c)
	if err != nil {
		t.Fatal(err)
	}
	evidence, ok := rule.NewEvidence(rules.Deployment{Version: "2", PreviousVersion: "1", OccurredAt: deployedAt}).(rules.EvidenceNeedingBaseline)
	if !ok {
		t.Fatal("it doesn't look back")
	}
	for {
		request, more := evidence.NextBaselineRequest()
		if !more {
			return evidence
		}
		if !request.IsOptional() || request.To.After(deployedAt) || request.InstantCount() > 5761 {
			t.Fatalf("request: %+v", request)
		}
		results := make([][]rules.QueryResult, len(request.Queries))
		for j := range request.InstantCount() {
			for i, r := range past(deployedAt.Sub(request.From.Add(time.Duration(j) * request.Step))) {
				results[i] = append(results[i], r)
			}
		}
		evidence.LearnBaseline(results, bad)
	}
}

func returnAlways(values ...float64) func(time.Duration) []rules.QueryResult {
	return func(time.Duration) []rules.QueryResult { return newQueryResults(values...) }
}

func TestTheReasonSaysWhetherTheLimitWasKeptBefore(t *testing.T) {
	down := func(time.Duration) []rules.QueryResult {
		return []rules.QueryResult{{Err: rules.NewQueryError(rules.QueryTimedOut, "slow")}, {}}
	}
	between := func(from, to time.Duration) func(time.Duration) []rules.QueryResult {
		return func(before time.Duration) []rules.QueryResult {
			if before >= from && before < to {
				return newQueryResults(30, 100)
			}
			return newQueryResults(0, 100)
		}
	}
	for name, test := range map[string]struct {
		past   func(time.Duration) []rules.QueryResult
		bad    []rules.TimeRange
		change func(*threshold.Config)
		cause  rules.BreachCause
		want   string
	}{
		"kept":                       {returnAlways(1, 100), nil, nil, rules.CauseThisDeployment, "Limit: 10%."},
		"broken as badly":            {returnAlways(30, 100), nil, nil, rules.CauseAffectsAllVersions, "Limit: 10%. 1 broke it as well, before the deployment: 30%."},
		"broken less badly":          {returnAlways(12, 100), nil, nil, "", "1 broke it as well, before the deployment: 12%."},
		"broken until 2 minutes ago": {between(2*time.Minute, time.Hour), nil, nil, rules.CauseAffectsAllVersions, "30%"},
		"broken long ago":            {between(12*time.Minute, time.Hour), nil, nil, rules.CauseThisDeployment, "Limit: 10%."},
		"a burst shorter than for": {
			between(5*time.Minute, 6*time.Minute), nil, func(c *threshold.Config) {
				c.RuleSettings.MinBreachDuration, c.RuleSettings.Window = rules.Duration(2*time.Minute), rules.Duration(evaluationInterval)
			}, rules.CauseThisDeployment, "Limit: 10%.",
		},
		"no traffic":                   {returnAlways(0, 0), nil, nil, "", "It is unknown whether the limit was kept before the deployment."},
		"no metrics":                   {func(time.Duration) []rules.QueryResult { return []rules.QueryResult{{}, {}} }, nil, nil, "", "It is unknown whether"},
		"Prometheus can't tell":        {down, nil, nil, rules.CauseUnknown, "It is unknown whether the limit was kept before the deployment."},
		"another bad version was live": {returnAlways(30, 100), []rules.TimeRange{{From: deployedAt.Add(-time.Hour), To: deployedAt}}, nil, "", "It is unknown whether"},
		"versions that can't be told apart": {
			between(0, 4*time.Minute), nil, func(c *threshold.Config) {
				c.BuildQueries = func(rules.Deployment) []rules.Query {
					return []rules.Query{{PromQLTemplate: "bad"}, {PromQLTemplate: "all"}}
				}
			}, rules.CauseThisDeployment, "Limit: 10%.", // it was announced late
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newConfig(threshold.MeasureBadRatio)
			if test.change != nil {
				test.change(&c)
			}
			evidence := newEvidenceAfterPast(t, c, test.past, test.bad...)
			var got rules.Evaluation
			for i := range 10 {
				got = evidence.AddQueryResultsAndEvaluate(timeOfNthObservation(i+1), newQueryResults(40, 100))
			}
			if got.Verdict != rules.VerdictBreached || got.MaxPower != rules.PowerAuto || got.Attribution.Cause != test.cause || !strings.Contains(got.Reason, test.want) {
				t.Errorf("%v, %q, %s", got.Verdict, got.Attribution.Cause, got.Reason)
			}
		})
	}
}

func TestRulesThatCannotLookBack(t *testing.T) {
	previous := func(d rules.Deployment) []rules.Query {
		return []rules.Query{{PromQLTemplate: `new{v="$version"} / old{v="$previous"}`, PlaceholderValues: d.PlaceholderValues()}}
	}
	for name, test := range map[string]struct {
		change func(*threshold.Config)
		d      rules.Deployment
	}{
		"no previous version":                {func(*threshold.Config) {}, rules.Deployment{Version: "2"}},
		"a query that compares the versions": {func(c *threshold.Config) { c.BuildQueries = previous }, rules.Deployment{Version: "2", PreviousVersion: "1"}},
		"a rule about the new version alone": {func(c *threshold.Config) { c.IgnoresEarlierVersions = true }, rules.Deployment{Version: "2", PreviousVersion: "1"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newConfig(threshold.MeasureBadRatio)
			test.change(&c)
			rule, err := threshold.NewRule(c)
			if err != nil {
				t.Fatal(err)
			}
			if _, is := rule.NewEvidence(test.d).(rules.EvidenceNeedingBaseline); is {
				t.Error("it looks back")
			}
		})
	}
}

// A rollback to a version that was as bad helps no one, and trouble that is new must not be excused.
func TestABreachIsOnlyWeakenedByEarlierTrouble(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := newConfig(rapid.SampledFrom([]threshold.MeasureKind{threshold.MeasureCurrentValue, threshold.MeasureBadRatio}).Draw(t, "measure"))
		if c.MeasureKind == threshold.MeasureCurrentValue {
			c.Limits = threshold.Limits{Max: new(10.0), Unit: quantity.UnitNone}
		}
		before, after := rapid.IntRange(0, 100).Draw(t, "before"), rapid.IntRange(11, 100).Draw(t, "after")
		c.RuleSettings.MinBreachDuration = rules.Duration(time.Duration(rapid.IntRange(0, 20).Draw(t, "for")) * evaluationInterval)
		c.RuleSettings.Window = rules.Duration(time.Duration(rapid.IntRange(1, 40).Draw(t, "window")) * evaluationInterval)
		c.RuleSettings.WarmUpDuration = rules.Duration(time.Duration(rapid.IntRange(0, 20).Draw(t, "warm up")) * evaluationInterval)
		evidence := newEvidenceAfterPast(t, c, returnAlways(float64(before), 100))
		var got rules.Evaluation
		for i := range 45 {
			got = evidence.AddQueryResultsAndEvaluate(timeOfNthObservation(i+1), newQueryResults(float64(after), 100))
		}
		power := got.Attribution.Cause.MaxPower()
		switch {
		case got.Verdict != rules.VerdictBreached:
			t.Fatalf("%v: %s", got.Verdict, got.Reason)
		case before >= after && power > rules.PowerAsk:
			t.Fatalf("%v although the previous version was as bad: %s", power, got.Reason)
		case before <= 10 && power < rules.PowerAuto:
			t.Fatalf("%v although the limit was kept before: %s", power, got.Reason)
		}
	})
}
