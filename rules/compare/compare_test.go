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

func TestAVersionThatIsWorseThanBeforeAndBesideItIsBreached(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30), s.drawCounts(1)} })
	if at == 0 || at > 5 || answer.MaxPower != rules.PowerAuto {
		t.Fatalf("after %d looks: %+v", at, answer)
	}
	for _, want := range []string{"Errors: ", " 1, same minutes: ", " Usual: ", " Evidence: "} {
		if !strings.Contains(answer.Reason, want) {
			t.Errorf("%q is not said: %s", want, answer.Reason)
		}
	}
	if len(answer.Comparisons) != 2 || answer.Comparisons[0].ControlKind != rules.ControlPreviousVersion || answer.Comparisons[1].ControlKind != rules.ControlBeforeDeployment {
		t.Errorf("compared with %+v", answer.Comparisons)
	}
}

func TestAHealthyVersionIsNeverBreachedAndIsHealthyInTheEnd(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	if at != 0 || answer.Verdict != rules.VerdictHealthy && answer.BakeEndVerdictIfInconclusive != rules.VerdictHealthy {
		t.Errorf("after %d looks: %+v", at, answer)
	}
}

func TestWhatIsProvedWellSaysBelowWhichShare(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	for k := range evaluationsPerBake {
		answer, _ := evaluateUntilBreach(e, k+1, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
		said := strings.Contains(answer.Reason, " Proven to stay below 0.")
		if said != answer.IsProvenHealthy || strings.Contains(answer.Reason, "Evidence: ") == answer.IsProvenHealthy {
			t.Fatalf("proved: %v: %s", answer.IsProvenHealthy, answer.Reason)
		}
		if answer.IsProvenHealthy {
			return
		}
	}
	t.Error("a healthy version was never proved well")
}

func TestALimitSpeaksThoughTheControlSuffersAsWell(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	c.Limit = new(0.01)
	answer, _ := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30), s.drawCounts(30)} })
	if answer.Verdict != rules.VerdictBreached || !strings.Contains(answer.Reason, "Limit: 1%. Only the limit counts: the control group got worse as well. ") {
		t.Errorf("%+v", answer)
	}
}

func TestAnOutageOfAllVersionsIsSharedAndNoBreach(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), evaluationsPerBake, func(k int) []counts {
		times := 1.0
		if k > 30 {
			times = 40
		}
		return []counts{s.drawCounts(times), s.drawCounts(times)}
	})
	if at != 0 || !answer.Comparisons[0].IsControlAffected || !strings.Contains(answer.Reason, "got worse as well") {
		t.Errorf("after %d looks: %+v", at, answer)
	}
}

func TestAControlWithoutDataIsSaidAndDoesNotCount(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30), missingCounts} })
	if at == 0 || answer.Comparisons[0].MissingReason == "" || !strings.Contains(answer.Reason, "1 has no data.") {
		t.Errorf("after %d looks: %+v", at, answer)
	}
	if answer.MaxPower != rules.PowerAsk {
		t.Errorf("%d looks without a control may %s", at, answer.MaxPower)
	}
}

func TestAHistoryAloneCarriesARollbackAfterTwelveBadLooks(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	answer, _ := evaluateUntilBreach(e, 1, func(int) []counts { return []counts{s.drawCounts(1), missingCounts} })
	for k := 1; k < 20; k++ {
		got := slices.Concat(s.drawCounts(30).queryResults(), missingCounts.queryResults())
		answer = e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(k+1)*interval), got)
	}
	if answer.MaxPower != rules.PowerAuto {
		t.Errorf("%+v", answer)
	}
}

func TestWithNothingToCompareWithARuleHasNoData(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	s.historyAt = func(time.Time) counts { return missingCounts }
	d := newTestDeployment()
	d.PreviousVersion = ""
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), d, s), 20, func(int) []counts { return []counts{s.drawCounts(100)} })
	if at != 0 || answer.Verdict != rules.VerdictNoData || answer.SequentialTest != nil ||
		!strings.Contains(answer.Reason, "The previous version is unknown. There is no history.") {
		t.Errorf("after %d looks: %+v", at, answer)
	}
}

