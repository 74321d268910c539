package compare_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
)

// referenceScenario has the service checkout and its reference service, search.
type referenceScenario struct {
	checkout, search  *simulatedService
	limit             *float64
	previous          string
	badVersionPeriods []rules.TimeRange // of search
}

func newReferenceScenario() *referenceScenario {
	return &referenceScenario{checkout: newSimulatedService(0.002, 300), search: newSimulatedService(0.001, 400)}
}

// countsForQuery returns the counts of the service that the query is about.
func (s *referenceScenario) countsForQuery(q rules.Query, at time.Time) counts {
	if q.PlaceholderValues["service"] == "search" {
		return s.search.historyAt(at)
	}
	return s.checkout.historyAt(at)
}

// newEvidence returns evidence that has loaded the histories of both services.
func (s *referenceScenario) newEvidence(t *testing.T) rules.EvidenceNeedingBaseline {
	t.Helper()
	own := newTestConfig()
	own.Limit = s.limit
	rule, err := compare.NewRule(own)
	if err != nil {
		t.Fatal(err)
	}
	referenceRule, err := compare.NewRule(newTestConfig())
	if err != nil {
		t.Fatal(err)
	}
	withReferences, err := rule.WithReferenceServices([]compare.ReferenceRule{{Service: "search", Rule: referenceRule}})
	if err != nil {
		t.Fatal(err)
	}
	d := newTestDeployment()
	d.PreviousVersion = s.previous
	e := withReferences.NewEvidence(d).(rules.EvidenceNeedingBaseline)
	e.(rules.EvidenceWithReferenceServices).SetUnusableReferencePeriods("search", rules.UnusableReferencePeriods{BadVersionPeriods: s.badVersionPeriods})
	return s.answerBaselineRequests(t, e)
}

func (s *referenceScenario) answerBaselineRequests(t *testing.T, e rules.EvidenceNeedingBaseline) rules.EvidenceNeedingBaseline {
	t.Helper()
	for range 10 {
		request, more := e.NextBaselineRequest()
		if !more {
			return e
		}
		results := make([][]rules.QueryResult, len(request.Queries))
		for at := request.From; !at.After(request.To); at = at.Add(request.Step) {
			c := s.countsForQuery(request.Queries[0], at)
			if request.Step > interval { // a row of several evaluations: their sum would take long to draw
				c.bad, c.total = c.bad*float64(request.Step/interval), c.total*float64(request.Step/interval)
			}
			for i, r := range c.queryResults() {
				results[i] = append(results[i], r)
			}
		}
		e.LearnBaseline(results, nil)
	}
	t.Fatal("the baseline requests never end")
	return nil
}

// errorFactorDuringOutage multiplies the usual errors. The outage begins after ten minutes.
func errorFactorDuringOutage(evaluation int) float64 {
	if evaluation >= 40 {
		return 20
	}
	return 1
}

func TestOutageSharedWithReferenceServiceIsNoBreach(t *testing.T) {
	s := newReferenceScenario()
	alone := newTestConfig()
	d := newTestDeployment()
	d.PreviousVersion = ""
	if _, breachedAfter := evaluateUntilBreach(newEvidenceWithHistory(t, alone, d, s.checkout), evaluationsPerBake, func(k int) []counts { return []counts{s.checkout.drawCounts(errorFactorDuringOutage(k))} }); breachedAfter == 0 {
		t.Fatal("the outage is too small: no breach even without reference services")
	}
	result, breachedAfter := evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(k int) []counts {
		return []counts{s.checkout.drawCounts(errorFactorDuringOutage(k)), s.search.drawCounts(2 * errorFactorDuringOutage(k))}
	})
	if breachedAfter != 0 || result.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive || result.IsProvenHealthy {
		t.Fatalf("after %d evaluations: %+v", breachedAfter, result)
	}
	if observations := result.ReferenceObservations; len(observations) != 1 || observations[0].Service != "search" || observations[0].NotComparedReason != "" || observations[0].IncreaseAboveNormal < 0.03 || observations[0].IncreaseAboveNormal > 0.05 || observations[0].UsualBadShare > 0.0015 || observations[0].TotalEvents != 20*400 {
		t.Errorf("%+v", observations)
	}
	for _, want := range []string{"Not counted as a breach: other services got worse as well. Other services got worse in the same minutes: search by ", " points. That part doesn't count"} {
		if !strings.Contains(result.Reason, want) {
			t.Errorf("the reason lacks %q: %s", want, result.Reason)
		}
	}
}

