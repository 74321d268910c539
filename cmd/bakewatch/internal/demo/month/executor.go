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

// simulatedExecutor is also its own options and factory.
type simulatedExecutor struct{ targetVersion string }

func (simulatedExecutor) Check() error                           { return nil }
func (simulatedExecutor) IsIdempotent() bool                     { return true }
func (simulatedExecutor) Rollback(context.Context, string) error { return nil }

// LiveVersion returns the version that Bakewatch expects.
func (x simulatedExecutor) LiveVersion(context.Context) (string, error) {
	return x.targetVersion, nil
}

func (x simulatedExecutor) BuildExecutorFactory(string, *slog.Logger) (actions.ExecutorFactory, error) {
	return x, nil
}

func (simulatedExecutor) NewExecutor(_ map[string]any, subject actions.RollbackSubject) (actions.Executor, error) {
	return simulatedExecutor{subject.TargetVersion}, nil
}
