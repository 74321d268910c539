package watcher_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// submitEvaluations submits a round with one evaluation for each of the plan's rules.
func (l *laneHarness) submitEvaluations(evaluations ...rules.Evaluation) string {
	l.t.Helper()
	if l.OpenWatch == nil {
		return ""
	}
	round := &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: evaluations}
	for i, spec := range l.OpenWatch.Plan.Rules {
		evaluations[i].RuleName, evaluations[i].EvaluatedInstant = spec.Name, l.now
	}
	return strings.TrimSpace(strings.TrimSuffix(l.submitInput(watcher.LaneInput{EvaluationRound: round}), "verdicts"))
}

var (
	provenHealthyEvaluation           = rules.Evaluation{Verdict: rules.VerdictHealthy, IsProvenHealthy: true, MaxPower: rules.PowerAuto, Reason: "0.1% of requests fail (1 of 1,000). Limit: 1%.", SequentialTest: &rules.SequentialTest{EValue: .1}}
	unprovenHealthyEvaluation         = rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: "0.1% of requests fail (1 of 1,000). Limit: 1%.", SequentialTest: &rules.SequentialTest{EValue: .1}}
	healthyEvaluationWithoutTest      = rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: "2 of 2 instances are up."}
	healthyOnlyAtBakeEndEvaluation    = rules.Evaluation{Verdict: rules.VerdictInconclusive, BakeEndVerdictIfInconclusive: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: "0.1% of requests fail (1 of 1,000). Limit: 1%.", SequentialTest: &rules.SequentialTest{EValue: 1}}
	lowTrafficOnlyAtBakeEndEvaluation = rules.Evaluation{Verdict: rules.VerdictInconclusive, BakeEndVerdictIfInconclusive: rules.VerdictLowTraffic, MaxPower: rules.PowerAuto, Reason: typicalReasonsByVerdict[rules.VerdictLowTraffic], SequentialTest: &rules.SequentialTest{EValue: 1}}
	alwaysInconclusiveEvaluation      = rules.Evaluation{Verdict: rules.VerdictInconclusive, MaxPower: rules.PowerAuto, Reason: typicalReasonsByVerdict[rules.VerdictInconclusive]}
	blindEvaluation                   = rules.Evaluation{Verdict: rules.VerdictBlind, BakeEndVerdictIfInconclusive: rules.VerdictHealthy, IsProvenHealthy: true, Reason: typicalReasonsByVerdict[rules.VerdictBlind]}
	breachedEvaluation                = rules.Evaluation{Verdict: rules.VerdictBreached, BakeEndVerdictIfInconclusive: rules.VerdictHealthy, IsProvenHealthy: true, MaxPower: rules.PowerAuto, Reason: typicalReasonsByVerdict[rules.VerdictBreached], SequentialTest: &rules.SequentialTest{EValue: 1e4}}
	breachedOnlyAtBakeEndEvaluation   = rules.Evaluation{Verdict: rules.VerdictInconclusive, BakeEndVerdictIfInconclusive: rules.VerdictBreached, MaxPower: rules.PowerAuto, Reason: typicalReasonsByVerdict[rules.VerdictBreached]}
)

// submitCatchingUpRound submits a round in which every rule is still reading what it missed.
func (l *laneHarness) submitCatchingUpRound() string {
	l.t.Helper()
	round := &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, CatchingUp: true}
	for _, spec := range l.OpenWatch.Plan.Rules {
		round.Evaluations = append(round.Evaluations, rules.Evaluation{RuleName: spec.Name, Verdict: rules.VerdictInconclusive, Reason: typicalReasonsByVerdict[rules.VerdictInconclusive], EvaluatedInstant: l.now})
	}
	return strings.TrimSpace(strings.ReplaceAll(l.submitInput(watcher.LaneInput{EvaluationRound: round}), "verdicts", ""))
}

