package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/week"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

const maxOtherLanesShown = 20

// maxForecastDelay is enough for a healthy Prometheus. The page's first live update waits for a slower one.
const maxForecastDelay = 300 * time.Millisecond

// servicePage shows one lane of a service, and leads to the others.
type servicePage struct {
	rules.LaneID
	Owner            string
	OtherLanes       []otherLane
	HasMoreLanes     bool
	Questions        []watchBanner // of all lanes
	Watch            *watchLine    // nil: the lane has no open watch
	Week             *weekSection
	Live             []liveVersion
	Seen             *seenVersions // only while no version is known to be live
	Doubts           []string      // about what is live
	Strip            releaseStrip
	Drift            driftTable
	Versions         []versionRow
	Troubled         []releaseRow
	QuarantinedCount int
	NewLane          *rules.LaneID // if the service was renamed
	Protection       *watcher.Protection
	RollbackOffer    *watcher.RollbackOffer
}

// watchLine is the state of a lane's open watch.
type watchLine struct {
	laneStatus
	Version        string
	RollbackTarget string // empty: it has none, or this replica doesn't know it
	HasBanner      bool   // it is among the page's Questions
}

type otherLane struct {
	rules.LaneID
	LiveVersion string
}

type liveVersion struct {
	Version, Text string
	From, Width   float64 // of its bar, in per cent
}

func (d *Dashboard) buildServicePage(r pageRequest) (page, error) {
	id := rules.LaneID{Service: r.PathValue("service"), Environment: r.FormValue("environment"), FeatureFlag: r.FormValue("flag")}
	if id.Service == "" {
		return d.buildServicesPage(r)
	}
	lanes, err := d.ListLanes(r.Context())
	isActive := err == nil // a standby still knows the past
	var releases []week.Release
	built, err := d.buildHistoryPage("Services", func(h *report.History) (page, error) {
		p := newServicePage(h, id, r.now)
		if p.Environment == "" && !slices.ContainsFunc(d.ListPlans().Plans, func(plan rules.Plan) bool { return plan.Service == id.Service }) {
			return page{}, fmt.Errorf("%w: %q has no plan and no such deployment", watcher.ErrNotFound, id.Service)
		}
		p.addPresent(lanes, r)
		releases = listWeekReleases(h, p.LaneID, r.now)
		if d.ListEnvironments != nil && p.Environment != "" {
			p.Versions = listVersionRows(d.ListEnvironments(p.LaneID))
		}
		return page{Title: id.Service, UpdatesItself: isActive, templateName: "service", content: p}, nil
	})
	if p, isBuilt := built.content.(servicePage); isBuilt {
		p.Protection = d.forecastPromptly(r, p.LaneID)
		if len(p.Live) == 0 && p.FeatureFlag == "" {
			p.Seen = d.findSeenVersions(p.LaneID)[p.LaneID]
		}
		if d.OfferRollback != nil {
			p.RollbackOffer = d.OfferRollback(r.Context(), p.LaneID)
		}
		if d.ShowWeek != nil {
			p.Week = d.buildWeekSection(r, p.LaneID, releases)
			built.UpdatesItself = isActive || p.Week.IsReading
		}
		built.content = p
	}
	return built, err
}

