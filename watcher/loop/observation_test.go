package loop_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// scriptedSampler computes results from the instant.
type scriptedSampler struct {
	*fakeServiceAndPrometheus
	resultAt        func(at time.Time, q rules.Query) rules.QueryResult
	rangeQueryCount int
}

func (s *scriptedSampler) QueryInstant(_ context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	s.Lock()
	defer s.Unlock()
	out := make([]rules.QueryResult, len(queries))
	for i, q := range queries {
		out[i] = s.resultAt(at, q)
	}
	return out
}

func (s *scriptedSampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	s.Lock()
	s.rangeQueryCount++
	s.Unlock()
	return queryEachInstant(ctx, s, from, to, step, queries)
}

func newSingleValueResult(v float64) rules.QueryResult {
	return rules.QueryResult{Samples: []rules.Sample{{Value: v}}}
}

func runTestWithScriptedSampler(t *testing.T, p *rules.Plan, answer func(at time.Time, q rules.Query) rules.QueryResult, play func(s *ownerHarness, sampler *scriptedSampler)) {
	t.Helper()
	w := &fakeServiceAndPrometheus{}
	sampler := &scriptedSampler{fakeServiceAndPrometheus: w, resultAt: answer}
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w, plan: p, modifyConfigOfEveryReplica: func(c *loop.Config) { c.Sampler = sampler }}, func(s *ownerHarness) { play(s, sampler) })
}

func TestWatchDoesNotPassWhileCatchingUp(t *testing.T) {
	var bad time.Time // when 2.4.0 becomes bad
	runTestWithScriptedSampler(t, watchertest.NewPlan(), func(at time.Time, q rules.Query) rules.QueryResult {
		if q.PlaceholderValues["version"] == "2.4.0" && !at.Before(bad) {
			return newSingleValueResult(5)
		}
		return newSingleValueResult(0)
	}, func(s *ownerHarness, sampler *scriptedSampler) {
		sampler.Lock()
		bad = time.Now().Add(1000 * time.Hour)
		sampler.Unlock()
		s.deployAndPass("2.3.9")
		mark := s.journal.summary()
		s.deployAndAnnounce("2.4.0")
		s.replicas[0].stopAndWait()
		sampler.Lock()
		bad = time.Now().Add(5 * time.Hour) // later than one request can reach
		sampler.Unlock()
		s.advanceFakeTime(6 * time.Hour)
		s.startReplica("a2")
		s.advanceFakeTime(10 * time.Minute)
		if got := s.journalSummarySinceEarlierOne(mark); got != "opened extended ruled" { // people decide, because it began hours after the bake
			t.Errorf("journal: %s", got)
		}
	})
}

// skippedInstantCountingRule is healthy and counts skipped instants.
type skippedInstantCountingRule struct {
	lastObservedAt      *time.Time
	skippedInstantCount *int
}

func (skippedInstantCountingRule) Queries(d rules.Deployment) []rules.Query {
	return []rules.Query{{PlaceholderValues: d.PlaceholderValues()}}
}

func (g skippedInstantCountingRule) NewEvidence(rules.Deployment) rules.Evidence {
	*g.lastObservedAt = time.Time{}
	return g
}

func (g skippedInstantCountingRule) AddQueryResultsAndEvaluate(at time.Time, _ []rules.QueryResult) rules.Evaluation {
	if !g.lastObservedAt.IsZero() && at.Sub(*g.lastObservedAt) != 15*time.Second {
		*g.skippedInstantCount++
	}
	*g.lastObservedAt = at
	return rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: "Healthy."}
}

func TestFailedInstantIsQueriedAgainDuringCatchUp(t *testing.T) {
	failed, rule := false, skippedInstantCountingRule{new(time.Time), new(int)}
	w := &fakeServiceAndPrometheus{}
	sampler := &scriptedSampler{fakeServiceAndPrometheus: w}
	sampler.resultAt = func(at time.Time, q rules.Query) rules.QueryResult {
		if q.PlaceholderValues["version"] == "2.4.0" && !failed && at.Minute() == 40 && at.Second() > 30 {
			failed = true
			return rules.QueryResult{Err: rules.NewQueryError(rules.QueryTimedOut, "too slow")}
		}
		return newSingleValueResult(0)
	}
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler, c.BuildRules = sampler, func(rules.Plan) ([]rules.Rule, error) { return []rules.Rule{rule}, nil }
	}}, func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		mark := s.journal.summary()
		s.deployAndAnnounce("2.4.0")
		s.replicas[0].stopAndWait()
		s.advanceFakeTime(25 * time.Minute)
		s.startReplica("a2")
		s.advanceFakeTime(10 * time.Minute)
		if got := s.journalSummarySinceEarlierOne(mark); got != "opened passed" || !failed || *rule.skippedInstantCount > 0 {
			t.Errorf("journal: %s, failed %v, %d skipped instants", got, failed, *rule.skippedInstantCount)
		}
	})
}

