package loop_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// queriedInstantCountingSampler counts the queried instants.
type queriedInstantCountingSampler struct {
	scriptedSampler
	instantCountByTemplate map[string]int
}

func newQueriedInstantCountingSampler() *queriedInstantCountingSampler {
	l := &queriedInstantCountingSampler{instantCountByTemplate: map[string]int{}}
	l.fakeServiceAndPrometheus = &fakeServiceAndPrometheus{}
	l.resultAt = func(_ time.Time, q rules.Query) rules.QueryResult {
		l.instantCountByTemplate[q.PromQLTemplate]++
		switch {
		case l.isPrometheusDown:
			return rules.QueryResult{Err: rules.NewQueryError(rules.QueryServerUnreachable, "connection refused")}
		case q.PlaceholderValues["version"] == "2.4.0" && q.PromQLTemplate == "errors":
			return newSingleValueResult(5)
		}
		return newSingleValueResult(0)
	}
	return l
}

func (l *queriedInstantCountingSampler) setPrometheusDown(down bool) {
	l.Lock()
	defer l.Unlock()
	l.isPrometheusDown = down
}

func (l *queriedInstantCountingSampler) queriedInstantCount(template string) int {
	l.Lock()
	defer l.Unlock()
	return l.instantCountByTemplate[template]
}

func runTestWithInstantCountingSampler(t *testing.T, p *rules.Plan, l *queriedInstantCountingSampler, built []rules.Rule, play func(s *ownerHarness)) {
	t.Helper()
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: l.fakeServiceAndPrometheus, plan: p, modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler = l
		withRulesInsteadOfPlan(built...)(c)
	}}, play)
}

func evaluateValueAboveOneAsBreach(_ time.Time, value float64) rules.Evaluation {
	if value > 1 {
		return rules.Evaluation{Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Reason: "5% of requests fail."}
	}
	return rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: "0% of requests fail."}
}

// newRuleWithWeekBaseline returns a rule that needs a week of requests as its baseline.
func newRuleWithWeekBaseline(log *evidenceCallLog) scriptedRule {
	return scriptedRule{name: "errors", baselineRequestsFunc: newPrecedingWeekRequestFunc("requests"), evaluate: evaluateValueAboveOneAsBreach, callLog: log}
}

const baselineInstantsPerWeek = 7*24*60 + 1

func TestBaselineIsQueriedOncePerService(t *testing.T) {
	l := newQueriedInstantCountingSampler()
	errs, latency := &evidenceCallLog{}, &evidenceCallLog{}
	built := []rules.Rule{
		newRuleWithWeekBaseline(errs),
		scriptedRule{name: "latency", baselineRequestsFunc: newPrecedingWeekRequestFunc("requests"), evaluate: evaluateValueAboveOneAsBreach, callLog: latency},
	}
	runTestWithInstantCountingSampler(t, watchertest.NewPlan(watchertest.WithRules("errors", "latency")), l, built, func(s *ownerHarness) {
		// Both deployments must be in the same hour.
		s.advanceFakeTime(time.Until(time.Now().Truncate(time.Hour).Add(time.Hour)))
		s.deployAndAnnounce("2.3.9")
		s.advanceFakeTime(10 * time.Minute)
		s.deployAndAnnounce("2.3.10")
		s.advanceFakeTime(10 * time.Minute)
		l.Lock()
		defer l.Unlock()
		if l.instantCountByTemplate["requests"] != baselineInstantsPerWeek {
			t.Errorf("queried %d instants, want each of %d once", l.instantCountByTemplate["requests"], baselineInstantsPerWeek)
		}
		for name, b := range map[string]*evidenceCallLog{"errors": errs, "latency": latency} {
			if len(b.snapshot().learnedResultsByCall) != 2 || len(b.snapshot().learnedResultsByCall[1]) != 1 || len(b.snapshot().learnedResultsByCall[1][0]) != baselineInstantsPerWeek {
				t.Errorf("%s learned %d baselines", name, len(b.snapshot().learnedResultsByCall))
			}
		}
	})
}

