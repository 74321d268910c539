// A test type-checks this file as if it were in watcher/.
package watcher

import (
	"context"

	"github.com/bakewatch/bakewatch/actions"
)

func callRollback(ctx context.Context, x actions.Executor) error { return x.Rollback(ctx, "k") }

type wrapped struct{ actions.Executor }

func takeRollbackMethod(x wrapped) func(context.Context, string) error { return x.Rollback }

type back interface {
	Rollback(ctx context.Context, key string) error
}

func callThroughOtherInterface(ctx context.Context, x actions.Executor) error {
	return back(x).Rollback(ctx, "k")
}

func createExecutor(b actions.ExecutorFactory) (actions.Executor, error) {
	return b.NewExecutor(nil, actions.RollbackSubject{})
}

func createGrant() (actions.Grant, error) {
	return actions.NewGrant(actions.RollbackIntent{IdempotencyKey: "k"}, 1)
}

func createIntent() *Watch {
	return &Watch{RollbackIntent: new(actions.RollbackIntent), RollbackIntentSeq: 1}
}

func overwriteIntent(w *Watch) {
	w.RollbackIntent, w.RollbackIntentSeq = new(actions.RollbackIntent), 1
}

func callApplyIntent(w *Watch) {
	applyRollbackIntent(w, Entry{RollbackIntent: new(actions.RollbackIntent)})
}

func useEntryAppliers(l *Lane) {
	entryAppliers[EntryRollbackIntended](l, Entry{RollbackIntent: new(actions.RollbackIntent)})
}