func TestWithoutAHistoryNobodySaysThatTheControlSuffers(t *testing.T) {
	const untold = "it is unknown if the control group got worse as well"
	for name, test := range map[string]struct {
		limit  *float64
		shares bool
	}{
		"since it may always have been so":     {nil, false},
		"but where it exceeds the limit":       {new(0.01), true},
		"nor where it keeps well to the limit": {new(0.2), false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulatedService(0.05, 300)
			s.historyAt = func(time.Time) counts { return missingCounts }
			c := newTestConfig()
			c.Limit = test.limit
			answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(10), s.drawCounts(1)} })
			if at == 0 || answer.Comparisons[0].IsControlAffected != test.shares || strings.Contains(answer.Reason, untold) != (test.limit == nil) {
				t.Errorf("after %d looks: %+v", at, answer)
			}
		})
	}
}

func TestWithoutAHistoryTheControlAloneTells(t *testing.T) {
	s := newSimulatedService(0.01, 300)
	s.historyAt = func(time.Time) counts { return missingCounts }
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	if answer, at := evaluateUntilBreach(e, evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(20), s.drawCounts(1)} }); at == 0 || at > 8 {
		t.Errorf("after %d looks: %+v", at, answer)
	}
	e = newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	if answer, at := evaluateUntilBreach(e, evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} }); at != 0 {
		t.Errorf("after %d looks: %+v", at, answer)
	}
}

func TestALimitIsProvedWhateverElseIsKnown(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	limit := 0.01
	c.Limit, c.Settings.ControlGroups = &limit, []rules.ControlGroupKind{}
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30)} })
	if at == 0 || at > 8 || *answer.Limit != limit || !strings.Contains(answer.Reason, "Limit: 1%.") || answer.MaxPower != rules.PowerAuto {
		t.Errorf("after %d looks: %+v", at, answer)
	}
	answer, at = evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(3)} })
	if at != 0 || answer.BakeEndVerdictIfInconclusive != rules.VerdictHealthy {
		t.Errorf("below the limit, after %d looks: %+v", at, answer)
	}
}

func TestALoadTestIsAControl(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlLoadTest}
	c.Settings.LoadTestSummary = &rules.LoadTestSummary{RequestCount: 1e6, ErrorCount: 2000}
	c.ReadLoadTestCounts = compare.FixedLoadTestCounts(eprocess.Counts{Total: 1e6, Bad: 2000})
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30)} })
	if at == 0 || !strings.Contains(answer.Reason, "Load test: 0.2%.") {
		t.Errorf("after %d looks: %+v", at, answer)
	}
	if _, at = evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(1)} }); at != 0 {
		t.Errorf("a healthy version is breached after %d looks", at)
	}
}

func TestLastWeekIsAskedAboutAsAControl(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlLastWeek}
	rule, err := compare.NewRule(c)
	if err != nil {
		t.Fatal(err)
	}
	if queries := rule.Queries(newTestDeployment()); len(queries) != 4 || !strings.Contains(queries[2].PromQLTemplate, "offset 1w") || strings.Contains(queries[2].PromQLTemplate, "version") {
		t.Errorf("asks %v", queries)
	}
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30), s.drawCounts(1)} })
	if at == 0 || !strings.Contains(answer.Reason, "Last week: ") {
		t.Errorf("after %d looks: %+v", at, answer)
	}
}

