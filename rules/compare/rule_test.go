package compare_test

import (
	"encoding/json"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

const evaluationsPerBake = 120

func TestVersionWorseThanHistoryAndControlIsBreach(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30), s.drawCounts(1)} })
	if breachedAfter == 0 || breachedAfter > 5 || result.MaxPower != rules.PowerAuto {
		t.Fatalf("after %d evaluations: %+v", breachedAfter, result)
	}
	for _, want := range []string{"Errors: ", " 1, same minutes: ", " Usual: ", " Evidence: "} {
		if !strings.Contains(result.Reason, want) {
			t.Errorf("the reason lacks %q: %s", want, result.Reason)
		}
	}
	if len(result.Comparisons) != 2 || result.Comparisons[0].ControlKind != rules.ControlPreviousVersion || result.Comparisons[1].ControlKind != rules.ControlBeforeDeployment {
		t.Errorf("compared with %+v", result.Comparisons)
	}
}

func TestHealthyVersionPassesWithoutBreach(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	if breachedAfter != 0 || result.Verdict != rules.VerdictHealthy && result.BakeEndVerdictIfInconclusive != rules.VerdictHealthy {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
}

func TestProofOfHealthNamesRuledOutShare(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	for k := range evaluationsPerBake {
		result, _ := evaluateUntilBreach(e, k+1, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
		mentionsProof := strings.Contains(result.Reason, " Proven to stay below 0.")
		if mentionsProof != result.IsProvenHealthy || strings.Contains(result.Reason, "Evidence: ") == result.IsProvenHealthy {
			t.Fatalf("proven healthy: %v: %s", result.IsProvenHealthy, result.Reason)
		}
		if result.IsProvenHealthy {
			return
		}
	}
	t.Error("a healthy version was never proven healthy")
}

func TestLimitAppliesEvenIfControlIsAffected(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	c.Limit = new(0.01)
	result, _ := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30), s.drawCounts(30)} })
	if result.Verdict != rules.VerdictBreached || !strings.Contains(result.Reason, "Limit: 1%. Only the limit counts: the control group got worse as well. ") {
		t.Errorf("%+v", result)
	}
}

func TestOutageOfAllVersionsIsNoBreach(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), evaluationsPerBake, func(k int) []counts {
		factor := 1.0
		if k > 30 {
			factor = 40
		}
		return []counts{s.drawCounts(factor), s.drawCounts(factor)}
	})
	if breachedAfter != 0 || !result.Comparisons[0].IsControlAffected || !strings.Contains(result.Reason, "got worse as well") {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
}

func TestControlWithoutDataIsReportedAndIgnored(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30), missingCounts} })
	if breachedAfter == 0 || result.Comparisons[0].MissingReason == "" || !strings.Contains(result.Reason, "1 has no data for the same minutes.") {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
	if result.MaxPower != rules.PowerAsk {
		t.Errorf("after %d evaluations without a control, the power is %s", breachedAfter, result.MaxPower)
	}
}

func TestLastingTroubleAllowsRollbackWithoutControl(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	result, _ := evaluateUntilBreach(e, 1, func(int) []counts { return []counts{s.drawCounts(1), missingCounts} })
	for k := 1; k < 20; k++ {
		got := slices.Concat(s.drawCounts(30).queryResults(), missingCounts.queryResults())
		result = e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(k+1)*interval), got)
	}
	if result.MaxPower != rules.PowerAuto {
		t.Errorf("%+v", result)
	}
}

func TestRuleHasNoDataWithNothingToCompareWith(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	s.historyAt = func(time.Time) counts { return missingCounts }
	d := newTestDeployment()
	d.PreviousVersion = ""
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), d, s), 20, func(int) []counts { return []counts{s.drawCounts(100)} })
	if breachedAfter != 0 || result.Verdict != rules.VerdictNoData || result.SequentialTest != nil ||
		!strings.Contains(result.Reason, "There is no older version to compare with. There is too little history.") {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
}

