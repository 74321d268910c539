package compare_test

import (
	"encoding/json"
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/promql"
)

func TestEvidenceOnHoldIsInconclusiveAtBakeEnd(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(40), s.drawCounts(40)} })
	if breachedAfter != 0 || result.Verdict != rules.VerdictInconclusive || result.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive || !strings.Contains(result.Reason, "got worse as well") {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
}

func TestUncertainControlIsNotReportedAsAffected(t *testing.T) {
	s := newSimulatedService(0.001, 300)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	result, breachedAfter := evaluateUntilBreach(e, 12, func(int) []counts { return []counts{s.drawCounts(8), {0, 16}} })
	if breachedAfter != 0 || !strings.Contains(result.Reason, "it is not yet certain that the control group is fine") || strings.Contains(result.Reason, "got worse") || result.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
}

func TestControlWithTooLittleTrafficIsReported(t *testing.T) {
	s := newSimulatedService(0.001, 800)
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(8), {0, 2}} })
	if breachedAfter == 0 || !strings.Contains(result.Reason, " has too little traffic.") {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
}

func TestIdleSlotIsReportedAsHavingNoData(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(50), {0, 0}} })
	if breachedAfter == 0 || breachedAfter > 5 || result.MaxPower != rules.PowerAsk || !strings.Contains(result.Reason, " has no data for the same minutes.") {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
}

func TestSuspiciousVersionIsInconclusiveAtBakeEnd(t *testing.T) {
	s := newSimulatedService(0.002, 100)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	for k := 0; ; k++ {
		result := e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(k+1)*interval), slices.Concat(s.drawCounts(4).queryResults(), missingCounts.queryResults()))
		switch shareOfRequired := result.SequentialTest.EValue / rules.RequiredMeanEValue(0); {
		case k > 200 || shareOfRequired >= 1:
			t.Fatalf("no evaluation was suspicious without being a breach: %+v", result)
		case shareOfRequired < 0.11 || shareOfRequired > 0.9:
			continue
		}
		if result.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive || result.IsProvenHealthy {
			t.Errorf("%+v", result)
		}
		return
	}
}

func TestShareAboveLimitIsInconclusiveAtBakeEnd(t *testing.T) {
	s := newSimulatedService(0.01, 100)
	c := newTestConfig()
	limit := 0.01
	c.Limit, c.Settings.ControlGroups = &limit, []rules.ControlGroupKind{}
	bad := 0
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), 60, func(k int) []counts {
		bad++
		return []counts{{bad: float64(1 + bad%10/9), total: 100}}
	})
	if breachedAfter != 0 || result.Verdict != rules.VerdictInconclusive || result.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive || !strings.Contains(result.Reason, "Since the deployment: 1.1%.") {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
}

// A busy service has some errors in every evaluation. They must not make short trouble
// seem long enough for a rollback.
func TestShortTroubleOfBusyServiceOnlyAllowsQuestion(t *testing.T) {
	s := newSimulatedService(0.01, 3000)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	result, breachedAfter := evaluateUntilBreach(e, evaluationsPerBake, func(k int) []counts {
		if k < 30 {
			return []counts{{30, 3000}, missingCounts}
		}
		return []counts{{1500, 3000}, missingCounts}
	})
	if breachedAfter == 0 || breachedAfter > 38 || result.MaxPower != rules.PowerAsk {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
}

// A toggle's flag and cohort are not part of the service's history. So last week can't
// be queried, and the rule uses the other controls.
func TestControlThatCannotBeQueriedIsReportedAndIgnored(t *testing.T) {
	c := newTestConfig()
	selector, err := promql.ParseSelector(`requests_total{cohort="$cohort"}`)
	if err != nil {
		t.Fatal(err)
	}
	scope, _ := promql.NewSeriesScope(rules.SeriesSelection{})
	c.Scope, c.Selectors = scope, []*promql.Selector{selector}
	c.BuildQueries = func(arm promql.ComparisonArm, step rules.Duration) []rules.Query {
		series := scope.SeriesOfArm(selector, arm)
		return scope.BuildQueriesFromTemplates("main", arm.Deployment, series.SummedIncreaseExpr(step), series.SummedIncreaseExpr(step))
	}
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlToggleOff, rules.ControlLastWeek}
	d := newTestDeployment()
	d.Strategy, d.FeatureFlag, d.Cohort = rules.StrategyFeatureToggle, "new-cart", "on"
	rule, err := compare.NewRule(c)
	if err != nil {
		t.Fatal(err)
	}
	for _, q := range rule.Queries(d) {
		if _, err := promql.BindTemplate(q.PromQLTemplate, q.PlaceholderValues); err != nil {
			t.Errorf("a query has an unbound placeholder: %v", err)
		}
	}
	s := newSimulatedService(0.002, 300)
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, c, d, s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(50), s.drawCounts(1)} })
	if breachedAfter == 0 || !strings.Contains(result.Reason, "The event has no cohort.") {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
}

