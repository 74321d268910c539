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

// referenceScenario is checkout, and the service that it borrows.
type referenceScenario struct {
	checkout, search *simulatedService
	limit            *float64
	previous         string
	bad              []rules.TimeRange // of search
}

func newReferenceScenario() *referenceScenario {
	return &referenceScenario{checkout: newSimulatedService(0.002, 300), search: newSimulatedService(0.001, 400)}
}

// countsForQuery answers for the service that a query is about.
func (s *referenceScenario) countsForQuery(q rules.Query, at time.Time) counts {
	if q.PlaceholderValues["service"] == "search" {
		return s.search.historyAt(at)
	}
	return s.checkout.historyAt(at)
}

// newEvidence begins evidence that borrows search, and knows its past.
func (s *referenceScenario) newEvidence(t *testing.T) rules.EvidenceNeedingBaseline {
	t.Helper()
	own := newTestConfig()
	own.Limit = s.limit
	rule, err := compare.NewRule(own)
	if err != nil {
		t.Fatal(err)
	}
	theirs, err := compare.NewRule(newTestConfig())
	if err != nil {
		t.Fatal(err)
	}
	borrowing, err := rule.WithReferenceServices([]compare.ReferenceRule{{Service: "search", Rule: theirs}})
	if err != nil {
		t.Fatal(err)
	}
	d := newTestDeployment()
	d.PreviousVersion = s.previous
	e := borrowing.NewEvidence(d).(rules.EvidenceNeedingBaseline)
	e.(rules.EvidenceWithReferenceServices).SetUnusableReferencePeriods("search", rules.UnusableReferencePeriods{BadVersionPeriods: s.bad})
	return s.answerBaselineRequests(t, e)
}

func (s *referenceScenario) answerBaselineRequests(t *testing.T, e rules.EvidenceNeedingBaseline) rules.EvidenceNeedingBaseline {
	t.Helper()
	for range 10 {
		want, more := e.NextBaselineRequest()
		if !more {
			return e
		}
		results := make([][]rules.QueryResult, len(want.Queries))
		for at := want.From; !at.After(want.To); at = at.Add(want.Step) {
			c := s.countsForQuery(want.Queries[0], at)
			if want.Step > interval { // a row of several looks: their sum would take long to draw
				c.bad, c.total = c.bad*float64(want.Step/interval), c.total*float64(want.Step/interval)
			}
			for i, r := range c.queryResults() {
				results[i] = append(results[i], r)
			}
		}
		e.LearnBaseline(results, nil)
	}
	t.Fatal("it never knows enough")
	return nil
}

// errorFactorDuringOutage is how many times the usual is bad: twenty minutes of trouble from the tenth on.
func errorFactorDuringOutage(look int) float64 {
	if look >= 40 {
		return 20
	}
	return 1
}

func TestAnOutageThatABorrowedServiceSharesIsNoBreach(t *testing.T) {
	s := newReferenceScenario()
	alone := newTestConfig()
	d := newTestDeployment()
	d.PreviousVersion = ""
	if _, at := evaluateUntilBreach(newEvidenceWithHistory(t, alone, d, s.checkout), evaluationsPerBake, func(k int) []counts { return []counts{s.checkout.drawCounts(errorFactorDuringOutage(k))} }); at == 0 {
		t.Fatal("without it the outage is no breach")
	}
	answer, at := evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(k int) []counts {
		return []counts{s.checkout.drawCounts(errorFactorDuringOutage(k)), s.search.drawCounts(2 * errorFactorDuringOutage(k))}
	})
	if at != 0 || answer.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive || answer.IsProvenHealthy {
		t.Fatalf("after %d looks: %+v", at, answer)
	}
	if w := answer.ReferenceObservations; len(w) != 1 || w[0].Service != "search" || w[0].NotComparedReason != "" || w[0].IncreaseAboveNormal < 0.03 || w[0].IncreaseAboveNormal > 0.05 || w[0].UsualBadShare > 0.0015 || w[0].TotalEvents != 20*400 {
		t.Errorf("%+v", w)
	}
	for _, want := range []string{"Not counted as a breach: other services got worse as well. Other services got worse in the same minutes: search by ", " points. This version is not blamed"} {
		if !strings.Contains(answer.Reason, want) {
			t.Errorf("%q is not said: %s", want, answer.Reason)
		}
	}
}

func TestWhatIsWorseThanTheWeatherIsABreach(t *testing.T) {
	for name, weather := range map[string]float64{"fair": 1, "bad": 30} {
		s := newReferenceScenario()
		answer, at := evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(int) []counts { return []counts{s.checkout.drawCounts(60), s.search.drawCounts(weather)} })
		if at == 0 || at > 10 || strings.Contains(answer.Reason, "search by ") != (weather > 1) {
			t.Errorf("%s weather, after %d looks: %+v", name, at, answer)
		}
	}
}