func TestWithoutHistoryControlIsAffectedOnlyAboveLimit(t *testing.T) {
	const unknownCaveat = "it is unknown if the control group got worse as well"
	for name, test := range map[string]struct {
		limit      *float64
		isAffected bool
	}{
		"no limit":                {nil, false},
		"control above the limit": {new(0.01), true},
		"control below the limit": {new(0.2), false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulatedService(0.05, 300)
			s.historyAt = func(time.Time) counts { return missingCounts }
			c := newTestConfig()
			c.Limit = test.limit
			result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(10), s.drawCounts(1)} })
			if breachedAfter == 0 || result.Comparisons[0].IsControlAffected != test.isAffected || strings.Contains(result.Reason, unknownCaveat) != (test.limit == nil) {
				t.Errorf("after %d evaluations: %+v", breachedAfter, result)
			}
		})
	}
}

func TestControlDecidesWithoutHistory(t *testing.T) {
	s := newSimulatedService(0.01, 300)
	s.historyAt = func(time.Time) counts { return missingCounts }
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	if result, breachedAfter := evaluateUntilBreach(e, evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(20), s.drawCounts(1)} }); breachedAfter == 0 || breachedAfter > 8 {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
	e = newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	if result, breachedAfter := evaluateUntilBreach(e, evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} }); breachedAfter != 0 {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
}

func TestLimitAppliesWithoutControlGroups(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	limit := 0.01
	c.Limit, c.Settings.ControlGroups = &limit, []rules.ControlGroupKind{}
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30)} })
	if breachedAfter == 0 || breachedAfter > 8 || *result.Limit != limit || !strings.Contains(result.Reason, "Limit: 1%.") || result.MaxPower != rules.PowerAuto {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
	result, breachedAfter = evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(3)} })
	if breachedAfter != 0 || result.BakeEndVerdictIfInconclusive != rules.VerdictHealthy {
		t.Errorf("below the limit, after %d evaluations: %+v", breachedAfter, result)
	}
}

func TestVersionIsComparedWithLoadTest(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlLoadTest}
	c.Settings.LoadTestSummary = &rules.LoadTestSummary{RequestCount: 1e6, ErrorCount: 2000}
	c.ReadLoadTestCounts = compare.FixedLoadTestCounts(eprocess.Counts{Total: 1e6, Bad: 2000})
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30)} })
	if breachedAfter == 0 || !strings.Contains(result.Reason, "Load test: 0.2%.") {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
	if _, breachedAfter = evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1)} }); breachedAfter != 0 {
		t.Errorf("a healthy version is breached after %d evaluations", breachedAfter)
	}
}

func TestLastWeekIsQueriedAsControl(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlLastWeek}
	rule, err := compare.NewRule(c)
	if err != nil {
		t.Fatal(err)
	}
	if queries := rule.Queries(newTestDeployment()); len(queries) != 4 || !strings.Contains(queries[2].PromQLTemplate, "offset 1w") || strings.Contains(queries[2].PromQLTemplate, "version") {
		t.Errorf("queries: %v", queries)
	}
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30), s.drawCounts(1)} })
	if breachedAfter == 0 || !strings.Contains(result.Reason, "Last week: ") {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
}

func TestArmsOfVeryUnequalSizeAreCompared(t *testing.T) {
	small, large := newSimulatedService(0.01, 10), newSimulatedService(0.01, 3000)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), large)
	if result, breachedAfter := evaluateUntilBreach(e, evaluationsPerBake, func(int) []counts { return []counts{small.drawCounts(40), large.drawCounts(1)} }); breachedAfter == 0 {
		t.Errorf("never found: %+v", result)
	}
	e = newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), large)
	if result, breachedAfter := evaluateUntilBreach(e, evaluationsPerBake, func(int) []counts { return []counts{small.drawCounts(1), large.drawCounts(1)} }); breachedAfter != 0 {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
}

