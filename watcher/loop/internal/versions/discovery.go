package versions

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// How many intervals a query looks back. The first that is answered covers a restart or a takeover.
const discoveryLookback, firstDiscoveryLookback = 2, 10

// discoveryState is what this replica remembers about versions in Prometheus. What people were told is in the journal.
type discoveryState struct {
	nextRoundAt   time.Time // of the machine's monotonic clock
	historiesByID map[string]*versionHistory
}

// startDiscoveryIfDue asks each Prometheus for the versions of all its services, in the background.
func (f *Follower) startDiscoveryIfDue(now time.Time) {
	if f.PlansAndEnvironments == nil || time.Now().Before(f.discovery.nextRoundAt) {
		return
	}
	f.discovery.nextRoundAt = time.Now().Add(f.DiscoveryInterval)
	lanes := make([]rules.LaneID, len(f.Lanes.All))
	for i, h := range f.Lanes.All {
		lanes[i] = h.ID
	}
	f.Loop.Go(func() {
		plans, environments := f.PlansAndEnvironments()
		targets := listDiscoveryTargets(plans, environments, lanes) // parsing thousands of selectors would delay the loop
		f.Loop.Send(func(context.Context) {
			histories, byPrometheus := map[string]*versionHistory{}, map[string][]*discoveryTarget{}
			for _, t := range targets {
				if t.history = f.discovery.historiesByID[t.id]; t.history == nil {
					t.history = &versionHistory{startedAt: now}
				}
				histories[t.id], byPrometheus[t.plan.PrometheusName] = t.history, append(byPrometheus[t.plan.PrometheusName], t)
			}
			f.discovery.historiesByID = histories
			for _, targets := range byPrometheus {
				at := now.Add(-time.Duration(targets[0].plan.IngestionDelay)).Truncate(time.Second)
				lookback := firstDiscoveryLookback * f.DiscoveryInterval
				if slices.ContainsFunc(targets, func(t *discoveryTarget) bool {
					return len(t.history.versions) > 0 || now.Sub(t.history.startedAt) > lookback
				}) {
					lookback = discoveryLookback * f.DiscoveryInterval
				}
				f.Loop.Go(func() { f.discoverVersions(targets, at, lookback) })
			}
		})
	})
}

// discoverVersions runs outside the loop.
func (f *Follower) discoverVersions(targets []*discoveryTarget, at time.Time, lookback time.Duration) {
	sources := make([]servicehealth.VersionSource, len(targets))
	for i, t := range targets {
		sources[i], t.source = t.source, servicehealth.VersionSource{} // frees its memory during the wait below
	}
	versions, err := f.queryVersions(sources, at, lookback, f.DiscoveryInterval/4)
	if err != nil && f.Loop.Ctx.Err() == nil {
		f.Loop.Log.Warn("can't look for unannounced versions", "prometheus", targets[0].plan.PrometheusName, "services", len(targets), "first", targets[0].plan.Service, "err", err)
	}
	if !f.Loop.Pause(f.DiscoveryInterval / 4) { // the announcement may be on its way
		return
	}
	for i, t := range targets {
		t.seenVersions = versions[i]
	}
	f.Loop.Send(func(ctx context.Context) { tasks.InPortions(ctx, f.Loop, targets, f.submitDiscoveries, nil) })
}

// submitDiscoveries passes on every new release that no lane of the target explains. The lane ignores repeats.
func (f *Follower) submitDiscoveries(ctx context.Context, t *discoveryTarget) {
	if len(t.seenVersions) == 0 {
		return
	}
	known := f.Lanes.Own(t.lanes[0])
	t.history.record(t.seenVersions, known != nil && (known.Ledger.History().Expected().Version != "" || len(known.Candidates) == 0))
	if known != nil && len(t.lanes) == 1 {
		f.submitReturns(ctx, known, t.history.listReturns(), t.history.versions)
	}
	for i, v := range t.history.versions {
		if !v.IsNew || !v.IsRelease() || !rules.IsValidName(v.Label) {
			continue
		}
		found := watcher.Discovery{SeenVersion: v, AllVersions: t.history.versions, IsEnvironmentUnclear: len(t.lanes) > 1}
		if slices.ContainsFunc(t.lanes, func(id rules.LaneID) bool { h := f.Lanes.Own(id); return h != nil && h.ExplainsDiscovery(found) }) {
			t.history.versions[i].IsNew = false
			continue
		}
		// Unlike the target's plan, this one has its reference services and is up to date.
		found.Plan = f.PlanForDeployment(rules.Deployment{Service: t.lanes[0].Service, Environment: t.lanes[0].Environment})
		if found.Plan != nil && found.Plan.DiscoversVersions() {
			_ = f.Apply(ctx, t.lanes[0], watcher.LaneInput{Discovery: &found}) // the next round tries again
		}
	}
}

// submitReturns passes on quarantined versions that serve again.
func (f *Follower) submitReturns(ctx context.Context, h *lanes.State, appeared, all []rules.SeenVersion) {
	for _, v := range appeared {
		if !watcher.IsReturnFromQuarantine(h.Lane, v, f.Loop.Now()) {
			continue
		}
		if plan := f.planOfOpenWatchOrService(h); plan != nil {
			_ = f.Apply(ctx, h.ID, watcher.LaneInput{Discovery: &watcher.Discovery{SeenVersion: v, AllVersions: all, Plan: plan}}) // the next round tries again
		}
	}
}