func TestInFairWeatherNothingIsSaidOfIt(t *testing.T) {
	s := newReferenceScenario()
	answer, at := evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(int) []counts { return []counts{s.checkout.drawCounts(1), s.search.drawCounts(1)} })
	if at != 0 || answer.BakeEndVerdictIfInconclusive != rules.VerdictHealthy && answer.Verdict != rules.VerdictHealthy || strings.Contains(answer.Reason, "search") {
		t.Errorf("after %d looks: %+v", at, answer)
	}
	if w := answer.ReferenceObservations; len(w) != 1 || w[0].TotalEvents == 0 || w[0].IncreaseAboveNormal != 0 {
		t.Errorf("%+v", w)
	}
}

// A service that cannot tell excuses nothing: the rule judges as if nothing were borrowed.
func TestAServiceThatCannotTellDoesNotSpeakAndTheVerdictSaysSo(t *testing.T) {
	rest := func(r rules.QueryResult) []rules.QueryResult { return []rules.QueryResult{r, r} }
	for name, test := range map[string]struct {
		search []rules.QueryResult
		tell   rules.UnusableReferencePeriods
		past   counts
		want   string
	}{
		"no series":           {missingCounts.queryResults(), rules.UnusableReferencePeriods{}, counts{1, 400}, "No series of requests."},
		"no number":           {counts{-5, 400}.queryResults(), rules.UnusableReferencePeriods{}, counts{1, 400}, ""},
		"a failed query":      {rest(rules.QueryResult{Err: rules.NewQueryError(rules.QueryTimedOut, "too slow")}), rules.UnusableReferencePeriods{}, counts{1, 400}, "Prometheus gives no usable answer: too slow."},
		"hardly any requests": {counts{3, 3}.queryResults(), rules.UnusableReferencePeriods{}, counts{1, 400}, "It has too little traffic."},
		"its own deployment":  {counts{200, 400}.queryResults(), rules.UnusableReferencePeriods{PeriodsAffectedByOwnDeployments: []rules.TimeRange{{From: deployedAt.Add(-time.Hour), To: deployedAt.Add(time.Hour)}}}, counts{1, 400}, "Its last deployment has not passed."},
		"no history":          {counts{200, 400}.queryResults(), rules.UnusableReferencePeriods{}, missingCounts, "There is no history."},
	} {
		t.Run(name, func(t *testing.T) {
			s := newReferenceScenario()
			s.search.historyAt = func(time.Time) counts { return test.past }
			e := s.newEvidence(t)
			e.(rules.EvidenceWithReferenceServices).SetUnusableReferencePeriods("search", test.tell)
			answer, at := rules.Evaluation{}, 0
			for k := 0; k < 20 && at == 0; k++ {
				answers := []rules.Evaluation{e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(k+1)*interval), slices.Concat(s.checkout.drawCounts(20).queryResults(), test.search))}
				rules.CombineTestsAndMarkBreaches(answers, 0)
				if answer = answers[0]; answer.Verdict == rules.VerdictBreached {
					at = k + 1
				}
			}
			if at == 0 || at > 5 || !strings.Contains(answer.Reason, "Not compared with search. "+test.want) {
				t.Errorf("after %d looks: %s", at, answer.Reason)
			}
			if len(answer.ReferenceObservations) != 1 || answer.ReferenceObservations[0].NotComparedReason == "" || answer.ReferenceObservations[0].IncreaseAboveNormal != 0 || answer.ReferenceObservations[0].ExplainsBreach {
				t.Errorf("%+v", answer.ReferenceObservations)
			}
		})
	}
}

// A service that was bad alone for a while, by its own deployment, speaks again afterwards.
func TestAServiceSpeaksAgainOnceItsDeploymentHasPassed(t *testing.T) {
	s := newReferenceScenario()
	e := s.newEvidence(t)
	e.(rules.EvidenceWithReferenceServices).SetUnusableReferencePeriods("search", rules.UnusableReferencePeriods{PeriodsAffectedByOwnDeployments: []rules.TimeRange{{From: deployedAt, To: deployedAt.Add(5 * time.Minute)}}})
	said := []string{}
	for k := range 40 {
		answer := e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(k+1)*interval), slices.Concat(s.checkout.drawCounts(1).queryResults(), s.search.drawCounts(1).queryResults()))
		if w := answer.ReferenceObservations; len(said) == 0 || said[len(said)-1] != w[0].NotComparedReason {
			said = append(said, w[0].NotComparedReason)
		}
	}
	if !slices.Equal(said, []string{"Its last deployment has not passed.", ""}) {
		t.Errorf("%q", said)
	}
}