func TestVersionSpecificBaselineIsQueriedForEachVersion(t *testing.T) {
	l := newQueriedInstantCountingSampler()
	runTestWithInstantCountingSampler(t, watchertest.NewPlan(), l, []rules.Rule{scriptedRule{name: "errors", baselineRequestsFunc: newPrecedingWeekRequestFunc(`x{v="$version"}`), evaluate: evaluateValueAboveOneAsBreach, callLog: &evidenceCallLog{}}}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.3.9")
		s.advanceFakeTime(time.Minute)
		s.deployAndAnnounce("2.3.10")
		s.advanceFakeTime(time.Minute)
		if got := l.queriedInstantCount(`x{v="$version"}`); got != 2*baselineInstantsPerWeek {
			t.Errorf("queried %d instants, want %d", got, 2*baselineInstantsPerWeek)
		}
	})
}

func TestUnusedBaselineIsEvictedAfterAnHour(t *testing.T) {
	l := newQueriedInstantCountingSampler()
	b := scriptedRule{name: "errors", evaluate: evaluateValueAboveOneAsBreach, callLog: &evidenceCallLog{}, baselineRequestsFunc: func(d rules.Deployment) []rules.BaselineRequest {
		past := newPrecedingWeekRequestFunc("requests")(d)
		past[0].To = time.Unix(1_000_000_000, 0) // the same for all deployments
		past[0].From = past[0].To.Add(-time.Hour)
		return past
	}}
	runTestWithInstantCountingSampler(t, watchertest.NewPlan(), l, []rules.Rule{b}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.3.9")
		s.advanceFakeTime(59 * time.Minute)
		s.deployAndAnnounce("2.3.10")
		s.advanceFakeTime(time.Minute)
		if got := l.queriedInstantCount("requests"); got != 61 {
			t.Errorf("queried %d instants within an hour, want 61", got)
		}
		s.advanceFakeTime(61 * time.Minute)
		s.deployAndAnnounce("2.3.11")
		s.advanceFakeTime(time.Minute)
		if got := l.queriedInstantCount("requests"); got != 122 {
			t.Errorf("queried %d instants, want 122 because the first 61 expired", got)
		}
	})
}

func TestWatchNeitherBreachesNorPassesWithoutBaseline(t *testing.T) {
	l, b := newQueriedInstantCountingSampler(), &evidenceCallLog{}
	rule := newRuleWithWeekBaseline(b)
	runTestWithInstantCountingSampler(t, watchertest.NewPlan(), l, []rules.Rule{rule}, func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		s.advanceFakeTime(time.Hour) // so that the next baseline is another one
		mark, learned := s.journal.summary(), len(b.snapshot().learnedResultsByCall)
		l.setPrometheusDown(true)
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(50 * time.Minute)
		if got := s.journalSummarySinceEarlierOne(mark); got != "opened blind extended" || len(b.snapshot().learnedResultsByCall) > learned {
			t.Fatalf("journal: %s, learned %d times", got, len(b.snapshot().learnedResultsByCall)-learned)
		}
		view := s.watchViewOfCheckout()
		if view.Evaluations[0].Verdict != rules.VerdictBlind || !strings.HasPrefix(view.Evaluations[0].Reason, "Reading the baseline failed. ") {
			t.Errorf("%+v", view.Evaluations)
		}
		if got := l.queriedInstantCount("requests"); got > baselineInstantsPerWeek+201*2000 {
			t.Errorf("queried %d instants while the server was down", got)
		}
		l.setPrometheusDown(false)
		s.advanceFakeTime(5 * time.Minute)
		if got := s.journalSummarySinceEarlierOne(mark); !strings.HasSuffix(got, "decided intended done verified rolled-back") {
			t.Errorf("journal after the outage: %s", got)
		}
	})
}

func TestWatchEndsUndecidedWhilePrometheusIsDown(t *testing.T) {
	t.Parallel()
	l := newQueriedInstantCountingSampler()
	l.isPrometheusDown = true
	runTestWithInstantCountingSampler(t, watchertest.NewPlan(), l, []rules.Rule{newRuleWithWeekBaseline(&evidenceCallLog{})}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(24 * time.Hour)
		s.expectJournalSince("", "opened blind extended extended undecided")
	})
}

