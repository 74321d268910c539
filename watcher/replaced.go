package watcher

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
)

// This file follows versions that come without an event: over the watched one, or back from quarantine.

// nameNewerVersion returns "" for a label that a rollback can't harm, or that is no version of the service.
func (l Lane) nameNewerVersion(label string) string {
	w := l.OpenWatch
	if w == nil || w.RollbackDecision != nil || w.reopens != nil || l.ID.FeatureFlag != "" || !rules.IsValidName(label) || isNamedInQueue(l, label) {
		return ""
	}
	name := l.AnnouncedName(label)
	known := append([]string{w.Deployment.Version, w.Deployment.PreviousVersion, w.RollbackTarget.Version}, l.Ledger.CompanionNames...)
	if slices.ContainsFunc(known, func(version string) bool { return versionname.MayMean(name, version) }) {
		return ""
	}
	return name
}

// isBeingReplaced holds rulings and votes for the minute that it takes to be sure.
func (l Lane) isBeingReplaced(in LaneInput) bool {
	return in.Serving.IsLeaving && l.nameNewerVersion(in.Serving.Newer) != ""
}

// findReplacement returns the label that serves instead of the watched version, or "".
func (l Lane) findReplacement(in LaneInput) (string, history.Witness) {
	w, found, live := l.OpenWatch, in.Discovery, in.LiveVersion
	switch {
	case in.Serving.IsReplaced:
		return in.Serving.Newer, history.Label
	case in.Serving.Newer != "": // both serve
	case found != nil && !w.IsUnannounced && !l.ExplainsDiscovery(*found) && found.hasReplaced(w.CurrentlyJudgedDeployment().Version):
		return found.Label, history.Label
	case l.doLabelsShowVersion(in.Serving):
	case live.followsVersionOf(w, lateAnnouncementGracePeriod, in.Now) && versionname.RulesOut(live.Version, w.Deployment.Version):
		return live.Version, history.Executor
	}
	return "", ""
}

func (found Discovery) hasReplaced(label string) bool {
	return found.TrafficShare > 0 && slices.ContainsFunc(found.AllVersions, func(v rules.SeenVersion) bool {
		return v.Label == label && v.FirstSeenAt.Before(found.FirstSeenAt) && v.Instances == 0
	})
}

// newReplacedWatchEndEntry leaves the newer version to its event, or to discovery.
func newReplacedWatchEndEntry(l Lane, in LaneInput) (Entry, bool) {
	if l.OpenWatch == nil || in.ExpectsReply() {
		return Entry{}, false
	}
	label, by := l.findReplacement(in)
	w, newer := l.OpenWatch, l.nameNewerVersion(label)
	if newer == "" {
		return Entry{}, false
	}
	e := Entry{Kind: EntryWatchClosed, Outcome: OutcomeSuperseded, Text: fmt.Sprintf("%s appeared in its place, but wasn't announced. Nothing is rolled back over it.", newer)}
	if harm := in.Serving.Harm.String(); harm != "" && (w.IsBreached() || w.HasGraveHarm()) {
		e.Text, e.HarmGoesOn = e.Text+" The regression continues: "+harm, true
	} else if in.Serving.Harm.Errors >= guard.GraveShare {
		e.Text, e.HarmGoesOn = e.Text+" "+harm, true
	}
	e.HarmGoesOn = e.HarmGoesOn && !serving.IsInShadow(w.Plan) // that pages
	ledger := l.ledgerAfterReplacement(in, successor{rules.Deployment{Version: newer, Step: rules.DeploymentFinished}, by}, e.Text).withUnclearLiveVersion()
	ledger = ledger.withDispute(LiveVersionMismatch{LiveVersion: newer, Text: ledger.describeUnannouncedVersion(newer), AnnounceCommand: AnnounceCommand(l.ID, newer)}, by, in.Now)
	if !ledger.hasWatchedVersion(newer) {
		ledger = ledger.withMark(history.Unannounced, newer)
	}
	e.Ledger = &ledger
	return e, true
}

func applyNewerVersion(w *Watch, e Entry) {
	if e.IsNewerVersion {
		w.newerVersion = e.DiscoveredVersion
	}
}

// IsReturnFromQuarantine reports whether a version serves again that was gone after its rollback, and has had the time for its event.
func IsReturnFromQuarantine(l *Lane, v rules.SeenVersion, now time.Time) bool {
	if v.TrafficShare < serving.RealShare || l.DamageReason != "" {
		return false
	}
	name := l.AnnouncedName(v.Label)
	isQuarantined := l.OpenWatch == nil && slices.Contains(l.Ledger.QuarantinedVersions, name)
	if !isQuarantined && !l.wasRevertedWithoutEvent(name) {
		return false
	}
	past, _ := l.Ledger.lastWatchOf(name)
	isKnownToServe := versionname.MayMean(name, l.Ledger.expectedVersion()) || past.IsStillServing()
	hasAppeared := v.IsNew && v.FirstSeenAt.After(past.ClosedAt) || past.WasSeenGone && v.Instances > 0
	isNews := hasAppeared && v.FirstSeenAt.After(l.Ledger.LiveSince) && now.Sub(v.FirstSeenAt) >= lateAnnouncementGracePeriod
	return !isKnownToServe && isNews
}

// newReturnEntry watches such a version like any that is discovered, so people are asked if it fails again.
func newReturnEntry(l Lane, in LaneInput) (Entry, bool) {
	back := in.Serving.Return
	if name := l.AnnouncedName(back.Label); back.IsProven && l.OpenWatch != nil && l.wasRevertedWithoutEvent(name) { // before the other is blamed for having no requests
		found := Discovery{SeenVersion: rules.SeenVersion{Label: name, FirstSeenAt: back.At}, Plan: new(l.OpenWatch.planWithoutDiscoveryLimit())}
		return l.newDiscoveredWatchEntry(found, in), !in.ExpectsReply()
	}
	if in.Discovery == nil || in.Discovery.IsEnvironmentUnclear || !IsReturnFromQuarantine(&l, in.Discovery.SeenVersion, in.Now) {
		return Entry{}, false
	}
	found := *in.Discovery
	found.Label = l.AnnouncedName(found.Label)
	return l.newDiscoveredWatchEntry(found, in), true
}