func TestServicesThatAreMissedByTheOutageExcuseNothing(t *testing.T) {
	s := newReferenceScenario()
	_, at := evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(k int) []counts {
		return []counts{s.checkout.drawCounts(errorFactorDuringOutage(k)), s.search.drawCounts(1)}
	})
	if at < 41 || at > 46 {
		t.Errorf("after %d looks", at)
	}
}

func TestWhatTheServiceCountedWhileItsOwnVersionsWereBadIsNotNormalThere(t *testing.T) {
	s := newReferenceScenario()
	s.bad = []rules.TimeRange{{From: deployedAt.Add(-20 * time.Hour), To: deployedAt.Add(-time.Hour)}}
	s.search.historyAt = func(at time.Time) counts {
		if s.bad[0].Contains(at) {
			return counts{80, 400}
		}
		return counts{0.4, 400}
	}
	answer, _ := evaluateUntilBreach(s.newEvidence(t), 1, func(int) []counts { return []counts{s.checkout.drawCounts(1), s.search.drawCounts(1)} })
	if level := answer.ReferenceObservations[0].UsualBadShare; level > 0.002 {
		t.Errorf("the level is %v", level)
	}
}

// The old version serves in the same minutes: it knows better than another service.
func TestWhileAControlOfItsOwnSpeaksNothingIsBorrowed(t *testing.T) {
	s := newReferenceScenario()
	s.previous = "1"
	answer, at := evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(int) []counts {
		return []counts{s.checkout.drawCounts(30), s.checkout.drawCounts(1), s.search.drawCounts(60)}
	})
	if at == 0 || at > 5 || answer.ReferenceObservations != nil || strings.Contains(answer.Reason, "search") {
		t.Errorf("after %d looks: %+v", at, answer)
	}
	answer, at = evaluateUntilBreach(s.newEvidence(t), 20, func(int) []counts { return []counts{s.checkout.drawCounts(30), missingCounts, s.search.drawCounts(60)} })
	if at != 0 || len(answer.ReferenceObservations) != 1 || !strings.Contains(answer.Reason, "search by ") {
		t.Errorf("once it is gone, after %d looks: %+v", at, answer)
	}
}

// A limit is absolute; but who is to blame may be told by the weather.
func TestALimitIsProvedInAnyWeatherAndTheWeatherIsSaidToShareIt(t *testing.T) {
	s := newReferenceScenario()
	s.limit = new(0.01)
	answer, at := evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(int) []counts { return []counts{s.checkout.drawCounts(20), s.search.drawCounts(40)} })
	if at == 0 || !answer.ReferenceObservations[0].ExplainsBreach || !strings.Contains(answer.Reason, "Only the limit counts: other services got worse as well. Other services got worse in the same minutes: search by ") {
		t.Errorf("after %d looks: %+v", at, answer)
	}
	if answer, at = evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(int) []counts { return []counts{s.checkout.drawCounts(100), s.search.drawCounts(40)} }); at == 0 || answer.ReferenceObservations[0].ExplainsBreach {
		t.Errorf("what is proved to be worse than the weather is shared: after %d looks: %+v", at, answer)
	}
	s.limit, s.search.requestsPerEvaluation = new(0.002), 40_000
	s.search.historyAt = func(time.Time) counts { return counts{40, 40_000} }
	if answer, at = evaluateUntilBreach(s.newEvidence(t), evaluationsPerBake, func(int) []counts { return []counts{s.checkout.drawCounts(16), s.search.drawCounts(11)} }); at == 0 || answer.ReferenceObservations[0].IncreaseAboveNormal == 0 || answer.ReferenceObservations[0].ExplainsBreach {
		t.Errorf("what is three times the rise elsewhere is shared: after %d looks: %+v", at, answer)
	}
}

