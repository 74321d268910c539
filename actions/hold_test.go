package actions_test

import (
	"context"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
)

type holdingExecutor struct {
	fakeExecutor
	actions.Holder
}

func (x *holdingExecutor) NewExecutor(map[string]any, actions.RollbackSubject) (actions.Executor, error) {
	return x, nil
}

func (x *holdingExecutor) SetHoldRecorder(record func(context.Context, string) error) {
	x.onRollback = func(ctx context.Context) { _ = record(ctx, "Application argocd/shop") }
}

func TestResultNamesWhatTheRollbackHolds(t *testing.T) {
	r := actions.RollbackRunner{
		FindExecutorFactoryByName: func(string) (actions.ExecutorFactory, bool) { return &holdingExecutor{}, true },
		RecordHold:                func(context.Context, actions.Hold) error { return nil },
	}
	if got := r.Run(t.Context(), newGrant(t)); got.HeldObject != "Application argocd/shop" {
		t.Errorf("%+v", got)
	}
}
