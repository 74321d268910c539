package dashboard

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/rename"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

const (
	servicesPerPage       = 50
	releasesPerServiceRow = 20
)

type servicesPage struct {
	Search string
	Rows   []serviceRow
	Pager  pager
	// RetiredCount is how many lanes only a search shows.
	RetiredCount int
}

// serviceRow is a lane, or a service that has only a plan.
type serviceRow struct {
	rules.LaneID
	Owner, LiveVersion      string
	Newest                  releaseRow
	Icons                   []string // of the last releases, oldest first
	IsRollingOut            bool
	PassedCount, EndedCount int
	Protection              *watcher.Protection

	urgency  int
	releases []*report.Release
}

func (d *Dashboard) buildServicesPage(r pageRequest) (page, error) {
	built, err := d.buildHistoryPage("Services", func(h *report.History) (page, error) {
		p := newServicesPage(h, d.ListPlans().Plans, r.URL.Query(), r.now)
		return page{Title: "Services", templateName: "services", content: p}, nil
	})
	p, _ := built.content.(servicesPage)
	ids := make([]rules.LaneID, len(p.Rows))
	for i, row := range p.Rows {
		ids[i] = row.LaneID
	}
	forecasts := d.forecast(r.Context(), ids)
	for i, id := range ids {
		p.Rows[i].Protection = forecasts[id]
	}
	return built, err
}

// forecast may wait, so the history must not be locked.
func (d *Dashboard) forecast(ctx context.Context, ids []rules.LaneID) map[rules.LaneID]*watcher.Protection {
	if d.ForecastLanes != nil {
		return d.ForecastLanes(ctx, ids)
	}
	if d.AssessProtection == nil {
		return nil
	}
	forecasts := map[rules.LaneID]*watcher.Protection{}
	for _, id := range ids {
		forecasts[id] = d.AssessProtection(id)
	}
	return forecasts
}

func newServicesPage(h *report.History, plans []rules.Plan, query url.Values, now time.Time) servicesPage {
	p := servicesPage{Search: query.Get("q")}
	isListed, inForce := map[string]bool{}, rename.IndexPlans(plans)
	for _, l := range h.ListLanes("") {
		if isRetired(l, inForce) && p.Search == "" {
			p.RetiredCount++
			continue
		}
		row := serviceRow{LaneID: l.ID, LiveVersion: l.Ledger.LastKnownLiveVersion(), releases: lastOf(l.Releases, releasesPerServiceRow)}
		if r := l.NewestRelease(); r != nil {
			row.Owner, row.urgency = r.Owner, slices.Index([]string{"worse", "no", "asked"}, chooseReleaseIcon(r))+1
		}
		p.Rows, isListed[l.ID.Service] = append(p.Rows, row), true
	}
	for _, plan := range plans {
		if !isListed[plan.Service] {
			p.Rows, isListed[plan.Service] = append(p.Rows, serviceRow{LaneID: rules.LaneID{Service: plan.Service}, Owner: plan.Owner, urgency: -1}), true
		}
	}
	p.Rows = slices.DeleteFunc(p.Rows, func(r serviceRow) bool {
		return !containsAllWords(p.Search, r.Service, r.Environment, r.FeatureFlag, r.Owner)
	})
	slices.SortStableFunc(p.Rows, func(a, b serviceRow) int { return cmp.Compare(b.urgency, a.urgency) })
	p.Rows, p.Pager = cutToPage(p.Rows, servicesPerPage, "services", query)
	for i := range p.Rows {
		row := &p.Rows[i]
		for _, r := range row.releases {
			row.Newest = newReleaseRow(r, now)
			row.Newest.Name = r.Version
			row.Icons = append(row.Icons, row.Newest.Icon)
			row.IsRollingOut = r.Outcome == "" && r.LiveAt.IsZero() && r.Version == row.LiveVersion
			if r.Outcome != "" {
				row.EndedCount++
			}
			if r.HasPassed() {
				row.PassedCount++
			}
		}
	}
	return p
}

// isRetired is false for a service that is still deployed without a plan, because people must see that.
func isRetired(l *report.LaneHistory, plans rename.Plans) bool {
	if l.OpenWatch != nil || plans.Find(l.ID) != nil {
		return false
	}
	if plans.FindSuccessor(l.ID) != nil {
		return true
	}
	live := l.Ledger.History().Expected()
	isDeployedSince := live.IsUnwatched && live.Watch == 0 && live.IsAnnounced()
	return l.NewestRelease() != nil && !isDeployedSince
}

// lanePath returns the address of a lane's page, relative to the dashboard.
func lanePath(id rules.LaneID) string {
	path := "services/" + url.PathEscape(id.Service)
	if id.Environment != "" {
		path += "?environment=" + url.QueryEscape(id.Environment)
	}
	if id.FeatureFlag != "" {
		path += "&flag=" + url.QueryEscape(id.FeatureFlag)
	}
	return path
}

func lastOf[T any](all []T, count int) []T { return all[max(0, len(all)-count):] }
