package compare_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// configWithImprovement requires the version to halve the errors.
func configWithImprovement() compare.Config {
	c := newTestConfig()
	c.Settings.RequiredImprovement = rules.Margin{Factor: 2}
	return c
}

// verdictAtBakeEnd is the verdict if the bake were over.
func verdictAtBakeEnd(a rules.Evaluation) rules.Verdict {
	if a.Verdict == rules.VerdictInconclusive {
		return a.BakeEndVerdictIfInconclusive
	}
	return a.Verdict
}

func TestVersionMustReachRequiredImprovement(t *testing.T) {
	for name, test := range testsize.Cases(map[string]struct {
		factor     float64 // multiplies the usual errors
		rate       float64 // requests per evaluation
		want       rules.Verdict
		wantReason string
	}{
		"unchanged":              {1, 3000, rules.VerdictBreached, " It must be 2x better, but is not. "},
		"worse":                  {5, 300, rules.VerdictBreached, " It must be 2x better, but is not. "},
		"better, but not enough": {0.53, 3000, rules.VerdictInconclusive, " It must be 2x better, but is not. "},
		"better by enough":       {0.4, 3000, rules.VerdictHealthy, " It must be 2x better, and is so far."},
		"much better":            {0.1, 3000, rules.VerdictHealthy, " It must be 2x better, and is so far."},
		"too little traffic":     {0.3, 3, rules.VerdictLowTraffic, " It must be 2x better. There are too few requests yet to tell."},
	}) {
		t.Run(name, func(t *testing.T) {
			for comparison, arms := range map[string]func(s *simulatedService) []counts{
				" 1, same minutes: ": func(s *simulatedService) []counts { return []counts{s.drawCounts(test.factor), s.drawCounts(1)} },
				" Usual: ":           func(s *simulatedService) []counts { return []counts{s.drawCounts(test.factor), missingCounts} },
			} {
				s := newSimulatedService(0.01, test.rate)
				result, _ := evaluateUntilBreach(newEvidenceWithHistory(t, configWithImprovement(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return arms(s) })
				if verdictAtBakeEnd(result) != test.want || result.IsProvenHealthy {
					t.Errorf("compared with%s: %v, at the end %v, proven healthy %v: %s", comparison, result.Verdict, result.BakeEndVerdictIfInconclusive, result.IsProvenHealthy, result.Reason)
				}
				if !strings.Contains(result.Reason, test.wantReason) || !strings.Contains(result.Reason, comparison) {
					t.Errorf("reason: %s", result.Reason)
				}
			}
		})
	}
}

func TestMissedImprovementHasSamePowerAsRegression(t *testing.T) {
	s := newSimulatedService(0.01, 3000)
	e := newEvidenceWithHistory(t, configWithImprovement(), newTestDeployment(), s)
	result, breachedAfter := evaluateUntilBreach(e, evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	if breachedAfter == 0 || result.MaxPower != rules.PowerAuto || result.Attribution.Cause != "" {
		t.Errorf("%+v", result)
	}
	if onset, known := e.(rules.OnsetDetector).Onset(); !known || onset.Sub(deployedAt) > 2*interval {
		t.Errorf("onset at %s, %v", onset, known)
	}
	result, _ = evaluateUntilBreach(newEvidenceWithHistory(t, configWithImprovement(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1), missingCounts} })
	if result.Verdict != rules.VerdictBreached || result.MaxPower != rules.PowerAsk {
		t.Errorf("without a control: %+v", result)
	}
}

// No instance stands out by being unchanged.
func TestInstancesAreNotQueriedForRequiredImprovement(t *testing.T) {
	c := configWithImprovement()
	c.NewInstanceLocator = func(float64) rules.AffectedInstanceLocatorFuncs {
		return rules.AffectedInstanceLocatorFuncs{BuildQueries: func(rules.Deployment, rules.Duration) []rules.Query { return []rules.Query{{PromQLTemplate: "x"}} }, ReadResults: func([]rules.QueryResult) (rules.InstanceEventCountsByVersion, error) {
			return rules.InstanceEventCountsByVersion{}, nil
		}}
	}
	for want := range 2 {
		if want == 1 {
			c.Settings.RequiredImprovement = rules.Margin{}
		}
		e := newEvidenceWithHistory(t, c, newTestDeployment(), newSimulatedService(0.01, 300)).(rules.AffectedInstanceLocator)
		if got := e.InstanceEventCountQueries(newTestDeployment(), rules.Duration(time.Minute)); len(got) != want {
			t.Errorf("got %d queries, want %d", len(got), want)
		}
	}
}

func TestUntestableImprovementIsReported(t *testing.T) {
	for name, test := range map[string]struct {
		history    func(s *simulatedService) func(time.Time) counts
		better     rules.Margin
		wantReason string
	}{
		"no history":        {func(*simulatedService) func(time.Time) counts { return func(time.Time) counts { return missingCounts } }, rules.Margin{Factor: 2}, "There is too little history."},
		"hardly any errors": {func(*simulatedService) func(time.Time) counts { return func(time.Time) counts { return counts{0, 1} } }, rules.Margin{Factor: 2}, "There is too little data, or it varies too much, to tell if the version is 2x better."},
		"a varying share": {func(s *simulatedService) func(time.Time) counts {
			return func(at time.Time) counts { return s.drawCounts(1 + 4*float64(at.Hour()%2)) }
		}, rules.Margin{Factor: 1.5}, "There is too little data, or it varies too much, to tell if the version is 1.5x better."},
		"impossible improvement": {func(s *simulatedService) func(time.Time) counts { return s.historyAt }, rules.Margin{AbsoluteDifference: 0.05}, "Nothing can be +5pp better than 1%."},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulatedService(0.01, 300)
			s.historyAt = test.history(s)
			c := configWithImprovement()
			c.Settings.RequiredImprovement, c.Settings.ControlGroups = test.better, []rules.ControlGroupKind{rules.ControlBeforeDeployment}
			result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1)} })
			if breachedAfter != 0 || result.Verdict != rules.VerdictNoData || !strings.Contains(result.Reason, "There is nothing to compare with. "+test.wantReason) {
				t.Errorf("after %d evaluations: %v: %s", breachedAfter, result.Verdict, result.Reason)
			}
		})
	}
}

