package daemon

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/protection"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podselect"
	"github.com/bakewatch/bakewatch/internal/week"
	"github.com/bakewatch/bakewatch/internal/week/versioncache"
	"github.com/bakewatch/bakewatch/internal/week/weekcache"
	"github.com/bakewatch/bakewatch/rules"
)

// pageCaches have what pages show from Prometheus.
type pageCaches struct {
	*weekcache.Cache
	versions *versioncache.Cache
}

// Run reads until the context ends.
func (c pageCaches) Run(ctx context.Context) error {
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() { c.versions.Run(ctx) })
	return c.Cache.Run(ctx)
}

func (d *Daemon) newWeekCache() pageCaches {
	podsOf := func(id rules.LaneID, version string) cluster.Pods {
		pods := d.intake.Inventory.PodsOf(id, version)
		pods.Problem.Kind = "" // or a cluster that is away would read as a Prometheus that is down
		return pods
	}
	sampler := podselect.Sampler{PodsOf: podsOf, FindPlan: d.partition.FindPlan, Next: d.prometheusSampler.Aside()}
	fetch := func(ctx context.Context, m weekcache.Measure, from, to time.Time) []rules.QueryResult {
		results := sampler.QueryRange(ctx, from, to, week.Step, []rules.Query{m.Query})[0]
		if err := results[0].Err; err != nil {
			d.cfg.Log.Info("a service's page lacks a plot", "service", m.Query.PlaceholderValues["service"], "plot", m.Title, "err", err)
		}
		return results
	}
	if d.cfg.WrapWeek != nil {
		fetch = d.cfg.WrapWeek(fetch)
	}
	query := func(ctx context.Context, at time.Time, q rules.Query) rules.QueryResult {
		result := sampler.QueryRange(ctx, at, at, time.Second, []rules.Query{q})[0][0] // this sampler takes only ranges
		if result.Err != nil {
			d.cfg.Log.Info("the dashboard lacks the versions of services without a release", "prometheus", q.PrometheusName, "err", result.Err)
		}
		return result
	}
	return pageCaches{weekcache.New(fetch, d.clock.Now), versioncache.New(query, d.clock.Now)}
}

// showWeek works on a standby too.
func (g *pages) showWeek(id rules.LaneID, isOpened bool) week.View {
	loaded := g.settings.Load()
	id = withDefaultEnvironment(id, loaded)
	plan, hasPlan := loaded.PlanForServiceAndEnvironment(id.Service, id.Environment)
	switch {
	case g.partition.IsForeign(id):
		return week.View{Notes: []string{"Another partition watches this service. Its dashboard has the errors and latency."}}
	case !hasPlan:
		return week.View{Notes: []string{"To see errors and latency here, add a plan for this service and environment."}}
	case isOpened:
		g.weeks.Open(&plan, id.Environment)
	}
	return g.weeks.View(&plan, id.Environment)
}

// findSeenVersions works on a standby too.
func (g *pages) findSeenVersions(ids []rules.LaneID) map[rules.LaneID]week.SeenVersions {
	loaded := g.settings.Load()
	var subjects []versioncache.Subject
	lanes := map[rules.LaneID]rules.LaneID{} // with an environment, by what was asked for
	for _, id := range ids {
		lane := withDefaultEnvironment(id, loaded)
		plan, hasPlan := loaded.PlanForServiceAndEnvironment(lane.Service, lane.Environment)
		// An address can name any environment, and each new name would cost a query.
		isKnown := hasPlan && slices.Contains(protection.ListLanes(plan, loaded.DaemonConfig), lane)
		if isKnown && !g.partition.IsForeign(lane) {
			subjects = append(subjects, versioncache.Subject{Lane: lane, Plan: &plan})
			lanes[id] = lane
		}
	}
	g.weeks.versions.Open(subjects)
	found := map[rules.LaneID]week.SeenVersions{}
	for id, lane := range lanes {
		found[id] = g.weeks.versions.View(lane)
	}
	return found
}

// countChanges lets open pages show a week or a version as soon as it is read.
func (g *pages) countChanges(ctx context.Context) (uint64, error) {
	count, err := g.role.countChanges(ctx)
	return count + g.weeks.CountReads() + g.weeks.versions.CountReads(), err
}
