package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/releasetable"
	"github.com/bakewatch/bakewatch/internal/rename"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

const (
	servicesPerPage       = 100
	releasesPerServiceRow = 20
	// maxEnvironmentColumns fit beside the other columns at 1,280 pixels. The filter shows the others.
	maxEnvironmentColumns = 3
)

type servicesPage struct {
	View         view
	Choices      []choice
	Chips        []chip
	Environments []string // that have a column
	Headers      []header
	Rows         []*serviceRow
	Pager        pager
	HasServices  bool
	// RetiredCount is how many services only a search shows.
	RetiredCount int
}

// serviceRow is a service, or one of its feature flags, in all its environments.
type serviceRow struct {
	rules.LaneID // of the environment that counts most
	Owner        string
	Versions     map[string]string // that are live, by environment
	Now          laneStatus
	Icons        []string // of the last releases, oldest first
	BadCount     int      // among them
	IfBad        badOutcome

	searchTexts []string
}

// serviceFilters are the values of show=.
var serviceFilters = []struct {
	key, label string
	matches    func(*serviceRow) bool
}{
	{"attention", "Needs attention", func(r *serviceRow) bool { return r.Now.NeedsAttention() }},
	{"baking", "Baking", func(r *serviceRow) bool { return r.Now.isOpen }},
	{"unprotected", "Unprotected", func(r *serviceRow) bool { return r.IfBad.IsUnprotected }},
}

func (d *Dashboard) buildServicesPage(r pageRequest) (page, error) {
	present, _ := d.ListLanes(r.Context()) // a standby still knows the past
	list := serviceList{view: view{"services", r.URL.Query()}, now: r.now, present: map[rules.LaneID]*watcher.LaneView{}, problems: map[rules.LaneID]laneProblem{}}
	for i, lane := range present {
		list.present[lane.Lane] = &present[i]
		if problem, found := d.findProblemLeftByLastWatch(lane, r.now); found {
			list.problems[lane.Lane] = problem
		}
	}
	built, err := d.buildHistoryPage("Services", func(h *report.History) (page, error) {
		list.addAll(h, d.ListPlans().Plans)
		return page{Title: "Services", templateName: "services"}, nil
	})
	if built.templateName == "services" {
		d.addBadOutcomes(r.Context(), list.rows)
		content := list.newPage()
		d.addSeenVersions(content.Rows, list.view.Get("environment"))
		built.content = content
	}
	return built, err
}

