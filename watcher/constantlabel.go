package watcher

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

// A version label that no one raises tells no versions apart. A watch that finds one goes on as if its plan had no label.

// newConstantLabelNote has a text only the first time that the lane finds a constant.
func newConstantLabelNote(l Lane, seen *course.Turnover) (Entry, bool) {
	w, labels := l.OpenWatch, seen.ListLabels()
	if w.start.witness == history.Label { // the rules may be reading the time before it once more
		return Entry{}, false
	}
	if _, hasCome := seen.FindVersion(); hasCome || len(labels) != 1 || !seen.LabelsTell || w.reopens != nil || w.wasDiscovered || w.Plan.SeriesSelection.PodLabel != "" {
		return Entry{}, false
	}
	label, known := labels[0].Label, l.Ledger.Habits.Constant
	followsReleases := seen.HasLabelChanged && areSpelledAlike(label, versionname.Code(w.Deployment.Version)) // so a restart near an early event proves nothing
	if wasAnnounced(l, label) || followsReleases || label != known && !hasOutlivedRollout(l, seen, labels[0]) {
		return Entry{}, false
	}
	e := newNoteAboutStart(topic.ConstantLabel, history.Start{Constant: label}, "")
	if known == "" {
		e.Text = describeConstant(label) + " To compare old and new instances side by side, put the deployed version or commit into that label."
	}
	return e, true
}

func describeConstant(label string) string {
	return fmt.Sprintf("The version label stays at %s, though instances were replaced. Bakewatch compares the whole service with the time before.", formatVersionLabels([]string{label}))
}

// hasOutlivedRollout needs only one new instance if the lane knows that its last release had another label or none. Otherwise the label may
// be that release's, and a restart proves nothing.
func hasOutlivedRollout(l Lane, seen *course.Turnover, label course.Presence) bool {
	w := l.OpenWatch
	since := later(findEarliestStart(l), w.eventTime().Add(-maxLookBack))
	r := seen.FindReplacement(later(since, label.SeenAt.Add(MaxLabelDelay)))
	// Until the metrics are past the event, an earlier restart may only precede the real rollout.
	mayLackRollout := r.LastAt.Before(w.eventTime()) && seen.At.Sub(w.eventTime()) < timeToSeePromptRollout
	if !r.NewOnesServe || w.eventTime().Sub(r.LastAt) > maxLateness || mayLackRollout {
		return false
	}
	previous := w.Deployment.PreviousVersion
	isOfNoRelease := previous != "" && !rules.IsSameVersion(previous, label.Label) && w.VersionLabels[versionname.Code(previous)] != label.Label
	return r.IsMost() || isOfNoRelease || l.Ledger.Habits.Constant != ""
}

// wasAnnounced reports whether an event has used the label as a version, a commit or an artifact.
func wasAnnounced(l Lane, label string) bool {
	d := l.OpenWatch.Deployment
	names := []string{d.Version, d.Commit, d.Artifact}
	for _, past := range l.Ledger.PastWatches {
		if !l.Ledger.IsUnannounced(past.Version) {
			names = append(names, past.Version, past.Commit, past.Build.Artifact)
		}
	}
	for _, row := range l.Ledger.History() {
		if row.KnownBy != history.Label && row.Role != history.Remembered {
			names = append(names, row.Version)
		}
	}
	if !l.Ledger.History().Predecessor().IsSighting() {
		names = append(names, d.PreviousVersion)
	}
	return slices.ContainsFunc(names, func(name string) bool { return name != "" && versionname.IsSameCode(name, label) })
}

// applyConstantLabel changes the lane's own copy of the watch.
func applyConstantLabel(l *Lane, label string) {
	w := l.OpenWatch
	plan := *w.Plan
	plan.SeriesSelection.VersionLabel, plan.SeriesSelection.VersionJoin = "", nil
	w.Plan = &plan
	w.start.constant, w.start.arrival, w.start.text = label, "", ""
	w.LastTrafficNoteTopic, w.NoTrafficText, w.LabelInferredAt, w.controlLabel = "", "", time.Time{}, ""

	// The metrics may have named it as the version before.
	l.Ledger = l.Ledger.withHistory(l.Ledger.History().WithoutSightings(label))
	if w.Deployment.PreviousVersion == label {
		w.Deployment.PreviousVersion = l.Ledger.predecessor()
	}
	if w.RollbackTarget.Version == label {
		w.RollbackTarget = l.Ledger.rollbackTarget(w.Deployment, *w.Plan)
	}
}

// isConstantLabel keeps the metrics from offering one as a target.
func isConstantLabel(l Ledger, name string) bool {
	return l.Habits.Constant != "" && rules.IsSameVersion(name, l.Habits.Constant)
}
