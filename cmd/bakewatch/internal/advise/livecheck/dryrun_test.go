package livecheck

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
)

// silentExecutor never answers its dry run, and panics if it is asked anything else.
type silentExecutor struct{ actions.Executor }

func (x silentExecutor) NewExecutor(map[string]any, actions.RollbackSubject) (actions.Executor, error) {
	return x, nil
}

func (silentExecutor) CheckRollback(ctx context.Context) error {
	<-ctx.Done()
	return actions.MarkErrorPermanent(ctx.Err())
}

func TestManyPlansWaitOnceForASilentExecutor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checker := &Checker{Now: time.Now, FindExecutorFactory: func(string) (actions.ExecutorFactory, error) { return silentExecutor{}, nil }}
		start := time.Now()
		for range 100 {
			got := checker.checkExecutors(t.Context(), rules.Plan{Rollbacks: []rules.RollbackSpec{{ExecutorName: "cluster"}}})
			if len(got) != 1 || got[0].Level != LevelWarning || !strings.Contains(got[0].Message, "didn't answer") {
				t.Fatalf("got %+v", got)
			}
		}
		if waited := time.Since(start); waited != dryRunTimeout {
			t.Errorf("waited %s", waited)
		}
	})
}

type limitedExecutor struct{ actions.Executor }

func (limitedExecutor) CheckRollback(context.Context) error      { return nil }
func (limitedExecutor) RollbackCaveats(context.Context) []string { return []string{"It keeps a key."} }

func TestCaveatsOfARollbackAreAWarning(t *testing.T) {
	got := describeDryRun("executor", "use", "cluster", "", probe.TryRollback(t.Context(), limitedExecutor{}))
	if got.Level != LevelWarning || got.Message != "executor cluster: its dry run passed, with limits. It keeps a key" {
		t.Errorf("got %+v", got)
	}
}
