package adoption_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/adoption"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

func newComparisonSettings(controls ...rules.ControlGroupKind) rules.RuleSettings {
	setting := promtest.NewRuleSettings("one click")
	setting.SeriesSelection.VersionLabel, setting.BakeDuration = "v", rules.Duration(30*time.Minute)
	setting.ControlGroups = controls
	return setting
}

// addOldVersionSamples stores version 1 for a day before the deployment, with a sample for each minute,
// and then for some evaluations. It has 100 sessions every 15s.
func addOldVersionSamples(t *testing.T, server *promtest.InProcessServer, uses float64, count int) {
	t.Helper()
	const minutes = 24 * 60
	quarters := 0.0
	add := func(second float64) { // in order of time, as the storage requires
		server.AddSamples(t, `used_total{v="1",feature="one_click"}`, promtest.Sample{SecondsAfterDeployment: second, Value: uses * quarters})
		server.AddSamples(t, `sessions_total{v="1"}`, promtest.Sample{SecondsAfterDeployment: second, Value: 100 * quarters})
	}
	for i := -minutes; i <= 0; i++ {
		quarters += 4
		add(60*float64(i) - 4)
	}
	for i := 1; i <= count; i++ {
		quarters++
		add(15*float64(i) - 4)
	}
}

// lastEvaluationAndFirstBreachNumber evaluates version 2 after 1. It returns the last evaluation and the number of the
// first breach.
func lastEvaluationAndFirstBreachNumber(t *testing.T, server *promtest.InProcessServer, rule rules.Rule, count int) (evaluation rules.Evaluation, breached int) {
	t.Helper()
	d := rules.Deployment{Service: "checkout", Environment: "production", Version: "2", PreviousVersion: "1", Strategy: rules.StrategyCanary, OccurredAt: promtest.DeploymentTime}
	evidence := rule.NewEvidence(d)
	if past, is := evidence.(rules.EvidenceNeedingBaseline); is {
		learnBaseline(t, server, past)
	}
	for i := range count {
		at := promtest.DeploymentTime.Add(time.Duration(i+1) * promtest.EvaluationInterval)
		evaluations := []rules.Evaluation{evidence.AddQueryResultsAndEvaluate(at, server.RunQueries(t, at, rule.Queries(d)))}
		rules.CombineTestsAndMarkBreaches(evaluations, 0)
		if evaluation = evaluations[0]; evaluation.Verdict == rules.VerdictBreached && breached == 0 {
			breached = i + 1
		}
	}
	return evaluation, breached
}

// learnBaseline answers the baseline requests with data of the last day; there is nothing older.
func learnBaseline(t *testing.T, server *promtest.InProcessServer, past rules.EvidenceNeedingBaseline) {
	t.Helper()
	for range 10 {
		want, more := past.NextBaselineRequest()
		if !more {
			return
		}
		results := make([][]rules.QueryResult, len(want.Queries))
		held := want.To.After(promtest.DeploymentTime.Add(-24 * time.Hour))
		for at := want.From; !at.After(want.To); at = at.Add(want.Step) {
			got := make([]rules.QueryResult, len(want.Queries))
			if held && at.Unix()%300 == 0 { // some instants with a sample
				got = server.RunQueries(t, at, want.Queries)
			}
			for i := range results {
				results[i] = append(results[i], got[i])
			}
		}
		past.LearnBaseline(results, nil)
	}
	t.Fatal("there are too many requests")
}

func newOptionsWithoutGoal() *adoption.Options {
	o := newOptions("5%")
	o.MinUsesPerSession = quantity.Quantity{}
	return o
}