func TestVersionWorseThanReferenceServiceIsBreach(t *testing.T) {
	for name, referenceFactor := range map[string]float64{"healthy": 1, "affected": 30} {
		s := newReferenceScenario()
		result, breachedAfter := evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(int) []counts { return []counts{s.checkout.drawCounts(60), s.search.drawCounts(referenceFactor)} })
		if breachedAfter == 0 || breachedAfter > 10 || strings.Contains(result.Reason, "search by ") != (referenceFactor > 1) {
			t.Errorf("%s reference service, after %d evaluations: %+v", name, breachedAfter, result)
		}
	}
}

func TestHealthyReferenceServiceIsNotMentioned(t *testing.T) {
	s := newReferenceScenario()
	result, breachedAfter := evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(int) []counts { return []counts{s.checkout.drawCounts(1), s.search.drawCounts(1)} })
	if breachedAfter != 0 || result.BakeEndVerdictIfInconclusive != rules.VerdictHealthy && result.Verdict != rules.VerdictHealthy || strings.Contains(result.Reason, "search") {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
	if observations := result.ReferenceObservations; len(observations) != 1 || observations[0].TotalEvents == 0 || observations[0].IncreaseAboveNormal != 0 {
		t.Errorf("%+v", observations)
	}
}

// The rule is evaluated as if it had no reference services.
func TestUnusableReferenceServiceIsReportedAndIgnored(t *testing.T) {
	forBothQueries := func(r rules.QueryResult) []rules.QueryResult { return []rules.QueryResult{r, r} }
	for name, test := range map[string]struct {
		search          []rules.QueryResult
		unusablePeriods rules.UnusableReferencePeriods
		history         counts
		want            string
	}{
		"no series":           {missingCounts.queryResults(), rules.UnusableReferencePeriods{}, counts{1, 400}, "No series of requests."},
		"a negative count":    {counts{-5, 400}.queryResults(), rules.UnusableReferencePeriods{}, counts{1, 400}, ""},
		"a failed query":      {forBothQueries(rules.QueryResult{Err: rules.NewQueryError(rules.QueryTimedOut, "too slow")}), rules.UnusableReferencePeriods{}, counts{1, 400}, "Prometheus gives no usable answer: too slow."},
		"hardly any requests": {counts{3, 3}.queryResults(), rules.UnusableReferencePeriods{}, counts{1, 400}, "It has too little traffic."},
		"its own deployment":  {counts{200, 400}.queryResults(), rules.UnusableReferencePeriods{PeriodsAffectedByOwnDeployments: []rules.TimeRange{{From: deployedAt.Add(-time.Hour), To: deployedAt.Add(time.Hour)}}}, counts{1, 400}, "Its last deployment has not passed."},
		"no history":          {counts{200, 400}.queryResults(), rules.UnusableReferencePeriods{}, missingCounts, "There is too little history."},
	} {
		t.Run(name, func(t *testing.T) {
			s := newReferenceScenario()
			s.search.historyAt = func(time.Time) counts { return test.history }
			e := s.newEvidence(t)
			e.(rules.EvidenceWithReferenceServices).SetUnusableReferencePeriods("search", test.unusablePeriods)
			result, breachedAfter := rules.Evaluation{}, 0
			for k := 0; k < 20 && breachedAfter == 0; k++ {
				evaluations := []rules.Evaluation{e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(k+1)*interval), slices.Concat(s.checkout.drawCounts(20).queryResults(), test.search))}
				rules.CombineTestsAndMarkBreaches(evaluations, 0)
				if result = evaluations[0]; result.Verdict == rules.VerdictBreached {
					breachedAfter = k + 1
				}
			}
			if breachedAfter == 0 || breachedAfter > 5 || !strings.Contains(result.Reason, "Not compared with search. "+test.want) {
				t.Errorf("after %d evaluations: %s", breachedAfter, result.Reason)
			}
			if len(result.ReferenceObservations) != 1 || result.ReferenceObservations[0].NotComparedReason == "" || result.ReferenceObservations[0].IncreaseAboveNormal != 0 || result.ReferenceObservations[0].ExplainsBreach {
				t.Errorf("%+v", result.ReferenceObservations)
			}
		})
	}
}

// A reference service is skipped only while its own deployment may affect it.
func TestReferenceServiceIsUsableAgainAfterItsDeploymentPasses(t *testing.T) {
	s := newReferenceScenario()
	e := s.newEvidence(t)
	e.(rules.EvidenceWithReferenceServices).SetUnusableReferencePeriods("search", rules.UnusableReferencePeriods{PeriodsAffectedByOwnDeployments: []rules.TimeRange{{From: deployedAt, To: deployedAt.Add(5 * time.Minute)}}})
	reasons := []string{}
	for k := range 40 {
		result := e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(k+1)*interval), slices.Concat(s.checkout.drawCounts(1).queryResults(), s.search.drawCounts(1).queryResults()))
		if observations := result.ReferenceObservations; len(reasons) == 0 || reasons[len(reasons)-1] != observations[0].NotComparedReason {
			reasons = append(reasons, observations[0].NotComparedReason)
		}
	}
	if !slices.Equal(reasons, []string{"Its last deployment has not passed.", ""}) {
		t.Errorf("%q", reasons)
	}
}

