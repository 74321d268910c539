package watcher

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
)

// maxRememberedVersions limits each of the ledger's lists of versions.
const maxRememberedVersions = 100

// withVersionLast moves or appends the version to the end of the list. It ignores an empty one.
func withVersionLast(list []string, version string) []string {
	if version == "" {
		return list
	}
	list = append(withoutVersion(list, version), version)
	return list[max(0, len(list)-maxRememberedVersions):]
}

func withoutVersion(list []string, version string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(v string) bool { return v == version })
}

// isSuspect reports whether the version was rolled back here, or people went back from it, and it hasn't passed since.
func (l Ledger) isSuspect(version string) bool {
	return slices.Contains(l.QuarantinedVersions, version) || l.History().Has(history.Left, version) || l.badVersionCalled(version) != ""
}

// isReturnByPeople reports whether people go back by deploying the version, whatever the event says: it was healthy
// here before, however long ago, or it undoes the last deployment and isn't known to be bad. A feature flag is switched on and
// off as a matter of course, so there it is a return only if the live state is neither off nor known to be healthy.
func (l Ledger) isReturnByPeople(d rules.Deployment) bool {
	version, live := d.Version, l.expectedVersion()
	if d.FeatureFlag != "" && (isFlagOff(live) || l.isHealthy(live) && !l.isSuspect(live)) {
		return false
	}
	if l.isRetryAfterFalseAlarm(version) {
		return false
	}
	wasHealthy := l.isHealthy(version) && !slices.Contains(l.QuarantinedVersions, version)
	undoesLastDeployment := version == l.predecessor() && !l.isSuspect(version) && !l.DidLastWatchOfVersionEndBadly(version)
	record, hasRecord := l.recordOf(tenure{version: version})
	wasFit := hasRecord && !record.At.IsZero() && l.describeVersion(tenure{version: version}, d).IsFit()
	return version != live && (wasHealthy || wasFit || undoesLastDeployment)
}

// isRetryAfterFalseAlarm reports whether the version was left for an older one that is still live, and people have called that a mistake.
func (l Ledger) isRetryAfterFalseAlarm(version string) bool {
	firstRowOf := func(name string) int {
		return slices.IndexFunc(l.History(), func(r history.Row) bool { return r.Version == name })
	}
	last, _ := l.lastWatchOf(version)
	wasFalseAlarm := slices.ContainsFunc(l.PastWatches, func(p PastWatch) bool { return p.IsFalseAlarm && p.continues(last) })
	return wasFalseAlarm && firstRowOf(l.expectedVersion()) < firstRowOf(version)
}

// withTrustRestored is for a version that people chose again. If it was healthy before, it becomes the best rollback
// target.
func (l Ledger) withTrustRestored(version string) Ledger {
	l = l.withoutMark(history.Left, version)
	if l.isHealthy(version) {
		l = l.withMark(history.Healthy, version)
	}
	return l
}

// withoutSuspicion ends the version's quarantine.
func (l Ledger) withoutSuspicion(version string) Ledger {
	l.QuarantinedVersions = withoutVersion(l.QuarantinedVersions, version)
	return l.withoutMark(history.Left, version)
}

// withPassedVersion makes a version that passed a whole watch the best rollback target. That ends its quarantine.
func (l Ledger) withPassedVersion(version string) Ledger {
	return l.withoutSuspicion(version).withMark(history.Healthy, version)
}
