package watcher_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// drawDeploymentOrVerdict draws little but deployments, and verdicts on which all rules agree. So it reaches many
// orders of deployments and outcomes.
func drawDeploymentOrVerdict(t *rapid.T, l watcher.Lane, now time.Time, p *rules.Plan) (in watcher.LaneInput) {
	w := l.OpenWatch
	switch {
	case w == nil || rapid.IntRange(0, 3).Draw(t, "deploys") == 0:
		in.DeploymentEvent = &watcher.DeploymentEventWithPlan{Plan: p, Deployment: rules.Deployment{
			EventID: fmt.Sprint(l.LastEntrySeq, now), Service: "checkout", Environment: "production", Strategy: rules.StrategyRolling, OccurredAt: now,
			Version:          rapid.SampledFrom([]string{"1", "2", "3", "4"}).Draw(t, "version"),
			PreviousVersion:  rapid.SampledFrom([]string{"", "", "1", "2"}).Draw(t, "previous"),
			Step:             rapid.SampledFrom(append(rules.AllDeploymentSteps(), rules.DeploymentFinished, rules.DeploymentFinished)).Draw(t, "step"),
			ShouldWatchAgain: rapid.IntRange(0, 5).Draw(t, "retry") == 0,
		}}
	case w.RollbackIntent != nil && w.RollbackResult == nil:
		in.RollbackResult = &actions.RollbackResult{IdempotencyKey: w.RollbackIntent.IdempotencyKey, Status: rapid.SampledFrom([]actions.RollbackResultStatus{actions.ResultDone, actions.ResultDone, actions.ResultUnknown}).Draw(t, "result")}
	default:
		in.EvaluationRound = &watcher.EvaluationRound{WatchSeq: w.Seq, VerifiesRollback: w.RollbackResult != nil, ConsecutiveHealthyRounds: 4}
		verdict := rapid.SampledFrom([]rules.Verdict{rules.VerdictHealthy, rules.VerdictHealthy, rules.VerdictBreached}).Draw(t, "verdict")
		for _, spec := range w.Plan.Rules {
			in.EvaluationRound.Evaluations = append(in.EvaluationRound.Evaluations, rules.Evaluation{RuleName: spec.Name, Verdict: verdict, MaxPower: rules.PowerAuto, Reason: typicalReasonsByVerdict[verdict], EvaluatedInstant: now})
		}
	}
	return in
}

func TestRollbackNeverGoesToVersionThatPeopleLeft(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { checkLaneInvariantsOnRandomInputs(t, drawRandomPlan(t), drawDeploymentOrVerdict) })
}

// redeploy deploys a version that was deployed before.
func (l *laneHarness) redeploy(version string, step rules.DeploymentStep, changes ...func(*rules.Deployment)) string {
	l.t.Helper()
	l.advanceClock(time.Minute)
	return l.submitDeploymentEvent(version, step, append(changes, withEventID(fmt.Sprint(version, l.now)))...)
}

