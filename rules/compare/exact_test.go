package compare_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// listBaselineRequests returns what the evidence wants of the past, one line a request, each answered
// with the same counts at every instant.
func listBaselineRequests(t *testing.T, c compare.Config, at time.Time, each counts) (lines []string) {
	t.Helper()
	rule, err := compare.NewRule(c)
	if err != nil {
		t.Fatal(err)
	}
	d := newTestDeployment()
	d.OccurredAt = at
	e := rule.NewEvidence(d).(rules.EvidenceNeedingBaseline)
	for {
		want, more := e.NextBaselineRequest()
		if !more {
			return lines
		}
		lines = append(lines, fmt.Sprintf("%s to %s by %s", want.From.Sub(at), want.To.Sub(at), want.Step))
		results := make([][]rules.QueryResult, len(want.Queries))
		for i, r := range each.queryResults() {
			results[i] = slices.Repeat([]rules.QueryResult{r}, want.InstantCount())
		}
		e.LearnBaseline(results, nil)
	}
}

func TestThePastEndsFiveMinutesBeforeTheDeployment(t *testing.T) {
	at := deployedAt.Add(9*time.Minute + 7*time.Second) // the long reads end at a full ten minutes, for all to share
	day, week, last := "-24h8m7s to -9m7s by 1m0s", "-168h8m7s to -24h9m7s by 1m0s", "-34m52s to -5m7s by 15s"
	fast := newTestConfig()
	fast.Settings.EvaluationInterval = rules.Duration(time.Second)
	for name, test := range map[string]struct {
		config compare.Config
		each   counts
		want   []string
	}{
		"few bad events":         {newTestConfig(), counts{0, 10}, []string{day, week, last}},
		"400 of them a day":      {newTestConfig(), counts{400.0001 / 1440, 10}, []string{day, last}},
		"not quite so many":      {newTestConfig(), counts{399. / 1440, 10}, []string{day, week, last}},
		"an evaluation a second": {fast, counts{5, 10}, []string{day, "-34m59s to -5m0s by 1s"}},
	} {
		if got := listBaselineRequests(t, test.config, at, test.each); !slices.Equal(got, test.want) {
			t.Errorf("%s: asks for\n%s\nwant\n%s", name, strings.Join(got, "\n"), strings.Join(test.want, "\n"))
		}
	}
}

func TestTheMinutesUntilItMayHaveBeenLiveAreOfTheHistory(t *testing.T) {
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
	answer := e.AddQueryResultsAndEvaluate(d.OccurredAt.Add(interval), slices.Concat(counts{1, 300}.queryResults(), counts{1, 300}.queryResults()))
	before := answer.Comparisons[1]
	if looks := before.ControlTotalEvents / 300; looks != 5760 || before.ControlBadEvents != looks+36 {
		t.Errorf("%v bad of %v: 36 looks since the last ten minutes had one more", before.ControlBadEvents, before.ControlTotalEvents)
	}
}

// configWithLearnedCutoff is a rule that finds in the history what tells bad from good.
func configWithLearnedCutoff() compare.Config {
	c := newTestConfig()
	c.LearnedCutoff.BuildQueries = func(arm promql.ComparisonArm) []rules.Query {
		return []rules.Query{{PrometheusName: "main", PromQLTemplate: "quantile", PlaceholderValues: arm.Deployment.PlaceholderValues()}}
	}
	c.LearnedCutoff.DescribeSymptom = func(mark float64) string { return fmt.Sprintf("requests slower than %v s", mark) }
	c.ReadResults = func(got []rules.QueryResult, mark float64) (threshold.Observation, error) {
		look, err := readTestResults(got, mark)
		look.BadEvents *= mark // so that it shows
		return look, err
	}
	return c
}

