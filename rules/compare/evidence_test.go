package compare_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// listBaselineRequests returns a line for each baseline request of the evidence. Each request gets
// the same counts at every instant.
func listBaselineRequests(t *testing.T, c compare.Config, at time.Time, each counts, hasData func(age time.Duration) bool) (lines []string) {
	t.Helper()
	rule, err := compare.NewRule(c)
	if err != nil {
		t.Fatal(err)
	}
	d := newTestDeployment()
	d.OccurredAt = at
	e := rule.NewEvidence(d).(rules.EvidenceNeedingBaseline)
	for {
		request, more := e.NextBaselineRequest()
		if !more {
			return lines
		}
		lines = append(lines, fmt.Sprintf("%s to %s by %s", request.From.Sub(at), request.To.Sub(at), request.Step))
		results := make([][]rules.QueryResult, len(request.Queries))
		for i, r := range each.queryResults() {
			results[i] = slices.Repeat([]rules.QueryResult{r}, request.InstantCount())
			for j := range results[i] {
				if !hasData(at.Sub(request.From.Add(time.Duration(j) * request.Step))) {
					results[i][j] = rules.QueryResult{}
				}
			}
		}
		e.LearnBaseline(results, nil)
	}
}

func TestHistoryEndsFiveMinutesBeforeDeployment(t *testing.T) {
	at := deployedAt.Add(9*time.Minute + 7*time.Second) // long requests end at a multiple of 10m, so that watches can share them
	day, week, last := "-24h8m7s to -9m7s by 1m0s", "-168h8m7s to -24h9m7s by 1m0s", "-34m52s to -5m7s by 15s"
	fast := newTestConfig()
	fast.Settings.EvaluationInterval = rules.Duration(time.Second)
	for name, test := range map[string]struct {
		config compare.Config
		each   counts
		want   []string
	}{
		"few bad events":         {newTestConfig(), counts{0, 10}, []string{last, day, week}},
		"400 bad events a day":   {newTestConfig(), counts{400.0001 / 1440, 10}, []string{last, day}},
		"399 bad events a day":   {newTestConfig(), counts{399. / 1440, 10}, []string{last, day, week}},
		"an evaluation a second": {fast, counts{5, 10}, []string{"-34m59s to -5m0s by 1s", day}},
	} {
		if got := listBaselineRequests(t, test.config, at, test.each, func(time.Duration) bool { return true }); !slices.Equal(got, test.want) {
			t.Errorf("%s: requests\n%s\nwant\n%s", name, strings.Join(got, "\n"), strings.Join(test.want, "\n"))
		}
	}
}

func TestHistoryWithoutDataIsOnlyProbed(t *testing.T) {
	last, day, week := "-34m45s to -5m0s by 15s", "-24h4m0s to -5m0s by 1m0s", "-168h4m0s to -24h5m0s by 1m0s"
	dayProbe, weekProbe := "-23h31m0s to -5m0s by 37m0s", "-167h46m0s to -24h5m0s by 37m0s"
	for name, test := range map[string]struct {
		hasData func(age time.Duration) bool
		want    []string
	}{
		"new":                  {func(time.Duration) bool { return false }, []string{last, dayProbe, weekProbe}},
		"ten minutes old":      {func(age time.Duration) bool { return age < 10*time.Minute }, []string{last, dayProbe, day, weekProbe}},
		"a short retention":    {func(age time.Duration) bool { return age < 12*time.Hour }, []string{last, day, weekProbe}},
		"idle for two days":    {func(age time.Duration) bool { return age > 48*time.Hour }, []string{last, dayProbe, weekProbe, week}},
		"a few minutes hourly": {func(age time.Duration) bool { return age%time.Hour > 55*time.Minute }, []string{last, dayProbe, day, weekProbe, week}},
	} {
		if got := listBaselineRequests(t, newTestConfig(), deployedAt.Truncate(time.Hour).Add(5*time.Minute), counts{0, 10}, test.hasData); !slices.Equal(got, test.want) {
			t.Errorf("%s: requests %q", name, got)
		}
	}
}

