package daemon

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/protection"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// glanceLifetime is how long a list may miss what only time changes, such as a freeze or a budget.
const glanceLifetime = 30 * time.Second

// glances are the forecasts of the last list. Each takes some milliseconds, and people sort and filter in quick succession.
type glances struct {
	mu       sync.Mutex
	madeAt   time.Time
	settings *settings.Snapshot
	byLane   map[rules.LaneID]glance
}

type glance struct {
	watcher.Protection
	basis glanceBasis
}

// glanceBasis is what makes a glance void when it changes.
type glanceBasis struct {
	lastEntrySeq   uint64
	disarmedReason string
}

// glanceAtLanes asks neither Prometheus nor an executor, so that a long list costs them nothing.
func (d *protectionDesk) glanceAtLanes(ctx context.Context, ids []rules.LaneID) forecasts {
	g := &d.glances
	g.mu.Lock()
	defer g.mu.Unlock()
	if loaded := d.member.Settings.Load(); loaded != g.settings || time.Since(g.madeAt) > glanceLifetime {
		g.madeAt, g.settings, g.byLane = time.Now(), loaded, map[rules.LaneID]glance{}
	}
	lastSeqs := map[rules.LaneID]uint64{}
	for l := range d.AllLanes {
		lastSeqs[l.ID] = l.LastEntrySeq
	}
	found, missing := forecasts{}, map[rules.LaneID]glanceBasis{}
	for _, id := range ids {
		basis := glanceBasis{lastSeqs[id], d.ActiveSafetyGuardsForService(id.Service).DisarmedReason}
		if known, isKnown := g.byLane[id]; isKnown && known.basis == basis {
			found[id] = &known.Protection
		} else {
			missing[id] = basis
		}
	}
	for id, p := range d.forecastWithoutAsking(ctx, slices.Collect(maps.Keys(missing))) {
		found[id], g.byLane[id] = p, glance{*p, missing[id]}
	}
	return found
}

// forecastWithoutAsking lets the daily check stand in for the other servers.
func (d *protectionDesk) forecastWithoutAsking(ctx context.Context, ids []rules.LaneID) forecasts {
	if len(ids) == 0 {
		return nil
	}
	lanes := unsearchedLanes{followedLanes{d.Owner, d.Receiver.Inventory}}
	found := d.forecastLanes(ctx, &protection.Forecaster{Daemon: d.member.Settings.Load().DaemonConfig, Checker: &livecheck.Checker{}, Lanes: lanes}, ids)
	checked, _ := liveCheckRecordStore{d.Receiver.Facts}.LoadRecords(ctx) // without them, no plan is doubted
	for id, p := range found {
		plan := d.member.FindPlan(rules.Deployment{Service: id.Service, Environment: id.Environment})
		if plan != nil && p.Power >= rules.PowerAsk && livecheck.HasFoundError(checked, *plan) {
			p.Power, p.Outcome, p.DependsOn = rules.PowerNone, "may stay live, because bakewatch check --live finds an error in its plan", ""
		}
	}
	return found
}

// unsearchedLanes leave open whether Prometheus would name a target.
type unsearchedLanes struct{ followedLanes }

func (unsearchedLanes) PreviewTargetSearch(context.Context, watcher.WatchPreview) ([]watcher.ServedVersion, error) {
	return nil, errors.ErrUnsupported
}