func TestVersionThatPeopleGoBackToIsNotRolledBack(t *testing.T) {
	for name, goBack := range map[string]func(l *laneHarness){
		"from a version that hasn't finished": func(l *laneHarness) {
			l.deployAndPass("1").submitDeploymentEvent("2", rules.DeploymentStarted)
			l.redeploy("1", rules.DeploymentFinished)
		},
		"from a version that had passed": func(l *laneHarness) {
			l.deployAndPass("1").deployAndPass("2").redeploy("1", rules.DeploymentFinished)
		},
		"the event names another previous version": func(l *laneHarness) {
			l.deployAndPass("0").deployAndPass("1").deployAndPass("2").redeploy("1", rules.DeploymentFinished, withPreviousVersion("0"))
		},
		"past many versions": func(l *laneHarness) {
			l.deployAndPass("1")
			for i := range 30 {
				l.deployAndPass(fmt.Sprint("1.", i))
			}
			l.deployAndPass("2").redeploy("1", rules.DeploymentFinished)
		},
		"and forth, and back again": func(l *laneHarness) {
			l.deployAndPass("1").deployAndPass("2").redeploy("1", rules.DeploymentFinished)
			for _, version := range []string{"2", "1"} {
				if got := l.redeploy(version, rules.DeploymentFinished); got != "opened" {
					l.t.Fatalf("%s: wrote %q", version, got)
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLaneHarness(t, watchertest.NewPlan())
			goBack(l)
			if target := l.OpenWatch.RollbackTarget.Version; target == "2" {
				t.Error("the target is the version that people left")
			}
			assertEntryLabelsOfSteps(t, "breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "ruled")
			if !l.OpenWatch.IsRollbackDeployment || l.OpenWatch.Ruling.Power != rules.PowerNotify {
				t.Errorf("rollback: %v, power %s", l.OpenWatch.IsRollbackDeployment, l.OpenWatch.Ruling.Power)
			}
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy)
			l.submitDeploymentEvent("3", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(t, "the next version is breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "decided intended")
			if got := l.OpenWatch.RollbackIntent.Subject.TargetVersion; got != "1" {
				t.Errorf("the next version is rolled back to %s, want the one that people went back to", got)
			}
		})
	}
}

func TestVersionThatPeopleLeftIsNoTarget(t *testing.T) {
	for name, c := range map[string]struct {
		play func(l *laneHarness)
		want string
	}{
		"even if the version that they went back to is deployed again": {func(l *laneHarness) {
			l.deployAndPass("1").deployAndPass("2").redeploy("1", rules.DeploymentFinished)
			l.redeploy("1", rules.DeploymentFinished, withWatchAgain, withPreviousVersion("2"))
		}, ""},
		"even if the older version was never watched": {func(l *laneHarness) {
			l.submitDeploymentEvent("2", rules.DeploymentFinished, withPreviousVersion("1"))
			l.redeploy("1", rules.DeploymentFinished)
		}, ""},
		"even if it was healthy and the older version was never watched": {func(l *laneHarness) {
			l.submitDeploymentEvent("2", rules.DeploymentFinished, withPreviousVersion("1"))
			l.advanceClock(15 * time.Minute).submitEvaluations(healthyEvaluationWithoutTest)
			l.redeploy("1", rules.DeploymentFinished)
		}, ""},
		"even if it had passed and the older version was never watched": {func(l *laneHarness) {
			l.submitDeploymentEvent("2", rules.DeploymentFinished, withPreviousVersion("1"))
			l.advanceClock(time.Hour).submitVerdicts(rules.VerdictHealthy)
			l.redeploy("1", rules.DeploymentFinished)
		}, ""},
		"but a fix is, if the version that it fixed is deployed again": {func(l *laneHarness) {
			l.submitDeploymentEvent("1", rules.DeploymentFinished)
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
			l.deployAndPass("2").redeploy("1", rules.DeploymentFinished)
		}, "2"},
		"even if an event names a wrong previous version": {func(l *laneHarness) {
			l.deployAndPass("1").deployAndPass("2").redeploy("0", rules.DeploymentStarted, withPreviousVersion("1"))
			l.submitDeploymentEvent("0", rules.DeploymentRolledBackToVersion)
		}, "1"},
		"until it passes again": {func(l *laneHarness) {
			l.deployAndPass("1").deployAndPass("2").redeploy("1", rules.DeploymentFinished)
			l.redeploy("2", rules.DeploymentFinished)
			l.advanceClock(time.Hour).submitVerdicts(rules.VerdictHealthy)
			l.submitDeploymentEvent("3", rules.DeploymentFinished)
		}, "2"},
		"unless they cancel going back": {func(l *laneHarness) {
			l.deployAndPass("1").deployAndPass("2").redeploy("1", rules.DeploymentStarted)
			l.redeploy("1", rules.DeploymentCancelled)
			l.submitDeploymentEvent("3", rules.DeploymentFinished)
		}, "2"},
		"even if they cancel going back from it a second time": {func(l *laneHarness) {
			l.deployAndPass("1").submitDeploymentEvent("2", rules.DeploymentFinished)
			l.redeploy("1", rules.DeploymentFinished)
			l.redeploy("2", rules.DeploymentFinished)
			l.advanceClock(15 * time.Minute).submitEvaluations(healthyEvaluationWithoutTest)
			l.redeploy("1", rules.DeploymentStarted)
			l.redeploy("1", rules.DeploymentCancelled)
			l.submitDeploymentEvent("3", rules.DeploymentFinished)
		}, "1"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLaneHarness(t, watchertest.NewPlan())
			c.play(l)
			if got := l.OpenWatch.RollbackTarget; got.Version != c.want || got.Version == "" && got.MissingReason == "" {
				t.Errorf("target %+v, want %q", got, c.want)
			}
		})
	}
}

func TestPeopleMustConfirmTargetThatHadProblemsItself(t *testing.T) {
	for name, isBreached := range map[string]bool{"it was breached until it was replaced": true, "it recovered": false} {
		t.Run(name, func(t *testing.T) {
			l := newLaneHarness(t, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), func(p *rules.Plan) {
				p.Authorities = append([]rules.AuthorityClause{{Power: rules.PowerAuto}}, p.Authorities...)
			}))
			l.deployAndPass("1").deployAndPass("2").redeploy("1", rules.DeploymentFinished)
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
			if !isBreached {
				l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy)
			}
			l.submitDeploymentEvent("3", rules.DeploymentFinished)
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
			if isAsked := l.OpenWatch.Question != nil; isAsked != isBreached || l.OpenWatch.RollbackTarget.Version != "1" {
				t.Errorf("people are asked: %v, target %+v", isAsked, l.OpenWatch.RollbackTarget)
			}
		})
	}
}

