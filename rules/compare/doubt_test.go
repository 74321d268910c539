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

func TestWhatIsHeldBackIsNotHealthyInTheEnd(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(40), s.drawCounts(40)} })
	if at != 0 || answer.Verdict != rules.VerdictInconclusive || answer.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive || !strings.Contains(answer.Reason, "got worse as well") {
		t.Errorf("after %d looks: %+v", at, answer)
	}
}

func TestAControlThatCannotTellYetIsNotSaidToSuffer(t *testing.T) {
	s := newSimulatedService(0.001, 300)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	answer, at := evaluateUntilBreach(e, 12, func(int) []counts { return []counts{s.drawCounts(8), {0, 16}} })
	if at != 0 || !strings.Contains(answer.Reason, "it is not yet certain that the control group is fine") || strings.Contains(answer.Reason, "got worse") || answer.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive {
		t.Errorf("after %d looks: %+v", at, answer)
	}
}

func TestAControlOfTooLittleTrafficIsNamed(t *testing.T) {
	s := newSimulatedService(0.001, 800)
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(8), {0, 2}} })
	if at == 0 || !strings.Contains(answer.Reason, " has too little traffic.") {
		t.Errorf("after %d looks: %+v", at, answer)
	}
}

func TestAnIdleSlotIsSaidToHaveNoData(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(50), {0, 0}} })
	if at == 0 || at > 5 || answer.MaxPower != rules.PowerAsk || !strings.Contains(answer.Reason, " has no data.") {
		t.Errorf("after %d looks: %+v", at, answer)
	}
}

func TestWhatIsAlmostProvedIsNotHealthyInTheEnd(t *testing.T) {
	s := newSimulatedService(0.002, 100)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	for k := 0; ; k++ {
		answer := e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(k+1)*interval), slices.Concat(s.drawCounts(4).queryResults(), missingCounts.queryResults()))
		switch w := answer.SequentialTest.EValue / rules.RequiredMeanEValue(0); {
		case k > 200 || w >= 1:
			t.Fatalf("no look finds it between: %+v", answer)
		case w < 0.11 || w > 0.9:
			continue
		}
		if answer.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive || answer.IsProvenHealthy {
			t.Errorf("%+v", answer)
		}
		return
	}
}

func TestAShareAboveTheLimitIsNotHealthyInTheEnd(t *testing.T) {
	s := newSimulatedService(0.01, 100)
	c := newTestConfig()
	limit := 0.01
	c.Limit, c.Settings.ControlGroups = &limit, []rules.ControlGroupKind{}
	bad := 0
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), 60, func(k int) []counts {
		bad++
		return []counts{{bad: float64(1 + bad%10/9), total: 100}}
	})
	if at != 0 || answer.Verdict != rules.VerdictInconclusive || answer.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive || !strings.Contains(answer.Reason, "Since the deployment: 1.1%.") {
		t.Errorf("after %d looks: %+v", at, answer)
	}
}

// Of a service with much traffic every look has some errors: three that are worse are
// weak evidence all the same.
func TestThreeBadLooksAmongManyUsualOnesAreWeakEvidence(t *testing.T) {
	s := newSimulatedService(0.01, 3000)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	answer, at := evaluateUntilBreach(e, evaluationsPerBake, func(k int) []counts {
		if k < 30 {
			return []counts{{30, 3000}, missingCounts}
		}
		return []counts{{1500, 3000}, missingCounts}
	})
	if at == 0 || at > 38 || answer.MaxPower != rules.PowerAsk {
		t.Errorf("after %d looks: %+v", at, answer)
	}
}

// A toggle's flag and cohort are not part of the service's history: last week cannot
// be asked for, and the rule is judged by the rest.
func TestAnArmThatCannotBeAskedForIsNamedAndDoesNotBlindTheRule(t *testing.T) {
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
			t.Errorf("asks what cannot be asked: %v", err)
		}
	}
	s := newSimulatedService(0.002, 300)
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, c, d, s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(50), s.drawCounts(1)} })
	if at == 0 || !strings.Contains(answer.Reason, "The event has no cohort.") {
		t.Errorf("after %d looks: %+v", at, answer)
	}
}

// newVerificationEvidence begins the evidence about the target of a rollback of a service without a past.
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

