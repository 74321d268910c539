package desk

import (
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// DescribeUseOfEvidence says which watches a candidate's results count for. It doesn't wait for the loop.
func (d *Desk) DescribeUseOfEvidence(c watcher.Candidate) string {
	id, version := c.Deployment.LaneID(), c.Deployment.Version
	own, _ := d.cfg.Lanes.Snapshot(id)
	if watched := d.listWatchedFormerLanes(id); own.OpenWatch == nil && len(watched) > 0 {
		own, _ = d.cfg.Lanes.Snapshot(watched[0].ID)
	}
	var notes []string
	switch w := own.OpenWatch; {
	case w != nil && rules.IsSameVersion(w.Deployment.Version, version):
		return w.DescribeUseOfEvidence(c)
	case w != nil:
		notes = []string{w.DescribeUseOfEvidence(c)}
	case rules.IsSameVersion(own.Ledger.History().Expected().Version, version):
		notes = []string{version + " is not being watched any more, so this causes no rollback."}
	}
	for l := range d.cfg.Lanes.Snapshots {
		if w := l.OpenWatch; w != nil && l.ID.Service == id.Service && l.ID.FeatureFlag == id.FeatureFlag && rules.IsSameVersion(w.Deployment.Version, version) {
			notes = append(notes, w.DescribeUseOfEvidence(c))
		}
	}
	const maxNotes = 5
	slices.Sort(notes)
	return strings.TrimSpace(strings.Join(notes[:min(len(notes), maxNotes)], " "))
}