func TestMissingDataIsNotQueriedAgain(t *testing.T) {
	runTestWithScriptedSampler(t, watchertest.NewPlan(), func(time.Time, rules.Query) rules.QueryResult {
		return rules.QueryResult{Err: rules.NewQueryError(rules.QueryPlaceholderUnbound, "no previous version")}
	}, func(s *ownerHarness, sampler *scriptedSampler) {
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(20 * time.Minute)
		if sampler.rangeQueryCount > 0 {
			t.Errorf("%d range queries for missing data", sampler.rangeQueryCount)
		}
		view := s.watchViewOfCheckout()
		if view.Evaluations[0].Verdict != rules.VerdictNoData {
			t.Errorf("%+v", view.Evaluations)
		}
	})
}

func TestBlindShadowRuleDoesNotPreventPass(t *testing.T) {
	runTestWithScriptedSampler(t, watchertest.NewPlan(watchertest.WithRules("errors", "latency"), func(p *rules.Plan) { p.Rules[1].EnforcementMode = rules.ModeShadow }), func(_ time.Time, q rules.Query) rules.QueryResult {
		if q.PromQLTemplate == "latency" {
			return rules.QueryResult{Err: rules.NewQueryError(rules.QueryInvalid, "no such function")}
		}
		return newSingleValueResult(0)
	}, func(s *ownerHarness, _ *scriptedSampler) {
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(31 * time.Minute)
		s.expectJournalSince("", "opened passed")
	})
}

func TestRollbackIsVerifiedAfterFourHealthyRounds(t *testing.T) {
	var back time.Time // when the target was live again
	runTestWithScriptedSampler(t, watchertest.NewPlan(), func(at time.Time, q rules.Query) rules.QueryResult {
		switch since := at.Sub(back); {
		case q.PlaceholderValues["version"] == "2.4.0":
			return newSingleValueResult(5)
		case back.IsZero() || since < 40*time.Second || since > time.Minute:
			return newSingleValueResult(0)
		}
		return newSingleValueResult(5) // one or two bad results between healthy ones
	}, func(s *ownerHarness, sampler *scriptedSampler) {
		s.deployAndPass("2.3.9")
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(50 * time.Second)
		sampler.Lock()
		i := slices.IndexFunc(s.journal.entries, func(e watcher.Entry) bool { return e.Kind == watcher.EntryRollbackEnded })
		if i < 0 {
			t.Fatalf("not rolled back: %s", s.journal.summary())
		}
		back = s.journal.entries[i].At
		sampler.Unlock()
		s.advanceFakeTime(10 * time.Minute)
		i = slices.IndexFunc(s.journal.entries, func(e watcher.Entry) bool { return e.Kind == watcher.EntryRollbackVerification })
		if i < 0 || !s.journal.entries[i].ServiceRecovered {
			t.Fatalf("not verified: %s", s.journal.summary())
		}
		if took := s.journal.entries[i].At.Sub(back); took < 2*time.Minute || took > 3*time.Minute {
			t.Errorf("verified after %s, want four rounds after the last bad one", took)
		}
	})
}

// skippedInstantTolerantRule starts counting again after skipped instants.
type skippedInstantTolerantRule struct{ threeBadResultsRule }

func (p skippedInstantTolerantRule) NewEvidence(rules.Deployment) rules.Evidence {
	return &skippedInstantTolerantEvidence{breachAfterThreeBadResultsEvidence: breachAfterThreeBadResultsEvidence{interval: p.interval}}
}

type skippedInstantTolerantEvidence struct {
	breachAfterThreeBadResultsEvidence
}

func (p *skippedInstantTolerantEvidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	if at.Sub(p.lastObservedAt) > p.interval {
		p.lastObservedAt, p.consecutiveBadResultCount = time.Time{}, 0
	}
	return p.breachAfterThreeBadResultsEvidence.AddQueryResultsAndEvaluate(at, got)
}