func TestEvaluationsWaitForBaselineAndCatchUpInOrder(t *testing.T) {
	l, b := newQueriedInstantCountingSampler(), &evidenceCallLog{}
	var ready time.Time // when queries for bytes begin to succeed
	rule := scriptedRule{name: "errors", evaluate: evaluateValueAboveOneAsBreach, callLog: b, baselineRequestsFunc: func(d rules.Deployment) []rules.BaselineRequest {
		return append(newPrecedingWeekRequestFunc("requests")(d), newPrecedingWeekRequestFunc("bytes")(d)...)
	}}
	answer := l.resultAt
	l.resultAt = func(at time.Time, q rules.Query) rules.QueryResult {
		if q.PromQLTemplate == "bytes" && time.Now().Before(ready) {
			return rules.QueryResult{Err: rules.NewQueryError(rules.QueryTimedOut, "too slow")}
		}
		return answer(at, q)
	}
	runTestWithInstantCountingSampler(t, watchertest.NewPlan(), l, []rules.Rule{rule}, func(s *ownerHarness) {
		l.Lock()
		ready = time.Now().Add(7 * time.Minute)
		l.Unlock()
		s.deployAndAnnounce("2.3.9")
		s.advanceFakeTime(5 * time.Minute)
		if len(b.snapshot().observedInstants) > 0 || len(b.snapshot().learnedResultsByCall) != 1 {
			t.Fatalf("%d evaluations, %d baselines", len(b.snapshot().observedInstants), len(b.snapshot().learnedResultsByCall))
		}
		s.advanceFakeTime(5 * time.Minute)
		if len(b.snapshot().learnedResultsByCall) != 2 || len(b.snapshot().observedInstants) < 39 {
			t.Fatalf("%d baselines, %d evaluations in ten minutes", len(b.snapshot().learnedResultsByCall), len(b.snapshot().observedInstants))
		}
		if first := b.snapshot().observedInstants[0].Sub(s.liveSince); first > 15*time.Second {
			t.Errorf("the first evaluation is %s after the deployment", first)
		}
		for i := range b.snapshot().observedInstants[1:] {
			if b.snapshot().observedInstants[i+1].Sub(b.snapshot().observedInstants[i]) != 15*time.Second {
				t.Fatalf("%s after %s", b.snapshot().observedInstants[i+1], b.snapshot().observedInstants[i])
			}
		}
		s.advanceFakeTime(21 * time.Minute)
		if got := s.journal.summary(); !strings.HasSuffix(got, "passed") {
			t.Errorf("journal: %s", got)
		}
	})
}

func TestTooLargeBaselineQueryIsSplitWithoutRepeatingInstants(t *testing.T) {
	for _, reason := range []rules.QueryErrorReason{
		rules.QueryTimedOut, rules.QueryResultTooLarge,
		rules.QueryServerError, rules.QueryServerUnreachable, // a proxy may report its timeout like this
	} {
		t.Run(string(reason), func(t *testing.T) {
			l, b := newQueriedInstantCountingSampler(), &evidenceCallLog{}
			sampler := &sizeLimitedSampler{queriedInstantCountingSampler: l, maxInstants: 300, errorReason: reason}
			runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: l.fakeServiceAndPrometheus, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
				c.Sampler = sampler
				withRulesInsteadOfPlan(newRuleWithWeekBaseline(b))(c)
			}}, func(s *ownerHarness) {
				s.deployAndAnnounce("2.3.9")
				s.advanceFakeTime(20 * time.Minute)
				if len(b.snapshot().learnedResultsByCall) != 1 || l.queriedInstantCount("requests") != baselineInstantsPerWeek {
					t.Errorf("%d baselines from %d instants, want 1 from %d", len(b.snapshot().learnedResultsByCall), l.queriedInstantCount("requests"), baselineInstantsPerWeek)
				}
			})
		})
	}
}