func TestMissingAndInvalidCountsNeitherBreachNorPass(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	for name, c := range map[string]counts{
		"no series": missingCounts, "a negative count": {-5, 100}, "NaN": {math.NaN(), 100}, "infinitely many": {1, math.Inf(1)},
	} {
		e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
		result, breachedAfter := evaluateUntilBreach(e, evaluationsPerBake, func(int) []counts { return []counts{c, s.drawCounts(1)} })
		if breachedAfter != 0 || result.Verdict != rules.VerdictNoData || result.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive || result.IsProvenHealthy {
			t.Errorf("%s: after %d evaluations: %+v", name, breachedAfter, result)
		}
	}
}

func TestBadEventsAreCappedAtTotal(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	result, _ := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), 1, func(int) []counts { return []counts{{bad: 120, total: 100}, s.drawCounts(1)} })
	if result.BadEvents != 100 || result.TotalEvents != 100 {
		t.Errorf("%+v", result)
	}
}

func TestFirstDataAfterGapIsNotCounted(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	evaluateUntilBreach(e, 4, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	after := deployedAt.Add(90 * time.Minute)
	result := e.AddQueryResultsAndEvaluate(after, slices.Concat(counts{bad: 1e6, total: 1e7}.queryResults(), s.drawCounts(1).queryResults()))
	if result.Verdict != rules.VerdictInconclusive || !strings.Contains(result.Reason, "after a gap") {
		t.Errorf("%+v", result)
	}
}

func TestResultsWithEarlierTimeChangeNothing(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	before, _ := evaluateUntilBreach(e, 10, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	for range 50 { // the clock has stepped back
		after := e.AddQueryResultsAndEvaluate(deployedAt.Add(5*interval), slices.Concat(s.drawCounts(100).queryResults(), s.drawCounts(1).queryResults()))
		if !strings.HasPrefix(before.Reason, after.Reason+" Evidence: ") || after.Verdict != before.Verdict {
			t.Fatalf("%+v", after)
		}
	}
}

func TestBadVersionPeriodsAreExcludedFromHistory(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	from := deployedAt.Add(-15 * time.Hour) // most of the day, so it doesn't look like an outage
	bad := rules.TimeRange{From: from, To: from.Add(14 * time.Hour)}
	s.historyAt = func(at time.Time) counts {
		if bad.Contains(at) {
			return s.drawCounts(50)
		}
		return s.drawCounts(1)
	}
	usualShare := func(excluded ...rules.TimeRange) float64 {
		result, _ := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s, excluded...), 1, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
		return result.Comparisons[1].ControlLevelOrLimit
	}
	if with, without := usualShare(), usualShare(bad); without > 0.004 || with < 2*without {
		t.Errorf("the usual share is %v, without the bad version %v", with, without)
	}
}

func TestEarlierTroubleIsNotBlamedOnDeployment(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	s.historyAt = func(at time.Time) counts {
		if at.After(deployedAt.Add(-8 * time.Minute)) {
			return s.drawCounts(40)
		}
		return s.drawCounts(1)
	}
	result, _ := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), 10, func(int) []counts { return []counts{s.drawCounts(40), s.drawCounts(40)} })
	if result.Attribution.Cause != rules.CauseAffectsAllVersions || !strings.Contains(result.Reason, "It began before the deployment.") {
		t.Errorf("%+v", result)
	}
}

func TestWatchesOfOneServiceRequestSameHistory(t *testing.T) {
	rule, err := compare.NewRule(newTestConfig())
	if err != nil {
		t.Fatal(err)
	}
	one, other := newTestDeployment(), newTestDeployment()
	other.Version, other.PreviousVersion, other.OccurredAt, other.Cohort = "3", "2", one.OccurredAt.Add(time.Minute), "on"
	secondRequest := func(d rules.Deployment) rules.BaselineRequest { // the first is short
		e := rule.NewEvidence(d).(rules.EvidenceNeedingBaseline)
		e.LearnBaseline([][]rules.QueryResult{{{Samples: []rules.Sample{{Value: 1}}}}, nil, nil}, nil)
		request, _ := e.NextBaselineRequest()
		return request
	}
	request, otherRequest := secondRequest(one), secondRequest(other)
	a, _ := json.Marshal(request)
	b, _ := json.Marshal(otherRequest)
	if string(a) != string(b) {
		t.Errorf("%s\n%s", a, b)
	}
	if request.InstantCount() > 11_000 {
		t.Errorf("requests %d instants at once", request.InstantCount())
	}
}

