package daemon

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/protection"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/internal/rename"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// maxForecastWait is how long a page of lanes waits for Prometheus and executors. A request to the desk may take 10s.
const maxForecastWait = 4 * time.Second

// protectionDesk adds to the desk what would happen to a bad release.
type protectionDesk struct {
	historyDesk
	checker *livecheck.Checker

	mu         sync.Mutex
	forecaster *protection.Forecaster

	glances glances
}

// ListPlannedLanes returns only the IDs and owners: of all lanes, and of those that a plan is still waiting for.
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
	plans := rename.IndexPlans(loaded.PlansInForce)
	for id, isListed := range ids {
		if isListed && !d.member.IsForeign(id) {
			views = append(views, watcher.LaneView{Lane: id, Owner: plans.FindOwner(id)})
		}
	}
	return views
}

// ForecastLanes leaves out the lanes of other partitions.
func (d *protectionDesk) ForecastLanes(ctx context.Context, ids []rules.LaneID) map[rules.LaneID]*watcher.Protection {
	return d.forecastLanes(ctx, d.forecasterOf(d.member.Settings.Load().DaemonConfig), ids)
}

func (d *protectionDesk) forecastLanes(ctx context.Context, forecaster *protection.Forecaster, ids []rules.LaneID) forecasts {
	var subjects []protection.Subject
	forecasts := map[rules.LaneID]*watcher.Protection{}
	for _, id := range ids {
		switch name := d.member.Settings.Names.Load().FindNewName(id); {
		case d.member.IsForeign(id):
		case name != "":
			forecasts[id] = &watcher.Protection{Outcome: "would be watched as " + name}
		default:
			subjects = append(subjects, protection.Subject{Lane: id, Plan: d.member.FindPlan(rules.Deployment{Service: id.Service, Environment: id.Environment})})
		}
	}
	for i, p := range forecaster.ForecastAll(ctx, subjects, maxForecastWait) {
		forecasts[subjects[i].Lane] = &p
	}
	return forecasts
}

// maxForecastsPerPage is about as many as Prometheus and the executors can answer for within maxForecastWait.
const maxForecastsPerPage = 50

// listProtection returns a page of forecasts, in the order of watcher.Desk.ListLanes.
func (g *pages) listProtection(ctx context.Context, offset uint64) (web.ProtectionPage, error) {
	desk := g.desk.Load()
	if desk == nil {
		return web.ProtectionPage{}, watcher.ErrNotActive
	}
	var ids []rules.LaneID
	owners := map[rules.LaneID]string{}
	for _, l := range desk.ListPlannedLanes() {
		ids, owners[l.Lane] = append(ids, l.Lane), l.Owner
	}
	slices.SortFunc(ids, func(a, b rules.LaneID) int {
		return cmp.Or(cmp.Compare(a.Environment, b.Environment), cmp.Compare(a.Service, b.Service), cmp.Compare(a.FeatureFlag, b.FeatureFlag))
	})
	ids = ids[min(offset, uint64(len(ids))):]
	page := web.ProtectionPage{Lanes: []watcher.LaneView{}, HasMore: len(ids) > maxForecastsPerPage}
	ids = ids[:min(len(ids), maxForecastsPerPage)]
	forecasts := desk.ForecastLanes(ctx, ids)
	for _, id := range ids {
		page.Lanes = append(page.Lanes, watcher.LaneView{Lane: id, Owner: owners[id], Protection: forecasts[id]})
	}
	return page, nil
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
