package dashboard

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

type releasePage struct {
	*report.Release      // a copy, with times in the page's zone
	IsFile          bool // then it has no links
	Icon            string
	RecordSections  []report.Section
	WatchToReport   uint64 // as a false alarm; 0: none
}

func (d *Dashboard) buildReleasePage(r pageRequest) (page, error) {
	if r.PathValue("release") == "" {
		return d.buildReleasesPage(r)
	}
	lanes, _ := d.ListLanes(r.Context()) // without them, the page only lacks a link
	return d.buildHistoryPage("Releases", func(h *report.History) (page, error) {
		release := h.FindRelease(r.PathValue("release"))
		if release == nil {
			return page{}, fmt.Errorf("%w: the history has no watch or event %q", watcher.ErrNotFound, r.PathValue("release"))
		}
		content := newReleasePage(*release, r.now.Location())
		content.WatchToReport = findWatchToReport(lanes, *release)
		return page{Title: release.Headline(), templateName: "release", content: content}, nil
	})
}

func newReleasePage(r report.Release, zone *time.Location) releasePage {
	r.DeployedAt, r.Decisions, r.Measurements = r.DeployedAt.In(zone), slices.Clone(r.Decisions), slices.Clone(r.Measurements)
	for i, d := range r.Decisions {
		r.Decisions[i].At = d.At.In(zone)
	}
	return releasePage{Release: &r, Icon: chooseReleaseIcon(&r), RecordSections: r.ListRecordSections(zone)}
}
