package loop_test

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func newEvaluationWithVerdict(verdict rules.Verdict, wealth float64) rules.Evaluation {
	a := newEvaluationWithEValueRatio(wealth)
	a.Verdict = verdict
	return a
}

func TestSequentialTestsShareTheFalseAlarmRate(t *testing.T) {
	inShadow := withRuleMode("latency", rules.ModeShadow)
	for name, test := range map[string]struct {
		change                          func(*rules.Plan)
		errors, latency                 rules.Evaluation
		errorsBreached, latencyBreached bool
	}{
		"one test, strong enough only if it were alone":   {nil, newEvaluationWithEValueRatio(1.7), newEvaluationWithEValueRatio(0), false, false},
		"one test, strong enough for two":                 {nil, newEvaluationWithEValueRatio(2), newEvaluationWithEValueRatio(0), true, false},
		"two tests that are too weak alone":               {nil, newEvaluationWithEValueRatio(1.1), newEvaluationWithEValueRatio(1.1), true, true},
		"two tests of which only one is strong":           {nil, newEvaluationWithEValueRatio(1.7), newEvaluationWithEValueRatio(0.4), true, false},
		"a shadow rule takes nothing from enforced rules": {inShadow, newEvaluationWithEValueRatio(1.1), newEvaluationWithEValueRatio(0), true, false},
		"a shadow rule doesn't support enforced rules":    {inShadow, newEvaluationWithEValueRatio(0.1), newEvaluationWithEValueRatio(1e9), false, true},
		"a lower false alarm rate":                        {func(p *rules.Plan) { p.FalseAlarmRate = 1. / 10000 }, newEvaluationWithEValueRatio(3.3), newEvaluationWithEValueRatio(3.3), false, false},
		"a higher false alarm rate":                       {func(p *rules.Plan) { p.FalseAlarmRate = 1. / 100 }, newEvaluationWithEValueRatio(0.12), newEvaluationWithEValueRatio(0.12), true, true},
		"a strong test without data":                      {nil, newEvaluationWithVerdict(rules.VerdictNoData, 1e9), newEvaluationWithEValueRatio(1.1), false, false},
		"a strong test that is blind":                     {nil, newEvaluationWithVerdict(rules.VerdictBlind, 1e9), newEvaluationWithEValueRatio(1.1), false, false},
		"a strong test that is held back":                 {nil, rules.Evaluation{SequentialTest: &rules.SequentialTest{EValue: 1e9, OnHoldReason: "a blip"}}, newEvaluationWithEValueRatio(1.1), false, false},
		"a rule without a test takes nothing":             {nil, newEvaluationWithEValueRatio(1.1), rules.Evaluation{Verdict: rules.VerdictHealthy}, true, false},
		"an infinite e-value":                             {nil, newEvaluationWithEValueRatio(math.Inf(1)), newEvaluationWithEValueRatio(0), true, false},
		"an e-value that is NaN":                          {nil, newEvaluationWithEValueRatio(math.NaN()), newEvaluationWithEValueRatio(1e9), false, true},
	} {
		t.Run(name, func(t *testing.T) {
			p := watchertest.NewPlan(watchertest.WithRules("errors", "latency"), func(p *rules.Plan) { p.Authorities = nil })
			if test.change != nil {
				test.change(p)
			}
			s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: p, modifyConfigOfEveryReplica: withRulesInsteadOfPlan(
				scriptedRule{name: "errors", evaluate: newConstantEvaluator(test.errors), callLog: &evidenceCallLog{}},
				scriptedRule{name: "latency", evaluate: newConstantEvaluator(test.latency), callLog: &evidenceCallLog{}},
			)}
			runHarnessTest(t, s, func(s *ownerHarness) {
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(time.Minute)
				view := s.watchViewOfCheckout()
				errs, latency := view.Evaluations[0].Verdict == rules.VerdictBreached, view.Evaluations[1].Verdict == rules.VerdictBreached
				if errs != test.errorsBreached || latency != test.latencyBreached {
					t.Errorf("errors %s, latency %s", view.Evaluations[0].Verdict, view.Evaluations[1].Verdict)
				}
				if ruled := view.Ruling.DecidingRuleName != ""; ruled != (test.errorsBreached || test.latencyBreached) {
					t.Errorf("breached rules in the ruling: %q", view.Ruling.BreachedRuleNames)
				}
			})
		})
	}
}