func TestVersionThatPeopleLeftEndedBadlyUnlessItPassed(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan())
	l.deployAndPass("1").deployAndPass("2").submitDeploymentEvent("3", rules.DeploymentFinished)
	l.redeploy("2", rules.DeploymentFinished)
	l.advanceClock(time.Hour).submitVerdicts(rules.VerdictHealthy)
	l.redeploy("1", rules.DeploymentFinished)
	var bad []string
	for _, p := range l.Ledger.PastWatches {
		if l.Ledger.DidWatchEndBadly(p) {
			bad = append(bad, p.Version)
		}
	}
	if !slices.Equal(bad, []string{"3"}) {
		t.Errorf("ended badly: %v, want only 3", bad)
	}
}

func TestQuarantineEndsOnlyWhenVersionPassesWholeWatch(t *testing.T) {
	for name, c := range map[string]struct {
		play              func(l *laneHarness) string
		want              string
		isQuarantineEnded bool
	}{
		"proven healthy early": {func(l *laneHarness) string {
			return l.advanceClock(10 * time.Minute).submitEvaluations(provenHealthyEvaluation)
		}, "", false},
		"at the end of the bake": {func(l *laneHarness) string {
			return l.advanceClock(30 * time.Minute).submitEvaluations(healthyOnlyAtBakeEndEvaluation)
		}, "passed", true},
		"replaced while it was healthy": {func(l *laneHarness) string {
			l.advanceClock(20 * time.Minute).submitEvaluations(healthyOnlyAtBakeEndEvaluation)
			return l.submitDeploymentEvent("3", rules.DeploymentFinished)
		}, "opened", false},
	} {
		t.Run(name, func(t *testing.T) {
			p := watchertest.NewPlan(func(p *rules.Plan) { p.MinBakeDuration = watchertest.Minutes(5) })
			l := newLaneHarness(t, p).deployBreachAndStartRollback()
			l.endRollback(actions.ResultDone)
			l.submitVerdicts(rules.VerdictHealthy)
			l.redeploy("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(t, name, c.play(l), c.want)
			if ended := !slices.Contains(l.Ledger.QuarantinedVersions, "2.4.0"); ended != c.isQuarantineEnded {
				t.Errorf("ended: %v, want %v", ended, c.isQuarantineEnded)
			}
			if !c.isQuarantineEnded {
				return
			}
			if m, _ := messages.BuildMessageAboutLastEntry(l.entries); !slices.Contains(m.Lines, "2.4.0 is no longer quarantined.") {
				t.Errorf("the message says %q", m.Lines)
			}
			l.advanceClock(time.Minute).submitDeploymentEvent("2.5.0", rules.DeploymentFinished)
			if got := l.OpenWatch.RollbackTarget.Version; got != "2.4.0" {
				t.Errorf("the next target is %s", got)
			}
		})
	}
}

func TestReplacedVersionIsTargetUnlessSomethingSpeaksAgainstIt(t *testing.T) {
	const isTarget, isNoTarget = true, false
	submitTwice := func(first, second rules.Evaluation) func(*laneHarness) {
		return func(l *laneHarness) {
			l.advanceClock(5 * time.Minute).submitEvaluations(first)
			l.advanceClock(10 * time.Minute).submitEvaluations(second)
		}
	}
	for name, c := range map[string]struct {
		play func(l *laneHarness)
		want bool
	}{
		"healthy":                      {submitTwice(healthyEvaluationWithoutTest, healthyEvaluationWithoutTest), isTarget},
		"a test has found nothing":     {submitTwice(alwaysInconclusiveEvaluation, healthyOnlyAtBakeEndEvaluation), isTarget},
		"blind at first, then healthy": {submitTwice(blindEvaluation, healthyEvaluationWithoutTest), isTarget},
		"young": {func(l *laneHarness) {
			l.advanceClock(time.Minute).submitEvaluations(healthyEvaluationWithoutTest)
		}, isTarget},
		"breached":            {submitTwice(healthyEvaluationWithoutTest, breachedEvaluation), isNoTarget},
		"breached, then fine": {submitTwice(breachedEvaluation, healthyEvaluationWithoutTest), isTarget},
		"blind":               {submitTwice(healthyEvaluationWithoutTest, blindEvaluation), isTarget},
		"no request counted":  {submitTwice(lowTrafficOnlyAtBakeEndEvaluation, lowTrafficOnlyAtBakeEndEvaluation), isTarget},
		"suspicious":          {submitTwice(healthyEvaluationWithoutTest, alwaysInconclusiveEvaluation), isTarget},
		"never evaluated":     {func(l *laneHarness) { l.advanceClock(20 * time.Minute) }, isTarget},
		"not evaluated lately": {func(l *laneHarness) {
			submitTwice(healthyEvaluationWithoutTest, healthyEvaluationWithoutTest)(l)
			l.advanceClock(time.Hour)
		}, isTarget},
		"breached, then blind": {submitTwice(breachedEvaluation, blindEvaluation), isNoTarget},
		"asked about": {func(l *laneHarness) {
			submitTwice(healthyEvaluationWithoutTest, healthyEvaluationWithoutTest)(l)
			l.submitInput(watcher.LaneInput{RollbackRequest: &watcher.PersonRequest{RequestedBy: "zoe", Reason: "customers can't pay"}})
		}, isNoTarget},
	} {
		for _, hasPlan := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, the next has a plan: %v", name, hasPlan), func(t *testing.T) {
				p := watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), func(p *rules.Plan) { p.Rules[0].EnforcementMode = rules.ModeNotify })
				l := newLaneHarness(t, p).deployAndPass("1")
				l.submitDeploymentEvent("2", rules.DeploymentStarted)
				l.advanceClock(30*time.Minute).submitDeploymentEvent("2", rules.DeploymentFinished)
				c.play(l)
				if !hasPlan {
					l.plan = nil
					l.submitDeploymentEvent("2.1", rules.DeploymentFinished)
					l.plan = p
				}
				l.submitDeploymentEvent("2.1", rules.DeploymentFinished, withEventID("watched"))
				if target := l.OpenWatch.RollbackTarget; target.Version != map[bool]string{isTarget: "2", isNoTarget: "1"}[c.want] || target.DoubtReason != "" {
					t.Errorf("target %+v", target)
				}
			})
		}
	}
}