func TestBakeEndWaitsForRulesToCatchUpAfterRestart(t *testing.T) {
	t.Run("at most for the plan's blind_for", func(t *testing.T) {
		l := newLaneHarness(t, newEarlyPassPlan("errors"))
		l.submitDeploymentEvent("1", rules.DeploymentFinished)
		assertEntryLabelsOfSteps(
			t, "at the end", l.advanceClock(30*time.Minute).submitCatchingUpRound(), "",
			"almost 5m later", l.advanceClock(5*time.Minute-time.Second).submitCatchingUpRound(), "",
			"5m later", l.advanceClock(time.Second).submitCatchingUpRound(), "extended",
		)
	})
	t.Run("then it passes", func(t *testing.T) {
		l := newLaneHarness(t, newEarlyPassPlan("errors"))
		l.submitDeploymentEvent("1", rules.DeploymentFinished)
		assertEntryLabelsOfSteps(
			t, "at the end", l.advanceClock(30*time.Minute).submitCatchingUpRound(), "",
			"caught up", l.advanceClock(time.Minute).submitEvaluations(healthyOnlyAtBakeEndEvaluation), "passed",
		)
	})
	t.Run("a stage's bake waits too", func(t *testing.T) {
		l := newLaneHarness(t, newTwoStagePlan())
		l.reportStageReached("5%")
		assertEntryLabelsOfSteps(
			t, "at the end", l.advanceClock(10*time.Minute).submitCatchingUpRound(), "",
			"caught up", l.advanceClock(time.Minute).submitEvaluations(healthyOnlyAtBakeEndEvaluation, healthyOnlyAtBakeEndEvaluation), "stage-passed",
		)
		l.reportStageReached("25%")
		assertEntryLabelsOfSteps(
			t, "at the end", l.advanceClock(20*time.Minute).submitCatchingUpRound(), "",
			"5m later", l.advanceClock(5*time.Minute).submitCatchingUpRound(), "stage-held",
		)
	})
}

func newEarlyPassPlan(names ...string) *rules.Plan {
	return watchertest.NewPlan(watchertest.WithRules(names...), func(p *rules.Plan) { p.MinBakeDuration, p.Authorities = watchertest.Minutes(5), nil })
}

func TestBakeEndsEarlyWhenVersionIsProvenHealthy(t *testing.T) {
	for name, test := range map[string]struct {
		evaluations []rules.Evaluation
		want        string
	}{
		"all tests proved it healthy":                     {[]rules.Evaluation{provenHealthyEvaluation, provenHealthyEvaluation}, "passed"},
		"a test proved it healthy, a plain limit is kept": {[]rules.Evaluation{provenHealthyEvaluation, healthyEvaluationWithoutTest}, "passed"},
		"one test proved nothing":                         {[]rules.Evaluation{provenHealthyEvaluation, unprovenHealthyEvaluation}, ""},
		"one is inconclusive":                             {[]rules.Evaluation{provenHealthyEvaluation, healthyOnlyAtBakeEndEvaluation}, ""},
		"one has too little traffic":                      {[]rules.Evaluation{provenHealthyEvaluation, {Verdict: rules.VerdictLowTraffic}}, ""},
		"one is blind":                                    {[]rules.Evaluation{provenHealthyEvaluation, blindEvaluation}, ""},
		"one is breached":                                 {[]rules.Evaluation{provenHealthyEvaluation, breachedEvaluation}, "ruled"},
		"plain limits only":                               {[]rules.Evaluation{healthyEvaluationWithoutTest, healthyEvaluationWithoutTest}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLaneHarness(t, newEarlyPassPlan("errors", "latency"))
			l.submitDeploymentEvent("1", rules.DeploymentFinished)
			if got := l.advanceClock(5*time.Minute - time.Second).submitEvaluations(test.evaluations...); got == "passed" {
				t.Fatal("passed before bake_min")
			}
			if got := l.advanceClock(time.Second).submitEvaluations(test.evaluations...); got != test.want && test.want != "ruled" || test.want == "ruled" && l.OpenWatch == nil {
				t.Errorf("wrote %q, want %q", got, test.want)
			}
		})
	}
}

func TestEarlyPassRecordsItsReason(t *testing.T) {
	l := newLaneHarness(t, newEarlyPassPlan("errors"))
	l.submitDeploymentEvent("1", rules.DeploymentFinished)
	l.advanceClock(12 * time.Minute).submitEvaluations(provenHealthyEvaluation)
	const want = "Proved healthy 18m early. 0.1% of requests fail (1 of 1,000). Limit: 1%."
	if got := l.entries[len(l.entries)-1]; got.Outcome != watcher.OutcomePassed || got.Text != want || l.Ledger.PastWatches[0].Reason != want {
		t.Errorf("%s: %q", got.Outcome, got.Text)
	}
}

func TestVersionDoesNotPassEarlyDuringRollout(t *testing.T) {
	l := newLaneHarness(t, newEarlyPassPlan("errors"))
	l.submitDeploymentEvent("1", rules.DeploymentStarted)
	if got := l.advanceClock(20 * time.Minute).submitEvaluations(provenHealthyEvaluation); got != "" {
		t.Errorf("wrote %q", got)
	}
	l.submitDeploymentEvent("1", rules.DeploymentFinished)
	if got := l.advanceClock(4 * time.Minute).submitEvaluations(provenHealthyEvaluation); got != "" {
		t.Errorf("wrote %q four minutes after the rollout", got)
	}
	if got := l.advanceClock(time.Minute).submitEvaluations(provenHealthyEvaluation); got != "passed" {
		t.Errorf("wrote %q", got)
	}
}