func TestBreachIsFoundAfterUnanswerableInstants(t *testing.T) {
	for _, reason := range []rules.QueryErrorReason{rules.QueryInvalid, rules.QueryResultTooLarge, rules.QueryResultPartial, rules.QueryResultWrongType, rules.QueryResultMultipleSeries} {
		t.Run(string(reason), func(t *testing.T) {
			var until time.Time // earlier instants never have a result
			w := &fakeServiceAndPrometheus{}
			sampler := &scriptedSampler{fakeServiceAndPrometheus: w, resultAt: func(at time.Time, q rules.Query) rules.QueryResult {
				switch {
				case q.PlaceholderValues["version"] != "2.4.0":
					return newSingleValueResult(0)
				case at.Before(until):
					return rules.QueryResult{Err: rules.NewQueryError(reason, "while pods change")}
				}
				return newSingleValueResult(5)
			}}
			runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
				c.Sampler, c.BuildRules = sampler, func(rules.Plan) ([]rules.Rule, error) {
					return []rules.Rule{skippedInstantTolerantRule{threeBadResultsRule{"errors", 15 * time.Second}}}, nil
				}
			}}, func(s *ownerHarness) {
				s.deployAndPass("2.3.9")
				mark := s.journal.summary()
				sampler.Lock()
				until = time.Now().Add(time.Minute)
				sampler.Unlock()
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(10 * time.Minute)
				s.expectJournalSince(mark, completedRollbackJournalSummary)
			})
		})
	}
}

// failingOrSlowSampler fails the rule "bad" at once. Batches with other rules take most of an
// interval.
type failingOrSlowSampler struct {
	*fakeServiceAndPrometheus
	queryCountByTemplate map[string]int
}

func (s *failingOrSlowSampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	return resultsOfFirstInstant(s.QueryRange(ctx, at, at, time.Second, queries))
}

func (s *failingOrSlowSampler) QueryRange(_ context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	results, slow := make([][]rules.QueryResult, len(queries)), false
	for i, q := range queries {
		s.Lock()
		s.queryCountByTemplate[q.PromQLTemplate]++
		s.Unlock()
		result := newSingleValueResult(0)
		if q.PromQLTemplate == "bad" {
			result = rules.QueryResult{Err: rules.NewQueryError(rules.QueryServerError, "503")}
		}
		slow = slow || q.PromQLTemplate != "bad"
		for at := from; !at.After(to); at = at.Add(step) {
			results[i] = append(results[i], result)
		}
	}
	if slow {
		<-time.After(13 * time.Second)
	}
	return results
}

func resultsOfFirstInstant(rows [][]rules.QueryResult) (results []rules.QueryResult) {
	for _, row := range rows {
		results = append(results, row[0])
	}
	return results
}

func TestFailingRuleIsQueriedOncePerInterval(t *testing.T) {
	w := &fakeServiceAndPrometheus{}
	sampler := &failingOrSlowSampler{fakeServiceAndPrometheus: w, queryCountByTemplate: map[string]int{}}
	p := watchertest.NewPlan(func(p *rules.Plan) {
		p.Rules = []rules.RuleSpec{{Name: "bad", EnforcementMode: rules.ModeEnforce}, {Name: "good", EnforcementMode: rules.ModeEnforce}}
	})
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w, plan: p, modifyConfigOfEveryReplica: func(c *loop.Config) { c.Sampler = sampler }}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(10 * time.Minute)
		sampler.Lock()
		defer sampler.Unlock()
		if sampler.queryCountByTemplate["bad"] > 41 || sampler.queryCountByTemplate["good"] < 39 {
			t.Errorf("queries in 40 intervals: %v", sampler.queryCountByTemplate)
		}
	})
}

func TestQueriesUseSlotNamedByLaterEvent(t *testing.T) {
	slots := map[string]int{}
	w := &fakeServiceAndPrometheus{}
	sampler := &scriptedSampler{fakeServiceAndPrometheus: w, resultAt: func(_ time.Time, q rules.Query) rules.QueryResult {
		slots[q.PlaceholderValues["slot"]]++
		return newSingleValueResult(0)
	}}
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) { c.Sampler = sampler }}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.Step = rules.DeploymentStarted })
		s.advanceFakeTime(time.Minute)
		s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.Slot = "green" })
		sampler.Lock()
		before := slots[""]
		sampler.Unlock()
		s.advanceFakeTime(5 * time.Minute)
		sampler.Lock()
		defer sampler.Unlock()
		if slots["green"] < 20 || slots[""] > before {
			t.Errorf("queried slots: %v", slots)
		}
	})
}

// samplerWithOneHangingPrometheus lets queries to one Prometheus time out.
type samplerWithOneHangingPrometheus struct{ *fakeServiceAndPrometheus }

func (h samplerWithOneHangingPrometheus) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	if queries[0].PrometheusName == "hung" {
		<-ctx.Done()
		return nil
	}
	return h.fakeServiceAndPrometheus.QueryInstant(ctx, at, queries)
}

