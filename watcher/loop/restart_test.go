package loop_test

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/threshold"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

const evaluationInterval = 15 * time.Second

// simulatedRequestCountSampler returns the counters of services that get 100 requests per interval.
type simulatedRequestCountSampler struct {
	scriptedSampler
	badPerThousandFunc func(service string, at time.Time) float64
	queryErrorFunc     func(q rules.Query, at time.Time) error
}

func newSimulatedRequestCountSampler(bad func(service string, at time.Time) float64) *simulatedRequestCountSampler {
	w := &simulatedRequestCountSampler{badPerThousandFunc: bad, queryErrorFunc: func(rules.Query, time.Time) error { return nil }}
	w.fakeServiceAndPrometheus = &fakeServiceAndPrometheus{}
	w.resultAt = func(at time.Time, q rules.Query) rules.QueryResult {
		if err := w.queryErrorFunc(q, at); err != nil {
			return rules.QueryResult{Err: err}
		}
		return w.answerCountQuery(at, q)
	}
	return w
}

const requestsPerInterval = 100

// answerCountQuery answers queries like `errors:1m0s{service="$service"}`, for errors and requests.
func (w *simulatedRequestCountSampler) answerCountQuery(at time.Time, q rules.Query) rules.QueryResult {
	if q.PromQLTemplate == "vector(1)" {
		return newSingleValueResult(1)
	}
	name, _, _ := strings.Cut(q.PromQLTemplate, "{")
	what, length, _ := strings.Cut(name, ":")
	step, err := time.ParseDuration(length)
	if err != nil {
		panic(err)
	}
	sum := 0.0
	for ; step > 0; step, at = step-evaluationInterval, at.Add(-evaluationInterval) {
		if what == "requests" {
			sum += requestsPerInterval
			continue
		}
		sum += roundPseudorandomly(q.PlaceholderValues["service"], at, requestsPerInterval*w.badPerThousandFunc(q.PlaceholderValues["service"], at)/1000)
	}
	return newSingleValueResult(sum)
}

// roundPseudorandomly rounds up or down at random, but always the same way for an instant.
func roundPseudorandomly(service string, at time.Time, mean float64) float64 {
	h := fnv.New64a()
	fmt.Fprint(h, service, at.Unix())
	whole := float64(int(mean))
	if float64(h.Sum64()%10007)/10007 < mean-whole {
		return whole + 1
	}
	return whole
}

// buildRulesWithReferenceServices builds the plan's rules as comparisons with their reference services.
func buildRulesWithReferenceServices(p rules.Plan) (built []rules.Rule, err error) {
	for _, spec := range p.Rules {
		rule, err := newComparisonRule(p, spec)
		if err != nil {
			return nil, err
		}
		var lent []compare.ReferenceRule
		for _, s := range spec.ReferenceServices {
			theirs, err := newComparisonRule(p, spec)
			if err != nil {
				return nil, err
			}
			lent = append(lent, compare.ReferenceRule{Service: s.Service, Rule: theirs})
		}
		if rule, err = rule.WithReferenceServices(lent); err != nil {
			return nil, err
		}
		built = append(built, rule)
	}
	return built, nil
}

func newComparisonRule(p rules.Plan, spec rules.RuleSpec) (*compare.Rule, error) {
	var limit *float64
	if text := string(spec.Options); text != "" && text != "null" {
		limit = new(float64)
		if err := json.Unmarshal(spec.Options, limit); err != nil {
			return nil, err
		}
	}
	return compare.NewRule(compare.Config{
		Limit:             limit,
		Settings:          rules.RuleSettings{RuleSpec: spec, EvaluationInterval: p.EvaluationInterval, PrometheusName: p.PrometheusName, BakeDuration: p.BakeDuration},
		CountedEventsNoun: "errors", TotalEventsNoun: "requests",
		BuildQueries: func(arm promql.ComparisonArm, step rules.Duration) (queries []rules.Query) {
			for _, what := range []string{"errors", "requests"} {
				queries = append(queries, rules.Query{PrometheusName: p.PrometheusName, PromQLTemplate: what + ":" + time.Duration(step).String() + `{service="$service"}`, PlaceholderValues: arm.Deployment.PlaceholderValues()})
			}
			return queries
		},
		ReadResults: func(got []rules.QueryResult, _ float64) (threshold.Observation, error) {
			if len(got[0].Samples) == 0 || len(got[1].Samples) == 0 {
				return threshold.Observation{}, rules.NewQueryError(rules.QueryResultEmpty, "no series")
			}
			return threshold.Observation{BadEvents: got[0].Samples[0].Value, TotalEvents: got[1].Samples[0].Value}, nil
		},
	})
}