func TestBaselineResultsReceivedBeforeFailureAreKept(t *testing.T) {
	l, b := newQueriedInstantCountingSampler(), &evidenceCallLog{}
	answer, failed := l.resultAt, false
	l.resultAt = func(at time.Time, q rules.Query) rules.QueryResult {
		if q.PromQLTemplate == "requests" && l.instantCountByTemplate["requests"] >= 3500 && !failed {
			failed = true
			return rules.QueryResult{Err: rules.NewQueryError(rules.QueryServerError, "503")}
		}
		return answer(at, q)
	}
	runTestWithInstantCountingSampler(t, watchertest.NewPlan(), l, []rules.Rule{newRuleWithWeekBaseline(b)}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.3.9")
		s.advanceFakeTime(time.Minute)
		if got := l.queriedInstantCount("requests"); len(b.snapshot().learnedResultsByCall) != 1 || got > baselineInstantsPerWeek+500 {
			t.Errorf("%d baselines from %d instants, want 1 from %d and at most 500 repeated ones", len(b.snapshot().learnedResultsByCall), got, baselineInstantsPerWeek)
		}
	})
}

func TestFailingBaselineIsQueriedOncePerInterval(t *testing.T) {
	w, requests := &fakeServiceAndPrometheus{}, 0
	sampler := &slowSamplerWithFailingBaselines{fakeServiceAndPrometheus: w, onBaselineQuery: func() { requests++ }}
	s := &ownerHarness{fakeServiceAndPrometheus: w, plan: watchertest.NewPlan(watchertest.WithRules("errors", "latency")), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler = sampler
		withRulesInsteadOfPlan(
			newRuleWithWeekBaseline(&evidenceCallLog{}),
			scriptedRule{name: "latency", evaluate: evaluateValueAboveOneAsBreach, callLog: &evidenceCallLog{}},
		)(c)
	}}
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployAndAnnounce("2.3.9")
		s.advanceFakeTime(10 * time.Minute)
		if requests > 41 || requests < 39 {
			t.Errorf("%d queries in 40 intervals", requests)
		}
	})
}

// slowSamplerWithFailingBaselines is slow with instant queries and fails range queries.
type slowSamplerWithFailingBaselines struct {
	*fakeServiceAndPrometheus
	onBaselineQuery func()
}

func (h *slowSamplerWithFailingBaselines) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	<-time.After(13 * time.Second)
	return h.fakeServiceAndPrometheus.QueryInstant(ctx, at, queries)
}

func (h *slowSamplerWithFailingBaselines) QueryRange(_ context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	h.onBaselineQuery()
	failed := slices.Repeat([]rules.QueryResult{{Err: rules.NewQueryError(rules.QueryServerError, "503")}}, int(to.Sub(from)/step)+1)
	return slices.Repeat([][]rules.QueryResult{failed}, len(queries))
}

func TestWatchIsNotProcessedAtEveryTickWhileReadingBaseline(t *testing.T) {
	w, driven := &fakeServiceAndPrometheus{}, 0
	s := &ownerHarness{fakeServiceAndPrometheus: w, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler, c.ActiveSafetyGuardsForService = hangingBaselineSampler{w}, func(string) watcher.ActiveSafetyGuards { driven++; return watcher.ActiveSafetyGuards{} }
		withRulesInsteadOfPlan(newRuleWithWeekBaseline(&evidenceCallLog{}))(c)
	}}
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployAndAnnounce("2.3.9")
		s.advanceFakeTime(10 * time.Minute)
		if driven > 100 {
			t.Errorf("processed %d times in 40 intervals", driven)
		}
	})
}

// hangingBaselineSampler lets range queries time out.
type hangingBaselineSampler struct{ *fakeServiceAndPrometheus }

func (hangingBaselineSampler) QueryRange(ctx context.Context, _, _ time.Time, _ time.Duration, _ []rules.Query) [][]rules.QueryResult {
	<-ctx.Done()
	return nil
}

func TestBaselineIsLearnedDespiteUnanswerableInstants(t *testing.T) {
	l, b := newQueriedInstantCountingSampler(), &evidenceCallLog{}
	answer := l.resultAt
	l.resultAt = func(at time.Time, q rules.Query) rules.QueryResult {
		if q.PromQLTemplate == "requests" && at.Minute() == 7 {
			return rules.QueryResult{Err: rules.NewQueryError(rules.QueryResultMultipleSeries, "two series")}
		}
		return answer(at, q)
	}
	runTestWithInstantCountingSampler(t, watchertest.NewPlan(), l, []rules.Rule{newRuleWithWeekBaseline(b)}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.3.9")
		s.advanceFakeTime(time.Minute)
		if len(b.snapshot().learnedResultsByCall) != 1 {
			t.Fatalf("learned %d times", len(b.snapshot().learnedResultsByCall))
		}
		failed := 0
		for _, r := range b.snapshot().learnedResultsByCall[0][0] {
			if r.Err != nil {
				failed++
			}
		}
		if failed != 7*24 || len(b.snapshot().learnedResultsByCall[0][0]) != baselineInstantsPerWeek {
			t.Errorf("%d of %d instants have an error", failed, len(b.snapshot().learnedResultsByCall[0][0]))
		}
	})
}

