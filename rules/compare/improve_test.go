package compare_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// configWithImprovement is a rule of a version that is meant to halve the errors.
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

func TestAVersionMustBeAsMuchBetterAsIsAsked(t *testing.T) {
	for name, test := range map[string]struct {
		times float64 // as many errors as before
		rate  float64 // requests a look
		want  rules.Verdict
		why   string
	}{
		"unchanged":                  {1, 3000, rules.VerdictBreached, " It must be 2x better, but is not. "},
		"worse":                      {5, 300, rules.VerdictBreached, " It must be 2x better, but is not. "},
		"better, and not enough":     {0.53, 3000, rules.VerdictInconclusive, " It must be 2x better, but is not. "},
		"better, as much":            {0.4, 3000, rules.VerdictHealthy, " It must be 2x better, and is so far."},
		"much better":                {0.1, 3000, rules.VerdictHealthy, " It must be 2x better, and is so far."},
		"too little traffic to tell": {0.3, 3, rules.VerdictLowTraffic, " It must be 2x better. There are too few requests yet to tell."},
	} {
		t.Run(name, func(t *testing.T) {
			for other, arms := range map[string]func(s *simulatedService) []counts{
				" 1, same minutes: ": func(s *simulatedService) []counts { return []counts{s.drawCounts(test.times), s.drawCounts(1)} },
				" Usual: ":           func(s *simulatedService) []counts { return []counts{s.drawCounts(test.times), missingCounts} },
			} {
				s := newSimulatedService(0.01, test.rate)
				answer, _ := evaluateUntilBreach(newEvidenceWithHistory(t, configWithImprovement(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return arms(s) })
				if verdictAtBakeEnd(answer) != test.want || answer.IsProvenHealthy {
					t.Errorf("against what was%s: %v, at the end %v, proved %v: %s", other, answer.Verdict, answer.BakeEndVerdictIfInconclusive, answer.IsProvenHealthy, answer.Reason)
				}
				if !strings.Contains(answer.Reason, test.why) || !strings.Contains(answer.Reason, other) {
					t.Errorf("it says %s", answer.Reason)
				}
			}
		})
	}
}

func TestWhatIsNotBetterMayDoAsMuchAsWhatIsWorse(t *testing.T) {
	s := newSimulatedService(0.01, 3000)
	e := newEvidenceWithHistory(t, configWithImprovement(), newTestDeployment(), s)
	answer, at := evaluateUntilBreach(e, evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	if at == 0 || answer.MaxPower != rules.PowerAuto || answer.Attribution.Cause != "" {
		t.Errorf("%+v", answer)
	}
	if onset, known := e.(rules.OnsetDetector).Onset(); !known || onset.Sub(deployedAt) > 2*interval {
		t.Errorf("it began at %s, %v", onset, known)
	}
	answer, _ = evaluateUntilBreach(newEvidenceWithHistory(t, configWithImprovement(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1), missingCounts} })
	if answer.Verdict != rules.VerdictBreached || answer.MaxPower != rules.PowerAsk {
		t.Errorf("in a few looks, and without a control: %+v", answer)
	}
}

// Instances of the old version have as many errors, and that excuses nothing.
func TestWhereItIsNotBetterIsNotAsked(t *testing.T) {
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
			t.Errorf("asks %d queries, want %d", len(got), want)
		}
	}
}

func TestAnImprovementThatThePastCannotTellIsSaid(t *testing.T) {
	for name, test := range map[string]struct {
		past   func(s *simulatedService) func(time.Time) counts
		better rules.Margin
		why    string
	}{
		"no history":        {func(*simulatedService) func(time.Time) counts { return func(time.Time) counts { return missingCounts } }, rules.Margin{Factor: 2}, "There is no history."},
		"hardly any errors": {func(*simulatedService) func(time.Time) counts { return func(time.Time) counts { return counts{0, 1} } }, rules.Margin{Factor: 2}, "There is too little data, or it varies too much, to tell if the version is 2x better."},
		"a rate that swings": {func(s *simulatedService) func(time.Time) counts {
			return func(at time.Time) counts { return s.drawCounts(1 + 4*float64(at.Hour()%2)) }
		}, rules.Margin{Factor: 1.5}, "There is too little data, or it varies too much, to tell if the version is 1.5x better."},
		"more than there is to gain": {func(s *simulatedService) func(time.Time) counts { return s.historyAt }, rules.Margin{AbsoluteDifference: 0.05}, "Nothing can be +5pp better than 1%."},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulatedService(0.01, 300)
			s.historyAt = test.past(s)
			c := configWithImprovement()
			c.Settings.RequiredImprovement, c.Settings.ControlGroups = test.better, []rules.ControlGroupKind{rules.ControlBeforeDeployment}
			answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1)} })
			if at != 0 || answer.Verdict != rules.VerdictNoData || !strings.Contains(answer.Reason, "There is nothing to compare with. "+test.why) {
				t.Errorf("after %d looks: %v: %s", at, answer.Verdict, answer.Reason)
			}
		})
	}
}

func TestAControlThatNothingCouldBeBetterThanIsSaid(t *testing.T) {
	c := configWithImprovement()
	c.Settings.RequiredImprovement, c.Settings.ControlGroups = rules.Margin{AbsoluteDifference: 0.05}, []rules.ControlGroupKind{rules.ControlPreviousVersion}
	s := newSimulatedService(0.01, 300)
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	if at != 0 || answer.Verdict != rules.VerdictNoData || !strings.Contains(answer.Reason, "Nothing can be +5pp better than ") {
		t.Errorf("after %d looks: %v: %s", at, answer.Verdict, answer.Reason)
	}
}