func TestUnaffectedReferenceServiceDoesNotPreventBreach(t *testing.T) {
	s := newReferenceScenario()
	_, breachedAfter := evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(k int) []counts {
		return []counts{s.checkout.drawCounts(errorFactorDuringOutage(k)), s.search.drawCounts(1)}
	})
	if breachedAfter < 41 || breachedAfter > 46 {
		t.Errorf("after %d evaluations", breachedAfter)
	}
}

func TestBadVersionPeriodsAreExcludedFromReferenceHistory(t *testing.T) {
	s := newReferenceScenario()
	s.badVersionPeriods = []rules.TimeRange{{From: deployedAt.Add(-20 * time.Hour), To: deployedAt.Add(-time.Hour)}}
	s.search.historyAt = func(at time.Time) counts {
		if s.badVersionPeriods[0].Contains(at) {
			return counts{80, 400}
		}
		return counts{0.4, 400}
	}
	result, _ := evaluateUntilBreach(s.newEvidence(t), 1, func(int) []counts { return []counts{s.checkout.drawCounts(1), s.search.drawCounts(1)} })
	if usualShare := result.ReferenceObservations[0].UsualBadShare; usualShare > 0.002 {
		t.Errorf("the usual share is %v", usualShare)
	}
}

// The old version in the same minutes is a better comparison than another service.
func TestUsableControlOverridesReferenceServices(t *testing.T) {
	s := newReferenceScenario()
	s.previous = "1"
	result, breachedAfter := evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(int) []counts {
		return []counts{s.checkout.drawCounts(30), s.checkout.drawCounts(1), s.search.drawCounts(60)}
	})
	if breachedAfter == 0 || breachedAfter > 5 || result.ReferenceObservations != nil || strings.Contains(result.Reason, "search") {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
	result, breachedAfter = evaluateUntilBreach(s.newEvidence(t), 20, func(int) []counts { return []counts{s.checkout.drawCounts(30), missingCounts, s.search.drawCounts(60)} })
	if breachedAfter != 0 || len(result.ReferenceObservations) != 1 || !strings.Contains(result.Reason, "search by ") {
		t.Errorf("without the control, after %d evaluations: %+v", breachedAfter, result)
	}
}

// A limit always applies, but reference services can show that the version is not the cause.
func TestReferenceServiceExplainsButDoesNotPreventLimitBreach(t *testing.T) {
	s := newReferenceScenario()
	s.limit = new(0.01)
	result, breachedAfter := evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(int) []counts { return []counts{s.checkout.drawCounts(20), s.search.drawCounts(40)} })
	if breachedAfter == 0 || !result.ReferenceObservations[0].ExplainsBreach || !strings.Contains(result.Reason, "Only the limit counts: other services got worse as well. Other services got worse in the same minutes: search by ") {
		t.Errorf("after %d evaluations: %+v", breachedAfter, result)
	}
	if result, breachedAfter = evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(int) []counts { return []counts{s.checkout.drawCounts(100), s.search.drawCounts(40)} }); breachedAfter == 0 || result.ReferenceObservations[0].ExplainsBreach {
		t.Errorf("proven worse than the reference service, want an unexplained breach: after %d evaluations: %+v", breachedAfter, result)
	}
	s.limit, s.search.requestsPerEvaluation = new(0.002), 40_000
	s.search.historyAt = func(time.Time) counts { return counts{40, 40_000} }
	if result, breachedAfter = evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(int) []counts { return []counts{s.checkout.drawCounts(16), s.search.drawCounts(11)} }); breachedAfter == 0 || result.ReferenceObservations[0].IncreaseAboveNormal == 0 || result.ReferenceObservations[0].ExplainsBreach {
		t.Errorf("three times the reference service's increase, want an unexplained breach: after %d evaluations: %+v", breachedAfter, result)
	}
}

