package compare_test

import (
	"errors"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

const interval = 15 * time.Second

var deployedAt = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// counts are the events of one arm at one look; nil results where nil.
type counts struct{ bad, total float64 }

var missingCounts = counts{math.NaN(), math.NaN()}

// simulatedService answers what the rule asks, in the order in which it asks.
type simulatedService struct {
	random                *rand.Rand
	badShare              float64 // of bad requests, usually
	requestsPerEvaluation float64 // requests a look
	historyAt             func(at time.Time) counts
}

func newSimulatedService(share, rate float64) *simulatedService {
	s := &simulatedService{random: rand.New(rand.NewPCG(1, 2)), badShare: share, requestsPerEvaluation: rate}
	s.historyAt = func(time.Time) counts { return s.drawCounts(1) }
	return s
}

// drawCounts returns the counts of one look in which so many times the usual are bad.
func (s *simulatedService) drawCounts(times float64) counts {
	c := counts{total: s.requestsPerEvaluation}
	for range int(s.requestsPerEvaluation) {
		if s.random.Float64() < s.badShare*times {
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

// newEvidenceWithHistory begins the evidence and answers all that it wants to know of the past.
func newEvidenceWithHistory(t *testing.T, c compare.Config, d rules.Deployment, s *simulatedService, bad ...rules.TimeRange) rules.EvidenceNeedingBaseline {
	t.Helper()
	rule, err := compare.NewRule(c)
	if err != nil {
		t.Fatal(err)
	}
	return answerBaselineRequests(t, rule.NewEvidence(d), s, bad...)
}

func answerBaselineRequests(t testing.TB, e rules.Evidence, s *simulatedService, bad ...rules.TimeRange) rules.EvidenceNeedingBaseline {
	t.Helper()
	evidence, ok := e.(rules.EvidenceNeedingBaseline)
	if !ok {
		t.Fatal("the evidence wants no history")
	}
	for range 10 {
		want, more := evidence.NextBaselineRequest()
		if !more {
			return evidence
		}
		results := make([][]rules.QueryResult, len(want.Queries))
		at := want.From
		for range want.InstantCount() {
			c := s.historyAt(at)
			if want.Step > interval && !math.IsNaN(c.total) { // a row of several looks
				for range int(want.Step/interval) - 1 {
					more := s.historyAt(at)
					c.bad, c.total = c.bad+more.bad, c.total+more.total
				}
			}
			for i, r := range c.queryResults() {
				results[i] = append(results[i], r)
			}
			at = at.Add(want.Step)
		}
		evidence.LearnBaseline(results, bad)
	}
	t.Fatal("it never knows enough")
	return nil
}

// evaluateUntilBreach folds looks until one is a breach, or so many; it returns the last answer and
// after how many looks the breach was.
func evaluateUntilBreach(e rules.Evidence, looks int, arms func(look int) []counts) (answer rules.Evaluation, breached int) {
	for k := range looks {
		var results []rules.QueryResult
		for _, c := range arms(k) {
			results = append(results, c.queryResults()...)
		}
		answers := []rules.Evaluation{e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(k+1)*interval), results)}
		rules.CombineTestsAndMarkBreaches(answers, 0)
		if answer = answers[0]; answer.Verdict == rules.VerdictBreached {
			return answer, k + 1
		}
	}
	return answer, 0
}
