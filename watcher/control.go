package watcher

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// newControlFoundNote takes the old version from the metrics, if the events name none that is there.
// That makes it the rules' control, but no rollback target.
func (l Lane) newControlFoundNote(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || len(in.SeenVersions) == 0 || !w.mayGetControl() {
		return Entry{}, false
	}
	d := w.CurrentlyJudgedDeployment()
	own := slices.IndexFunc(in.SeenVersions, func(v rules.SeenVersion) bool { return v.Label == d.Version })
	if own < 0 { // any label may still turn out to be the version's own
		return Entry{}, false
	}
	control := l.findControl(in.SeenVersions, in.SeenVersions[own])
	if d.PreviousVersion != "" && (hasLabel(in.SeenVersions, d.PreviousVersion) || control.TrafficShare == 0) {
		return Entry{}, false
	}
	text := "The metrics show " + control.Label + " as the old version. Rules compare with it while it serves."
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicControlFound, ControlLabel: control.Label, Text: text}, control.Label != ""
}

// mayGetControl is false after a ruling, whose evidence must not change while people decide.
func (w *Watch) mayGetControl() bool {
	return w.controlLabel == "" && w.Ruling.DecidingRuleName == "" && w.RollbackDecision == nil
}

// findControl returns the busiest version that was there first, and among equals the latest.
// It leaves out those that were rolled back, because a bad control excuses a bad version.
func (l Lane) findControl(oldestFirst []rules.SeenVersion, own rules.SeenVersion) (control rules.SeenVersion) {
	for _, v := range oldestFirst {
		switch {
		case !rules.IsValidName(v.Label), rules.IsSameVersion(v.Label, own.Label):
		case v.IsNew && !v.FirstSeenAt.Before(own.FirstSeenAt), l.Ledger.isSuspect(l.AnnouncedName(v.Label)):
		case v.TrafficShare >= control.TrafficShare:
			control = v
		}
	}
	return control
}

func applyFoundControl(w *Watch, e Entry) { w.controlLabel = e.ControlLabel }