// newPlanWithReferenceServices returns a plan with one rule that uses these reference services.
func newPlanWithReferenceServices(borrows ...string) *rules.Plan {
	return watchertest.NewPlan(func(p *rules.Plan) {
		p.MinBakeDuration = p.BakeDuration
		p.Rules = []rules.RuleSpec{{Name: "errors", Kind: "error-rate", Severity: rules.SeverityCritical, EnforcementMode: rules.ModeEnforce, Window: watchertest.Minutes(5)}}
		for _, service := range borrows {
			p.Rules[0].ReferenceServices = append(p.Rules[0].ReferenceServices, rules.ReferenceService{Service: service})
		}
	})
}

// runTestWithReferenceServices uses the plan for its service, and one without reference services for
// all others.
func runTestWithReferenceServices(t *testing.T, w *simulatedRequestCountSampler, p *rules.Plan, play func(s *ownerHarness)) {
	t.Helper()
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w.fakeServiceAndPrometheus, plan: p, modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler, c.BuildRules = w, buildRulesWithReferenceServices
		c.PlanForDeployment = func(d rules.Deployment) *rules.Plan {
			if d.Service == p.Service {
				return p
			}
			other := newPlanWithReferenceServices()
			other.Service, other.BakeDuration, other.MinBakeDuration = d.Service, watchertest.Minutes(10), watchertest.Minutes(10)
			return other
		}
	}}, play)
}

func (s *ownerHarness) evaluationsJSON() string {
	s.t.Helper()
	text, err := json.Marshal(s.watchViewOfCheckout().Evaluations)
	if err != nil {
		s.t.Fatal(err)
	}
	return string(text)
}

func (s *ownerHarness) replaceLastReplica(name string) {
	s.t.Helper()
	s.replicas[len(s.replicas)-1].stopAndWait()
	s.startReplica(name)
}

func TestEvidenceRebuiltAfterRestartIsUnchanged(t *testing.T) {
	t.Parallel()
	begun := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) // when fake time starts
	since := func(at time.Time, from, to int) bool {
		return at.After(begun.Add(time.Duration(from)*time.Minute)) && !at.After(begun.Add(time.Duration(to)*time.Minute))
	}
	for name, test := range testsize.Cases(map[string]struct {
		plan *rules.Plan
		bad  func(service string, at time.Time) float64
	}{
		"a rise that is too small to breach": {newPlanWithReferenceServices(), func(_ string, at time.Time) float64 {
			if since(at, 10, 30) {
				return 17
			}
			return 10
		}},
		"a shared outage after a deployment of the reference service": {newPlanWithReferenceServices("search"), func(service string, at time.Time) float64 {
			switch {
			case since(at, 19, 26):
				return 200
			case service == "search" && since(at, 5, 13): // because of its own deployment
				return 13
			}
			return 10
		}},
	}) {
		t.Run(name, func(t *testing.T) {
			play := func(restarts ...int) (said []string) {
				runTestWithReferenceServices(t, newSimulatedRequestCountSampler(test.bad), test.plan, func(s *ownerHarness) {
					s.deployAndAnnounce("2.4.0")
					for minute := range 28 {
						if minute == 4 {
							s.deployAndAnnounce("7.0.0", func(d *rules.Deployment) { d.Service = "search" })
						}
						for _, at := range restarts {
							if at == minute {
								s.replaceLastReplica(fmt.Sprint("after ", minute))
							}
						}
						s.advanceFakeTime(time.Minute)
						said = append(said, s.evaluationsJSON())
					}
				})
				return said
			}
			live := play()
			if distinct := len(live); distinct != 28 || live[27] == live[10] {
				t.Fatalf("the evaluations don't change: %s", live[27])
			}
			for _, restarts := range [][]int{{3}, {12}, {17}, {22}, {12, 17, 22, 27}} {
				for minute, said := range play(restarts...) {
					if said != live[minute] {
						t.Fatalf("after restarts in minutes %v, minute %d is\n%s\nwant\n%s", restarts, minute, said, live[minute])
					}
				}
			}
		})
	}
}
