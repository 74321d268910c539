package watcher

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
)

// MaxLabelDelay is how long before or after its rollout a label may appear, and still count as the deployment's.
const MaxLabelDelay = 10 * time.Minute

// labelWithoutVersion is what Istio writes for requests that reach no pod. Such a series can begin with any rollout.
const labelWithoutVersion = "unknown"

// maxScrapeDelay is how far an event's time and the first scrape of its version may be out of order.
const maxScrapeDelay = time.Minute

// labelSettleTime is how long the instances of a deployment may take to show in the metrics.
func (w *Watch) labelSettleTime() time.Duration {
	return max(min(45*time.Second, time.Duration(w.Plan.BakeDuration)/4), time.Duration(w.Plan.EvaluationInterval))
}

// IsVersionMatchFinal reports whether more metrics can't change which label the rules query.
func (w *Watch) IsVersionMatchFinal(seen []rules.SeenVersion, now time.Time) bool {
	return hasLabel(seen, w.CurrentlyJudgedDeployment().Version) && !w.MayVersionMatchChange(now)
}

// MayVersionMatchChange reports whether a better label may still appear, even if the rules have data.
func (w *Watch) MayVersionMatchChange(now time.Time) bool {
	return w.NoTrafficText != "" && w.BakeStartedAt.IsZero() ||
		now.Sub(w.LabelInferredAt) < MaxLabelDelay || len(w.CompanionEvents) > 0 && now.Sub(w.OpenedAt) < MaxLabelDelay
}

func hasLabel(seen []rules.SeenVersion, label string) bool {
	return slices.ContainsFunc(seen, func(v rules.SeenVersion) bool { return v.Label == label })
}

// newVersionMatchNote records what the metrics call the watched version, the previous one and the rollback's target.
// Names that are their own labels need no note.
func (l Lane) newVersionMatchNote(in LaneInput) (Entry, bool) {
	w, seen := l.OpenWatch, in.SeenVersions
	if w == nil || len(seen) == 0 {
		return Entry{}, false
	}
	d, e := w.deploymentWithoutConfigurations(), Entry{Kind: EntryNoted, NoteTopic: NoteTopicVersionMatched, VersionLabels: VersionLabels{}}
	own := w.VersionLabels.labelOf(d.Version)
	if label, isInferred := l.findLabelOfWatchedVersion(seen, in.Now); label != own && w.RollbackDecision == nil {
		own, e.VersionLabels[d.Version], e.IsLabelInferred, e.Text = label, label, isInferred, describeVersionMatch(d.Version, label, isInferred)
		if !hasLabel(seen, label) {
			e.Text = fmt.Sprintf("It is no longer clear what the metrics call %s. More than one version appeared with the deployment.", d.Version)
		}
	}
	others := slices.DeleteFunc(slices.Clone(seen), func(v rules.SeenVersion) bool { return v.Label == own })
	for _, version := range slices.Compact([]string{d.PreviousVersion, versionname.Code(w.RollbackTarget.Version)}) {
		if version == "" || version == d.Version || hasLabel(seen, w.VersionLabels.labelOf(version)) {
			continue
		}
		label := findLabelBySpelling(others, version)
		if label == "" && versionname.IsSameCode(version, d.Version) && hasLabel(seen, own) {
			label = own
		}
		if label == "" && version == d.PreviousVersion && e.IsLabelInferred && len(others) == 1 && l.mayBeLabelOf(others[0].Label, version, seen) {
			label = others[0].Label
		}
		if label != "" {
			e.VersionLabels[version], e.Text = label, strings.TrimSpace(fmt.Sprintf("%s %s is %s in the metrics.", e.Text, version, label))
		}
	}
	return e, len(e.VersionLabels) > 0
}

// findLabelOfWatchedVersion returns the announced name if no label matches.
func (l Lane) findLabelOfWatchedVersion(seen []rules.SeenVersion, now time.Time) (label string, isInferred bool) {
	w, d := l.OpenWatch, l.OpenWatch.deploymentWithoutConfigurations()
	current, wasInferred := w.VersionLabels.labelOf(d.Version), !w.LabelInferredAt.IsZero()
	if hasLabel(seen, d.Version) {
		return d.Version, false
	}
	candidates := slices.DeleteFunc(slices.Clone(seen), func(v rules.SeenVersion) bool {
		return !versionname.IsSameCode(d.PreviousVersion, d.Version) && w.VersionLabels.isNameOf(v.Label, d.PreviousVersion)
	})
	if label := findLabelBySpelling(candidates, d.Version); label != "" {
		return label, false
	}
	candidates = slices.DeleteFunc(candidates, func(v rules.SeenVersion) bool {
		return !l.didAppearWithDeployment(v) || len(withoutVersion(l.versionsCalled(v.Label), d.Version)) > 0
	})
	if label := findLabelBySpelling(candidates, d.Commit, d.Artifact); label != "" {
		return label, false
	}
	switch {
	case wasInferred && len(candidates) > 1 && candidates[1].FirstSeenAt.Sub(w.LabelInferredAt) <= w.labelSettleTime():
		return d.Version, false
	case current != d.Version, len(candidates) != 1, now.Sub(d.OccurredAt) < w.labelSettleTime(), l.isEarlierDeploymentUnmatched(seen),
		!candidates[0].IsRelease(), !l.mayBeLabelOf(candidates[0].Label, d.Version, seen):
		return current, wasInferred
	}
	return candidates[0].Label, true
}

