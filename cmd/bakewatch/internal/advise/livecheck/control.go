package livecheck

import (
	"cmp"
	"context"
	"errors"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/control/permit"
	"github.com/bakewatch/bakewatch/rules"
)

// checkControl says whether a release would get one now. It assumes a target that has passed, which only the daemon knows.
func (c *Checker) checkControl(ctx context.Context, key string, plan rules.Plan, rollback rules.RollbackSpec, subject actions.RollbackSubject) Finding {
	const target = "old"
	strategy := cmp.Or(cmp.Or(rollback.DeploymentStrategies...), rules.StrategyRolling)
	plan.Rollbacks = []rules.RollbackSpec{rollback}
	obstacle := permit.FindObstacle(authority.RulingInput{
		Plan: plan, Now: c.Now(), RollbackTarget: authority.RollbackTarget{Version: target},
		Deployment: rules.Deployment{Service: plan.Service, Environment: subject.Environment, Strategy: strategy, Version: "new", PreviousVersion: target},
	})
	if obstacle != "" { // a freeze or a mode may be meant, so it is no mistake
		return newFinding(LevelNote, "control", key, "%s would get no control now. %s", plan.Service, obstacle).withGist("It would get no control now")
	}
	if err := c.dryRunControl(ctx, rollback, subject); err != nil {
		return newFinding(LevelWarning, "control", key, "%s would get no control: %v", plan.Service, err)
	}
	return newFinding(LevelNote, "control", key, "%s would get a control at the first sign of errors or slowness, if its rollback has an undoubted target", plan.Service)
}

func (c *Checker) dryRunControl(ctx context.Context, rollback rules.RollbackSpec, subject actions.RollbackSubject) error {
	if c.isExecutorAway(rollback.ExecutorName) {
		return errors.New("its executor doesn't answer")
	}
	executor, err := c.newExecutor(rollback.ExecutorName, rollback.ExecutorOptions, subject)
	if err != nil {
		return err
	}
	starter, canStart := executor.(control.Starter)
	if !canStart {
		return errors.New("its executor can't start one")
	}
	ctx, cancel := context.WithTimeout(ctx, dryRunTimeout)
	defer cancel()
	return starter.CheckControl(ctx)
}