func TestWhatTellsBadFromGoodIsAskedForFirst(t *testing.T) {
	sample := func(v float64) rules.QueryResult { return rules.QueryResult{Samples: []rules.Sample{{Value: v}}} }
	for name, test := range map[string]struct {
		answer [][]rules.QueryResult
		why    string // empty: it is known
	}{
		"half a second": {[][]rules.QueryResult{{sample(0.5)}}, ""},
		"nothing":       {[][]rules.QueryResult{{{}}}, "There is no history."},
		"zero":          {[][]rules.QueryResult{{sample(0)}}, "There is no history."},
		"no number":     {[][]rules.QueryResult{{sample(math.NaN())}}, "There is no history."},
		"no answer":     {[][]rules.QueryResult{{}}, "was not read"},
		"no query":      {nil, "was not read"},
		"an error":      {[][]rules.QueryResult{{{Err: rules.NewQueryError(rules.QueryResultPartial, "a store is down")}}}, "a store is down"},
	} {
		t.Run(name, func(t *testing.T) {
			rule, err := compare.NewRule(configWithLearnedCutoff())
			if err != nil {
				t.Fatal(err)
			}
			d := newTestDeployment()
			d.OccurredAt = deployedAt.Add(9 * time.Minute)
			e := rule.NewEvidence(d).(rules.EvidenceNeedingBaseline)
			want, more := e.NextBaselineRequest()
			if !more || want.InstantCount() != 1 || !want.From.Equal(deployedAt) || want.Queries[0].PromQLTemplate != "quantile" {
				t.Fatalf("wants %+v, %v", want, more)
			}
			e.LearnBaseline(test.answer, nil)
			if _, more = e.NextBaselineRequest(); more != (test.why == "") {
				t.Fatalf("wants more: %v", more)
			}
			if test.why == "" {
				answerBaselineRequests(t, e, newSimulatedService(0.01, 300))
			}
			answer := e.AddQueryResultsAndEvaluate(d.OccurredAt.Add(interval), slices.Concat(counts{4, 300}.queryResults(), counts{4, 300}.queryResults()))
			if test.why != "" {
				if answer.Verdict != rules.VerdictNoData || !strings.Contains(answer.Reason, test.why) {
					t.Errorf("%+v", answer)
				}
				return
			}
			if answer.BadEvents != 2 || !strings.Contains(answer.Reason, "requests slower than 0.5 s") {
				t.Errorf("%+v", answer)
			}
		})
	}
}

func TestWhyThereIsNoHistoryIsSaid(t *testing.T) {
	c := newTestConfig()
	c.ReadResults = func([]rules.QueryResult, float64) (threshold.Observation, error) {
		return threshold.Observation{}, rules.NewQueryError(rules.QueryResultPartial, "a store is down")
	}
	rule, err := compare.NewRule(c)
	if err != nil {
		t.Fatal(err)
	}
	answer, _ := evaluateUntilBreach(answerBaselineRequests(t, rule.NewEvidence(newTestDeployment()), newSimulatedService(0.01, 300)), 1, func(int) []counts { return []counts{{1, 100}, {1, 100}} })
	if answer.Verdict != rules.VerdictBlind || answer.Reason != "Prometheus gives no usable answer: a store is down." {
		t.Errorf("%+v", answer)
	}
}

func TestAnAnswerCountsItsWindow(t *testing.T) {
	s := newSimulatedService(0.01, 300)
	for looks, want := range map[int]struct {
		total  float64
		window time.Duration
	}{1: {300, interval}, 19: {19 * 300, 19 * interval}, 20: {6000, 5 * time.Minute}, 40: {6000, 5 * time.Minute}} {
		e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
		answer, _ := evaluateUntilBreach(e, looks, func(int) []counts { return []counts{{3, 300}, {6, 600}} })
		if answer.TotalEvents != want.total || answer.BadEvents != want.total/100 || time.Duration(answer.Window) != want.window || *answer.MeasuredValue != 0.01 {
			t.Errorf("after %d looks: %+v", looks, answer)
		}
		if beside := answer.Comparisons[0]; beside.ControlTotalEvents != 2*want.total || beside.ControlLevelOrLimit != 0.01 {
			t.Errorf("after %d looks beside it: %+v", looks, beside)
		}
	}
	c := newTestConfig()
	c.Settings.Window = rules.Duration(time.Second) // shorter than a look
	if answer, _ := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), 5, func(int) []counts { return []counts{{3, 300}, {6, 600}} }); answer.TotalEvents != 300 {
		t.Errorf("%+v", answer)
	}
}

func TestAHealthyVersionIsProvedSo(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), 60, func(int) []counts { return []counts{s.drawCounts(1), s.drawCounts(1)} })
	if at != 0 || answer.Verdict != rules.VerdictHealthy || !answer.IsProvenHealthy || answer.Attribution.Cause != "" {
		t.Errorf("after %d looks: %+v", at, answer)
	}
}

func TestTheOnsetIsWhenItBecameWorse(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s).(rules.OnsetDetector)
	if at, known := e.Onset(); known {
		t.Errorf("before the first look it began at %s", at)
	}
	_, breached := evaluateUntilBreach(e, evaluationsPerBake, func(k int) []counts {
		if k < 40 {
			return []counts{{1, 300}, {1, 300}}
		}
		return []counts{{90, 300}, {1, 300}}
	})
	if at, known := e.Onset(); breached == 0 || !known || !at.Equal(deployedAt.Add(40*interval)) {
		t.Errorf("breached after %d looks, it began %s after the deployment, %v", breached, at.Sub(deployedAt), known)
	}
}