func TestReasonNamesEachReferenceServiceWithItsIncrease(t *testing.T) {
	s := newReferenceScenario()
	rule, err := compare.NewRule(newTestConfig())
	if err != nil {
		t.Fatal(err)
	}
	references := []compare.ReferenceRule{{Service: "cart", MissingReason: "There is no plan of it."}, {Service: "search", Rule: rule}, {Service: "mail", Rule: rule}}
	withReferences, err := rule.WithReferenceServices(references)
	if err != nil {
		t.Fatal(err)
	}
	d := newTestDeployment()
	d.PreviousVersion = ""
	e := s.answerBaselineRequests(t, withReferences.NewEvidence(d).(rules.EvidenceNeedingBaseline))
	result, _ := evaluateUntilBreach(e, 20, func(int) []counts {
		return []counts{s.checkout.drawCounts(10), s.search.drawCounts(20), s.checkout.drawCounts(10)}
	})
	if !strings.Contains(result.Reason, "search by ") || !strings.Contains(result.Reason, " points, mail by ") || !strings.Contains(result.Reason, "Not compared with cart. There is no plan of it.") {
		t.Errorf("%s", result.Reason)
	}
	if got := fmt.Sprint(e.(rules.EvidenceWithReferenceServices).ReferenceServices()); got != "[cart search mail]" {
		t.Errorf("reference services: %s", got)
	}
}

func TestOnlyReferenceQueriesAreOptional(t *testing.T) {
	rule, err := compare.NewRule(newTestConfig())
	if err != nil {
		t.Fatal(err)
	}
	withReferences, err := rule.WithReferenceServices([]compare.ReferenceRule{{Service: "search", Rule: rule}})
	if err != nil {
		t.Fatal(err)
	}
	for i, q := range withReferences.Queries(newTestDeployment()) {
		if q.IsOptional != (q.PlaceholderValues["service"] == "search") || q.IsOptional != (i >= 4) {
			t.Errorf("query %d: %+v", i, q)
		}
	}
	e := withReferences.NewEvidence(newTestDeployment()).(rules.EvidenceNeedingBaseline)
	var optional []bool
	for request, more := e.NextBaselineRequest(); more; request, more = e.NextBaselineRequest() {
		optional = append(optional, request.IsOptional())
		results := make([][]rules.QueryResult, len(request.Queries))
		for i, r := range (counts{1, 300}).queryResults() {
			results[i] = slices.Repeat([]rules.QueryResult{r}, request.InstantCount())
		}
		e.LearnBaseline(results, nil)
	}
	if got := fmt.Sprint(optional); got != "[false false true true]" {
		t.Errorf("optional: %s", got)
	}
}

func TestUnreadableReferenceHistoryIsNotRequestedAgain(t *testing.T) {
	rule, err := compare.NewRule(newTestConfig())
	if err != nil {
		t.Fatal(err)
	}
	withReferences, err := rule.WithReferenceServices([]compare.ReferenceRule{{Service: "search", Rule: rule}})
	if err != nil {
		t.Fatal(err)
	}
	e := withReferences.NewEvidence(newTestDeployment()).(rules.EvidenceNeedingBaseline)
	optionalQueries := 0
	for request, more := e.NextBaselineRequest(); more && optionalQueries < 20; request, more = e.NextBaselineRequest() {
		results := make([][]rules.QueryResult, len(request.Queries))
		for i, r := range (counts{1, 300}).queryResults() {
			if request.IsOptional() {
				optionalQueries++
				r = rules.QueryResult{Err: rules.NewQueryError(rules.QueryTimedOut, "too slow")}
			}
			results[i] = slices.Repeat([]rules.QueryResult{r}, request.InstantCount())
		}
		e.LearnBaseline(results, nil)
	}
	result := e.AddQueryResultsAndEvaluate(deployedAt.Add(interval), slices.Concat(counts{1, 300}.queryResults(), missingCounts.queryResults(), counts{1, 300}.queryResults()))
	if optionalQueries != 2 || !strings.Contains(result.Reason, "Not compared with search. Its history was not read. Prometheus gives no usable answer: too slow.") {
		t.Errorf("%d optional queries: %s", optionalQueries, result.Reason)
	}
}

func TestReferenceServicesAreRejectedForWantedEvents(t *testing.T) {
	c := newTestConfig()
	c.FewerIsWorse = true
	rule, err := compare.NewRule(c)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := rule.WithReferenceServices([]compare.ReferenceRule{{Service: "search", Rule: rule}}); err == nil {
		t.Error("got no error")
	}
}

// Counters that come back after hours are not taken for an outage.
func TestFirstReferenceDataAfterGapIsNotCounted(t *testing.T) {
	s := newReferenceScenario()
	e := s.newEvidence(t)
	var increasedAt []int
	for k := range 8 {
		search := missingCounts
		if k >= 4 {
			search = s.search.drawCounts(1)
		}
		if k == 4 {
			search = counts{1e6, 1e6}
		}
		if result := e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(k+1)*interval), slices.Concat(s.checkout.drawCounts(1).queryResults(), search.queryResults())); result.ReferenceObservations[0].IncreaseAboveNormal > 0 {
			increasedAt = append(increasedAt, k)
		}
	}
	if increasedAt != nil {
		t.Errorf("got an increase at evaluations %v", increasedAt)
	}
}