func TestHistoryIncludesMinutesAfterRoundedEnd(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	d := newTestDeployment()
	d.OccurredAt = deployedAt.Add(14 * time.Minute)
	s.historyAt = func(at time.Time) counts {
		if at.After(deployedAt) {
			return counts{2, 300}
		}
		return counts{1, 300}
	}
	e := newEvidenceWithHistory(t, newTestConfig(), d, s)
	result := e.AddQueryResultsAndEvaluate(d.OccurredAt.Add(interval), slices.Concat(counts{1, 300}.queryResults(), counts{1, 300}.queryResults()))
	before := result.Comparisons[1]
	if evaluationCount := before.ControlTotalEvents / 300; evaluationCount != 5760 || before.ControlBadEvents != evaluationCount+36 {
		t.Errorf("%v bad events of %v, want one extra for each of the 36 evaluations after the rounded end", before.ControlBadEvents, before.ControlTotalEvents)
	}
}

func TestReadErrorIsReported(t *testing.T) {
	c := newTestConfig()
	c.ReadResults = func([]rules.QueryResult, float64) (threshold.Observation, error) {
		return threshold.Observation{}, rules.NewQueryError(rules.QueryResultPartial, "a store is down")
	}
	rule, err := compare.NewRule(c)
	if err != nil {
		t.Fatal(err)
	}
	result, _ := evaluateUntilBreach(answerBaselineRequests(t, rule.NewEvidence(newTestDeployment()), newSimulatedService(0.01, 300)), 1, func(int) []counts { return []counts{{1, 100}, {1, 100}} })
	if result.Verdict != rules.VerdictBlind || result.Reason != "Prometheus gives no usable answer: a store is down." {
		t.Errorf("%+v", result)
	}
}

func TestEvaluationCountsEventsInWindow(t *testing.T) {
	s := newSimulatedService(0.01, 300)
	for evaluationCount, want := range map[int]struct {
		total  float64
		window time.Duration
	}{1: {300, interval}, 19: {19 * 300, 19 * interval}, 20: {6000, 5 * time.Minute}, 40: {6000, 5 * time.Minute}} {
		e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
		result, _ := evaluateUntilBreach(e, evaluationCount, func(int) []counts { return []counts{{3, 300}, {6, 600}} })
		if result.TotalEvents != want.total || result.BadEvents != want.total/100 || time.Duration(result.Window) != want.window || *result.MeasuredValue != 0.01 {
			t.Errorf("after %d evaluations: %+v", evaluationCount, result)
		}
		if control := result.Comparisons[0]; control.ControlTotalEvents != 2*want.total || control.ControlLevelOrLimit != 0.01 {
			t.Errorf("control after %d evaluations: %+v", evaluationCount, control)
		}
	}
	c := newTestConfig()
	c.Settings.Window = rules.Duration(time.Second) // shorter than the interval
	if result, _ := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), 5, func(int) []counts { return []counts{{3, 300}, {6, 600}} }); result.TotalEvents != 300 {
		t.Errorf("%+v", result)
	}
}

func TestHealthyVersionIsProvenHealthy(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), 60, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	if breachedAfter != 0 || result.Verdict != rules.VerdictHealthy || !result.IsProvenHealthy || result.Attribution.Cause != "" {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
}

func TestOnsetIsStartOfRegression(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s).(rules.OnsetDetector)
	if at, known := e.Onset(); known {
		t.Errorf("got an onset before the first evaluation: %s", at)
	}
	_, breachedAfter := evaluateUntilBreach(e, evaluationsPerBake, func(k int) []counts {
		if k < 40 {
			return []counts{{1, 300}, {1, 300}}
		}
		return []counts{{90, 300}, {1, 300}}
	})
	if at, known := e.Onset(); breachedAfter == 0 || !known || !at.Equal(deployedAt.Add(40*interval)) {
		t.Errorf("breached after %d evaluations, onset %s after the deployment, %v", breachedAfter, at.Sub(deployedAt), known)
	}
}