func (d *Dashboard) forecastPromptly(r pageRequest, id rules.LaneID) *watcher.Protection {
	wait := maxForecastDelay
	if r.isLiveUpdate() {
		wait = pageTimeout
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	return d.forecast(ctx, []rules.LaneID{id})[id]
}

// newServicePage shows the first lane that matches. Without any, the page has no environment.
func newServicePage(h *report.History, id rules.LaneID, now time.Time) servicePage {
	p := servicePage{LaneID: rules.LaneID{Service: id.Service}}
	for _, l := range h.ListLanes(id.Service) {
		switch {
		case p.Environment == "" && cmp.Or(id.Environment, l.ID.Environment) == l.ID.Environment && cmp.Or(id.FeatureFlag, l.ID.FeatureFlag) == l.ID.FeatureFlag:
			p.showLane(l, now)
		case len(p.OtherLanes) < maxOtherLanesShown:
			p.OtherLanes = append(p.OtherLanes, otherLane{l.ID, l.Ledger.LastKnownLiveVersion()})
		default:
			p.HasMoreLanes = true
		}
	}
	return p
}

// addPresent adds what only the active replica knows.
func (p *servicePage) addPresent(lanes []watcher.LaneView, r pageRequest) {
	for _, l := range lanes {
		if w := l.OpenWatch; l.Lane.Service == p.Service && w != nil && w.Question != nil {
			p.Questions = append(p.Questions, newWatchBanner(newShownWatch(*w, r.now), r, lanes))
		}
		if l.Lane != p.LaneID {
			continue
		}
		p.showOpenWatch(l.OpenWatch, r.now)
		if l.RenamedTo != "" {
			p.NewLane = &rules.LaneID{Service: l.RenamedTo}
		}
		p.Doubts = append(p.Doubts, withoutEmpty(l.SuspendedReason, l.DamageReason, l.Hold.String())...)
		if l.DisarmedReason != "" {
			p.Doubts = append(p.Doubts, "Rollbacks are disarmed: "+l.DisarmedReason)
		}
	}
}

// showOpenWatch replaces what the history says, which may be a moment behind.
func (p *servicePage) showOpenWatch(w *watcher.WatchView, now time.Time) {
	p.Watch = nil
	if w != nil {
		status := describeOpenWatch(newShownWatch(*w, now), nil)
		p.Watch = &watchLine{laneStatus: status, Version: w.Version, RollbackTarget: w.RollbackTarget, HasBanner: w.Question != nil}
	}
}

func (p *servicePage) showLane(l *report.LaneHistory, now time.Time) {
	shown := lastOf(l.Releases, releasesPerStrip)
	p.LaneID, p.Live, p.Doubts, p.Strip = l.ID, listLiveVersions(l, now), listLiveDoubts(l), newReleaseStrip(shown, now)
	p.Drift = newDriftTable(l.Ledger.PastWatches, now)
	if status := describeLastRelease(l, now); status.isOpen {
		p.Watch = &watchLine{laneStatus: status, Version: l.NewestRelease().Version}
	}
	unexplained := slices.Clone(l.Ledger.QuarantinedVersions)
	p.QuarantinedCount = len(unexplained)
	for _, r := range slices.Backward(l.Releases) {
		p.Owner = cmp.Or(p.Owner, r.Owner)
		i := slices.Index(unexplained, r.Version)
		explainsQuarantine := i >= 0 && r.HasFailed()
		if explainsQuarantine {
			unexplained = slices.Delete(unexplained, i, i+1)
		}
		if explainsQuarantine || r.HadTrouble() && r.WatchSeq >= shown[0].WatchSeq {
			row := newReleaseRow(r, now)
			row.Name, row.IsQuarantined = r.Version, explainsQuarantine
			p.Troubled = append(p.Troubled, row)
		}
	}
	for _, version := range slices.Backward(unexplained) {
		p.Troubled = append(p.Troubled, releaseRow{Name: version, Icon: "back", Word: "Rolled back", Why: "The history has no details.", IsQuarantined: true})
	}
}

// listLiveVersions returns two versions during a rollout. Their shares are those that the stage announces.
func listLiveVersions(l *report.LaneHistory, now time.Time) []liveVersion {
	live := liveVersion{Version: l.Ledger.LastKnownLiveVersion(), Text: "is live", Width: 100}
	since := " since " + formatDay(l.Ledger.LiveSince, now) + l.Ledger.LiveSince.In(now.Location()).Format(", 15:04")
	w, expected := l.OpenWatch, l.Ledger.History().Expected()
	switch {
	case live.Version == "":
		return nil
	case live.Version != expected.Version || l.Ledger.LiveSince.IsZero() || expected.IsUnwatched:
		return []liveVersion{live}
	case w == nil || !w.BakeStartedAt.IsZero() || w.RollbackResult != nil:
		live.Text = "live" + since
		return []liveVersion{live}
	}
	live.Text, live.Width = "rolling out"+since, 50
	if stage := w.Deployment.StageName; stage != "" {
		live.Text = "at stage " + stage + ", " + live.Text
		if share, err := strconv.ParseFloat(strings.TrimSuffix(stage, "%"), 64); err == nil && strings.HasSuffix(stage, "%") && share <= 100 {
			live.Width = math.Round(share)
		}
	}
	live.From = 100 - live.Width
	return []liveVersion{{Version: cmp.Or(w.Deployment.PreviousVersion, "The old version"), Text: "is being replaced", Width: live.From}, live}
}

func listLiveDoubts(l *report.LaneHistory) (doubts []string) {
	expected := l.Ledger.History().Expected()
	if seen := l.Ledger.LastKnownLiveVersion(); seen != expected.Version {
		doubts = append(doubts, fmt.Sprintf("%s was announced, but the executor last saw %s live.", expected.Version, seen))
	}
	if r := l.NewestRelease(); expected.IsUnwatched {
		if r != nil && r.Version == expected.Version && r.HasFailed() {
			return append(doubts, r.Headline()+". Check what is live.")
		}
		doubts = append(doubts, expected.Version+" went live without a plan, so it isn't watched.")
	}
	return doubts
}