func TestHangingPrometheusDoesNotDelayOtherWatches(t *testing.T) {
	w := &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}
	s := &ownerHarness{fakeServiceAndPrometheus: w, plan: watchertest.NewPlan()}
	s.modifyConfigOfEveryReplica = func(c *loop.Config) {
		c.Sampler = samplerWithOneHangingPrometheus{w}
		c.PlanForDeployment = func(d rules.Deployment) *rules.Plan {
			if d.Service == "checkout" {
				return s.plan
			}
			return watchertest.NewPlan(func(p *rules.Plan) { p.Service, p.PrometheusName = d.Service, "hung" })
		}
		c.BuildRules = func(p rules.Plan) ([]rules.Rule, error) {
			return []rules.Rule{singlePrometheusRule(p.PrometheusName)}, nil
		}
	}
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		s.deployAndAnnounce("1", func(d *rules.Deployment) { d.Service = "search" })
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(time.Minute) // a little more than three evaluations
		if len(s.rollbackIdempotencyKeys) != 1 {
			t.Errorf("%d rollbacks within a minute", len(s.rollbackIdempotencyKeys))
		}
	})
}

// singlePrometheusRule queries the Prometheus with this name.
type singlePrometheusRule string

func (o singlePrometheusRule) Queries(d rules.Deployment) []rules.Query {
	return []rules.Query{{PrometheusName: string(o), PlaceholderValues: d.PlaceholderValues()}}
}

func (singlePrometheusRule) NewEvidence(rules.Deployment) rules.Evidence {
	return &breachAfterThreeBadResultsEvidence{interval: 15 * time.Second}
}

func TestBakeThatEndedDuringDowntimePassesAfterCatchUp(t *testing.T) {
	long := watchertest.NewPlan(func(p *rules.Plan) { p.BakeDuration = watchertest.Minutes(6 * 60) })
	runOwnerTest(t, &fakeServiceAndPrometheus{}, long, func(s *ownerHarness) {
		s.deployAndAnnounce("1.0.0")
		s.advanceFakeTime(6*time.Hour - time.Minute)
		s.replicas[0].stopAndWait()
		s.advanceFakeTime(2 * time.Minute)
		s.startReplica("b")
		s.advanceFakeTime(5 * time.Minute)
		if got := s.lastOutcomeOfCheckout(); got != watcher.OutcomePassed || strings.Contains(s.journal.summary(), string(watcher.NoteTopicBakeExtended)) {
			t.Errorf("%q: %s", got, s.journal.summary())
		}
	})
}

type recordedMetrics struct {
	missedEvaluationCount int
	timesToFirstVerdict   []time.Duration
}

func (*recordedMetrics) CountFailedAppend(watcher.EntryKind) {}
func (*recordedMetrics) ObserveTimeToDecision(time.Duration) {}
func (*recordedMetrics) CountEntry(watcher.Entry)            {}
func (*recordedMetrics) SetOpenWatches(int)                  {}
func (c *recordedMetrics) ObserveTickAndMissedEvaluations(_ time.Duration, missed int) {
	c.missedEvaluationCount += missed
}

func (c *recordedMetrics) ObserveTimeToFirstVerdict(after time.Duration) {
	c.timesToFirstVerdict = append(c.timesToFirstVerdict, after)
}

func TestTimeToFirstVerdictIsObservedOnceForEachWatch(t *testing.T) {
	var c recordedMetrics
	plan := watchertest.NewPlan()
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: plan, modifyConfigOfEveryReplica: func(config *loop.Config) {
		config.MetricsRecorder = &c
	}}, func(s *ownerHarness) {
		for _, version := range []string{"2.4.0", "2.5.0"} {
			s.deployAndAnnounce(version)
			s.advanceFakeTime(time.Minute)
		}
		s.replicas[0].stopAndWait()
		if times := c.timesToFirstVerdict; len(times) != 2 || slices.Min(times) <= 0 || slices.Max(times) > 2*time.Duration(plan.EvaluationInterval) {
			t.Errorf("got %v, want two within two intervals", times)
		}
	})
}

type slowSampler struct {
	*fakeServiceAndPrometheus
	delay time.Duration
}

func (s slowSampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	<-time.After(s.delay)
	return s.fakeServiceAndPrometheus.QueryInstant(ctx, at, queries)
}

func TestMissedEvaluationIsCountedOnce(t *testing.T) {
	var c recordedMetrics
	w := &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(config *loop.Config) {
		config.Sampler, config.MetricsRecorder = slowSampler{w, 50 * time.Second}, &c
	}}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(45 * time.Second) // evaluated at 15s; that query still runs at 30s and 45s
		s.replicas[0].stopAndWait()
		if c.missedEvaluationCount < 1 || c.missedEvaluationCount > 2 {
			t.Errorf("%d missed evaluations, want one per instant", c.missedEvaluationCount)
		}
	})
}