// newVerificationEvidence returns the evidence for the rollback target of a service without a history.
func newVerificationEvidence(t *testing.T, c compare.Config) rules.Evidence {
	t.Helper()
	s := newSimulatedService(0.002, 300)
	s.historyAt = func(time.Time) counts { return missingCounts }
	rule, err := compare.NewRule(c)
	if err != nil {
		t.Fatal(err)
	}
	return answerBaselineRequests(t, rule.NewVerificationEvidence(newTestDeployment()), s)
}

func TestRollbackTargetIsNotVerifiedWithoutRequests(t *testing.T) {
	for name, c := range map[string]struct {
		counts
		want rules.Verdict
	}{
		"no series": {missingCounts, rules.VerdictNoData}, "no requests": {counts{0, 0}, rules.VerdictLowTraffic}, "requests": {counts{1, 100}, rules.VerdictHealthy},
		"a negative count": {counts{-1, 100}, rules.VerdictNoData},
	} {
		if result, _ := evaluateUntilBreach(newVerificationEvidence(t, newTestConfig()), 1, func(int) []counts { return []counts{c.counts, missingCounts} }); result.Verdict != c.want || result.Reason == "" {
			t.Errorf("%s: %+v", name, result)
		}
	}
	withCutoff := newTestConfig()
	withCutoff.LearnedCutoff.Quantile = 0.99
	if result, _ := evaluateUntilBreach(newVerificationEvidence(t, withCutoff), 1, func(int) []counts { return []counts{{1, 100}, missingCounts} }); result.Verdict != rules.VerdictLowTraffic {
		t.Errorf("with an unknown cutoff: %+v", result)
	}
}

func TestHistoryRowsAreFreed(t *testing.T) {
	s := newSimulatedService(0.002, 30)
	history := slices.Repeat([]counts{s.drawCounts(1), s.drawCounts(1), s.drawCounts(1)}, 1)
	s.historyAt = func(at time.Time) counts { return history[at.Unix()/15%3] }
	const watches = 20
	kept := make([]rules.EvidenceNeedingBaseline, watches)
	for i := range kept {
		kept[i] = newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
		evaluateUntilBreach(kept[i], 1000, func(int) []counts { return []counts{{1, 400}, {1, 400}} })
	}
	// What earlier tests left in pools and finalizers takes several collections to go.
	heap := func() uint64 {
		var m runtime.MemStats
		for range 5 {
			runtime.GC()
		}
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	with := heap()
	runtime.KeepAlive(kept)
	each := (int64(with) - int64(heap())) / watches
	if each > 8000 || each < 1000 {
		t.Errorf("a rule keeps %d bytes", each)
	}
}

// A row covers the time before its instant, so the first row after a bad version may include its events.
func TestRowOverlappingBadVersionIsExcluded(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	bad := rules.TimeRange{From: deployedAt.Add(-2 * time.Hour), To: deployedAt.Add(-20 * time.Minute)}
	s.historyAt = func(at time.Time) counts {
		switch {
		case at.Equal(bad.From):
			return counts{5, 300} // covers the minute before the bad version
		case at.After(bad.From) && at.Add(-interval).Before(bad.To):
			return counts{3, 300}
		}
		return counts{1, 300}
	}
	result, _ := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s, bad), 1, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	if got := result.Comparisons[1]; got.ControlBadEvents != got.ControlTotalEvents/300+16 { // four more in each evaluation of its minute
		t.Errorf("the history has %v bad events of %v", got.ControlBadEvents, got.ControlTotalEvents)
	}
}

// The journal must be able to store an evaluation for any counts.
func TestEvaluationAlwaysEncodesAsJSON(t *testing.T) {
	s := newSimulatedService(0.002, 30)
	limit := 0.01
	c := newTestConfig()
	c.Limit = &limit
	rapid.Check(t, func(rt *rapid.T) {
		e := newEvidenceWithHistory(t, c, newTestDeployment(), s)
		number := rapid.OneOf(rapid.Just(0.0), rapid.Float64Range(0, 1e9), rapid.Float64(), rapid.SampledFrom([]float64{math.Inf(1), math.NaN(), math.MaxFloat64, 5e-324}))
		arm := rapid.Custom(func(t *rapid.T) counts { return counts{number.Draw(t, "bad"), number.Draw(t, "total")} })
		result, _ := evaluateUntilBreach(e, rapid.IntRange(1, 300).Draw(rt, "evaluations"), func(int) []counts { return []counts{arm.Draw(rt, "version"), arm.Draw(rt, "control")} })
		if _, err := json.Marshal(result); err != nil {
			rt.Fatalf("%v: %+v", err, result)
		}
		if result.Verdict == rules.VerdictHealthy && result.TotalEvents == 0 {
			rt.Fatalf("healthy without events: %+v", result)
		}
	})
}