func TestControlThatIsImpossibleToImproveOnIsReported(t *testing.T) {
	c := configWithImprovement()
	c.Settings.RequiredImprovement, c.Settings.ControlGroups = rules.Margin{AbsoluteDifference: 0.05}, []rules.ControlGroupKind{rules.ControlPreviousVersion}
	s := newSimulatedService(0.01, 300)
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	if breachedAfter != 0 || result.Verdict != rules.VerdictNoData || !strings.Contains(result.Reason, "Nothing can be +5pp better than ") {
		t.Errorf("after %d evaluations: %v: %s", breachedAfter, result.Verdict, result.Reason)
	}
}

func TestLimitAloneCannotShowImprovement(t *testing.T) {
	c := configWithImprovement()
	limit := 0.02
	c.Limit = &limit
	s := newSimulatedService(0.01, 300)
	s.historyAt = func(time.Time) counts { return missingCounts }
	for factor, want := range map[float64]rules.Verdict{0.1: rules.VerdictInconclusive, 5: rules.VerdictBreached} {
		result, _ := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(factor), missingCounts} })
		if result.Verdict != want || result.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive || result.IsProvenHealthy {
			t.Errorf("%v times the errors: %v, at the end %v, proven healthy %v: %s", factor, result.Verdict, result.BakeEndVerdictIfInconclusive, result.IsProvenHealthy, result.Reason)
		}
	}
}

func TestSharedOutageMakesImprovementInconclusive(t *testing.T) {
	s := newSimulatedService(0.01, 600)
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, configWithImprovement(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(20), s.drawCounts(20.5)} })
	if breachedAfter != 0 || result.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive || !strings.Contains(result.Reason, "Not counted as a breach: the control group got worse as well.") {
		t.Errorf("after %d evaluations: %v at the end, %s", breachedAfter, result.BakeEndVerdictIfInconclusive, result.Reason)
	}
}