func TestArmsOfVeryUnequalSizeAreCompared(t *testing.T) {
	small, large := newSimulatedService(0.01, 10), newSimulatedService(0.01, 3000)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), large)
	if answer, at := evaluateUntilBreach(e, evaluationsPerBake, func(int) []counts { return []counts{small.drawCounts(40), large.drawCounts(1)} }); at == 0 {
		t.Errorf("never found: %+v", answer)
	}
	e = newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), large)
	if answer, at := evaluateUntilBreach(e, evaluationsPerBake, func(int) []counts { return []counts{small.drawCounts(1), large.drawCounts(1)} }); at != 0 {
		t.Errorf("after %d looks: %+v", at, answer)
	}
}

func TestMissingAndBrokenCountsNeverBreachNorPass(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	for name, c := range map[string]counts{
		"no series": missingCounts, "a negative count": {-5, 100}, "no number": {math.NaN(), 100}, "infinitely many": {1, math.Inf(1)},
	} {
		e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
		answer, at := evaluateUntilBreach(e, evaluationsPerBake, func(int) []counts { return []counts{c, s.drawCounts(1)} })
		if at != 0 || answer.Verdict != rules.VerdictNoData || answer.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive || answer.IsProvenHealthy {
			t.Errorf("%s: after %d looks: %+v", name, at, answer)
		}
	}
}

func TestMoreBadEventsThanEventsAreAllOfThem(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	answer, _ := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), 1, func(int) []counts { return []counts{{bad: 120, total: 100}, s.drawCounts(1)} })
	if answer.BadEvents != 100 || answer.TotalEvents != 100 {
		t.Errorf("%+v", answer)
	}
}

func TestAGapOfAnHourIsNotTakenForAPast(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	evaluateUntilBreach(e, 4, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	after := deployedAt.Add(90 * time.Minute)
	answer := e.AddQueryResultsAndEvaluate(after, slices.Concat(counts{bad: 1e6, total: 1e7}.queryResults(), s.drawCounts(1).queryResults()))
	if answer.Verdict != rules.VerdictInconclusive || !strings.Contains(answer.Reason, "after a gap") {
		t.Errorf("%+v", answer)
	}
}

func TestALookThatIsNotLaterChangesNothing(t *testing.T) {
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

func TestStretchesOfBadVersionsAreLeftOutOfTheHistory(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	from := deployedAt.Add(-6 * time.Hour)
	bad := rules.TimeRange{From: from, To: from.Add(5 * time.Hour)}
	s.historyAt = func(at time.Time) counts {
		if bad.Contains(at) {
			return s.drawCounts(50)
		}
		return s.drawCounts(1)
	}
	level := func(spans ...rules.TimeRange) float64 {
		answer, _ := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s, spans...), 1, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
		return answer.Comparisons[1].ControlLevelOrLimit
	}
	if with, without := level(), level(bad); without > 0.004 || with < 2*without {
		t.Errorf("the level is %v, without the bad version %v", with, without)
	}
}

func TestWhatBeganBeforeTheDeploymentIsNotTheDeployments(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	s.historyAt = func(at time.Time) counts {
		if at.After(deployedAt.Add(-8 * time.Minute)) {
			return s.drawCounts(40)
		}
		return s.drawCounts(1)
	}
	answer, _ := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), 10, func(int) []counts { return []counts{s.drawCounts(40), s.drawCounts(40)} })
	if answer.Attribution.Cause != rules.CauseAffectsAllVersions || !strings.Contains(answer.Reason, "It began before the deployment.") {
		t.Errorf("%+v", answer)
	}
}

func TestWatchesOfOneServiceAskTheSamePast(t *testing.T) {
	rule, err := compare.NewRule(newTestConfig())
	if err != nil {
		t.Fatal(err)
	}
	one, other := newTestDeployment(), newTestDeployment()
	other.Version, other.PreviousVersion, other.OccurredAt, other.Cohort = "3", "2", one.OccurredAt.Add(time.Minute), "on"
	want, _ := rule.NewEvidence(one).(rules.EvidenceNeedingBaseline).NextBaselineRequest()
	same, _ := rule.NewEvidence(other).(rules.EvidenceNeedingBaseline).NextBaselineRequest()
	a, _ := json.Marshal(want)
	b, _ := json.Marshal(same)
	if string(a) != string(b) {
		t.Errorf("%s\n%s", a, b)
	}
	if want.InstantCount() > 11_000 {
		t.Errorf("asks for %d instants at once", want.InstantCount())
	}
}

