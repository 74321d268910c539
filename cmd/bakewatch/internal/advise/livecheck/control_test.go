package livecheck

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

type controlExecutor struct {
	limitedExecutor
	control.Starter
	refusal error
}

func (x controlExecutor) CheckControl(context.Context) error { return x.refusal }

func (x controlExecutor) NewExecutor(map[string]any, actions.RollbackSubject) (actions.Executor, error) {
	return x, nil
}

func TestItSaysWhetherAServiceWouldGetAControl(t *testing.T) {
	for _, c := range []struct {
		mode    rules.EnforcementMode
		refusal error
		level   Level
		want    string
	}{
		{rules.ModeEnforce, nil, LevelNote, "would get a control"},
		{rules.ModeNotify, nil, LevelNote, "its mode is notify"},
		{rules.ModeEnforce, errors.New("its strategy is Recreate"), LevelWarning, "no control: its strategy is Recreate"},
	} {
		plan := watchertest.NewPlan()
		plan.Rules[0].Kind, plan.Rules[0].EnforcementMode = "error-rate", c.mode
		plan.SeriesSelection.VersionLabel, plan.Rollbacks[0].StartsControl = "version", true
		checker := &Checker{Now: time.Now, FindExecutorFactory: func(string) (actions.ExecutorFactory, error) { return controlExecutor{refusal: c.refusal}, nil }}
		got := checker.checkExecutors(t.Context(), *plan)
		if last := got[len(got)-1]; last.Level != c.level || !strings.Contains(last.Message, c.want) {
			t.Errorf("got %+v, want %q", last, c.want)
		}
	}
}
