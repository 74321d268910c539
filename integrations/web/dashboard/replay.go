package dashboard

import (
	"cmp"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/watcher/backtest"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/plot"
)

// maxOpenFindings are two rows, so that the next section is near. The others of a grade are one click away.
const maxOpenFindings = 6

// maxIconsOfService fit in a row. They are those of the newest deployments.
const maxIconsOfService = 20

// replayPage has first what was caught, then what was blamed wrongly, then what was missed, and then each service.
type replayPage struct {
	Headline, Lead string
	Groups         []findingGroup
	Services       []replayedService
	Sections       []backtest.Section
}

// findingGroup is the deployments of one grade.
type findingGroup struct {
	ID, Title, Legend string
	IfNone            string // empty: the group is left out then
	Count             int
	First, More       []replayedDeployment
}

type replayedDeployment struct {
	backtest.Result
	IsListed bool
}

type replayedService struct {
	Name string
	backtest.Tally
	Spared      string
	Deployments []replayedDeployment
}

// WriteReplayFile is WriteReportFile for a replay. The listed deployments are explained, with plots.
func WriteReplayFile(w io.Writer, r backtest.Report, listed []backtest.Result) error {
	isListed := map[string]bool{}
	for _, d := range listed {
		isListed[d.Title()] = true
	}
	all := make([]replayedDeployment, len(r.Deployments))
	for i, d := range r.Deployments {
		all[i] = replayedDeployment{d, isListed[d.Title()]}
	}
	headline, more := messages.SplitFirstSentence(r.Headline)
	content := replayPage{Headline: headline, Lead: joinSentences(backtest.DescribeSpared(r.Deployments), joinSentences(more...)), Services: listReplayedServices(r.Services, all)}
	if len(all) > 0 {
		content.Groups = groupFindings(all)
	}
	content.Sections = slices.DeleteFunc(r.SummarySections(), func(s backtest.Section) bool {
		return slices.ContainsFunc(content.Groups, func(g findingGroup) bool { return g.Title == s.Title })
	})
	return writeFile(w, page{Title: "Replay", templateName: "replay", content: content})
}

// groupFindings puts first those that would have spared the most, and else the newest.
func groupFindings(all []replayedDeployment) (groups []findingGroup) {
	all = slices.Clone(all)
	slices.Reverse(all)
	slices.SortStableFunc(all, func(a, b replayedDeployment) int { return cmp.Compare(b.sparedRequests(), a.sparedRequests()) })
	add := func(grade backtest.Grade, g findingGroup) {
		own := slices.DeleteFunc(slices.Clone(all), func(d replayedDeployment) bool { return d.Grade != grade })
		open := min(len(own), maxOpenFindings)
		g.Title, g.Count, g.First, g.More = grade.Heading(), len(own), own[:open], own[open:]
		groups = append(groups, g)
	}
	add(backtest.GradeCaught, findingGroup{ID: "caught", Legend: "Dot: when Bakewatch would have acted. Shaded: what a rollback would have spared. Times are UTC."})
	add(backtest.GradeFalseAlarm, findingGroup{ID: "false-alarms", Legend: "Each is a false alarm, or a bad release that no one rolled back.", IfNone: "No false alarms."})
	add(backtest.GradeMissed, findingGroup{ID: "missed"})
	return groups
}

func (d replayedDeployment) sparedRequests() float64 {
	if d.Spared == nil || d.Spared.FailedRequests == nil {
		return 0
	}
	return *d.Spared.FailedRequests
}

var statesByGrade = map[backtest.Grade]state{
	backtest.GradeCaught: {"back", "Caught"}, backtest.GradeMissed: {"no", "Missed"}, backtest.GradeFalseAlarm: {"worse", "False alarm"},
	backtest.GradeHealthy: {"passed", "Healthy"}, backtest.GradeUnclear: {"undecided", "Can’t tell"},
}

func (d replayedDeployment) State() state { return statesByGrade[d.Grade] }

// Symptom is the first sentence of the reason.
func (d replayedDeployment) Symptom() string { return phrase.Symptom(d.Reason) }

// Outcome returns what Bakewatch would have spared or cost, or "" if it would have done nothing.
func (d replayedDeployment) Outcome() string {
	switch {
	case d.Spared != nil:
		return d.Spared.Title()
	case d.Grade != backtest.GradeFalseAlarm:
		return ""
	case !d.RollbackDecidedAt.IsZero():
		return "A rollback that you didn’t make"
	case !d.AskedAt.IsZero():
		return "An approval request to on-call"
	}
	return "A notification"
}

// RulePlots are those of the pretended watch, for a deployment without a plot of its trouble.
func (d replayedDeployment) RulePlots() (shown []shownRule) {
	if d.Watch == nil || d.Plot != nil {
		return nil
	}
	for _, p := range plot.OfWatch(*d.Watch, d.Watch.ClosedAt.UTC()) {
		if p.HasCurve() {
			shown = append(shown, shownRule{Plot: p})
		}
	}
	return shown
}

// listReplayedServices sorts by trouble, then by name.
func listReplayedServices(names []string, all []replayedDeployment) (services []replayedService) {
	byName := map[string][]replayedDeployment{}
	for _, name := range names {
		byName[name] = nil
	}
	for _, d := range all {
		byName[d.Service] = append(byName[d.Service], d)
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		var results []backtest.Result
		for _, d := range byName[name] {
			results = append(results, d.Result)
		}
		services = append(services, replayedService{name, backtest.TallyGrades(results), backtest.DescribeSpared(results), byName[name]})
	}
	slices.SortStableFunc(services, func(a, b replayedService) int {
		return cmp.Or(cmp.Compare(b.Caught+b.Missed+b.FalseAlarms, a.Caught+a.Missed+a.FalseAlarms), compareTrueFirst(a.Deployments != nil, b.Deployments != nil))
	})
	return services
}

// Summary returns such as "1 caught, 6 healthy".
func (s replayedService) Summary() string {
	var parts []string
	add := func(count int, one, many string) {
		if count == 1 {
			parts = append(parts, "1 "+one)
		} else if count > 1 {
			parts = append(parts, formatCount(count)+" "+many)
		}
	}
	add(s.Caught, "caught", "caught")
	add(s.FalseAlarms, "false alarm", "false alarms")
	add(s.Missed, "missed", "missed")
	add(s.Healthy, "healthy", "healthy")
	add(s.Unclear, "can’t tell", "can’t tell")
	return cmp.Or(strings.Join(parts, ", "), "No deployment was found")
}

// Newest returns the deployments that have an icon in the row.
func (s replayedService) Newest() []replayedDeployment {
	return s.Deployments[max(0, len(s.Deployments)-maxIconsOfService):]
}