func TestComparisonWithThePreviousVersion(t *testing.T) {
	for name, test := range map[string]struct {
		uses, previous float64 // for 100 sessions in each evaluation
		want           bool
		why            string
	}{
		"less than the previous version":  {3, 30, true, "3% of sessions use it (60 of 2,000). 1, same minutes: 30% (600 of 2,000)."},
		"as much as the previous version": {30, 30, false, "30% of sessions use it (600 of 2,000). 1, same minutes: 30% (600 of 2,000)."},
		"more than the previous version":  {90, 30, false, ""},
		"little in both versions":         {3, 3, false, ""},
		"a new feature":                   {10, 0, false, "10% of sessions use it (200 of 2,000). 1, same minutes: 0% (0 of 2,000)."},
	} {
		t.Run(name, func(t *testing.T) {
			server := promtest.NewInProcessServer(t)
			addGrowingCounter(t, server, `used_total{v="2",feature="one_click"}`, 40, test.uses)
			addGrowingCounter(t, server, `sessions_total{v="2"}`, 40, 100)
			addGrowingCounter(t, server, `used_total{v="1",feature="one_click"}`, 40, test.previous)
			addGrowingCounter(t, server, `sessions_total{v="1"}`, 40, 100)
			got, at := lastEvaluationAndFirstBreachNumber(t, server, promtest.BuildRule(t, newOptionsWithoutGoal(), newComparisonSettings(rules.ControlPreviousVersion)), 40)
			if (at > 0) != test.want || !strings.Contains(got.Reason, test.why) || got.BadEvents != 0 || got.GoodEvents != 20*test.uses {
				t.Errorf("breached at evaluation %d: %v, %v used it, %s", at, got.Verdict, got.GoodEvents, got.Reason)
			}
		})
	}
}

func TestComparisonWithTheBaseline(t *testing.T) {
	for name, test := range map[string]struct {
		before, uses float64
		want         rules.Verdict
		why          string
	}{
		"less than before":  {30, 3, rules.VerdictBreached, "3% of sessions use it (60 of 2,000). Usual: 30%."},
		"as much as before": {30, 30, rules.VerdictHealthy, "30% of sessions use it (600 of 2,000). Usual: 30%. Proven to stay above "},
		"a new feature":     {0, 3, rules.VerdictNoData, "There is nothing to compare with. There were hardly any uses before."},
	} {
		t.Run(name, func(t *testing.T) {
			server := promtest.NewInProcessServer(t)
			addOldVersionSamples(t, server, test.before, 0)
			addGrowingCounter(t, server, `used_total{v="2",feature="one_click"}`, 40, test.uses)
			addGrowingCounter(t, server, `sessions_total{v="2"}`, 40, 100)
			got, _ := lastEvaluationAndFirstBreachNumber(t, server, promtest.BuildRule(t, newOptionsWithoutGoal(), newComparisonSettings(rules.ControlBeforeDeployment)), 40)
			if got.Verdict != test.want || !strings.Contains(got.Reason, test.why) {
				t.Errorf("%v, %s", got.Verdict, got.Reason)
			}
		})
	}
}

func TestANewFeatureMustReachItsGoal(t *testing.T) {
	for uses, want := range map[float64]rules.Verdict{0: rules.VerdictBreached, 4: rules.VerdictBreached, 14: rules.VerdictInconclusive, 20: rules.VerdictHealthy} {
		server := promtest.NewInProcessServer(t)
		addOldVersionSamples(t, server, 0, 40)
		addGrowingCounter(t, server, `used_total{v="2",feature="one_click"}`, 40, uses)
		addGrowingCounter(t, server, `sessions_total{v="2"}`, 40, 100)
		got, _ := lastEvaluationAndFirstBreachNumber(t, server, promtest.BuildRule(t, newOptions("15%"), newComparisonSettings()), 40)
		beside := promtest.BuildRule(t, newOptions("15%"), newComparisonSettings(rules.ControlBeforeDeployment))
		again, _ := lastEvaluationAndFirstBreachNumber(t, server, beside, 40)
		for _, evaluation := range []rules.Evaluation{got, again} {
			verdict := evaluation.Verdict
			if verdict == rules.VerdictInconclusive {
				verdict = evaluation.BakeEndVerdictIfInconclusive // as if the bake were over
			}
			if below := strings.Contains(evaluation.Reason, "Since the deployment: "); below != (uses < 15) {
				t.Errorf("%v uses: %s", uses, evaluation.Reason)
			}
			if verdict != want || !strings.Contains(evaluation.Reason, "Goal: 15%.") {
				t.Errorf("%v uses: %v, %s", uses, verdict, evaluation.Reason)
			}
		}
	}
}