// sizeLimitedSampler fails queries for too many instants.
type sizeLimitedSampler struct {
	*queriedInstantCountingSampler
	maxInstants int
	errorReason rules.QueryErrorReason
}

func (n *sizeLimitedSampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	instants := int(to.Sub(from)/step) + 1
	if instants <= n.maxInstants {
		return n.queriedInstantCountingSampler.QueryRange(ctx, from, to, step, queries)
	}
	failed := slices.Repeat([]rules.QueryResult{{Err: rules.NewQueryError(n.errorReason, "too much")}}, instants)
	return slices.Repeat([][]rules.QueryResult{failed}, len(queries))
}

func TestBaselineExcludesPeriodsOfBadVersions(t *testing.T) {
	l, b := newQueriedInstantCountingSampler(), &evidenceCallLog{}
	runTestWithInstantCountingSampler(t, watchertest.NewPlan(), l, []rules.Rule{newRuleWithWeekBaseline(b)}, func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		s.advanceFakeTime(time.Hour)
		begun := time.Now()
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(time.Hour)
		if s.lastOutcomeOfCheckout() != watcher.OutcomeRolledBack {
			t.Fatalf("journal: %s", s.journal.summary())
		}
		s.deployAndAnnounce("2.5.0")
		s.advanceFakeTime(time.Minute)
		if periods := b.snapshot().lastBadVersionPeriods; len(periods) != 2 || !isBadPeriodOfDeployment(periods[1], begun) || periods[1].To.Sub(begun) < time.Minute {
			t.Errorf("unhealthy periods: %+v; 2.4.0 was deployed at %s", b.snapshot().lastBadVersionPeriods, begun)
		}
	})
}

// isBadPeriodOfDeployment reports whether the period begins as long before the deployment as that may have been
// announced late, and ends soon after it.
func isBadPeriodOfDeployment(p rules.TimeRange, deployedAt time.Time) bool {
	before, after := deployedAt.Sub(p.From), p.To.Sub(deployedAt)
	return (before-rules.MaxDeployAnnouncementDelay).Abs() <= time.Second && after > 0 && after <= 10*time.Minute
}

func TestVerificationBaselineExcludesRolledBackVersion(t *testing.T) {
	l, b := newQueriedInstantCountingSampler(), &evidenceCallLog{}
	rule := scriptedRuleWithVerifier{scriptedRule{name: "errors", baselineRequestsFunc: newPrecedingWeekRequestFunc("requests"), evaluate: evaluateValueAboveOneAsBreach, evaluateVerification: evaluateValueAboveOneAsBreach, callLog: b}}
	runTestWithInstantCountingSampler(t, watchertest.NewPlan(), l, []rules.Rule{rule}, func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		s.advanceFakeTime(time.Hour)
		begun := time.Now()
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(time.Hour)
		if s.lastOutcomeOfCheckout() != watcher.OutcomeRolledBack || len(b.versionsWithVerificationEvidence) != 1 {
			t.Fatalf("journal: %s", s.journal.summary())
		}
		if periods := b.lastBadVersionPeriods; len(periods) != 2 || !isBadPeriodOfDeployment(periods[1], begun) {
			t.Errorf("unhealthy periods: %+v; 2.4.0 was deployed at %s", b.lastBadVersionPeriods, begun)
		}
	})
}

func TestBaselineIsLearnedWithErrorsWhenEveryQueryIsTooLarge(t *testing.T) {
	l, b := newQueriedInstantCountingSampler(), &evidenceCallLog{}
	sampler := &sizeLimitedSampler{queriedInstantCountingSampler: l, maxInstants: 10, errorReason: rules.QueryResultTooLarge}
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: l.fakeServiceAndPrometheus, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler = sampler
		withRulesInsteadOfPlan(newRuleWithWeekBaseline(b))(c)
	}}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.3.9")
		s.advanceFakeTime(5 * time.Minute)
		if len(b.learnedResultsByCall) != 1 || b.learnedResultsByCall[0][0][0].Err == nil {
			t.Errorf("learned %d times", len(b.learnedResultsByCall))
		}
	})
}

