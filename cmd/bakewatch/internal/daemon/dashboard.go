package daemon

import (
	"cmp"
	"context"
	"net/url"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/watcher"
)

func (d *Daemon) newDashboard() *dashboard.Dashboard {
	return dashboard.New(dashboard.Sources{
		ListLanes:    d.listLanesInDetail,
		ReadWatch:    d.journal.ReadWatchByNumber,
		CountChanges: d.countChanges,
		QueryURL:     d.buildQueryURL,
		ListPlans:    d.listPlansForDashboard,
		History:      d.history,
		Now:          func() time.Time { return d.clock.now().Local() },
	})
}

func (d *Daemon) listLanesInDetail(ctx context.Context) ([]watcher.LaneView, error) {
	owner, err := d.ownerIfActiveReplica(ctx)
	if err != nil {
		return nil, err
	}
	return owner.ListLanesInDetail()
}

func (d *Daemon) countChanges(context.Context) (uint64, error) {
	owner := d.ownerOfAllLanesIfActive.Load()
	if owner == nil {
		return 0, watcher.ErrNotActive
	}
	return owner.CountChanges(), nil
}

// buildQueryURL leads to the graph page of Prometheus. The embedded one has only an API.
func (d *Daemon) buildQueryURL(prometheusName, query string, at time.Time) string {
	server := d.cfg.DaemonConfigAtStart.PrometheusServers[prometheusName]
	if server.IsEmbedded && len(d.embeddedPrometheusServers) == 1 {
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