func TestSeveralServicesAreNamedEachWithItsRise(t *testing.T) {
	s := newReferenceScenario()
	rule, err := compare.NewRule(newTestConfig())
	if err != nil {
		t.Fatal(err)
	}
	lent := []compare.ReferenceRule{{Service: "cart", MissingReason: "There is no plan of it."}, {Service: "search", Rule: rule}, {Service: "mail", Rule: rule}}
	borrowing, err := rule.WithReferenceServices(lent)
	if err != nil {
		t.Fatal(err)
	}
	d := newTestDeployment()
	d.PreviousVersion = ""
	e := s.answerBaselineRequests(t, borrowing.NewEvidence(d).(rules.EvidenceNeedingBaseline))
	answer, _ := evaluateUntilBreach(e, 20, func(int) []counts {
		return []counts{s.checkout.drawCounts(10), s.search.drawCounts(20), s.checkout.drawCounts(10)}
	})
	if !strings.Contains(answer.Reason, "search by ") || !strings.Contains(answer.Reason, " points, mail by ") || !strings.Contains(answer.Reason, "Not compared with cart. There is no plan of it.") {
		t.Errorf("%s", answer.Reason)
	}
	if got := fmt.Sprint(e.(rules.EvidenceWithReferenceServices).ReferenceServices()); got != "[cart search mail]" {
		t.Errorf("borrows %s", got)
	}
}

func TestOnlyWhatIsBorrowedIsOptionalToAsk(t *testing.T) {
	rule, err := compare.NewRule(newTestConfig())
	if err != nil {
		t.Fatal(err)
	}
	borrowing, err := rule.WithReferenceServices([]compare.ReferenceRule{{Service: "search", Rule: rule}})
	if err != nil {
		t.Fatal(err)
	}
	for i, q := range borrowing.Queries(newTestDeployment()) {
		if q.IsOptional != (q.PlaceholderValues["service"] == "search") || q.IsOptional != (i >= 4) {
			t.Errorf("query %d: %+v", i, q)
		}
	}
	e := borrowing.NewEvidence(newTestDeployment()).(rules.EvidenceNeedingBaseline)
	var optional []bool
	for want, more := e.NextBaselineRequest(); more; want, more = e.NextBaselineRequest() {
		optional = append(optional, want.IsOptional())
		results := make([][]rules.QueryResult, len(want.Queries))
		for i, r := range (counts{1, 300}).queryResults() {
			results[i] = slices.Repeat([]rules.QueryResult{r}, want.InstantCount())
		}
		e.LearnBaseline(results, nil)
	}
	if got := fmt.Sprint(optional); got != "[false false true true]" {
		t.Errorf("optional: %s", got)
	}
}

func TestAHistoryThatCannotBeReadIsNotAskedForAgain(t *testing.T) {
	rule, err := compare.NewRule(newTestConfig())
	if err != nil {
		t.Fatal(err)
	}
	borrowing, err := rule.WithReferenceServices([]compare.ReferenceRule{{Service: "search", Rule: rule}})
	if err != nil {
		t.Fatal(err)
	}
	e := borrowing.NewEvidence(newTestDeployment()).(rules.EvidenceNeedingBaseline)
	asked := 0
	for want, more := e.NextBaselineRequest(); more && asked < 20; want, more = e.NextBaselineRequest() {
		results := make([][]rules.QueryResult, len(want.Queries))
		for i, r := range (counts{1, 300}).queryResults() {
			if want.IsOptional() {
				asked++
				r = rules.QueryResult{Err: rules.NewQueryError(rules.QueryTimedOut, "too slow")}
			}
			results[i] = slices.Repeat([]rules.QueryResult{r}, want.InstantCount())
		}
		e.LearnBaseline(results, nil)
	}
	answer := e.AddQueryResultsAndEvaluate(deployedAt.Add(interval), slices.Concat(counts{1, 300}.queryResults(), missingCounts.queryResults(), counts{1, 300}.queryResults()))
	if asked != 2 || !strings.Contains(answer.Reason, "Not compared with search. Its history was not read. Prometheus gives no usable answer: too slow.") {
		t.Errorf("asked %d queries: %s", asked, answer.Reason)
	}
}

func TestWhatIsWantedCannotBeBorrowed(t *testing.T) {
	c := newTestConfig()
	c.FewerIsWorse = true
	rule, err := compare.NewRule(c)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := rule.WithReferenceServices([]compare.ReferenceRule{{Service: "search", Rule: rule}}); err == nil {
		t.Error("it borrows")
	}
}

// Counters that come back after hours are not taken for an outage.
func TestTheFirstDataOfAServiceAfterAGapSaysNothing(t *testing.T) {
	s := newReferenceScenario()
	e := s.newEvidence(t)
	var rose []int
	for k := range 8 {
		search := missingCounts
		if k >= 4 {
			search = s.search.drawCounts(1)
		}
		if k == 4 {
			search = counts{1e6, 1e6}
		}
		if answer := e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(k+1)*interval), slices.Concat(s.checkout.drawCounts(1).queryResults(), search.queryResults())); answer.ReferenceObservations[0].IncreaseAboveNormal > 0 {
			rose = append(rose, k)
		}
	}
	if rose != nil {
		t.Errorf("it rose at looks %v", rose)
	}
}