// baselineConcurrencyCountingSampler takes 20s for baselines and counts concurrent queries.
type baselineConcurrencyCountingSampler struct {
	*queriedInstantCountingSampler
	runningQueryCount, maxRunningQueryCount int
}

func (c *baselineConcurrencyCountingSampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	if step == 15*time.Second { // catching up
		return c.queriedInstantCountingSampler.QueryRange(ctx, from, to, step, queries)
	}
	c.Lock()
	c.runningQueryCount++
	c.maxRunningQueryCount = max(c.maxRunningQueryCount, c.runningQueryCount)
	c.Unlock()
	<-time.After(20 * time.Second)
	c.Lock()
	c.runningQueryCount--
	c.Unlock()
	return c.queriedInstantCountingSampler.QueryRange(ctx, from, to, step, queries)
}

func TestConcurrentBaselineQueriesAreLimited(t *testing.T) {
	l, b := newQueriedInstantCountingSampler(), &evidenceCallLog{}
	sampler := &baselineConcurrencyCountingSampler{queriedInstantCountingSampler: l}
	wants := func(d rules.Deployment) []rules.BaselineRequest {
		past := newPrecedingWeekRequestFunc(`x{s="$service"}`)(d)
		past[0].Step += time.Duration(len(d.Service)) * time.Second // so that services don't share requests
		return past
	}
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: l.fakeServiceAndPrometheus, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler = sampler
		withRulesInsteadOfPlan(scriptedRule{name: "errors", baselineRequestsFunc: wants, evaluate: evaluateValueAboveOneAsBreach, callLog: b})(c)
	}}, func(s *ownerHarness) {
		for i := range 10 {
			s.deployAndAnnounce("1", func(d *rules.Deployment) { d.Service = strings.Repeat("s", i+1) })
		}
		s.advanceFakeTime(30 * time.Minute)
		if len(b.learnedResultsByCall) != 10 || sampler.maxRunningQueryCount != 2 {
			t.Errorf("%d of 10 services learned, %d concurrent queries", len(b.learnedResultsByCall), sampler.maxRunningQueryCount)
		}
	})
}

func TestRuleThatCannotLearnItsBaselineIsBlind(t *testing.T) {
	for name, wants := range map[string]func(rules.Deployment) []rules.BaselineRequest{
		"it requests too many baselines": func(d rules.Deployment) (all []rules.BaselineRequest) {
			for range 121 {
				all = append(all, newPrecedingWeekRequestFunc("requests")(d)...)
			}
			return all
		},
		"it panics": func(d rules.Deployment) []rules.BaselineRequest { return newPrecedingWeekRequestFunc("requests")(d) },
	} {
		t.Run(name, func(t *testing.T) {
			l := newQueriedInstantCountingSampler()
			var rule rules.Rule = scriptedRule{name: "errors", baselineRequestsFunc: wants, evaluate: evaluateValueAboveOneAsBreach, callLog: &evidenceCallLog{}}
			if name == "it panics" {
				rule = panickingBaselineRule{rule}
			}
			runTestWithInstantCountingSampler(t, watchertest.NewPlan(), l, []rules.Rule{rule}, func(s *ownerHarness) {
				s.deployAndAnnounce("2.3.9")
				s.advanceFakeTime(95 * time.Minute)
				s.expectJournalSince("", "opened blind extended extended undecided")
			})
		})
	}
}

func TestRuleWithoutBaselineRequestsIsEvaluated(t *testing.T) {
	l := newQueriedInstantCountingSampler()
	none := func(rules.Deployment) []rules.BaselineRequest { return nil }
	empty := func(rules.Deployment) []rules.BaselineRequest { return []rules.BaselineRequest{{}} }
	built := []rules.Rule{
		scriptedRule{name: "errors", baselineRequestsFunc: none, evaluate: evaluateValueAboveOneAsBreach, callLog: &evidenceCallLog{}},
		scriptedRule{name: "latency", baselineRequestsFunc: empty, evaluate: evaluateValueAboveOneAsBreach, callLog: &evidenceCallLog{}},
	}
	runTestWithInstantCountingSampler(t, watchertest.NewPlan(watchertest.WithRules("errors", "latency")), l, built, func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
	})
}