func TestRequiredImprovementAppliesToLoadTest(t *testing.T) {
	c := configWithImprovement()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlLoadTest}
	c.Settings.LoadTestSummary = &rules.LoadTestSummary{RequestCount: 1e6, ErrorCount: 1e4}
	c.ReadLoadTestCounts = compare.FixedLoadTestCounts(eprocess.Counts{Total: 1e6, Bad: 1e4})
	s := newSimulatedService(0.01, 1000)
	for factor, want := range map[float64]rules.Verdict{1: rules.VerdictBreached, 0.2: rules.VerdictHealthy} {
		result, _ := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(factor)} })
		if verdictAtBakeEnd(result) != want || !strings.Contains(result.Reason, "Load test: 1%. It must be 2x better") {
			t.Errorf("%v times the errors: %v, %s", factor, result.Verdict, result.Reason)
		}
	}
	c.ReadLoadTestCounts = compare.FixedLoadTestCounts(eprocess.Counts{Total: 1000})
	result, _ := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1)} })
	if result.Verdict != rules.VerdictNoData || !strings.Contains(result.Reason, "There is too little data") {
		t.Errorf("without an error: %v, %s", result.Verdict, result.Reason)
	}
}

func TestRollbackTargetNeedsNoImprovement(t *testing.T) {
	s := newSimulatedService(0.01, 300)
	rule, err := compare.NewRule(configWithImprovement())
	if err != nil {
		t.Fatal(err)
	}
	e := answerBaselineRequests(t, rule.NewVerificationEvidence(newTestDeployment()), s)
	result, _ := evaluateUntilBreach(e, 10, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	if result.Verdict != rules.VerdictHealthy {
		t.Errorf("%+v", result)
	}
}

func TestInvalidImprovementIsRejected(t *testing.T) {
	for name, change := range map[string]func(*rules.RuleSettings){
		"factor of 1":       func(s *rules.RuleSettings) { s.RequiredImprovement.Factor = 1 },
		"with worse_by":     func(s *rules.RuleSettings) { s.RegressionMargin = rules.Margin{Factor: 2} },
		"no control groups": func(s *rules.RuleSettings) { s.ControlGroups = []rules.ControlGroupKind{} },
		"only a limit":      func(s *rules.RuleSettings) { s.ControlGroups = []rules.ControlGroupKind{} },
	} {
		c := configWithImprovement()
		change(&c.Settings)
		if strings.HasSuffix(name, "limit") {
			c.Limit = new(0.01)
		}
		_, err := compare.NewRule(c)
		if keyErr, ok := errors.AsType[*rules.ConfigKeyError](err); !ok || keyErr.Key != "better_by" || keyErr.Hint == "" {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A rule that requires an improvement shares the plan's false alarm rate like any other.
func TestImprovementSharesFalseAlarmRate(t *testing.T) {
	s := newSimulatedService(0.01, 3000)
	one, other := newEvidenceWithHistory(t, configWithImprovement(), newTestDeployment(), s), newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	breachedAfter := [2]int{}
	for k := range evaluationsPerBake {
		results := slices.Concat(s.drawCounts(1).queryResults(), s.drawCounts(1).queryResults())
		at := deployedAt.Add(time.Duration(k+1) * interval)
		alone := []rules.Evaluation{one.AddQueryResultsAndEvaluate(at, results)}
		both := []rules.Evaluation{alone[0], other.AddQueryResultsAndEvaluate(at, results)}
		for i, evaluations := range [][]rules.Evaluation{alone, both} {
			if rules.CombineTestsAndMarkBreaches(evaluations, 0); evaluations[0].Verdict == rules.VerdictBreached && breachedAfter[i] == 0 {
				breachedAfter[i] = k + 1
			}
		}
	}
	if breachedAfter[0] == 0 || breachedAfter[1] < breachedAfter[0] {
		t.Errorf("breach at evaluation %d alone, and at %d with another test", breachedAfter[0], breachedAfter[1])
	}
}
