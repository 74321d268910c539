package daemon

import (
	"context"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cluster"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/intake"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/partition"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/livecheck"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/protection"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// maxForecastWait is how long a page of lanes waits for Prometheus and executors. A request to the desk may take 10s.
const maxForecastWait = 4 * time.Second

// protectionDesk adds to the desk what would happen to a bad release.
type protectionDesk struct {
	intake.Gate
	member  *partition.Member
	checker *livecheck.Checker

	mu         sync.Mutex
	forecaster *protection.Forecaster
}

// ListPlannedLanes returns only the IDs: of all lanes, and of those that a plan is still waiting for.
func (d *protectionDesk) ListPlannedLanes() (views []watcher.LaneView) {
	loaded, ids, isDeployed := d.member.Settings.Load(), map[rules.LaneID]bool{}, map[string]bool{}
	for l := range d.AllLanes {
		ids[l.ID], isDeployed[l.ID.Service] = true, true
	}
	for _, plan := range loaded.PlansInForce {
		for _, id := range protection.ListLanes(plan, loaded.DaemonConfig) {
			ids[id] = ids[id] || len(plan.CoveredEnvironments) > 0 || !isDeployed[id.Service]
		}
	}
	for id, isListed := range ids {
		if isListed && !d.member.IsForeign(id) {
			views = append(views, watcher.LaneView{Lane: id})
		}
	}
	return views
}

// ForecastLanes leaves out the lanes of other partitions.
func (d *protectionDesk) ForecastLanes(ctx context.Context, ids []rules.LaneID) map[rules.LaneID]*watcher.Protection {
	var subjects []protection.Subject
	for _, id := range ids {
		if !d.member.IsForeign(id) {
			subjects = append(subjects, protection.Subject{Lane: id, Plan: d.member.FindPlan(rules.Deployment{Service: id.Service, Environment: id.Environment})})
		}
	}
	forecasts := map[rules.LaneID]*watcher.Protection{}
	for i, p := range d.forecasterOf(d.member.Settings.Load().DaemonConfig).ForecastAll(ctx, subjects, maxForecastWait) {
		forecasts[subjects[i].Lane] = &p
	}
	return forecasts
}

// forecasterOf forgets all answers at a reload.
func (d *protectionDesk) forecasterOf(file *configs.DaemonConfig) *protection.Forecaster {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.forecaster == nil || d.forecaster.Daemon != file {
		d.forecaster = &protection.Forecaster{Daemon: file, Checker: d.checker, Lanes: followedLanes{d.Owner, d.Receiver.Inventory}}
	}
	return d.forecaster
}

// followedLanes adds what a followed cluster will say with the next rollout.
type followedLanes struct {
	*loop.Owner
	inventory *cluster.Inventory
}

func (l followedLanes) PreviewWatch(d rules.Deployment, plan *rules.Plan) watcher.WatchPreview {
	running, _ := l.inventory.Followed(d.LaneID())
	d.PreviousVersion, d.WasPreviousHealthy = running.Version, running.IsHealthy
	return l.Owner.PreviewWatch(d, plan)
}