func TestACurveIsHeldAgainstWhatTheRuleIs(t *testing.T) {
	s := newSimulatedService(0.01, 300)
	limit := 0.05
	for name, test := range map[string]struct {
		limit *float64
		to    []rules.ControlGroupKind
		want  func(float64) bool
	}{
		"history":           {nil, []rules.ControlGroupKind{rules.ControlBeforeDeployment}, func(l float64) bool { return l > 0.01 && l < 0.02 }},
		"history and limit": {&limit, []rules.ControlGroupKind{rules.ControlBeforeDeployment}, func(l float64) bool { return l > 0.01 && l < 0.02 }},
		"limit":             {&limit, []rules.ControlGroupKind{}, func(l float64) bool { return l == limit }},
	} {
		c := newTestConfig()
		c.Limit, c.Settings.ControlGroups = test.limit, test.to
		e := newEvidenceWithHistory(t, c, newTestDeployment(), s)
		evaluateUntilBreach(e, 3, func(int) []counts { return []counts{s.drawCounts(1)} })
		if got := e.(rules.Plottable).Curve().Limit; !test.want(got) {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// With compare_to = ["previous"] the history tells what noise is normal, and nothing else.
func TestAHistoryThatIsNotToBeComparedWithExcusesNothing(t *testing.T) {
	s := newSimulatedService(0.1, 300)
	c := newTestConfig()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlPreviousVersion}
	c.ReadLoadTestCounts = compare.FixedLoadTestCounts(eprocess.Counts{Total: 1000, Bad: 500}) // nor one that the plan does not name
	answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{{24, 300}, {1, 300}} })
	if at == 0 || len(answer.Comparisons) != 1 {
		t.Errorf("a version 24 times as bad as the one before, and better than ever, after %d looks: %+v", at, answer)
	}
}

func TestALoadTestWithoutABadEventLeavesRoomForAFew(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlLoadTest}
	c.Settings.LoadTestSummary = &rules.LoadTestSummary{RequestCount: 1000}
	c.ReadLoadTestCounts = compare.FixedLoadTestCounts(eprocess.Counts{Total: 1000})
	e := newEvidenceWithHistory(t, c, newTestDeployment(), s)
	if answer, at := evaluateUntilBreach(e, evaluationsPerBake, func(k int) []counts { return []counts{{float64(k % 8 / 7), 300}} }); at != 0 {
		t.Errorf("one of 2400 is a breach after %d looks: %+v", at, answer)
	}
	if answer, at := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), evaluationsPerBake, func(int) []counts { return []counts{{60, 300}} }); at == 0 {
		t.Errorf("one of five is none: %+v", answer)
	}
}

func TestResultsThatAreMissingAreNotUnderstood(t *testing.T) {
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), newSimulatedService(0.002, 300))
	answer := e.AddQueryResultsAndEvaluate(deployedAt.Add(interval), counts{1, 100}.queryResults())
	if answer.Verdict != rules.VerdictBlind || answer.Reason != "Prometheus gives no usable answer: 2 results for 4 queries." {
		t.Errorf("%+v", answer)
	}
}

func TestEachControlIsReadFromItsOwnResults(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	c := newTestConfig()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlLastWeek, rules.ControlPreviousVersion}
	answer, _ := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), 1, func(int) []counts { return []counts{{1, 100}, {2, 200}, {3, 300}} })
	if a, b := answer.Comparisons[0], answer.Comparisons[1]; a.ControlKind != rules.ControlLastWeek || a.ControlBadEvents != 2 || b.ControlKind != rules.ControlPreviousVersion || b.ControlTotalEvents != 300 {
		t.Errorf("%+v", answer.Comparisons)
	}
	if !strings.Contains(answer.Reason, "Last week: 1% (2 of 200). 1, same minutes: 1% (3 of 300).") {
		t.Errorf("says %s", answer.Reason)
	}
}

// The version's own series begin with it, unless it ran here before.
func TestALookThatBeganBeforeTheDeploymentCountsWhereTheVersionIsNew(t *testing.T) {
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
		looked := e.AddQueryResultsAndEvaluate(deployedAt.Add(interval), slices.Repeat(counts{1, 100}.queryResults(), len(rule.Queries(d))/2))
		if (looked.TotalEvents == 100) != test.counts || (looked.Reason == "The version was not live yet.") == test.counts {
			t.Errorf("%s: %+v", name, looked)
		}
	}
}

