package month

import (
	"context"
	"log/slog"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
)

// NewExecutorKind returns the executor `use = "simulated"`, whose rollbacks succeed and do nothing.
func NewExecutorKind() rules.ComponentKind {
	return rules.ComponentKind{Name: "simulated", NewDefaultOptions: func() rules.ComponentOptions { return &simulatedExecutor{} }}
}

// simulatedExecutor has no state, so it is also its own options and factory.
type simulatedExecutor struct{}

func (simulatedExecutor) Check() error                           { return nil }
func (simulatedExecutor) IsIdempotent() bool                     { return true }
func (simulatedExecutor) Rollback(context.Context, string) error { return nil }

func (simulatedExecutor) LiveVersion(context.Context) (string, error) {
	return "", actions.ErrLiveVersionNotConfigured
}

func (x simulatedExecutor) BuildExecutorFactory(string, *slog.Logger) (actions.ExecutorFactory, error) {
	return x, nil
}

func (x simulatedExecutor) NewExecutor(map[string]any, actions.RollbackSubject) (actions.Executor, error) {
	return x, nil
}