func TestRollbackTargetIsComparedWithBaseline(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	rule, err := compare.NewRule(newTestConfig())
	if err != nil {
		t.Fatal(err)
	}
	verify := func(factor float64) rules.Evaluation {
		e := answerBaselineRequests(t, rule.NewVerificationEvidence(newTestDeployment()), s)
		result, _ := evaluateUntilBreach(e, 10, func(int) []counts { return []counts{s.drawCounts(factor), s.drawCounts(1)} })
		return result
	}
	if result := verify(1); result.Verdict != rules.VerdictHealthy || result.SequentialTest != nil {
		t.Errorf("recovered: %+v", result)
	}
	if result := verify(30); result.Verdict != rules.VerdictBreached {
		t.Errorf("not recovered: %+v", result)
	}
	s.historyAt = func(at time.Time) counts {
		if deployedAt.Sub(at) < 2*time.Hour {
			return s.drawCounts(30)
		}
		return s.drawCounts(1)
	}
	if result := verify(30); result.Verdict != rules.VerdictBreached {
		t.Errorf("the target was as bad in its last hours: %+v", result)
	}
	if result := verify(1); result.Verdict != rules.VerdictHealthy {
		t.Errorf("it no longer is: %+v", result)
	}
}

func TestInvalidSettingsAreRejected(t *testing.T) {
	for key, change := range map[string]func(*compare.Config){
		"for":        func(c *compare.Config) { c.Settings.MinBreachDuration = rules.Duration(time.Minute) },
		"judge":      func(c *compare.Config) { c.Settings.EvaluationMethod = "mann-whitney" },
		"compare_to": func(c *compare.Config) { c.Settings.ControlGroups = []rules.ControlGroupKind{} },
	} {
		c := newTestConfig()
		change(&c)
		_, err := compare.NewRule(c)
		if err == nil || !strings.HasPrefix(err.Error(), key+":") {
			t.Errorf("%s: %v", key, err)
		}
	}
}

// BenchmarkEvaluation measures one evaluation of a rule with a control, a history
// and a limit.
func BenchmarkEvaluation(b *testing.B) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	limit := 0.01
	c.Limit = &limit
	rule, err := compare.NewRule(c)
	if err != nil {
		b.Fatal(err)
	}
	var results [][]rules.QueryResult
	for range evaluationsPerBake {
		results = append(results, slices.Concat(s.drawCounts(1).queryResults(), s.drawCounts(1).queryResults()))
	}
	var e rules.Evidence
	b.ReportAllocs()
	i := 0
	for b.Loop() {
		if i%evaluationsPerBake == 0 {
			b.StopTimer()
			e = answerBaselineRequests(b, rule.NewEvidence(newTestDeployment()), s)
			e.AddQueryResultsAndEvaluate(deployedAt.Add(interval/2), results[0]) // estimates the baseline
			b.StartTimer()
		}
		e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(i%evaluationsPerBake+1)*interval), results[i%evaluationsPerBake])
		i++
	}
}

func TestLoadTestWithoutCountsIsReportedAndIgnored(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlBeforeDeployment, rules.ControlLoadTest}
	c.Settings.LoadTestSummary = &rules.LoadTestSummary{RequestCount: 1e6}
	c.ReadLoadTestCounts = func(float64) (eprocess.Counts, bool) { return eprocess.Counts{}, false }
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30)} })
	if breachedAfter == 0 || !strings.Contains(result.Reason, "The load test's summary lacks the needed numbers.") {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlLoadTest}
	result, breachedAfter = evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30)} })
	if breachedAfter != 0 || result.Verdict != rules.VerdictNoData {
		t.Errorf("with nothing else, after %d evaluations: %+v", breachedAfter, result)
	}
}