func TestVersionKeptByVotesDoesNotPassEarly(t *testing.T) {
	p := newEarlyPassPlan("errors")
	watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(p)
	l := newLaneHarness(t, p)
	l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	l.advanceClock(time.Minute).submitEvaluations(breachedEvaluation)
	l.confirmQuestionDelivery()
	l.castVote("ben", authority.ChoiceKeepVersion)
	if got := l.advanceClock(10 * time.Minute).submitEvaluations(provenHealthyEvaluation); got != "" {
		t.Errorf("wrote %q", got)
	}
	if got := l.advanceClock(20 * time.Minute).submitEvaluations(provenHealthyEvaluation); !strings.HasSuffix(got, "kept") {
		t.Errorf("wrote %q at the end", got)
	}
}

func TestShadowRuleDoesNotAffectEarlyPass(t *testing.T) {
	for name, test := range map[string]struct {
		enforced, shadow rules.Evaluation
		want             string
	}{
		"it doesn't prevent the pass": {provenHealthyEvaluation, unprovenHealthyEvaluation, "passed"},
		"it doesn't cause the pass":   {healthyEvaluationWithoutTest, provenHealthyEvaluation, ""},
	} {
		t.Run(name, func(t *testing.T) {
			p := newEarlyPassPlan("errors", "latency")
			p.Rules[1].EnforcementMode = rules.ModeShadow
			l := newLaneHarness(t, p)
			l.submitDeploymentEvent("1", rules.DeploymentFinished)
			if got := l.advanceClock(5*time.Minute).submitEvaluations(test.enforced, test.shadow); got != test.want {
				t.Errorf("wrote %q, want %q", got, test.want)
			}
		})
	}
}

func TestInconclusiveRulesUseTheirEndVerdictAtBakeEnd(t *testing.T) {
	for name, test := range map[string]struct {
		evaluations []rules.Evaluation
		want        string
	}{
		"healthy at the end":                    {[]rules.Evaluation{healthyOnlyAtBakeEndEvaluation, healthyEvaluationWithoutTest}, "passed"},
		"too little traffic at the end":         {[]rules.Evaluation{healthyOnlyAtBakeEndEvaluation, lowTrafficOnlyAtBakeEndEvaluation}, "extended"},
		"without a verdict at the end":          {[]rules.Evaluation{healthyOnlyAtBakeEndEvaluation, alwaysInconclusiveEvaluation}, "extended"},
		"blind now, healthy at the end":         {[]rules.Evaluation{healthyOnlyAtBakeEndEvaluation, blindEvaluation}, "extended"},
		"breached now, healthy at the end":      {[]rules.Evaluation{healthyOnlyAtBakeEndEvaluation, breachedEvaluation}, "ruled left"},
		"breached only at the end":              {[]rules.Evaluation{healthyOnlyAtBakeEndEvaluation, breachedOnlyAtBakeEndEvaluation}, "extended"},
		"healthy at the end, but it isn't over": {[]rules.Evaluation{healthyOnlyAtBakeEndEvaluation, healthyOnlyAtBakeEndEvaluation}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLaneHarness(t, newEarlyPassPlan("errors", "latency"))
			l.submitDeploymentEvent("1", rules.DeploymentFinished)
			l.advanceClock(30 * time.Minute)
			if test.want == "" {
				l.advanceClock(-time.Second)
			}
			if got := l.submitEvaluations(test.evaluations...); got != test.want {
				t.Errorf("wrote %q, want %q", got, test.want)
			}
		})
	}
}

func TestLowTrafficExtendsBakeTwiceThenEndsUndecided(t *testing.T) {
	l := newLaneHarness(t, newEarlyPassPlan("errors"))
	l.submitDeploymentEvent("1", rules.DeploymentFinished)
	for _, want := range []string{"extended", "extended", "undecided"} {
		if got := l.advanceClock(30 * time.Minute).submitEvaluations(lowTrafficOnlyAtBakeEndEvaluation); got != want {
			t.Fatalf("wrote %q, want %q", got, want)
		}
	}
	if reason := l.Ledger.PastWatches[0].Reason; reason != `Rule "errors" has no verdict (low-traffic). 2 requests in 5m, 100 are needed.` {
		t.Errorf("got reason %q", reason)
	}
}

// weaklyBreachedEvaluation has too few bad looks for a rollback without votes.
var weaklyBreachedEvaluation = rules.Evaluation{Verdict: rules.VerdictBreached, MaxPower: rules.PowerAsk, Reason: typicalReasonsByVerdict[rules.VerdictBreached], SequentialTest: &rules.SequentialTest{EValue: 1e4}}