func TestTheTargetOfARollbackIsHeldAgainstWhatIsNormal(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	rule, err := compare.NewRule(newTestConfig())
	if err != nil {
		t.Fatal(err)
	}
	look := func(times float64) rules.Evaluation {
		e := answerBaselineRequests(t, rule.NewVerificationEvidence(newTestDeployment()), s)
		answer, _ := evaluateUntilBreach(e, 10, func(int) []counts { return []counts{s.drawCounts(times), s.drawCounts(1)} })
		return answer
	}
	if answer := look(1); answer.Verdict != rules.VerdictHealthy || answer.SequentialTest != nil {
		t.Errorf("recovered: %+v", answer)
	}
	if answer := look(30); answer.Verdict != rules.VerdictBreached {
		t.Errorf("not recovered: %+v", answer)
	}
}

func TestACurveIsSmallAndWhole(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	evaluateUntilBreach(e, 1000, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	curve := e.(rules.Plottable).Curve()
	text, err := json.Marshal(curve)
	if err != nil || len(text) > 4096 || len(curve.NewVersionBadRatios) < 60 || len(curve.NewVersionBadRatios) != len(curve.EValues) || len(curve.NewVersionBadRatios) != len(curve.ControlBadRatios) {
		t.Errorf("%v, %d bytes, %d points: %s", err, len(text), len(curve.NewVersionBadRatios), text)
	}
	if covered := time.Duration(curve.Step) * time.Duration(len(curve.NewVersionBadRatios)); covered < 1000*interval || curve.Limit <= 0 {
		t.Errorf("covers %s, limit %v", covered, curve.Limit)
	}
}

func TestWhatDoesNotFitATestIsRefused(t *testing.T) {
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

// BenchmarkOneLook is what one look at one rule costs the judge: a version, a control
// beside it, a history and a limit.
func BenchmarkOneLook(b *testing.B) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	limit := 0.01
	c.Limit = &limit
	rule, err := compare.NewRule(c)
	if err != nil {
		b.Fatal(err)
	}
	var looks [][]rules.QueryResult
	for range evaluationsPerBake {
		looks = append(looks, slices.Concat(s.drawCounts(1).queryResults(), s.drawCounts(1).queryResults()))
	}
	var e rules.Evidence
	b.ReportAllocs()
	i := 0
	for b.Loop() {
		if i%evaluationsPerBake == 0 {
			b.StopTimer()
			e = answerBaselineRequests(b, rule.NewEvidence(newTestDeployment()), s)
			e.AddQueryResultsAndEvaluate(deployedAt.Add(interval/2), looks[0]) // makes the model
			b.StartTimer()
		}
		e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(i%evaluationsPerBake+1)*interval), looks[i%evaluationsPerBake])
		i++
	}
}

func TestALoadTestThatDoesNotTellIsSaidAndDoesNotCount(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlBeforeDeployment, rules.ControlLoadTest}
	c.Settings.LoadTestSummary = &rules.LoadTestSummary{RequestCount: 1e6}
	c.ReadLoadTestCounts = func(float64) (eprocess.Counts, bool) { return eprocess.Counts{}, false }
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30)} })
	if at == 0 || !strings.Contains(answer.Reason, "The load test's summary lacks the needed numbers.") {
		t.Errorf("after %d looks: %+v", at, answer)
	}
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlLoadTest}
	answer, at = evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{s.drawCounts(30)} })
	if at != 0 || answer.Verdict != rules.VerdictNoData {
		t.Errorf("with nothing else, after %d looks: %+v", at, answer)
	}
}
