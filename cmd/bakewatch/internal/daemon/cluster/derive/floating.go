package derive

import (
	"fmt"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes"
	"github.com/bakewatch/bakewatch/rules"
)

// NeedsPinnedImage reports whether the plan rolls back by restoring a pod template. Other executors may know more than that says.
func NeedsPinnedImage(file *configs.DaemonConfig, plan rules.Plan) bool {
	rollback, _ := plan.RollbackForStrategy(rules.StrategyRolling)
	_, isCluster := file.Executors[rollback.ExecutorName].Options.(*kubernetes.Options)
	return isCluster
}

// addFloatingImages lists the workloads that have a plan, but no image to go back to. They keep the plan, which pages.
func (d *Deriver) addFloatingImages(result *Result) {
	result.Obstacles = map[rules.LaneID]string{}
	add := func(e *entry, lane rules.LaneID, plan rules.Plan) {
		if e.FloatingImage != "" && NeedsPinnedImage(d.files.DaemonConfig, plan) {
			reason := fmt.Sprintf("it can't be rolled back to an earlier %s, so give the image a tag other than latest, or a digest", e.FloatingImage)
			result.Obstacles[lane] = reason
			result.Unprotected = append(result.Unprotected, e.toUnprotected(reason))
		}
	}
	for lane, e := range d.holders {
		add(e, lane, e.plan)
	}
	for _, e := range d.entries {
		if lane := e.FileLane; lane.Service != "" && e.FloatingImage != "" {
			plan, _ := d.files.PlanForServiceAndEnvironment(lane.Service, lane.Environment)
			add(e, lane, plan)
		}
	}
}
