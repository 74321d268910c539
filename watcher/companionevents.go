package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
)

// Some tools send several events for one rollout: one for each container, and one for the Git revision. The watch
// takes the name that is most likely the service's own version. The others are its companions.

// maxCompanionDelay is how far apart the events of one rollout may be.
const maxCompanionDelay = time.Minute

func parseDeployedName(d rules.Deployment) rules.VersionName {
	name := rules.ParseVersionName(versionname.Code(d.Version))
	name.Image = cmp.Or(name.Image, rules.ParseVersionName(d.Artifact).Image)
	return name
}

func companionName(d rules.Deployment) string { return parseDeployedName(d).Image + " " + d.Version }

// companionsThatOutlast keeps other images, because tools announce an unchanged sidecar with every rollout.
func (l Ledger) companionsThatOutlast(d rules.Deployment) []string {
	return slices.DeleteFunc(slices.Clone(l.CompanionNames), func(name string) bool {
		image, version, _ := strings.Cut(name, " ")
		return image == "" || image == parseDeployedName(d).Image || rules.IsSameVersion(version, d.Version)
	})
}

// isKnownCompanion is also true for a sidecar's new tag, if the service's own image is beyond doubt.
func (l Lane) isKnownCompanion(d rules.Deployment) bool {
	isOtherImage := rankDeployedName(d) == rankOtherImage && l.Ledger.imageOf(l.Ledger.expectedVersion()) == d.Service
	return !d.ShouldWatchAgain && d.Step != rules.DeploymentRolledBackToVersion && slices.ContainsFunc(l.Ledger.CompanionNames, func(name string) bool {
		return name == companionName(d) || isOtherImage && strings.HasPrefix(name, parseDeployedName(d).Image+" ")
	})
}

// isOfWatchedRollout is about an event with another version. The less its name proves, the sooner it must come.
func (l Lane) isOfWatchedRollout(d rules.Deployment, now time.Time) bool {
	w, at := l.OpenWatch, cmp.Or(d.OccurredAt, now)
	delay := min(at.Sub(w.eventTime()).Abs(), at.Sub(w.BakeStartedAt).Abs())
	switch {
	case l.wasWatchOpenedByJob(): // its own events are known, so this is another run
		return false
	case w.IsUnannounced: // the events of its rollout are late
		return l.mayNameSidecar(d) && delay < MaxLabelDelay && !w.IsBreached()
	case rankDeployedName(d) == rankHash && rules.IsSameVersion(d.Version, w.Deployment.Commit):
		return true
	case rankDeployedName(w.Deployment) == rankOwnImage && l.mayNameSidecar(d):
		return delay < MaxLabelDelay
	}
	return delay <= maxCompanionDelay && !w.IsBreached() && nameDifferentThings(d, w.Deployment) && !w.isReleaseAfterCompanion(d)
}

// isCommitOfRollback is for tools that announce both a commit and a version. A fix would come with a version too.
func (w *Watch) isCommitOfRollback(d rules.Deployment) bool {
	return w.RollbackIntent != nil && !w.isIntendedRollbackTarget(d.Version) && !deployed.IsIrreversible(d) &&
		rankDeployedName(d) == rankHash && w.isReleaseAfterCompanion(d)
}

// newCompanionEventEntry adds an event with another version to the watch, if it is about the same rollout.
func (l Lane) newCompanionEventEntry(d rules.Deployment, in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || l.ID.FeatureFlag != "" || d.Version == w.Deployment.Version || d.ShouldWatchAgain ||
		d.Step == rules.DeploymentRolledBackToVersion || d.Step == rules.DeploymentCancelled || l.isDuplicateEvent(d) {
		return Entry{}, false
	}
	switch isKnown := l.isKnownCompanion(d); {
	case w.RollbackDecision != nil:
		return l.newCompanionStepEntry(d, "rollback", in), !isKnown && w.isCommitOfRollback(d)
	case !isKnown && !l.isOfWatchedRollout(d, in.Now), isKnown && !w.BakeStartedAt.IsZero():
		return Entry{}, false
	case isKnown || rankDeployedName(d) <= rankDeployedName(w.Deployment) || rules.IsSameVersion(d.Version, w.Deployment.Commit):
		return l.newCompanionStepEntry(d, "rollout", in), true
	case d.Version == w.Deployment.PreviousVersion && rankDeployedName(w.Deployment) != rankHash:
		e := l.newWatchEndOnDeploymentCancelEntry(in)
		e.Text = fmt.Sprintf("%s is another container's version. The service stays at %s.", w.Deployment.Version, d.Version)
		e.Ledger.CompanionNames = withVersionLast(e.Ledger.CompanionNames, companionName(w.Deployment))
		return e, true
	}
	return l.newRenamingStepEntry(d, in), d.Version != w.Deployment.PreviousVersion
}

// isReleaseAfterCompanion reports whether the rollout already has another version of the same thing.
func (w *Watch) isReleaseAfterCompanion(d rules.Deployment) bool {
	return slices.ContainsFunc(w.CompanionEvents, func(c rules.Deployment) bool { return !nameDifferentThings(c, d) })
}

// newCompanionInMetricsEntry corrects the choice of the name if a companion appears in the metrics. If the watched version
// appeared before it, they were two releases after all.
func (l Lane) newCompanionInMetricsEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || w.RollbackDecision != nil || len(in.SeenVersions) == 0 {
		return Entry{}, false
	}
	newest := in.SeenVersions[len(in.SeenVersions)-1]
	i := slices.IndexFunc(w.CompanionEvents, func(d rules.Deployment) bool { return rules.IsSameVersion(d.Version, newest.Label) })
	switch {
	case i < 0 || !l.didAppearWithDeployment(newest) || len(l.versionsCalled(newest.Label)) > 0:
		return Entry{}, false
	case l.isVersionSeen(in.SeenVersions, w.Deployment.Version):
		d := w.CompanionEvents[i]
		isOtherContainer := parseDeployedName(d).Image != "" && parseDeployedName(w.Deployment).Image != ""
		return l.newWatchOpenedEntry(d, new(w.planWithoutDiscoveryLimit()), in), !isOtherContainer && !l.isOutdatedEvent(d, in.Now)
	}
	return l.newRenamingStepEntry(w.CompanionEvents[i], in), true
}

func (l Lane) newCompanionStepEntry(d rules.Deployment, partOf string, in LaneInput) Entry {
	e := l.newDeploymentStepEntry(d, in)
	e.IsCompanionEvent, e.Text = true, fmt.Sprintf("It belongs to the %s of %s.", partOf, l.OpenWatch.Deployment.Version)
	return e
}

func (l Lane) newRenamingStepEntry(d rules.Deployment, in LaneInput) Entry {
	e := l.newDeploymentStepEntry(d, in)
	e.RenamedFrom = l.OpenWatch.Deployment.Version
	e.Text = strings.TrimSpace(fmt.Sprintf("It continues the watch of %s. %s", e.RenamedFrom, e.Text))
	return e
}

func (l *Lane) addCompanion(d rules.Deployment) {
	l.Ledger.CompanionNames = withVersionLast(l.Ledger.CompanionNames, companionName(d))
	newOpenWatchApplier(func(w *Watch, _ Entry) { w.CompanionEvents = appendAndKeepRecent(w.CompanionEvents, d) })(l, Entry{})
}