func TestATargetThatNobodySawIsNotVerified(t *testing.T) {
	for name, c := range map[string]struct {
		counts
		want rules.Verdict
	}{
		"no series": {missingCounts, rules.VerdictNoData}, "no requests": {counts{0, 0}, rules.VerdictLowTraffic}, "requests": {counts{1, 100}, rules.VerdictHealthy},
		"a negative count": {counts{-1, 100}, rules.VerdictNoData},
	} {
		if answer, _ := evaluateUntilBreach(newVerificationEvidence(t, newTestConfig()), 1, func(int) []counts { return []counts{c.counts, missingCounts} }); answer.Verdict != c.want || answer.Reason == "" {
			t.Errorf("%s: %+v", name, answer)
		}
	}
	marked := newTestConfig()
	marked.LearnedCutoff.BuildQueries = func(arm promql.ComparisonArm) []rules.Query {
		return marked.BuildQueries(arm, rules.Duration(interval))
	}
	if answer, _ := evaluateUntilBreach(newVerificationEvidence(t, marked), 1, func(int) []counts { return []counts{{1, 100}, missingCounts} }); answer.Verdict != rules.VerdictLowTraffic {
		t.Errorf("nothing tells bad from good: %+v", answer)
	}
}

func TestTheCountsOfThePastAreLetGo(t *testing.T) {
	s := newSimulatedService(0.002, 30)
	past := slices.Repeat([]counts{s.drawCounts(1), s.drawCounts(1), s.drawCounts(1)}, 1)
	s.historyAt = func(at time.Time) counts { return past[at.Unix()/15%3] }
	const watches = 20
	kept := make([]rules.EvidenceNeedingBaseline, watches)
	for i := range kept {
		kept[i] = newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
		evaluateUntilBreach(kept[i], 1000, func(int) []counts { return []counts{{1, 400}, {1, 400}} })
	}
	heap := func() uint64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	with := heap()
	runtime.KeepAlive(kept)
	if each := (int64(with) - int64(heap())) / watches; each > 60_000 || each < 10_000 {
		t.Errorf("a rule keeps %d bytes", each)
	}
}

// A count is of the time before its instant: the first after a bad version is in part its own.
func TestACountThatIsPartlyOfABadVersionIsLeftOut(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	bad := rules.TimeRange{From: deployedAt.Add(-2 * time.Hour), To: deployedAt.Add(-20 * time.Minute)}
	s.historyAt = func(at time.Time) counts {
		switch {
		case at.Equal(bad.From):
			return counts{5, 300} // of right before
		case at.After(bad.From) && at.Add(-interval).Before(bad.To):
			return counts{3, 300}
		}
		return counts{1, 300}
	}
	answer, _ := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s, bad), 1, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	if got := answer.Comparisons[1]; got.ControlBadEvents != got.ControlTotalEvents/300+16 { // four more in each look of its minute
		t.Errorf("%v of %v were bad before", got.ControlBadEvents, got.ControlTotalEvents)
	}
}

// Whatever is counted, an answer and its curve fit into the journal.
func TestAnAnswerIsAlwaysJSON(t *testing.T) {
	s := newSimulatedService(0.002, 30)
	limit := 0.01
	c := newTestConfig()
	c.Limit = &limit
	rapid.Check(t, func(rt *rapid.T) {
		e := newEvidenceWithHistory(t, c, newTestDeployment(), s)
		number := rapid.OneOf(rapid.Just(0.0), rapid.Float64Range(0, 1e9), rapid.Float64(), rapid.SampledFrom([]float64{math.Inf(1), math.NaN(), math.MaxFloat64, 5e-324}))
		arm := rapid.Custom(func(t *rapid.T) counts { return counts{number.Draw(t, "bad"), number.Draw(t, "total")} })
		answer, _ := evaluateUntilBreach(e, rapid.IntRange(1, 300).Draw(rt, "looks"), func(int) []counts { return []counts{arm.Draw(rt, "version"), arm.Draw(rt, "control")} })
		curve := e.(rules.Plottable).Curve()
		answer.BadRatiosOverTime = &curve
		if _, err := json.Marshal(answer); err != nil {
			rt.Fatalf("%v: %+v", err, answer)
		}
		if answer.Verdict == rules.VerdictHealthy && answer.TotalEvents == 0 {
			rt.Fatalf("healthy without anything: %+v", answer)
		}
	})
}