// With compare_to = ["previous"], the history only shows what noise is normal.
func TestHistoryOutsideCompareToDoesNotPreventBreach(t *testing.T) {
	s := newSimulatedService(0.1, 300)
	c := newTestConfig()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlPreviousVersion}
	c.ReadLoadTestCounts = compare.FixedLoadTestCounts(eprocess.Counts{Total: 1000, Bad: 500}) // not in compare_to either
	result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{{24, 300}, {1, 300}} })
	if breachedAfter == 0 || len(result.Comparisons) != 1 {
		t.Errorf("24 times worse than the control but better than the history, after %d evaluations: %+v", breachedAfter, result)
	}
}

func TestLoadTestWithoutBadEventsAllowsAFew(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlLoadTest}
	c.Settings.LoadTestSummary = &rules.LoadTestSummary{RequestCount: 1000}
	c.ReadLoadTestCounts = compare.FixedLoadTestCounts(eprocess.Counts{Total: 1000})
	e := newEvidenceWithHistory(t, c, newTestDeployment(), s)
	if result, breachedAfter := evaluateUntilBreach(e, evaluationsPerBake, func(k int) []counts { return []counts{{float64(k % 8 / 7), 300}} }); breachedAfter != 0 {
		t.Errorf("1 error in 2,400 is a breach after %d evaluations: %+v", breachedAfter, result)
	}
	if result, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{{60, 300}} }); breachedAfter == 0 {
		t.Errorf("1 error in 5 is no breach: %+v", result)
	}
}

func TestTooFewResultsGiveBlindVerdict(t *testing.T) {
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), newSimulatedService(0.002, 300))
	result := e.AddQueryResultsAndEvaluate(deployedAt.Add(interval), counts{1, 100}.queryResults())
	if result.Verdict != rules.VerdictBlind || result.Reason != "Prometheus gives no usable answer: 2 results for 4 queries." {
		t.Errorf("%+v", result)
	}
}

func TestEachControlIsReadFromItsOwnResults(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlLastWeek, rules.ControlPreviousVersion}
	result, _ := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), 1, func(int) []counts { return []counts{{1, 100}, {2, 200}, {3, 300}} })
	if a, b := result.Comparisons[0], result.Comparisons[1]; a.ControlKind != rules.ControlLastWeek || a.ControlBadEvents != 2 || b.ControlKind != rules.ControlPreviousVersion || b.ControlTotalEvents != 300 {
		t.Errorf("%+v", result.Comparisons)
	}
	if !strings.Contains(result.Reason, "Last week: 1% (2 of 200). 1, same minutes: 1% (3 of 300).") {
		t.Errorf("reason: %s", result.Reason)
	}
}

// The version's own series begin with it, unless it ran here before.
func TestIntervalOverlappingDeploymentCountsOnlyForNewVersion(t *testing.T) {
	s := newSimulatedService(0.01, 300)
	for name, test := range map[string]struct {
		change func(*rules.Deployment)
		counts bool
	}{
		"new":   {func(*rules.Deployment) {}, true},
		"again": {func(d *rules.Deployment) { d.ShouldWatchAgain = true }, false},
		"same":  {func(d *rules.Deployment) { d.PreviousVersion = d.Version }, false},
	} {
		d := newTestDeployment()
		d.OccurredAt = deployedAt.Add(7 * time.Second)
		test.change(&d)
		rule, err := compare.NewRule(newTestConfig())
		if err != nil {
			t.Fatal(err)
		}
		e := answerBaselineRequests(t, rule.NewEvidence(d), s)
		result := e.AddQueryResultsAndEvaluate(deployedAt.Add(interval), slices.Repeat(counts{1, 100}.queryResults(), len(rule.Queries(d))/2))
		if (result.TotalEvents == 100) != test.counts || (result.Reason == "The version was not live yet.") == test.counts {
			t.Errorf("%s: %+v", name, result)
		}
	}
}