func TestBlindRuleKeepsItsShareOfTheFalseAlarmRate(t *testing.T) {
	var blindFrom time.Time
	w := &fakeServiceAndPrometheus{}
	sampler := &scriptedSampler{fakeServiceAndPrometheus: w, resultAt: func(at time.Time, q rules.Query) rules.QueryResult {
		if q.PromQLTemplate == "latency" && !at.Before(blindFrom) {
			return rules.QueryResult{Err: rules.NewQueryError(rules.QueryServerError, "503")}
		}
		return newSingleValueResult(0)
	}}
	s := &ownerHarness{fakeServiceAndPrometheus: w, plan: watchertest.NewPlan(watchertest.WithRules("errors", "latency")), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler = sampler
		withRulesInsteadOfPlan(
			scriptedRule{name: "errors", evaluate: newConstantEvaluator(newEvaluationWithEValueRatio(1.1)), callLog: &evidenceCallLog{}},
			scriptedRule{name: "latency", evaluate: func(time.Time, float64) rules.Evaluation { return newEvaluationWithEValueRatio(0.8) }, callLog: &evidenceCallLog{}},
		)(c)
	}}
	runHarnessTest(t, s, func(s *ownerHarness) {
		blindFrom = time.Now().Add(2 * time.Minute)
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(10 * time.Minute)
		s.expectJournalSince("", "opened blind")
		view := s.watchViewOfCheckout()
		if view.Evaluations[1].Verdict != rules.VerdictBlind || view.Evaluations[1].SequentialTest == nil || view.Evaluations[1].SequentialTest.EValue != 0.8*rules.RequiredMeanEValue(0) || view.Evaluations[1].SequentialTest.OnHoldReason == "" {
			t.Errorf("%+v", view.Evaluations[1])
		}
	})
}

func TestRuleThatIsCatchingUpDoesNotBreach(t *testing.T) {
	l := newQueriedInstantCountingSampler()
	rule := scriptedRule{name: "errors", evaluate: newConstantEvaluator(newEvaluationWithEValueRatio(1e9)), callLog: &evidenceCallLog{}}
	runTestWithInstantCountingSampler(t, watchertest.NewPlan(), l, []rules.Rule{rule}, func(s *ownerHarness) {
		l.setPrometheusDown(true)
		s.deployAndAnnounce("2.3.9")
		s.advanceFakeTime(20 * time.Minute)
		s.expectJournalSince("", "opened blind")
	})
}

func TestRollbackIsVerifiedWithVerificationEvidence(t *testing.T) {
	b := &evidenceCallLog{}
	says := func(_ time.Time, value float64) rules.Evaluation {
		if value > 1 {
			return rules.Evaluation{Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Reason: "Worse than before."}
		}
		return rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto}
	}
	rule := scriptedRuleWithVerifier{scriptedRule{name: "errors", evaluate: says, evaluateVerification: newConstantEvaluator(rules.Evaluation{Verdict: rules.VerdictLowTraffic, Reason: "Below the limit."}), callLog: b}}
	s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}, reportsLiveVersion: true}, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: withRulesInsteadOfPlan(rule)}
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(20 * time.Minute)
		if !slices.Equal(b.snapshot().versionsWithEvidence, []string{"2.3.9", "2.4.0"}) || !slices.Equal(b.snapshot().versionsWithVerificationEvidence, []string{"2.3.9"}) {
			t.Errorf("evidence for %q, verification evidence for %q", b.snapshot().versionsWithEvidence, b.snapshot().versionsWithVerificationEvidence)
		}
		i := slices.IndexFunc(s.journal.entries, func(e watcher.Entry) bool { return e.Kind == watcher.EntryRollbackVerification })
		if i < 0 || !s.journal.entries[i].ServiceRecovered || s.journal.entries[i].Evaluations[0].Reason != "Below the limit." {
			t.Errorf("journal: %s", s.journal.summary())
		}
	})
}