func TestWatchStaysOpenAfterBakeUntilBreachIsDecidedOrOver(t *testing.T) {
	type round struct {
		minute     int
		evaluation rules.Evaluation
		want       string
	}
	healthy, weak, strong := healthyEvaluationWithoutTest, weaklyBreachedEvaluation, breachedEvaluation
	withPeople := watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)
	for name, c := range map[string]struct {
		change func(*rules.Plan)
		rounds []round
	}{
		"it gets enough evidence":          {nil, []round{{29, weak, "ruled"}, {30, weak, ""}, {33, strong, "decided intended"}}},
		"it ends":                          {nil, []round{{29, weak, "ruled"}, {30, weak, ""}, {33, healthy, "ruled"}, {42, healthy, ""}, {43, healthy, "passed"}}},
		"it ends just before the bake":     {nil, []round{{20, weak, "ruled"}, {29, healthy, "ruled"}, {30, healthy, ""}, {39, healthy, "passed"}}},
		"it ended ten minutes before":      {nil, []round{{10, weak, "ruled"}, {20, healthy, "ruled"}, {30, healthy, "passed"}}},
		"it never gets enough evidence":    {nil, []round{{29, weak, "ruled"}, {59, weak, ""}, {60, weak, "left"}}},
		"it comes and goes":                {nil, []round{{30, weak, "ruled"}, {39, healthy, "ruled"}, {48, weak, "ruled"}, {57, healthy, "ruled"}, {60, healthy, "undecided"}}},
		"after two extensions of the bake": {nil, []round{{30, blindEvaluation, "extended"}, {60, blindEvaluation, "extended"}, {90, weak, "ruled"}, {93, strong, "decided intended"}}},
		"the bake is short": {
			func(p *rules.Plan) { p.BakeDuration = watchertest.Minutes(2) },
			[]round{{1, weak, "ruled"}, {2, weak, ""}, {8, strong, "decided intended"}},
		},
		"the plan only notifies": {
			func(p *rules.Plan) { p.Rules[0].EnforcementMode = rules.ModeNotify },
			[]round{{29, weak, "ruled"}, {30, weak, "left"}},
		},
		"the plan only asks, and no one answers": {withPeople, []round{{29, strong, "ruled"}, {30, strong, ""}, {40, strong, "silence left"}}},
		"the plan asks while there is little evidence, and no one answers": {
			func(p *rules.Plan) {
				withPeople(p)
				p.Authorities = append([]rules.AuthorityClause{{Power: rules.PowerAuto}}, p.Authorities...)
			},
			[]round{{29, weak, "ruled"}, {30, weak, ""}, {40, weak, "silence"}, {41, strong, "decided intended"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLaneHarness(t, watchertest.NewPlan()).deployAndPass("1")
			if c.change != nil {
				c.change(l.plan)
			}
			l.submitDeploymentEvent("2", rules.DeploymentFinished)
			deployedAt := l.now
			for _, r := range c.rounds {
				l.now = deployedAt.Add(time.Duration(r.minute) * time.Minute)
				got := l.submitEvaluations(r.evaluation)
				assertEntryLabelsOfSteps(t, l.now.Sub(deployedAt).String(), strings.ReplaceAll(got, "verdicts ", ""), r.want)
				if l.OpenWatch != nil && l.OpenWatch.Question != nil && l.OpenWatch.Question.CurrentLevelDeliveredAt.IsZero() {
					l.confirmQuestionDelivery()
				}
			}
		})
	}
}

func TestFailedQueryAtVoteDeadlineDoesNotPreventRollback(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout))).deployAndPass("1")
	l.submitDeploymentEvent("2", rules.DeploymentFinished)
	l.advanceClock(29 * time.Minute).submitEvaluations(breachedEvaluation)
	l.confirmQuestionDelivery()
	assertEntryLabelsOfSteps(
		t, "at the deadline", l.advanceClock(10*time.Minute).submitEvaluations(blindEvaluation), "",
		"the next round", l.advanceClock(15*time.Second).submitEvaluations(breachedEvaluation), "decided intended",
	)
}

func TestBreachIsRecordedWhileAnotherRuleLacksData(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(watchertest.WithRules("errors", "latency"), func(p *rules.Plan) {
		p.Rules[0].OnNoData, p.Rules[1].EnforcementMode = rules.NotifyOnNoData, rules.ModeNotify
	}))
	l.submitDeploymentEvent("1", rules.DeploymentFinished)
	l.submitVerdicts(rules.VerdictNoData, rules.VerdictHealthy)
	l.submitVerdicts(rules.VerdictBlind, rules.VerdictBreached)
	if l.OpenWatch.Ruling.DecidingRuleName != "latency" {
		t.Errorf("ruling: %+v", l.OpenWatch.Ruling)
	}
}