func TestOnsetWeightIsSpreadOverBake(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	evaluateUntilBreach(e, 60, func(int) []counts { return []counts{{0.6, 300}, missingCounts} })
	healthyEValue := e.AddQueryResultsAndEvaluate(deployedAt.Add(61*interval), slices.Concat(counts{0.6, 300}.queryResults(), missingCounts.queryResults())).SequentialTest.EValue
	if healthyEValue < 0.09 || healthyEValue > 0.12 {
		t.Errorf("the e-value is %v, want about 0.1, the weight of future onsets", healthyEValue)
	}
	evaluationCount := 0
	for eValue := healthyEValue; eValue < rules.RequiredMeanEValue(0) && evaluationCount < 20; evaluationCount++ {
		eValue = e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(62+evaluationCount)*interval), slices.Concat(counts{60, 300}.queryResults(), missingCounts.queryResults())).SequentialTest.EValue
	}
	if evaluationCount > 5 {
		t.Errorf("a regression in the middle of the bake is found after %d evaluations", evaluationCount)
	}
}

func TestRollbackTargetWithLimitNeedsNoHistory(t *testing.T) {
	c := newTestConfig()
	limit := 0.05
	c.Limit = &limit
	rule, err := compare.NewRule(c)
	if err != nil {
		t.Fatal(err)
	}
	e := rule.NewVerificationEvidence(newTestDeployment())
	if _, needsHistory := e.(rules.EvidenceNeedingBaseline).NextBaselineRequest(); needsHistory {
		t.Error("the evidence requests a history")
	}
	for badEvents, want := range map[float64]rules.Verdict{0: rules.VerdictHealthy, 4: rules.VerdictBreached} { // 20 evaluations have 80 requests
		result, _ := evaluateUntilBreach(rule.NewVerificationEvidence(newTestDeployment()), 20, func(int) []counts { return []counts{{badEvents, 4}, missingCounts} })
		if result.Verdict != want || badEvents == 0 && result.TotalEvents != 80 {
			t.Errorf("%v of 4: %+v", badEvents, result)
		}
	}
}

func TestReasonListsCountsComparisonsAndEvidence(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	s.historyAt = func(time.Time) counts { return counts{1, 100} }
	c := newTestConfig()
	c.ReadResults = func(got []rules.QueryResult, cutoff float64) (threshold.Observation, error) {
		observation, err := readTestResults(got, cutoff)
		observation.Note = "Measured at the next edge."
		return observation, err
	}
	result, _ := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), 1, func(int) []counts { return []counts{{1, 100}, missingCounts} })
	if want := "Errors: 1% (1 of 100). Usual: 1%. Measured at the next edge. 1 has no data for the same minutes. Evidence: 0.65 to 1, needed: 300."; result.Reason != want {
		t.Errorf("got   %s\nwant  %s", result.Reason, want)
	}
	c = newTestConfig()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlPreviousVersion}
	result, _ = evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), 1, func(int) []counts { return []counts{{0, 0}, {1, 100}} })
	if want := "There were no requests. 1, same minutes: 1% (1 of 100). Evidence: 1 to 1, needed: 300."; result.Reason != want {
		t.Errorf("got   %s\nwant  %s", result.Reason, want)
	}
	s = newSimulatedService(0.002, 300)
	result, _ = evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), 40, func(k int) []counts { return []counts{{250, 300}, missingCounts} })
	if !strings.Contains(result.Reason, "Evidence: ") || result.Verdict != rules.VerdictBreached {
		t.Errorf("reason: %s", result.Reason)
	}
}
