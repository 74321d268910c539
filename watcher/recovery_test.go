package watcher_test

import (
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestPersonCanRepeatARollbackThatMissedInstances(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan()).deployBreachAndStartRollback()
	first := l.OpenWatch
	l.endRollback(actions.ResultDone)
	missed := watcher.LaneInput{
		EvaluationRound: &watcher.EvaluationRound{WatchSeq: first.Seq, VerifiesRollback: true},
		Serving:         serving.Now{Rollback: serving.Finding{Result: serving.Partial, Remains: "It still serves.", IsClear: true}},
	}
	order := watcher.LaneInput{PlanToReopen: l.plan, RollbackRequest: &watcher.PersonRequest{
		RequestedBy: "ben", Version: first.Deployment.Version, Target: first.RollbackTarget.Version, NamedWatchSeq: first.Seq, IsConfirmed: true,
	}}
	assertEntryLabelsOfSteps(t,
		"result", l.submitInput(missed), "verified rolled-back",
		"order", l.submitInput(order), "opened decided intended")
	key := l.OpenWatch.RollbackIntent.IdempotencyKey
	if err := l.CheckRollbackMayBeCalled(key); err != nil || key == first.RollbackIntent.IdempotencyKey {
		t.Errorf("the executor isn't called anew: key %s, %v", key, err)
	}
}