// findLabelBySpelling returns "" unless exactly one label is a spelling of one of the names.
func findLabelBySpelling(seen []rules.SeenVersion, names ...string) (label string) {
	for _, v := range seen {
		if rules.IsValidName(v.Label) && slices.ContainsFunc(names, func(name string) bool { return rules.IsSameVersion(name, v.Label) }) {
			if label != "" {
				return ""
			}
			label = v.Label
		}
	}
	return label
}

// mayBeLabelOf reports whether nothing in the names speaks against it. Names that look alike prove nothing in a lane
// whose events and metrics are known to count differently.
func (l Lane) mayBeLabelOf(label, version string, seen []rules.SeenVersion) bool {
	previous := l.OpenWatch.Deployment.PreviousVersion
	// A previous version that followed a healthy one may only have failed to start.
	wasNeverLabel := previous != "" && len(l.Ledger.History().List(history.Healthy)) == 0 && !slices.ContainsFunc(l.knownVersions(), func(known string) bool { return l.isVersionSeen(seen, known) })
	return rules.IsValidName(label) && label != labelWithoutVersion && len(l.versionsCalled(label)) == 0 &&
		(!rules.LookLikeDifferentReleases(label, version) || wasNeverLabel || l.Ledger.VersionLabels.isUnlikeLabel(l.Ledger.predecessor()))
}

// didAppearWithDeployment is about the lane's last deployment or rollback.
func (l Lane) didAppearWithDeployment(v rules.SeenVersion) bool {
	finishedAt, maxLead := l.Ledger.LiveSince, MaxLabelDelay
	if w := l.OpenWatch; w != nil && w.RollbackResult == nil {
		finishedAt = w.BakeStartedAt
		if len(w.SeenDeploymentEvents) > 0 && w.SeenDeploymentEvents[0].Step == rules.DeploymentStarted {
			maxLead = maxScrapeDelay
		}
	}
	return v.IsNew && l.Ledger.LiveSince.Sub(v.FirstSeenAt) <= maxLead && (finishedAt.IsZero() || v.FirstSeenAt.Sub(finishedAt) <= MaxLabelDelay)
}

// isEarlierDeploymentUnmatched reports whether a new label may as well belong to a deployment just before the watched one.
func (l Lane) isEarlierDeploymentUnmatched(seen []rules.SeenVersion) bool {
	return slices.ContainsFunc(l.Ledger.PastWatches, func(p PastWatch) bool {
		return p.Version != l.OpenWatch.Deployment.Version && l.OpenWatch.OpenedAt.Sub(p.OpenedAt) < MaxLabelDelay && !l.isVersionSeen(seen, p.Version)
	})
}

func (l Lane) isVersionSeen(seen []rules.SeenVersion, version string) bool {
	return slices.ContainsFunc(seen, func(v rules.SeenVersion) bool {
		return l.Ledger.VersionLabels.isNameOf(v.Label, versionname.Code(version))
	})
}

func applyVersionMatch(l *Lane, e Entry) {
	l.addVersionLabels(e.VersionLabels)
	newOpenWatchApplier(func(w *Watch, e Entry) {
		if e.IsLabelInferred {
			w.LabelInferredAt = e.At
		} else if e.VersionLabels[versionname.Code(w.Deployment.Version)] != "" {
			w.LabelInferredAt = time.Time{}
		}
	})(l, e)
}

// PlainVersionText is WatchView.VersionText if the metrics use the announced name. Summaries leave it out.
const PlainVersionText = "The rules find this version in the metrics."

func describeVersionMatch(version, label string, isInferred bool) string {
	how := "as in its event, or in an earlier watch"
	switch {
	case version == label:
		return PlainVersionText
	case rules.IsSameVersion(version, label):
		how = "the same version in another spelling"
	case isInferred:
		how = "the only version that appeared with the deployment"
	}
	return fmt.Sprintf("%s is %s in the metrics, %s.", version, label, how)
}

// DescribeVersion says how the version was found in the metrics, and what limits a discovered watch. It is empty
// until it is found.
func (w *Watch) DescribeVersion() string {
	switch version := versionname.Code(w.Deployment.Version); {
	case w.IsUnannounced:
		return version + " was discovered in Prometheus. Without an announcement, a rollback needs people to agree."
	case w.start.constant != "":
		return strings.TrimSpace(describeConstant(w.start.constant) + " " + w.start.text)
	case w.start.text != "":
		return w.start.text
	case w.VersionLabels[version] != "", w.hasCountedEventsByVersion():
		return describeVersionMatch(version, w.VersionLabels.labelOf(version), !w.LabelInferredAt.IsZero())
	}
	return ""
}

func (w *Watch) hasCountedEventsByVersion() bool {
	selection := w.Plan.SeriesSelection
	if selection.VersionLabel == "" && selection.VersionJoin == nil || len(selection.SlotMatchers) > 0 || w.Deployment.FeatureFlag != "" || w.NoTrafficText != "" {
		return false
	}
	return slices.ContainsFunc(w.JournaledEvaluationsToShow(), func(e rules.Evaluation) bool {
		return e.TotalEvents > 0 && slices.ContainsFunc(w.Plan.Rules, func(r rules.RuleSpec) bool {
			return r.Name == e.RuleName && r.PlanSeriesSelectionUse != rules.IgnorePlanSeriesSelection
		})
	})
}
