package intake

import (
	"context"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// editSource implements rollouts.Config.Edits.
type editSource struct {
	settings.ConfigMapStore
	owner *loop.Owner
}

func (s editSource) ReadPlan(lane rules.LaneID) (restartsCount, mayRestore bool) {
	plan := s.owner.PlanForDeployment(rules.Deployment{Service: lane.Service, Environment: lane.Environment})
	if plan == nil {
		return false, false
	}
	rollback, _ := plan.RollbackForStrategy(rules.StrategyRolling)
	return plan.WatchesEdits, rollback.ExecutorOptions["restore_configmaps"] == true
}

func (s editSource) IsWatched(ctx context.Context, lane rules.LaneID) (bool, error) {
	watched, err := s.owner.ListWatchedLanes(ctx)
	return slices.Contains(watched, lane), err
}