func TestALimitAloneDoesNotTellThatAVersionIsBetter(t *testing.T) {
	c := configWithImprovement()
	limit := 0.02
	c.Limit = &limit
	s := newSimulatedService(0.01, 300)
	s.historyAt = func(time.Time) counts { return missingCounts }
	for times, want := range map[float64]rules.Verdict{0.1: rules.VerdictInconclusive, 5: rules.VerdictBreached} {
		answer, _ := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(times), missingCounts} })
		if answer.Verdict != want || answer.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive || answer.IsProvenHealthy {
			t.Errorf("%v times the errors: %v, at the end %v, proved %v: %s", times, answer.Verdict, answer.BakeEndVerdictIfInconclusive, answer.IsProvenHealthy, answer.Reason)
		}
	}
}

func TestTroubleOfAllSaysNothingOfAnImprovement(t *testing.T) {
	s := newSimulatedService(0.01, 600)
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, configWithImprovement(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(20), s.drawCounts(20.5)} })
	if at != 0 || answer.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive || !strings.Contains(answer.Reason, "Not counted as a breach: the control group got worse as well.") {
		t.Errorf("after %d looks: %v at the end, %s", at, answer.BakeEndVerdictIfInconclusive, answer.Reason)
	}
}

func TestALoadTestIsToBeImprovedOn(t *testing.T) {
	c := configWithImprovement()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlLoadTest}
	c.Settings.LoadTestSummary = &rules.LoadTestSummary{RequestCount: 1e6, ErrorCount: 1e4}
	c.ReadLoadTestCounts = compare.FixedLoadTestCounts(eprocess.Counts{Total: 1e6, Bad: 1e4})
	s := newSimulatedService(0.01, 1000)
	for times, want := range map[float64]rules.Verdict{1: rules.VerdictBreached, 0.2: rules.VerdictHealthy} {
		answer, _ := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(times)} })
		if verdictAtBakeEnd(answer) != want || !strings.Contains(answer.Reason, "Load test: 1%. It must be 2x better") {
			t.Errorf("%v times the errors: %v, %s", times, answer.Verdict, answer.Reason)
		}
	}
	c.ReadLoadTestCounts = compare.FixedLoadTestCounts(eprocess.Counts{Total: 1000})
	answer, _ := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1)} })
	if answer.Verdict != rules.VerdictNoData || !strings.Contains(answer.Reason, "There is too little data") {
		t.Errorf("without an error: %v, %s", answer.Verdict, answer.Reason)
	}
}

func TestACurveIsHeldAgainstTheImprovement(t *testing.T) {
	s := newSimulatedService(0.01, 3000)
	e := newEvidenceWithHistory(t, configWithImprovement(), newTestDeployment(), s)
	evaluateUntilBreach(e, 3, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	if got := e.(rules.Plottable).Curve().Limit; got < 0.005 || got > 0.006 {
		t.Errorf("held against %v", got)
	}
}

func TestTheTargetOfARollbackNeedNotBeBetter(t *testing.T) {
	s := newSimulatedService(0.01, 300)
	rule, err := compare.NewRule(configWithImprovement())
	if err != nil {
		t.Fatal(err)
	}
	e := answerBaselineRequests(t, rule.NewVerificationEvidence(newTestDeployment()), s)
	answer, _ := evaluateUntilBreach(e, 10, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	if answer.Verdict != rules.VerdictHealthy {
		t.Errorf("%+v", answer)
	}
}

func TestAnImprovementThatIsNoneIsRefused(t *testing.T) {
	for name, change := range map[string]func(*rules.RuleSettings){
		"once as good":            func(s *rules.RuleSettings) { s.RequiredImprovement.Factor = 1 },
		"and no worse":            func(s *rules.RuleSettings) { s.RegressionMargin = rules.Margin{Factor: 2} },
		"than nothing":            func(s *rules.RuleSettings) { s.ControlGroups = []rules.ControlGroupKind{} },
		"than nothing, but limit": func(s *rules.RuleSettings) { s.ControlGroups = []rules.ControlGroupKind{} },
	} {
		c := configWithImprovement()
		change(&c.Settings)
		if strings.HasSuffix(name, "limit") {
			c.Limit = new(0.01)
		}
		_, err := compare.NewRule(c)
		if blamed, ok := errors.AsType[*rules.ConfigKeyError](err); !ok || blamed.Key != "better_by" || blamed.Hint == "" {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A rule that asks for an improvement shares the plan's false alarms as any other.
func TestAnImprovementSharesTheFalseAlarms(t *testing.T) {
	s := newSimulatedService(0.01, 3000)
	one, other := newEvidenceWithHistory(t, configWithImprovement(), newTestDeployment(), s), newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	breached := [2]int{}
	for k := range evaluationsPerBake {
		results := slices.Concat(s.drawCounts(1).queryResults(), s.drawCounts(1).queryResults())
		at := deployedAt.Add(time.Duration(k+1) * interval)
		alone := []rules.Evaluation{one.AddQueryResultsAndEvaluate(at, results)}
		both := []rules.Evaluation{alone[0], other.AddQueryResultsAndEvaluate(at, results)}
		for i, answers := range [][]rules.Evaluation{alone, both} {
			if rules.CombineTestsAndMarkBreaches(answers, 0); answers[0].Verdict == rules.VerdictBreached && breached[i] == 0 {
				breached[i] = k + 1
			}
		}
	}
	if breached[0] == 0 || breached[1] < breached[0] {
		t.Errorf("alone at look %d, beside another test at %d", breached[0], breached[1])
	}
}
