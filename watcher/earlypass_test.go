package watcher_test

import (
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/earlypass"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestEarlyPassMakesNoTarget(t *testing.T) {
	for name, endWatch := range map[string]func(l *laneHarness){
		"it is replaced":  func(*laneHarness) {},
		"it is cancelled": func(l *laneHarness) { l.submitDeploymentEvent("2", rules.DeploymentCancelled) },
		"it fails":        func(l *laneHarness) { l.advanceClock(time.Minute).submitEvaluations(breachedEvaluation) },
	} {
		t.Run(name, func(t *testing.T) {
			play := func(isPassed bool) *laneHarness {
				l := newLaneHarness(t, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), func(p *rules.Plan) {
					p.EarlyPassGroups = []string{"oncall"}
				}))
				l.deployAndPass("1").submitDeploymentEvent("2", rules.DeploymentFinished)
				l.advanceClock(2 * time.Minute).submitEvaluations(healthyEvaluationWithoutTest)
				if isPassed {
					l.passEarly("ben")
				}
				endWatch(l)
				l.advanceClock(time.Minute).submitDeploymentEvent("3", rules.DeploymentFinished)
				return l
			}
			plain, passed := play(false), play(true)
			if got, want := passed.OpenWatch.RollbackTarget, plain.OpenWatch.RollbackTarget; got != want {
				t.Errorf("target %+v, but %+v without the pass", got, want)
			}
			if got, want := passed.Ledger.History().List("healthy"), plain.Ledger.History().List("healthy"); !slices.Equal(got, want) {
				t.Errorf("healthy versions %v, but %v without the pass", got, want)
			}
		})
	}
}

// passEarly requires that the person's vote is enough.
func (l *laneHarness) passEarly(person string) {
	l.t.Helper()
	healthy := healthyEvaluationWithoutTest
	healthy.RuleName, healthy.EvaluatedInstant = l.OpenWatch.Plan.Rules[0].Name, l.now
	vote := authority.Vote{Person: person, Choice: earlypass.Choice, Reason: "a hotfix", At: l.now}
	l.submitInput(watcher.LaneInput{Acceptance: &watcher.AcceptanceVote{Vote: vote}, LastEvaluations: []rules.Evaluation{healthy}})
	if last := l.entries[len(l.entries)-1]; last.NoteTopic != earlypass.TopicPassed {
		l.t.Fatalf("the vote didn't pass it. The last entry: %+v", last)
	}
}
