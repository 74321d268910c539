package dashboard

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/releasetable"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

const (
	releasesPerReportPage = 100
	costliestCount        = 10
)

type reportPage struct {
	report.Report      // without its releases
	IsFile        bool // then it has no links and no form
	HasReleases   bool
	Since         string
	Periods       []string
	Choices       []choice
	// Listed leads to the same releases as a table, and CSVPath to them as a file.
	Listed  view
	CSVPath string

	Opening   headline
	Charts    []barChart
	Bars      []periodTally
	Teams     []teamTally
	Costliest []releaseLine
	// Figures are the known ones beside the DORA figures.
	Figures, Unknown []report.Figure

	ListsAll bool // and not only what went wrong
	Rows     []releaseRow
	Pager    pager
}

type teamTally struct {
	releasetable.Tally
	Owner string
}

func (d *Dashboard) buildReportPage(r pageRequest) (page, error) {
	query, period := r.URL.Query(), rules.Duration(report.DefaultPeriod)
	if since := query.Get("since"); since != "" {
		if err := period.Set(since); err != nil || period <= 0 {
			return page{}, fmt.Errorf("%w: %q is not a period such as 30d", watcher.ErrNotFound, since)
		}
	}
	scope := report.Scope{From: r.now.Add(-time.Duration(period)), To: r.now, Service: query.Get("service"), Environment: query.Get("environment"), Owner: query.Get("owner")}
	return d.buildHistoryPage("Report", func(h *report.History) (page, error) {
		p := newReportPage(h.BuildReport(scope), query, releasesPerReportPage)
		p.Choices = []choice{view{"report", query}.newTeamChoice(listTeams(h))}
		return page{Title: "Report: " + p.Headline, templateName: "report", content: p}, nil
	})
}

func listTeams(h *report.History) map[string]bool {
	isTeam := map[string]bool{}
	for _, l := range h.ListLanes("") {
		for _, r := range l.Releases {
			isTeam[r.Owner] = true
		}
	}
	return isTeam
}

func newReportPage(r report.Report, query url.Values, pageSize int) reportPage {
	deployments := r.ListDeployments()
	same := url.Values{"service": {r.Service}, "environment": {r.Environment}, "owner": {r.Owner}, "from": {r.From.Format(time.DateOnly)}}
	p := reportPage{
		Report: r, ListsAll: query.Has("all"), Listed: view{"releases", same}, CSVPath: spreadsheetPath(same),
		Since: cmp.Or(query.Get("since"), rules.Duration(report.DefaultPeriod).String()), Periods: []string{"7d", "30d", "90d", "365d"},
		Opening: describePayoff(deployments), Bars: tallyPeriods(deployments, r.From, r.To), Teams: tallyTeams(deployments), Costliest: listCostliest(deployments, r.To),
	}
	p.Periods, p.Charts = appendNew(p.Periods, p.Since), drawReportCharts(p.Bars)
	p.sortOutFigures()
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

func (p *reportPage) sortOutFigures() {
	isUnknown := func(f report.Figure) bool { return f.Value == nil }
	p.Unknown = slices.DeleteFunc(slices.Concat(p.DORA, p.Success, p.Response), func(f report.Figure) bool { return !isUnknown(f) })
	p.Figures = slices.DeleteFunc(slices.Concat(p.Response, p.Success), isUnknown)
	p.DORA = slices.DeleteFunc(slices.Clone(p.DORA), isUnknown)
}

// describePayoff says how many releases were bad, and what became of them.
func describePayoff(deployments []*report.Release) headline {
	all := releasetable.Count(deployments)
	if all.Releases == 0 {
		return headline{Sentence: "No deployments in this period"}
	}
	h := headline{Sentence: quantity.FormatCountWithNoun(float64(all.Releases), "releases") + ", " + formatCountWas(all.Bad) + " bad."}
	if all.Bad > 0 {
		back := releasetable.Count(slices.DeleteFunc(slices.Clone(deployments), func(r *report.Release) bool { return !releasetable.WasRolledBack(r) }))
		h.Support = strings.Replace(formatCountWas(back.Releases), "none", "None", 1) + " rolled back" + describeRestore(back) + "."
	}
	alarms := "No false alarm was reported."
	if all.FalseAlarms > 0 {
		alarms = quantity.FormatCountWithNoun(float64(all.FalseAlarms), "false alarms") + "."
	}
	h.Support = joinSentences(h.Support, alarms)
	return h
}

func describeRestore(t releasetable.Tally) string {
	switch after := " healthy again after " + report.FormatDuration(t.Restore); t.RestoredCount {
	case 0:
		return ""
	case t.Releases:
		return ", and" + after + describeMedian(t.RestoredCount)
	default:
		return ", and " + formatCount(t.RestoredCount) + " of them" + after + describeMedian(t.RestoredCount)
	}
}

func describeMedian(count int) string {
	if count == 1 {
		return ""
	}
	return " at the median"
}

func formatCountWas(count int) string {
	switch count {
	case 0:
		return "none was"
	case 1:
		return "1 was"
	}
	return formatCount(count) + " were"
}

// tallyTeams puts the team with most bad releases first.
func tallyTeams(deployments []*report.Release) (teams []teamTally) {
	byOwner := map[string][]*report.Release{}
	for _, r := range deployments {
		byOwner[r.Owner] = append(byOwner[r.Owner], r)
	}
	for owner, releases := range byOwner {
		teams = append(teams, teamTally{releasetable.Count(releases), owner})
	}
	slices.SortFunc(teams, func(a, b teamTally) int { return cmp.Or(cmp.Compare(b.Bad, a.Bad), cmp.Compare(a.Owner, b.Owner)) })
	return teams
}

// listCostliest goes by failed requests, and then by the time degraded.
func listCostliest(deployments []*report.Release, now time.Time) (lines []releaseLine) {
	bad := slices.DeleteFunc(slices.Clone(deployments), func(r *report.Release) bool { return !r.HasFailed() })
	slices.SortStableFunc(bad, func(a, b *report.Release) int {
		return cmp.Or(compareFailedRequests(b, a), cmp.Compare(b.DegradedFor, a.DegradedFor))
	})
	for _, r := range newShortList(bad, costliestCount).Shown {
		lines = append(lines, newReleaseLine(r, now))
	}
	return lines
}

// buildHistoryPage calls build, which must copy what it keeps. The page is written afterwards, so that a slow browser holds no lock.
func (d *Dashboard) buildHistoryPage(section string, build func(*report.History) (page, error)) (p page, err error) {
	p = page{Title: "Reading the journal", UpdatesItself: true, templateName: "reading history", content: d.History.readPercent()}
	d.History.Read(func(h *report.History) { p, err = build(h) })
	p.Section = section
	return p, err
}