func TestMoreUsesThanSessionsNeedAThreshold(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	addGrowingCounter(t, server, `used_total{v="2",feature="one_click"}`, 10, 150)
	addGrowingCounter(t, server, `sessions_total{v="2"}`, 10, 100)
	got, _ := lastEvaluationAndFirstBreachNumber(t, server, promtest.BuildRule(t, newOptions("50%"), newComparisonSettings()), 10)
	if got.Verdict != rules.VerdictNoData || !strings.Contains(got.Reason, "more uses than sessions") {
		t.Errorf("%v, %s", got.Verdict, got.Reason)
	}
}

func TestAMissingCounterOfUsesLeadsToAQuestionAtMostInAComparison(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	addGrowingCounter(t, server, `sessions_total{v="2"}`, 40, 100)
	got, at := lastEvaluationAndFirstBreachNumber(t, server, promtest.BuildRule(t, newOptions("50%"), newComparisonSettings()), 40)
	if at == 0 || got.MaxPower != rules.PowerAsk || !strings.Contains(got.Reason, "no series of uses") {
		t.Errorf("breached at evaluation %d, at most %v, %s", at, got.MaxPower, got.Reason)
	}
}

func TestAComparisonSkipsTheTargetOfARollback(t *testing.T) {
	verifier, is := promtest.BuildRule(t, newOptionsWithoutGoal(), newComparisonSettings(rules.ControlPreviousVersion)).(rules.RuleWithOwnRollbackVerification)
	if !is {
		t.Fatal("the rule is no RuleWithOwnRollbackVerification")
	}
	if got := verifier.NewVerificationEvidence(rules.Deployment{Version: "1", OccurredAt: promtest.DeploymentTime}).AddQueryResultsAndEvaluate(promtest.TimeAfterDeployment(15), nil); got.Verdict != rules.VerdictLowTraffic {
		t.Errorf("%v, %s", got.Verdict, got.Reason)
	}
}

func TestSettingsAreChecked(t *testing.T) {
	for name, test := range map[string]struct {
		options adoption.Options
		setting rules.RuleSettings
		key     string
	}{
		"a goal above 100%":              {*newOptions("1.2"), newComparisonSettings(), "min"},
		"min_sessions without threshold": {adoption.Options{UsesSelector: "u", SessionsSelector: "s", MinSessions: 3}, newComparisonSettings(rules.ControlBeforeDeployment), "min_sessions"},
		"nothing to compare with":        {*newOptionsWithoutGoal(), newComparisonSettings([]rules.ControlGroupKind{}...), "compare_to"},
		"a threshold without min":        {*newOptionsWithoutGoal(), newThresholdSettings(), "min"},
	} {
		t.Run(name, func(t *testing.T) {
			if test.key == "compare_to" {
				test.setting.ControlGroups = slices.Clone([]rules.ControlGroupKind{})
			}
			_, err := test.options.BuildRule(test.setting)
			if fieldErr, ok := errors.AsType[*rules.ConfigKeyError](err); !ok || fieldErr.Key != test.key {
				t.Errorf("got %v", err)
			}
		})
	}
}

// newRequiredImprovementSettings requires 1.5 times as many uses.
func newRequiredImprovementSettings(controls ...rules.ControlGroupKind) rules.RuleSettings {
	setting := newComparisonSettings(controls...)
	setting.RequiredImprovement = rules.Margin{Factor: 1.5}
	return setting
}
