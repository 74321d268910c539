package dashboard

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

// falseAlarmPage asks for the reason of a report.
type falseAlarmPage struct {
	Lane            rules.LaneID
	Place           string
	Name            string // "checkout 2.4.0"
	WatchSeq        uint64
	CanBeReported   bool
	Lines           []string
	Viewer          Viewer
	MaxReasonLength int
}

// ServeFalseAlarmPage is ServePage for the page that reports a false alarm, with any method.
func (d *Dashboard) ServeFalseAlarmPage(w http.ResponseWriter, r *http.Request, viewer Viewer) error {
	return d.servePageOrChanges(w, r, viewer, (*Dashboard).buildFalseAlarmPage)
}

// buildFalseAlarmPage makes a page that never updates itself, because people must confirm what they have read.
func (d *Dashboard) buildFalseAlarmPage(r pageRequest) (page, error) {
	view, _, err := d.findRecentWatch(r)
	if err != nil {
		return page{}, err
	}
	w := newShownWatch(view, r.now)
	p := falseAlarmPage{
		Lane: view.Lane, Place: w.Place(), Name: w.Name(), WatchSeq: view.WatchSeq, CanBeReported: takesFalseAlarmReport(view),
		Viewer: r.viewer, MaxReasonLength: watcher.MaxPersonReasonLength,
	}
	switch {
	case p.CanBeReported:
		p.Lines = w.describeFalseAlarmReport()
	case view.IsFalseAlarm:
		p.Lines = []string{"It was already reported as a false alarm."}
	default:
		p.Lines = []string{"Its watch is still open. Report it when the watch has ended."}
	}
	return page{Title: "Report a false alarm: " + p.Name, templateName: "false alarm", content: p}, nil
}

func (w *shownWatch) describeFalseAlarmReport() []string {
	lines := []string{
		w.Headline().Sentence + ".",
		"A report lifts any quarantine of " + w.Version + ", and counts against the rule. It deploys nothing, and you can’t undo it.",
	}
	if w.AwaitedPullRequest != "" {
		lines = append(lines, "Bakewatch closes the pull request of the rollback.")
	}
	return lines
}

// takesFalseAlarmReport leaves it to the desk whether this person may report it now.
func takesFalseAlarmReport(view watcher.WatchView) bool {
	isOver := view.Outcome != "" || view.AwaitsMerge()
	return isOver && !view.IsFalseAlarm
}

var outcomesAfterAlarm = []watcher.WatchOutcome{
	watcher.OutcomeRolledBack, watcher.OutcomeRollbackFailed, watcher.OutcomeRollbackResultUnknown, watcher.OutcomeKeptByVotes, watcher.OutcomeBreachedButLeftLive,
}

// offersFalseAlarmReport is false for a watch that the lanes, and so the desk, have forgotten, and for one without any alarm.
func offersFalseAlarmReport(lanes []watcher.LaneView, watch uint64, release report.Release) bool {
	view, _ := findWatchInLanes(lanes, watch)
	if view == nil || !takesFalseAlarmReport(*view) {
		return false
	}
	endedWithAlarm := view.BreachedRuleName != "" || view.HasFailedInShadow || slices.Contains(outcomesAfterAlarm, view.Outcome)
	hadAlarmEarlier := !release.DetectedAt.IsZero() || release.UncountedBreach != "" || release.PageMessages > 0
	return endedWithAlarm || hadAlarmEarlier
}

// findWatchToReport returns the release's last watch if that can be reported as a false alarm, or 0.
func findWatchToReport(lanes []watcher.LaneView, release report.Release) uint64 {
	watch := cmp.Or(release.ReopenedAsWatchSeq, release.WatchSeq)
	if release.IsFalseAlarm || !offersFalseAlarmReport(lanes, watch, release) {
		return 0
	}
	return watch
}