func TestTheStakesAreSpreadOverTheBake(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	evaluateUntilBreach(e, 60, func(int) []counts { return []counts{{0.6, 300}, missingCounts} })
	calm := e.AddQueryResultsAndEvaluate(deployedAt.Add(61*interval), slices.Concat(counts{0.6, 300}.queryResults(), missingCounts.queryResults())).SequentialTest.EValue
	if calm < 0.09 || calm > 0.12 {
		t.Errorf("half of the last fifth is not staked yet, and the wealth is %v", calm)
	}
	looks := 0
	for wealth := calm; wealth < rules.RequiredMeanEValue(0) && looks < 20; looks++ {
		wealth = e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(62+looks)*interval), slices.Concat(counts{60, 300}.queryResults(), missingCounts.queryResults())).SequentialTest.EValue
	}
	if looks > 5 {
		t.Errorf("what sets in within the bake is found after %d looks", looks)
	}
}

func TestATargetIsHeldAgainstThePlansOwnLimitWithoutAHistory(t *testing.T) {
	c := newTestConfig()
	limit := 0.05
	c.Limit = &limit
	rule, err := compare.NewRule(c)
	if err != nil {
		t.Fatal(err)
	}
	e := rule.NewVerificationEvidence(newTestDeployment())
	if _, wants := e.(rules.EvidenceNeedingBaseline).NextBaselineRequest(); wants {
		t.Error("it wants a history")
	}
	for times, want := range map[float64]rules.Verdict{0: rules.VerdictHealthy, 4: rules.VerdictBreached} { // of 80 requests in 20 looks
		answer, _ := evaluateUntilBreach(rule.NewVerificationEvidence(newTestDeployment()), 20, func(int) []counts { return []counts{{times, 4}, missingCounts} })
		if answer.Verdict != want || times == 0 && answer.TotalEvents != 80 {
			t.Errorf("%v of 4: %+v", times, answer)
		}
	}
}

func TestACurveHoldsWhatWasCounted(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	e := newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	looks := []counts{{3, 300}, {0, 0}, missingCounts, {1, 3}}
	evaluateUntilBreach(e, len(looks), func(k int) []counts { return []counts{looks[k], missingCounts} })
	curve := e.(rules.Plottable).Curve()
	if !slices.Equal(curve.NewVersionBadRatios, []float64{0.01, -1, -1, 0.333}) || curve.ControlBadRatios != nil || !curve.From.Equal(deployedAt.Add(interval)) {
		t.Errorf("%+v", curve)
	}
	e = newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s)
	evaluateUntilBreach(e, 122, func(k int) []counts { return []counts{{float64(k % 2), 1}, {1, 4}} })
	curve = e.(rules.Plottable).Curve()
	if len(curve.NewVersionBadRatios) != 61 || curve.NewVersionBadRatios[0] != 0.5 || curve.NewVersionBadRatios[60] != 0.5 || curve.ControlBadRatios[60] != 0.25 || time.Duration(curve.Step) != 2*interval {
		t.Errorf("%d points: %+v", len(curve.NewVersionBadRatios), curve)
	}
}

func TestTheArithmeticIsSaidInOneSentence(t *testing.T) {
	s := newSimulatedService(0.002, 300)
	s.historyAt = func(time.Time) counts { return counts{1, 100} }
	c := newTestConfig()
	c.ReadResults = func(got []rules.QueryResult, mark float64) (threshold.Observation, error) {
		look, err := readTestResults(got, mark)
		look.Note = "Measured at the next edge."
		return look, err
	}
	answer, _ := evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), 1, func(int) []counts { return []counts{{1, 100}, missingCounts} })
	if want := "Errors: 1% (1 of 100). Usual: 1%. Measured at the next edge. 1 has no data. Evidence: 0.65 to 1, needed: 300."; answer.Reason != want {
		t.Errorf("says  %s\nwant  %s", answer.Reason, want)
	}
	c = newTestConfig()
	c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlPreviousVersion}
	answer, _ = evaluateUntilBreach(newEvidenceWithHistory(t, c, newTestDeployment(), s), 1, func(int) []counts { return []counts{{0, 0}, {1, 100}} })
	if want := "There were no requests. 1, same minutes: 1% (1 of 100). Evidence: 1 to 1, needed: 300."; answer.Reason != want {
		t.Errorf("says  %s\nwant  %s", answer.Reason, want)
	}
	s = newSimulatedService(0.002, 300)
	answer, _ = evaluateUntilBreach(newEvidenceWithHistory(t, newTestConfig(), newTestDeployment(), s), 40, func(k int) []counts { return []counts{{250, 300}, missingCounts} })
	if !strings.Contains(answer.Reason, "Evidence: ") || answer.Verdict != rules.VerdictBreached {
		t.Errorf("says %s", answer.Reason)
	}
}
