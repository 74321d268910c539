package compare_test

import (
	"errors"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

const interval = 15 * time.Second

var deployedAt = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// counts are the events of one arm in one evaluation. A total of NaN gives empty query results.
type counts struct{ bad, total float64 }

var missingCounts = counts{math.NaN(), math.NaN()}

// simulatedService draws the counts for a rule's queries.
type simulatedService struct {
	random                *rand.Rand
	badShare              float64 // the usual one
	requestsPerEvaluation float64
	historyAt             func(at time.Time) counts
}

func newSimulatedService(share, rate float64) *simulatedService {
	s := &simulatedService{random: rand.New(rand.NewPCG(1, 2)), badShare: share, requestsPerEvaluation: rate}
	s.historyAt = func(time.Time) counts { return s.drawCounts(1) }
	return s
}

// drawCounts returns the counts of one evaluation in which the usual share is multiplied by the factor.
func (s *simulatedService) drawCounts(factor float64) counts {
	c := counts{total: s.requestsPerEvaluation}
	for range int(s.requestsPerEvaluation) {
		if s.random.Float64() < s.badShare*factor {
			c.bad++
		}
	}
	return c
}

func (c counts) queryResults() []rules.QueryResult {
	if math.IsNaN(c.total) {
		return make([]rules.QueryResult, 2)
	}
	return []rules.QueryResult{{Samples: []rules.Sample{{Value: c.bad}}}, {Samples: []rules.Sample{{Value: c.total}}}}
}

func readTestResults(got []rules.QueryResult, _ float64) (threshold.Observation, error) {
	bad, _, errBad := threshold.ReadCount(got[0], "errors")
	total, present, errTotal := threshold.ReadCount(got[1], "requests")
	if err := errors.Join(errBad, errTotal); err != nil {
		return threshold.Observation{}, err
	}
	if !present {
		return threshold.Observation{}, rules.NewQueryError(rules.QueryResultEmpty, "no series of requests")
	}
	return threshold.Observation{BadEvents: bad, TotalEvents: total}, nil
}

func newTestConfig() compare.Config {
	requests, err := promql.ParseSelector("requests_total")
	if err != nil {
		panic(err)
	}
	scope, err := promql.NewSeriesScope(rules.SeriesSelection{VersionLabel: "version"})
	if err != nil {
		panic(err)
	}
	return compare.Config{
		Settings: rules.RuleSettings{
			RuleSpec:           rules.RuleSpec{Name: "errors", Window: rules.Duration(5 * time.Minute)},
			EvaluationInterval: rules.Duration(interval), BakeDuration: rules.Duration(30 * time.Minute), PrometheusName: "main",
		},
		CountedEventsNoun: "errors", TotalEventsNoun: "requests", Scope: scope, Selectors: []*promql.Selector{requests},
		BuildQueries: func(arm promql.ComparisonArm, step rules.Duration) []rules.Query {
			series := scope.SeriesOfArm(requests, arm)
			return scope.BuildQueriesFromTemplates("main", arm.Deployment, series.SummedIncreaseExpr(step), series.SummedIncreaseExpr(step))
		},
		ReadResults: readTestResults,
	}
}

func newTestDeployment() rules.Deployment {
	return rules.Deployment{Service: "checkout", Environment: "production", Version: "2", PreviousVersion: "1", Strategy: rules.StrategyCanary, OccurredAt: deployedAt}
}

// newEvidenceWithHistory returns evidence that has loaded the service's history.
func newEvidenceWithHistory(t *testing.T, c compare.Config, d rules.Deployment, s *simulatedService, excluded ...rules.TimeRange) rules.EvidenceNeedingBaseline {
	t.Helper()
	rule, err := compare.NewRule(c)
	if err != nil {
		t.Fatal(err)
	}
	return answerBaselineRequests(t, rule.NewEvidence(d), s, excluded...)
}

func answerBaselineRequests(t testing.TB, e rules.Evidence, s *simulatedService, excluded ...rules.TimeRange) rules.EvidenceNeedingBaseline {
	t.Helper()
	evidence, ok := e.(rules.EvidenceNeedingBaseline)
	if !ok {
		t.Fatal("the evidence requests no history")
	}
	for range 10 {
		request, more := evidence.NextBaselineRequest()
		if !more {
			return evidence
		}
		results := make([][]rules.QueryResult, len(request.Queries))
		at := request.From
		for range request.InstantCount() {
			c := s.historyAt(at)
			if request.Step > interval && !math.IsNaN(c.total) { // a row of several evaluations
				for range int(request.Step/interval) - 1 {
					more := s.historyAt(at)
					c.bad, c.total = c.bad+more.bad, c.total+more.total
				}
			}
			for i, r := range c.queryResults() {
				results[i] = append(results[i], r)
			}
			at = at.Add(request.Step)
		}
		evidence.LearnBaseline(results, excluded)
	}
	t.Fatal("the baseline requests never end")
	return nil
}

// evaluateUntilBreach stops at a breach, or after the given number of evaluations. It returns the last evaluation
// and how many it took to reach the breach, or 0 without one.
func evaluateUntilBreach(e rules.Evidence, evaluationCount int, arms func(evaluation int) []counts) (result rules.Evaluation, breachedAfter int) {
	for k := range evaluationCount {
		var results []rules.QueryResult
		for _, c := range arms(k) {
			results = append(results, c.queryResults()...)
		}
		evaluations := []rules.Evaluation{e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(k+1)*interval), results)}
		rules.CombineTestsAndMarkBreaches(evaluations, 0)
		if result = evaluations[0]; result.Verdict == rules.VerdictBreached {
			return result, k + 1
		}
	}
	return result, 0
}
