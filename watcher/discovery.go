package watcher

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
)

// Discovery is a release that appeared in Prometheus.
type Discovery struct {
	rules.SeenVersion
	AllVersions []rules.SeenVersion // of the service, oldest first, with those that have ended
	Plan        *rules.Plan
	// IsEnvironmentUnclear means that the plan reads the same series in other lanes. A rollback might hit the wrong one.
	IsEnvironmentUnclear bool
}

// ExplainsDiscovery reports whether the lane knows the version, or may know it under another name.
func (l Lane) ExplainsDiscovery(found Discovery) bool {
	live := l.Ledger.expectedVersion()
	return len(l.versionsCalled(found.Label)) > 0 || isNamedInQueue(l, found.Label) ||
		live != "" && !l.isVersionSeen(found.AllVersions, live) && l.didAppearWithDeployment(found.SeenVersion)
}

// IsUnannounced reports whether the version was discovered, and no event has named it since.
func (l Ledger) IsUnannounced(version string) bool {
	return l.History().Has(history.Unannounced, version)
}

// wasDiscovered reports whether people were told of the version, in any spelling.
func (l Ledger) wasDiscovered(name string) bool {
	return slices.ContainsFunc(l.History().List(history.Unannounced), func(label string) bool { return rules.IsSameVersion(name, label) })
}

// newDiscoveryEntry watches a version that wasn't announced, or tells of it once.
func (l Lane) newDiscoveryEntry(in LaneInput) (Entry, bool) {
	found, w := in.Discovery, l.OpenWatch
	if found == nil || !rules.IsValidName(found.Label) || l.ExplainsDiscovery(*found) || w != nil && w.RollbackDecision != nil {
		return Entry{}, false
	}
	var why string
	switch {
	case found.Plan.Discovery != rules.DiscoverAndWatch, !found.FirstSeenAt.After(l.Ledger.LiveSince), l.DamageReason != "":
	case found.IsEnvironmentUnclear:
		why = ", because the plan's series don't say in which environment it runs"
	case w != nil && (!w.IsUnannounced || w.hasOpenOrPausedQuestion()):
		why = " while the watch of " + w.Deployment.Version + " is open"
	default:
		return l.newDiscoveredWatchEntry(*found, in), true
	}
	e := Entry{Kind: EntryNoted, NoteTopic: NoteTopicVersionDiscovered, DiscoveredVersion: found.Label}
	e.Text = fmt.Sprintf("%s appeared in Prometheus, but was never announced. It isn't watched%s.", found.Label, why)
	e.IsNewerVersion = found.TrafficShare >= serving.RealShare && found.FirstSeenAt.After(l.Ledger.LiveSince) && l.nameNewerVersion(found.Label) != ""
	if w == nil {
		e.Plan = found.Plan
	}
	return e, !l.Ledger.wasDiscovered(found.Label) && !rules.IsSameVersion(found.Label, l.Ledger.History().Disputed().Version)
}

func (l Lane) newDiscoveredWatchEntry(found Discovery, in LaneInput) Entry {
	d := rules.Deployment{
		EventID: fmt.Sprintf("discovered-%s-%d", l.ID.Service, found.FirstSeenAt.Unix()), Service: l.ID.Service, Environment: l.ID.Environment,
		Version: found.Label, Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: found.FirstSeenAt,
	}
	if !l.isVersionSeen(found.AllVersions, l.Ledger.expectedVersion()) {
		d.PreviousVersion = l.AnnouncedName(found.busiestOlderLabel())
	}
	e := l.newWatchOpenedEntryKnownBy(history.Label, d, planWithDiscoveryLimit(*found.Plan, l.ID), in)
	e.DiscoveredVersion, e.Ledger = d.Version, new(e.Ledger.withMark(history.Unannounced, d.Version))
	if l.Ledger.wasDiscovered(d.Version) {
		e.StepReachedAt = in.Now // it has waited for another watch, and still gets a whole bake
	}
	return e
}

// planWithDiscoveryLimit makes the limit a policy, which the journal stores with the watch.
func planWithDiscoveryLimit(plan rules.Plan, lane rules.LaneID) *rules.Plan {
	plan.PowerLimitPolicies = append(slices.Clip(plan.PowerLimitPolicies),
		rules.PowerLimitPolicy{Name: rules.UnannouncedPolicyName, Environments: []string{lane.Environment}, MaxPower: rules.PowerAsk})
	return &plan
}

func (w *Watch) planWithoutDiscoveryLimit() rules.Plan {
	plan := *w.Plan
	if n := len(plan.PowerLimitPolicies); w.IsUnannounced && n > 0 {
		plan.PowerLimitPolicies = plan.PowerLimitPolicies[:n-1]
	}
	return plan
}

func (found Discovery) busiestOlderLabel() string {
	var busiest rules.SeenVersion
	for _, v := range found.AllVersions {
		if v.FirstSeenAt.Before(found.FirstSeenAt) && v.TrafficShare >= busiest.TrafficShare && rules.IsValidName(v.Label) {
			busiest = v
		}
	}
	return busiest.Label
}

// newDiscoveryAnnouncedEntry lets an event join the watch of a discovered version.
func (l Lane) newDiscoveryAnnouncedEntry(d rules.Deployment, in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || !w.IsUnannounced || w.RollbackDecision != nil || d.Step == rules.DeploymentCancelled {
		return Entry{}, false
	}
	label := w.Deployment.Version
	isNamed := rules.IsSameVersion(d.Version, label) || rules.IsSameVersion(d.Commit, label) || rules.IsSameVersion(d.Artifact, label)
	countsDifferently := !rules.ParseVersionName(d.Version).HasSameFormAs(rules.ParseVersionName(label)) || w.VersionLabels.isUnlikeLabel(w.Deployment.PreviousVersion)
	mayBeMeant := countsDifferently && d.Step == rules.DeploymentFinished && len(l.versionsCalled(d.Version)) == 0 &&
		!l.mayNameSidecar(d) && !l.isKnownCompanion(d) &&
		w.Deployment.OccurredAt.Sub(cmp.Or(d.OccurredAt, in.Now)) <= maxScrapeDelay && in.Now.Sub(w.Deployment.OccurredAt) < MaxLabelDelay
	e := l.newRenamingStepEntry(d, in)
	// During a breach, an event under another name may as well announce the fix. People still decide then.
	e.VersionLabels, e.IsLabelInferred, e.ConfirmsDiscovery = VersionLabels{d.Version: label}, !isNamed, isNamed || !w.IsBreached()
	return e, isNamed || mayBeMeant
}
