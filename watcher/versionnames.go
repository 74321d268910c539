package watcher

import (
	"cmp"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
)

// VersionLabels says what the metrics call a version, by its announced name. Only queries use labels.
type VersionLabels map[string]string

func (labels VersionLabels) labelOf(version string) string {
	version = versionname.Code(version)
	return cmp.Or(labels[version], version)
}

// isNameOf reports whether the name is a spelling of the version or of its label.
func (labels VersionLabels) isNameOf(name, version string) bool {
	// Two digests of one tag are two versions, although both are spelled like the label.
	return rules.IsSameVersion(name, version) || name != "" && name == labels[version] || labels.isUnlikeLabel(version) && rules.IsSameVersion(name, labels[version])
}

// isUnlikeLabel reports whether the version has a label that its name doesn't tell.
func (labels VersionLabels) isUnlikeLabel(version string) bool {
	return labels[version] != "" && !rules.IsSameVersion(version, labels[version])
}

// knownVersions returns every version that the lane remembers, once.
func (l Lane) knownVersions() []string {
	rows := l.Ledger.History()
	known := slices.Concat([]string{l.newestDeployedVersion(), rows.Expected().Version, rows.Predecessor().Version},
		rows.List(history.ServedWell), rows.List(history.Healthy), rows.List(history.Left), l.Ledger.QuarantinedVersions)
	if w := l.OpenWatch; w != nil {
		known = append(known, w.Deployment.Version, w.Deployment.PreviousVersion, w.RollbackTarget.Version)
	}
	for _, past := range l.Ledger.PastWatches {
		known = append(known, past.Version)
	}
	for _, name := range known {
		if version := versionname.Code(name); version != name {
			known = append(known, version)
		}
	}
	slices.Sort(known)
	return slices.Compact(withoutVersion(known, ""))
}

// versionsCalled returns the known versions that a name or a label may stand for.
func (l Lane) versionsCalled(name string) []string {
	return slices.DeleteFunc(l.knownVersions(), func(version string) bool { return !l.Ledger.VersionLabels.isNameOf(name, version) })
}

// AnnouncedName returns the name under which the lane knows a version that a tool or the metrics call otherwise.
// An unknown or ambiguous name stays as it is.
func (l Lane) AnnouncedName(name string) string {
	versions := l.versionsCalled(name)
	if len(versions) > 1 { // it may have been discovered first
		versions = slices.DeleteFunc(versions, l.Ledger.IsUnannounced)
	}
	if len(versions) != 1 || l.ID.FeatureFlag != "" {
		return name
	}
	return versions[0]
}

// withAnnouncedNames returns the event with the lane's names for its versions.
func (l Lane) withAnnouncedNames(d rules.Deployment) rules.Deployment {
	d.Version, d.PreviousVersion = l.Ledger.targetIfOwnCommit(d.Version), l.Ledger.targetIfOwnCommit(d.PreviousVersion)
	if l.OpenWatch == nil && l.Ledger.IsUnannounced(l.Ledger.expectedVersion()) && rules.IsSameVersion(d.Version, l.Ledger.expectedVersion()) {
		d.PreviousVersion = cmp.Or(d.PreviousVersion, l.Ledger.predecessor()) // this is its first announcement
	} else {
		d.Version = l.AnnouncedName(l.floorName(d.Version))
	}
	d.PreviousVersion = l.AnnouncedName(d.PreviousVersion)
	return d
}

// floorName returns the lane's spelling of a version that it only remembers as a rollback floor.
func (l Lane) floorName(name string) string {
	floors := slices.DeleteFunc(l.Ledger.rollbackFloorHistory(), func(f RollbackFloor) bool { return !rules.IsSameVersion(f.Version, name) })
	if len(floors) != 1 || l.ID.FeatureFlag != "" || len(l.versionsCalled(name)) > 0 {
		return name
	}
	return floors[0].Version
}

// withoutQuarantinedLabels forgets that a discovered version was healthy, once it is rolled back under its announced name.
func (l Ledger) withoutQuarantinedLabels() Ledger {
	for _, label := range l.History().List(history.Unannounced) {
		if slices.ContainsFunc(l.QuarantinedVersions, func(bad string) bool { return bad != label && rules.IsSameVersion(bad, label) }) {
			l = l.withoutTarget(label)
		}
	}
	return l
}

// addVersionLabels also forgets the labels of versions that the lane has forgotten.
func (l *Lane) addVersionLabels(added VersionLabels) {
	labels, known := VersionLabels{}, l.knownVersions()
	maps.Copy(labels, l.Ledger.VersionLabels)
	maps.Copy(labels, added)
	maps.DeleteFunc(labels, func(version, label string) bool { return version == label || !slices.Contains(known, version) })
	l.Ledger.VersionLabels = labels
	newOpenWatchApplier(func(w *Watch, _ Entry) { w.VersionLabels = labels })(l, Entry{})
}

// versionOfDigest returns the code that was announced with an artifact, for a name that is only its digest. Any other name stays as it is.
func (l Lane) versionOfDigest(name string) string {
	if rules.ParseVersionName(name).Tag != "" || len(l.versionsCalled(name)) > 0 {
		return name
	}
	var codes []string
	add := func(version, artifact string) {
		if versionname.IsSameCode(name, artifact) {
			codes = append(codes, versionname.Code(version))
		}
	}
	for _, past := range l.Ledger.PastWatches {
		add(past.Version, past.Build.Artifact)
	}
	if w := l.OpenWatch; w != nil {
		add(w.Deployment.Version, w.Deployment.Artifact)
	}
	if live := versionname.Code(l.Ledger.expectedVersion()); slices.Contains(codes, live) { // one image may have several tags
		return live
	}
	return cmp.Or(firstOrEmpty(codes), name)
}
