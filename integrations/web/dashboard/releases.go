package dashboard

import (
	"bytes"
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/releasetable"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

const (
	releasesPerPage = 100
	// shortCommitLength is that of Git. A shorter text doesn't count as the beginning of a commit.
	shortCommitLength = 7
	// outcomeBad stands for all outcomes that count as failures.
	outcomeBad = "Any bad one"
)

type releasesPage struct {
	View        view
	Choices     []choice
	Chips       []chip
	Headers     []header
	Rows        []releaseLine
	Pager       pager
	CSVPath     string
	HasReleases bool
	// Live are the matches of a search that are live now.
	Live shortList[releaseLine]
}

// releaseLine is a release in a table.
type releaseLine struct {
	rules.LaneID
	state
	WatchSeq                          uint64 // 0: no link
	Date, Day, Clock                  string // Date is for addresses
	Owner, Version, Commit, Title, By string
	Lasted, FailedRequests, Why       string
	IsLive                            bool
}

func newReleaseLine(r *report.Release, now time.Time) releaseLine {
	at := r.DeployedAt.In(now.Location())
	line := releaseLine{
		LaneID: r.Lane, state: state{chooseReleaseIcon(r), r.State().Word}, WatchSeq: r.WatchSeq,
		Date: at.Format(time.DateOnly), Day: at.Format("Mon ") + formatDay(at, now), Clock: at.Format("15:04"),
		Owner: r.Owner, Version: r.Version, Commit: fmt.Sprintf("%.*s", shortCommitLength, r.Change.Commit), Title: fmt.Sprintf("%.200s", releasetable.Title(r)),
		By: r.Change.DeployedBy, FailedRequests: releasetable.CountFailedRequests(r).String(), Why: r.DescribeProblem(),
	}
	if r.IsBreachedNow() && line.FailedRequests == "" {
		line.FailedRequests = "ongoing"
	}
	if r.DegradedFor > 0 {
		line.Lasted = report.FormatDuration(time.Duration(r.DegradedFor))
	}
	if r.DegradedFor > 0 && r.MayBeDegradedLonger {
		line.Lasted += "+"
	}
	return line
}

var releaseColumns = []column[*report.Release]{
	{key: "when", title: "When", isDescending: true, compare: func(a, b *report.Release) int { return a.DeployedAt.Compare(b.DeployedAt) }},
	{key: "name", title: "Service", compare: compareBy(func(r *report.Release) string { return r.Lane.Service })},
	{key: "version", title: "Version", isDescending: true, compare: func(a, b *report.Release) int { return compareVersions(a.Version, b.Version) }},
	{key: "environment", title: "Environment", compare: compareBy(func(r *report.Release) string { return r.Lane.Environment })},
	{key: "team", title: "Team", compare: compareBy(func(r *report.Release) string { return r.Owner })},
	{key: "change", title: "Change", compare: compareBy(releasetable.Title)},
	{key: "by", title: "By", compare: compareBy(func(r *report.Release) string { return r.Change.DeployedBy })},
	{key: "outcome", title: "Outcome", compare: func(a, b *report.Release) int {
		return cmp.Or(compareTrueFirst(a.HasFailed(), b.HasFailed()), cmp.Compare(a.State().Word, b.State().Word))
	}},
	{key: "lasted", title: "Lasted", isDescending: true, compare: compareBy(func(r *report.Release) rules.Duration { return r.DegradedFor })},
	{key: "failed", title: "Failed requests", isDescending: true, compare: compareFailedRequests},
}

// compareFailedRequests takes a breach that goes on as the worst, because it is counted only at its end.
func compareFailedRequests(a, b *report.Release) int {
	return cmp.Or(compareTrueFirst(b.IsBreachedNow(), a.IsBreachedNow()), releasetable.CountFailedRequests(a).Compare(releasetable.CountFailedRequests(b)))
}

func (d *Dashboard) buildReleasesPage(r pageRequest) (page, error) {
	return d.buildHistoryPage("Releases", func(h *report.History) (page, error) {
		list, err := listReleases(h, r)
		if err != nil {
			return page{}, err
		}
		return page{Title: "Releases", templateName: "releases", content: list.newPage(r.now)}, nil
	})
}

func (d *Dashboard) buildReleasesCSV(r pageRequest) (page, error) {
	built, err := d.buildHistoryPage("Releases", func(h *report.History) (page, error) {
		list, err := listReleases(h, r)
		if err != nil {
			return page{}, err
		}
		var table bytes.Buffer
		if list.view.Get("bom") == "1" {
			table.WriteString(releasetable.ByteOrderMark)
		}
		err = releasetable.WriteCSV(&table, list.releases, r.now.Location())
		return page{csv: table.Bytes()}, err
	})
	if err == nil && built.csv == nil { // a program must not take the page about that for a table
		return page{}, fmt.Errorf("%w: the history is still being read; try again in a minute", watcher.ErrNotActive)
	}
	return built, err
}

// spreadsheetPath asks for the byte order mark, which programs that read the plain address don't expect.
func spreadsheetPath(query url.Values) string { return view{"releases.csv", query}.With("bom", "1") }

// releaseList has the releases that an address asks for, in its order.
type releaseList struct {
	view     view
	from, to time.Time // to is zero if there is no end

	releases                         []*report.Release
	headers                          []header
	isLive                           map[*report.Release]bool
	isTeam, isEnvironment, isOutcome map[string]bool
}

func listReleases(h *report.History, r pageRequest) (*releaseList, error) {
	list := &releaseList{
		view: view{"releases", r.URL.Query()}, isLive: map[*report.Release]bool{},
		isTeam: map[string]bool{}, isEnvironment: map[string]bool{}, isOutcome: map[string]bool{},
	}
	if err := list.readDays(r.now.Location()); err != nil {
		return nil, err
	}
	for _, l := range h.ListLanes(list.view.Get("service")) {
		list.isLive[releasetable.FindLive(l)] = true
		for _, release := range l.Releases {
			list.isTeam[release.Owner], list.isEnvironment[l.ID.Environment], list.isOutcome[release.State().Word] = true, true, true
			if list.matches(release) {
				list.releases = append(list.releases, release)
			}
		}
	}
	slices.SortFunc(list.releases, func(a, b *report.Release) int { return cmp.Compare(b.WatchSeq, a.WatchSeq) })
	list.headers = sortTable(list.releases, releaseColumns, list.view, "when")
	return list, nil
}

// readDays includes both days.
func (list *releaseList) readDays(zone *time.Location) error {
	for key, at := range map[string]*time.Time{"from": &list.from, "to": &list.to} {
		text := list.view.Get(key)
		if text == "" {
			continue
		}
		day, err := time.ParseInLocation(time.DateOnly, text, zone)
		if err != nil {
			return fmt.Errorf("%w: %s=%q is not a day such as 2026-12-31", watcher.ErrNotFound, key, text)
		}
		*at = day
	}
	if !list.to.IsZero() {
		list.to = list.to.AddDate(0, 0, 1)
	}
	return nil
}

func (list *releaseList) matches(r *report.Release) bool {
	v := list.view
	isTooLate := !list.to.IsZero() && !r.DeployedAt.Before(list.to)
	if isTooLate || r.DeployedAt.Before(list.from) {
		return false
	}
	isWantedFailure := v.Get("outcome") == outcomeBad && r.HasFailed()
	hasOutcome := isWantedFailure || v.allows("outcome", r.State().Word)
	return hasOutcome && v.allows("owner", r.Owner) && v.allows("environment", r.Lane.Environment) && matchesSearch(r, v.Get("q"))
}

// matchesSearch also finds a short commit by the whole one.
func matchesSearch(r *report.Release, search string) bool {
	if search == "" {
		return true
	}
	c := r.Change
	beginsSearch := func(name string) bool {
		return len(name) >= shortCommitLength && isHash(search) && strings.HasPrefix(search, name)
	}
	if beginsSearch(c.Commit) || beginsSearch(r.Version) {
		return true
	}
	return containsAllWords(search, append([]string{r.Lane.Service, r.Lane.FeatureFlag, r.Version, c.Commit, c.ReleaseName, c.DeployedBy, releasetable.Title(r)}, c.Authors...)...)
}

func isHash(text string) bool { return strings.Trim(text, digits+"abcdef") == "" }

func (list *releaseList) newPage(now time.Time) releasesPage {
	v := list.view
	p := releasesPage{View: v, Headers: list.headers, HasReleases: len(list.isTeam) > 0, CSVPath: spreadsheetPath(v.query), Chips: listPeriodChips(v, now)}
	list.isOutcome[outcomeBad] = true
	p.Choices = []choice{v.newTeamChoice(list.isTeam), v.newChoice("environment", "All environments", list.isEnvironment), v.newChoice("outcome", "All outcomes", list.isOutcome)}
	newLine := func(r *report.Release) releaseLine {
		line := newReleaseLine(r, now)
		line.IsLive = list.isLive[r]
		return line
	}
	shown, pager := cutToPage(list.releases, releasesPerPage, "releases", v.query)
	p.Pager = pager
	for _, r := range shown {
		p.Rows = append(p.Rows, newLine(r))
	}
	var live []releaseLine
	for _, r := range list.releases {
		if list.isLive[r] && v.Get("q") != "" {
			live = append(live, newLine(r))
		}
	}
	p.Live = newShortList(live, maxBannerLines)
	return p
}

func listPeriodChips(v view, now time.Time) []chip {
	const monthsPerQuarter = 3
	quarter := time.Date(now.Year(), now.Month()-(now.Month()-1)%monthsPerQuarter, 1, 0, 0, 0, 0, now.Location())
	day := func(t time.Time) string { return t.Format(time.DateOnly) }
	chips := []chip{
		v.newChip("Last 7 days", "from", day(now.AddDate(0, 0, -6)), "to", ""),
		v.newChip("This quarter", "from", day(quarter), "to", ""),
		v.newChip("Last quarter", "from", day(quarter.AddDate(0, -monthsPerQuarter, 0)), "to", day(quarter.AddDate(0, 0, -1))),
		v.newChip("Only bad ones", "outcome", outcomeBad),
	}
	if service := v.Get("service"); service != "" {
		chips = append(chips, v.newChip("Only "+service, "service", service))
	}
	return chips
}
