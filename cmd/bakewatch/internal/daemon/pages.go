package daemon

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/protection"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clock"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podselect"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/intake"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/logs"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/partition"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// pages feeds the dashboard.
type pages struct {
	settings      *settings.Current
	configFile    string
	catalog       configs.ComponentCatalog
	embeddedCount int // of Prometheus servers
	journal       *nats.Journal
	partition     *partition.Member
	history       *dashboard.History
	weeks         pageCaches
	byPods        podselect.Sampler
	role          *role
	clock         *clock.Steady
	logs          *logs.Job
	refusals      *intake.Refusals
	desk          atomic.Pointer[protectionDesk] // nil on a standby
}

func (g *pages) newDashboard() *dashboard.Dashboard {
	return dashboard.New(dashboard.Sources{
		ListLanes:        g.listLanes,
		ListEnvironments: g.listEnvironments,
		ReleaseOf:        g.releaseOf,
		NamePods:         g.byPods.NamePods,
		OfferRollback:    g.offerRollback,
		ReadWatch:        g.journal.ReadWatchByNumber,
		CountChanges:     g.countChanges,
		QueryURL:         g.buildQueryURL,
		ListPlans:        g.listPlansForDashboard,
		ForecastLanes:    g.forecastLanes,
		GlanceAtLanes:    g.glanceAtLanes,
		FindLogErrors:    g.logs.FindErrors,
		ListRefusals:     g.listRefusals,
		ShowWeek:         g.showWeek,
		FindSeenVersions: g.findSeenVersions,
		History:          g.history,
		Now:              func() time.Time { return g.clock.Now().Local() },
	})
}

// listLanes keeps a page from saying that a stage may be promoted while its gate holds.
func (g *pages) listLanes(ctx context.Context) ([]watcher.LaneView, error) {
	lanes, err := g.role.listLanesInDetail(ctx)
	gate := intake.Gate{Owner: g.role.owner.Load()}
	for _, l := range lanes {
		if gate.Owner != nil && l.OpenWatch != nil {
			gate.MarkHeldStage(ctx, l.OpenWatch)
		}
	}
	return lanes, err
}

// listRefusals returns those of the last day, the newest first.
func (g *pages) listRefusals() (all []dashboard.Mistake) {
	for _, letter := range slices.Backward(g.refusals.List()) {
		if time.Since(letter.RefusedAt) < 24*time.Hour {
			all = append(all, dashboard.Mistake{Place: cmp.Or(letter.Subject, letter.Path), Message: letter.Reason, Hint: fmt.Sprint("bakewatch dead show ", letter.Seq)})
		}
	}
	return all
}

// withDefaultEnvironment takes the first environment of a service that has only a plan.
func withDefaultEnvironment(id rules.LaneID, loaded *settings.Snapshot) rules.LaneID {
	first := slices.IndexFunc(loaded.PlansInForce, func(p rules.Plan) bool { return p.Service == id.Service })
	if id.Environment != "" || first < 0 {
		return id
	}
	return protection.ListLanes(loaded.PlansInForce[first], loaded.DaemonConfig)[0]
}

func (g *pages) forecastLanes(ctx context.Context, ids []rules.LaneID) map[rules.LaneID]*watcher.Protection {
	return g.forecastWith(ctx, ids, (*protectionDesk).ForecastLanes)
}

func (g *pages) glanceAtLanes(ctx context.Context, ids []rules.LaneID) map[rules.LaneID]*watcher.Protection {
	return g.forecastWith(ctx, ids, (*protectionDesk).glanceAtLanes)
}

type forecasts = map[rules.LaneID]*watcher.Protection

func (g *pages) forecastWith(ctx context.Context, ids []rules.LaneID, forecast func(*protectionDesk, context.Context, []rules.LaneID) forecasts) forecasts {
	desk, loaded := g.desk.Load(), g.settings.Load()
	if desk == nil {
		return nil
	}
	lanes := slices.Clone(ids)
	for i, id := range ids {
		lanes[i] = withDefaultEnvironment(id, loaded)
	}
	forecasts := forecast(desk, ctx, lanes)
	for i, lane := range lanes {
		if p := forecasts[lane]; p != nil && lane != ids[i] {
			p.Outcome = "in " + lane.Environment + " " + p.Outcome
			forecasts[ids[i]] = p
		}
	}
	return forecasts
}

func (g *pages) listEnvironments(id rules.LaneID) []*watcher.Lane {
	if owner := g.role.owner.Load(); owner != nil {
		return owner.ListEnvironments(id)
	}
	return nil
}

func (g *pages) releaseOf(w watcher.WatchView) *release.Whole {
	if owner := g.role.owner.Load(); owner != nil {
		return owner.ReleaseOf(w)
	}
	return nil
}

func (g *pages) offerRollback(ctx context.Context, id rules.LaneID) *watcher.RollbackOffer {
	if owner := g.role.owner.Load(); owner != nil {
		return owner.OfferRollback(ctx, id)
	}
	return nil
}

// buildQueryURL leads to the graph page of Prometheus. The embedded one has only an API.
func (g *pages) buildQueryURL(prometheusName, query string, at time.Time) string {
	server := g.settings.AtStart.PrometheusServers[prometheusName]
	if server.IsEmbedded && g.embeddedCount == 1 {
		return "prometheus/api/v1/query?" + url.Values{"query": {query}, "time": {at.UTC().Format(time.RFC3339)}}.Encode()
	}
	base, err := url.Parse(cmp.Or(server.ExternalURL, server.URL))
	if err != nil || base.Host == "" {
		return ""
	}
	graph := base.JoinPath("graph")
	graph.User = nil // a password
	parameters := url.Values{"g0.expr": {query}, "g0.tab": {"0"}, "g0.end_input": {at.UTC().Format(time.DateTime)}}
	graph.RawQuery = strings.ReplaceAll(parameters.Encode(), "+", "%20")
	return graph.String()
}

// listPlansForDashboard leaves out what may hold a secret: lines of files, and the options of executors.
func (g *pages) listPlansForDashboard() dashboard.PlanSet {
	loaded := g.settings.Load()
	set := dashboard.PlanSet{Plans: loaded.PlansInForce, StaleFiles: loaded.FilesOnLastGoodPlan}
	set.Explain = func(p rules.Plan) dashboard.PlanExplanation {
		p.Rollbacks = slices.Clone(p.Rollbacks)
		for i := range p.Rollbacks {
			p.Rollbacks[i].ExecutorOptions = nil
		}
		return dashboard.PlanExplanation(g.catalog.ExplainPlanInParts(p))
	}
	for _, w := range loaded.Unprotected {
		set.Unprotected = append(set.Unprotected, dashboard.Mistake{Place: w.Workload, Message: w.Reason})
	}
	for _, p := range loaded.Problems {
		set.Mistakes = append(set.Mistakes, toMistake(p, g.configFile))
	}
	return set
}

func toMistake(p configs.Problem, daemonFile string) dashboard.Mistake {
	m := dashboard.Mistake{Place: p.File, Section: p.SectionName, Message: p.Message, Hint: p.Hint, IsWarning: p.IsWarning}
	if relative, err := filepath.Rel(filepath.Dir(daemonFile), p.File); err == nil && filepath.IsLocal(relative) {
		m.Place = relative
	}
	if p.Line > 0 {
		m.Place += fmt.Sprintf(":%d:%d", p.Line, p.Column)
	}
	if filepath.Base(p.File) == filepath.Base(daemonFile) && !p.IsWarning {
		m.Message, m.Hint = "the error is not shown here, because it may quote a secret", "run bakewatch check"
	}
	return m
}
