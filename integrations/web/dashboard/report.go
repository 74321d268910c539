package dashboard

import (
	"cmp"
	"fmt"
	"math"
	"net/url"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

const (
	releasesPerReportPage = 100
	reportChartPixels     = 96
)

type reportPage struct {
	report.Report      // without its releases
	IsFile        bool // then it has no links and no form
	HasReleases   bool
	Since         string
	Periods       []string
	Chart         deploymentChart
	ListsAll      bool // and not only what went wrong
	Rows          []releaseRow
	Pager         pager
}

func (d *Dashboard) buildReportPage(r pageRequest) (page, error) {
	query, period := r.URL.Query(), rules.Duration(report.DefaultPeriod)
	if since := query.Get("since"); since != "" && (period.Set(since) != nil || period <= 0) {
		return page{}, fmt.Errorf("%w: %q is not a period such as 30d", watcher.ErrNotFound, since)
	}
	scope := report.Scope{From: r.now.Add(-time.Duration(period)), To: r.now, Service: query.Get("service"), Environment: query.Get("environment")}
	return d.buildHistoryPage("Report", func(h *report.History) (page, error) {
		return page{Title: "Report", templateName: "report", content: newReportPage(h.BuildReport(scope), query, releasesPerReportPage)}, nil
	})
}

func newReportPage(r report.Report, query url.Values, pageSize int) reportPage {
	p := reportPage{
		Report: r, Chart: newDeploymentChart(r), ListsAll: query.Has("all"),
		Since: cmp.Or(query.Get("since"), rules.Duration(report.DefaultPeriod).String()), Periods: []string{"7d", "30d", "90d", "365d"},
	}
	if !slices.Contains(p.Periods, p.Since) {
		p.Periods = append(p.Periods, p.Since)
	}
	listed := r.Releases
	if !p.ListsAll {
		listed = r.ListTroubledReleases()
	}
	listed, p.Pager = cutToPage(listed, pageSize, "report", query)
	for _, release := range listed {
		p.Rows = append(p.Rows, newReleaseRow(release, r.To))
	}
	p.HasReleases, p.Releases = len(r.Releases) > 0, nil
	return p
}

// deploymentChart has a bar for each day, or for each week of a long period.
type deploymentChart struct {
	Step, From, To string
	MaxCount       int
	Bars           []deploymentBar
}

type deploymentBar struct {
	Date                       string
	Count, FailedCount, Height int
}

func newDeploymentChart(r report.Report) deploymentChart {
	midnight := func(t time.Time) time.Time {
		year, month, day := t.In(r.To.Location()).Date()
		return time.Date(year, month, day, 0, 0, 0, 0, r.To.Location())
	}
	dayNumber := func(t time.Time) int { return int(math.Round(midnight(t).Sub(midnight(r.From)).Hours() / 24)) }
	c, daysPerBar, deployments := deploymentChart{Step: "day", From: formatDay(r.From, r.To), To: formatDay(r.To, r.To)}, 1, r.ListDeployments()
	switch days := dayNumber(r.To); {
	case days < 3 || len(deployments) == 0:
		return c
	case days > 45:
		c.Step, daysPerBar = "week", 7
	}
	c.Bars = make([]deploymentBar, dayNumber(r.To)/daysPerBar+1)
	for _, d := range deployments {
		bar := &c.Bars[min(max(0, dayNumber(d.DeployedAt))/daysPerBar, len(c.Bars)-1)]
		if bar.Count++; d.HasFailed() {
			bar.FailedCount++
		}
		c.MaxCount = max(c.MaxCount, bar.Count)
	}
	for i := range c.Bars {
		c.Bars[i].Date, c.Bars[i].Height = formatDay(r.From.AddDate(0, 0, i*daysPerBar), r.To), max(1, reportChartPixels*c.Bars[i].Count/c.MaxCount)
	}
	return c
}

// buildHistoryPage calls build, which must copy what it keeps. The page is written afterwards, so that a slow browser holds no lock.
func (d *Dashboard) buildHistoryPage(section string, build func(*report.History) (page, error)) (p page, err error) {
	p = page{Title: "Reading the journal", UpdatesItself: true, templateName: "reading history"}
	d.History.Read(func(h *report.History) { p, err = build(h) })
	p.Section = section
	return p, err
}