func (d *Dashboard) addBadOutcomes(ctx context.Context, rows []*serviceRow) {
	ids := make([]rules.LaneID, len(rows))
	for i, row := range rows {
		ids[i] = row.LaneID
	}
	forecast := d.GlanceAtLanes
	if forecast == nil {
		forecast = d.forecast
	}
	forecasts := forecast(ctx, ids)
	for _, row := range rows {
		row.IfBad = newBadOutcome(forecasts[row.LaneID])
	}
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

// serviceList collects the rows that the team, the environment and the search let through.
type serviceList struct {
	view     view
	now      time.Time
	present  map[rules.LaneID]*watcher.LaneView // empty on a standby
	problems map[rules.LaneID]laneProblem

	rows                  []*serviceRow
	isTeam, isEnvironment map[string]bool
	retiredCount          int
	hasServices           bool
}

func (s *serviceList) addAll(h *report.History, plans []rules.Plan) {
	s.isTeam, s.isEnvironment = map[string]bool{}, map[string]bool{}
	inForce, isDeployed := rename.IndexPlans(plans), map[string]bool{}
	isRetiredService := map[string]bool{}
	for _, l := range s.listLanes(h) {
		if isRetired(l, inForce) && s.view.Get("q") == "" {
			isRetiredService[l.ID.Service] = true
			continue
		}
		isDeployed[l.ID.Service] = true
		s.addLane(l, inForce.FindOwner(l.ID))
	}
	for _, plan := range plans {
		environment := s.view.Get("environment")
		isCovered := environment == "" || plan.CoversEnvironment(environment)
		if isCovered && !isDeployed[plan.Service] {
			isDeployed[plan.Service], s.isTeam[plan.Owner] = true, true
			s.rows = append(s.rows, &serviceRow{LaneID: rules.LaneID{Service: plan.Service}, Owner: plan.Owner, Now: statusNotDeployed})
		}
	}
	maps.DeleteFunc(isRetiredService, func(service string, _ bool) bool { return isDeployed[service] })
	s.retiredCount = len(isRetiredService)
	s.hasServices = len(isDeployed)+s.retiredCount > 0
	s.rows = slices.DeleteFunc(s.rows, func(r *serviceRow) bool {
		return !s.view.allows("owner", r.Owner) || !containsAllWords(s.view.Get("q"), append(r.searchTexts, r.Service, r.FeatureFlag, r.Owner)...)
	})
}

// listLanes adds those whose releases have all expired. They stay sorted as by the history.
func (s *serviceList) listLanes(h *report.History) []*report.LaneHistory {
	lanes, isListed := h.ListLanes(""), map[rules.LaneID]bool{}
	for _, l := range lanes {
		isListed[l.ID] = true
	}
	for _, id := range slices.SortedFunc(maps.Keys(s.present), func(a, b rules.LaneID) int { return cmp.Compare(a.String(), b.String()) }) {
		if !isListed[id] && s.present[id].LiveVersion != "" {
			lanes = append(lanes, &report.LaneHistory{Lane: &watcher.Lane{ID: id}})
		}
	}
	slices.SortStableFunc(lanes, func(a, b *report.LaneHistory) int {
		return cmp.Or(cmp.Compare(a.ID.Service, b.ID.Service), cmp.Compare(a.ID.FeatureFlag, b.ID.FeatureFlag))
	})
	return lanes
}

// addLane relies on a service's lanes following each other, with production first.
func (s *serviceList) addLane(l *report.LaneHistory, owner string) {
	newest := l.NewestRelease()
	if newest != nil {
		owner = cmp.Or(owner, newest.Owner)
	}
	s.isTeam[owner], s.isEnvironment[l.ID.Environment] = true, true
	if !s.view.allows("environment", l.ID.Environment) {
		return
	}
	row := s.findOrAddRow(l)
	live := l.Ledger.LastKnownLiveVersion()
	if p := s.present[l.ID]; p != nil {
		live = cmp.Or(live, p.LiveVersion)
	}
	row.Owner, row.Versions[l.ID.Environment] = cmp.Or(row.Owner, owner), live
	row.searchTexts = append(row.searchTexts, l.ID.Environment, live)
	if r := releasetable.FindLive(l); r != nil {
		row.searchTexts = append(row.searchTexts, r.Change.Commit)
	}
	status := s.describeLane(l)
	if l.ID == row.LaneID {
		row.Now = status
	} else if status.isNews() && status.urgency < row.Now.urgency {
		status.Place = l.ID.Environment
		row.Now = status
	}
}

func (s *serviceList) findOrAddRow(l *report.LaneHistory) *serviceRow {
	for _, last := range lastOf(s.rows, 1) {
		if last.Service == l.ID.Service && last.FeatureFlag == l.ID.FeatureFlag {
			return last
		}
	}
	row := &serviceRow{LaneID: l.ID, Versions: map[string]string{}}
	for _, r := range lastOf(l.Releases, releasesPerServiceRow) {
		row.Icons = append(row.Icons, chooseReleaseIcon(r))
		if r.HasFailed() {
			row.BadCount++
		}
	}
	s.rows = append(s.rows, row)
	return row
}

func (s *serviceList) newPage() servicesPage {
	p := servicesPage{
		View: s.view, RetiredCount: s.retiredCount, HasServices: s.hasServices, Environments: chooseEnvironmentColumns(s.rows), Rows: s.rows,
		Choices: []choice{s.view.newTeamChoice(s.isTeam), s.view.newChoice("environment", "All environments", s.isEnvironment)},
	}
	for _, filter := range serviceFilters {
		matching := slices.DeleteFunc(slices.Clone(s.rows), func(r *serviceRow) bool { return !filter.matches(r) })
		c := s.view.newChip(filter.label, "show", filter.key)
		c.Count = formatCount(len(matching))
		p.Chips = append(p.Chips, c)
		if c.IsOn {
			p.Rows = matching
		}
	}
	p.Headers = sortTable(p.Rows, listServiceColumns(p.Environments), s.view, "now")
	p.Rows, p.Pager = cutToPage(p.Rows, servicesPerPage, "services", s.view.query)
	return p
}

// chooseEnvironmentColumns takes those that count most for most services, and puts the first of them last, as releases travel.
func chooseEnvironmentColumns(rows []*serviceRow) []string {
	mainCounts, counts := map[string]int{}, map[string]int{}
	for _, row := range rows {
		mainCounts[row.Environment]++
		for name := range row.Versions {
			counts[name]++
		}
	}
	names := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(mainCounts[b], mainCounts[a]), cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	names = names[:min(len(names), maxEnvironmentColumns)]
	slices.Reverse(names)
	return names
}

func listServiceColumns(environments []string) []column[*serviceRow] {
	columns := []column[*serviceRow]{
		{key: "name", title: "Service", compare: compareBy(func(r *serviceRow) string { return r.Service })},
		{key: "team", title: "Team", compare: compareBy(func(r *serviceRow) string { return r.Owner })},
	}
	for _, name := range environments {
		compare := func(a, b *serviceRow) int { return compareVersions(a.Versions[name], b.Versions[name]) }
		columns = append(columns, column[*serviceRow]{key: "in:" + name, title: name, compare: compare})
	}
	return append(columns,
		column[*serviceRow]{key: "now", title: "Now", compare: compareBy(func(r *serviceRow) urgency { return r.Now.urgency })},
		column[*serviceRow]{key: "last", title: fmt.Sprint("Last ", releasesPerServiceRow), isDescending: true, compare: compareBy(func(r *serviceRow) int { return r.BadCount })},
		column[*serviceRow]{key: "if-bad", title: "If bad", compare: compareBy(func(r *serviceRow) rules.Power { return r.IfBad.power })},
	)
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