func TestShadowRuleDoesNotMakeReplacedVersionDoubtful(t *testing.T) {
	p := watchertest.NewPlan(watchertest.WithRules("errors", "latency"), func(p *rules.Plan) { p.Rules[1].EnforcementMode = rules.ModeShadow })
	l := newLaneHarness(t, p).deployAndPass("1")
	l.submitDeploymentEvent("2", rules.DeploymentFinished)
	l.advanceClock(15*time.Minute).submitEvaluations(healthyEvaluationWithoutTest, breachedEvaluation)
	l.submitDeploymentEvent("3", rules.DeploymentFinished)
	if target := l.OpenWatch.RollbackTarget; target.Version != "2" || target.DoubtReason != "" {
		t.Errorf("target %+v", target)
	}
}

func TestMessageSaysThatRollbackByPeopleIsNotUndone(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan())
	l.deployAndPass("1").deployAndPass("2").redeploy("1", rules.DeploymentFinished)
	if m, _ := messages.BuildMessageAboutLastEntry(l.entries); !strings.Contains(strings.Join(m.Lines, " "), "This is a rollback, so Bakewatch won't undo it.") {
		t.Errorf("it says %q", m.Lines)
	}
}

// Switching a flag on again is no way back: it may fail this time, and off is safe.
func TestFeatureFlagThatIsSwitchedOnAgainIsRolledBack(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan())
	l.deployAndPass("on").deployAndPass("off").redeploy("on", rules.DeploymentFinished, func(d *rules.Deployment) { d.FeatureFlag = "new-cart" })
	assertEntryLabelsOfSteps(t, "breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "decided intended")
	if got := l.OpenWatch.RollbackIntent.Subject.TargetVersion; got != "off" {
		t.Errorf("rolled back to %q", got)
	}
}

// A version that is rolled back for a cold start leaves no record of it. Without this, the next one would be rolled back too.
func TestFalseAlarmEndsARunOfCleanStarts(t *testing.T) {
	for isFalseAlarm, want := range map[bool]int{false: 40, true: 0} {
		startups := watcher.Ledger{PastWatches: []watcher.PastWatch{
			{Outcome: watcher.OutcomePassed, Startups: map[string]rules.StartupRecord{"errors": {CleanInARow: 40}}},
			{Outcome: watcher.OutcomeRolledBack, IsFalseAlarm: isFalseAlarm},
		}}.StartupsOfHealthyVersions("errors")
		if got := startups[len(startups)-1].CleanInARow; got != want {
			t.Errorf("false alarm: %v, clean starts in a row: %d, want %d", isFalseAlarm, got, want)
		}
	}
}