// panickingBaselineRule panics when it learns its baseline.
type panickingBaselineRule struct{ rules.Rule }

func (c panickingBaselineRule) NewEvidence(d rules.Deployment) rules.Evidence {
	historical, _ := c.Rule.NewEvidence(d).(rules.EvidenceNeedingBaseline)
	return panickingBaselineLearner{historical}
}

type panickingBaselineLearner struct{ rules.EvidenceNeedingBaseline }

func (panickingBaselineLearner) LearnBaseline([][]rules.QueryResult, []rules.TimeRange) {
	panic(panics.Deliberate)
}

func TestBaselineCacheStaysBoundedForManyServices(t *testing.T) {
	l, b := newQueriedInstantCountingSampler(), &evidenceCallLog{}
	most := 0
	rule := scriptedRule{name: "errors", baselineRequestsFunc: newPrecedingWeekRequestFunc(`x{s="$service"}`), evaluate: evaluateValueAboveOneAsBreach, callLog: b}
	s := &ownerHarness{fakeServiceAndPrometheus: l.fakeServiceAndPrometheus, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler = l
		withRulesInsteadOfPlan(rule)(c)
	}}
	runHarnessTest(t, s, func(s *ownerHarness) {
		const services = 120 // more than fit into the cache
		for i := range services {
			s.deployAndAnnounce("1", func(d *rules.Deployment) { d.Service = strings.Repeat("s", i+1) })
		}
		for range 240 {
			s.advanceFakeTime(250 * time.Millisecond)
			most = max(most, s.replicas[0].CachedBaselineInstantCountForTest(s.t.Context()))
		}
		if len(b.snapshot().learnedResultsByCall) != services {
			t.Errorf("%d of %d services learned", len(b.snapshot().learnedResultsByCall), services)
		}
		if most > 500_000+baselineInstantsPerWeek || most < 400_000 {
			t.Errorf("%d instants were cached at once", most)
		}
	})
}

func TestIdleCacheKeepsFewBaselinesOfOneInstant(t *testing.T) {
	rule := scriptedRule{name: "errors", evaluate: evaluateValueAboveOneAsBreach, callLog: &evidenceCallLog{}, baselineRequestsFunc: func(d rules.Deployment) []rules.BaselineRequest {
		past := newPrecedingWeekRequestFunc(`x{s="$service"}`)(d)
		past[0].From = past[0].To
		return past
	}}
	runTestWithInstantCountingSampler(t, watchertest.NewPlan(), newQueriedInstantCountingSampler(), []rules.Rule{rule}, func(s *ownerHarness) {
		s.announceMany("s", 300, "1")
		s.advanceFakeTime(2 * time.Minute)
		if got := s.replicas[0].CachedBaselineInstantCountForTest(s.t.Context()); got != 200 {
			t.Errorf("%d instants are cached", got)
		}
	})
}

func TestBaselineLargerThanCacheIsStillLearned(t *testing.T) {
	l, b := newQueriedInstantCountingSampler(), &evidenceCallLog{}
	wants := func(d rules.Deployment) []rules.BaselineRequest {
		past := newPrecedingWeekRequestFunc("requests")(d)
		for i := range 51 {
			past[0].Queries = append(past[0].Queries, rules.Query{PrometheusName: "main", PromQLTemplate: strings.Repeat("x", i+1)})
		}
		return past
	}
	runTestWithInstantCountingSampler(t, watchertest.NewPlan(), l, []rules.Rule{scriptedRule{name: "errors", baselineRequestsFunc: wants, evaluate: evaluateValueAboveOneAsBreach, callLog: b}}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.3.9")
		s.advanceFakeTime(time.Minute)
		if len(b.snapshot().learnedResultsByCall) != 1 || len(b.snapshot().learnedResultsByCall[0]) != 52 {
			t.Errorf("learned %d times", len(b.snapshot().learnedResultsByCall))
		}
	})
}
