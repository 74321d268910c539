package watcher

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
)

// WatchPreview is what a lane would do if a version were deployed now.
type WatchPreview struct {
	// LiveLabel is what the metrics call the live version. It is empty if the lane knows none.
	LiveLabel                string
	IsQuarantined, IsCleared bool
	// DoubtOfBlame has sentences if its rollback didn't help.
	DoubtOfBlame string
	IsGoingBack  bool // the version is where a rollback goes
	// HealthyBuild is set if the version is a rebuild under a rollback target's name. It is the build that was healthy.
	HealthyBuild Build
	// TroubleText says, in a sentence, that the live version has a breach, a question or a rollback.
	TroubleText     string
	SuspendedReason string
	Hold            release.Hold
	// RulingInput is that of a breach, without evaluations. It is zero without a plan.
	RulingInput authority.RulingInput
	// RollbackSubject is for asking the executor. It leaves out the new version, which the executor can't know yet.
	RollbackSubject actions.RollbackSubject
	// Lanes are those of the service in all environments, with this one; nil: unknown. Don't change them.
	Lanes []*Lane
	// Namesakes seem to be the same workload in further namespaces. Don't change them.
	Namesakes []*Lane
	// Opened is a copy of the lane in which the watch is open. It is zero without a plan.
	Opened Lane
}

// TargetAmong returns the watch's rollback target once a search has found these versions.
func (p WatchPreview) TargetAmong(served []ServedVersion) authority.RollbackTarget {
	found := p.RulingInput.RollbackTarget
	for _, newNote := range []func(Lane, LaneInput) (Entry, bool){newRecordsNote, Lane.newTargetFoundNote} {
		if note, isNews := newNote(p.Opened, LaneInput{ServedVersions: served}); isNews {
			applyFoundTarget(&p.Opened, note)
			found = p.Opened.OpenWatch.RollbackTarget
		}
	}
	return found
}

// PreviewWatch opens the watch of in.DeploymentEvent on a copy of the lane, so it chooses the target and the voters
// exactly as the deployment would.
func (l Lane) PreviewWatch(in LaneInput) WatchPreview {
	d := l.withAnnouncedNames(in.DeploymentEvent.Deployment)
	blamed, cleared := l.Ledger.SplitQuarantine()
	isThis := func(version string) bool { return l.Ledger.isVersionOf(d, version) }
	isCleared := slices.ContainsFunc(cleared, isThis)
	isGoingBackAgain := isCleared && l.OpenWatch != nil && l.OpenWatch.RollbackDecision != nil && isThis(l.OpenWatch.Deployment.Version)
	p := WatchPreview{
		LiveLabel: l.Ledger.VersionLabels.labelOf(l.Ledger.expectedVersion()), TroubleText: l.describeTrouble(), SuspendedReason: l.SuspendedReason,
		DoubtOfBlame:  l.Ledger.describeDoubtOfBlame(d.Version),
		IsQuarantined: slices.ContainsFunc(blamed, isThis) || isGoingBackAgain, IsCleared: isCleared,
	}
	if l.hasNameOfWayBack(d) {
		p.HealthyBuild = l.findDifferentHealthyBuild(d)
		p.IsGoingBack = p.HealthyBuild == Build{}
	}
	if in.DeploymentEvent.Plan == nil {
		return p
	}
	opened := l.newWatchOpenedEntry(d, in.DeploymentEvent.Plan, in)
	opened.Lane, opened.At, opened.Seq = l.ID, in.Now, l.LastEntrySeq+1
	p.Opened = l.WithEntryApplied(opened)
	p.RulingInput = p.Opened.rulingInput(in, nil)
	p.RollbackSubject = actions.RollbackSubject{
		Service: l.ID.Service, Environment: l.ID.Environment, FeatureFlag: l.ID.FeatureFlag, DeploymentStrategy: string(d.Strategy), Slot: d.Slot,
		FromVersion: l.Ledger.expectedVersion(), TargetVersion: p.RulingInput.RollbackTarget.Version, KnownConfigurations: l.knownConfigurations(),
	}
	return p
}

// hasNameOfWayBack is true for the target of a rollback that is decided, for the one healthy version before the live one, and
// for a version whose rollback has made things worse.
// A gate inside a rollout asks after the announcement, so an announced return to a version that passed counts too.
func (l Lane) hasNameOfWayBack(d rules.Deployment) bool {
	isVersion := func(known string) bool { return l.Ledger.isVersionOf(d, known) }
	if last := l.newestWatch(time.Time{}); last.IsWorse && !last.IsFollowedUp && isVersion(last.Version) {
		return true
	}
	if w := l.OpenWatch; w != nil && w.RollbackDecision != nil {
		return isVersion(w.RollbackTarget.Version) && w.RollbackTarget.BelowRollbackFloorReason == ""
	}
	if d.FeatureFlag != "" {
		return isFlagOff(d.Version)
	}
	if w := l.OpenWatch; w != nil && w.IsRollbackDeployment && isVersion(w.Deployment.Version) {
		return slices.ContainsFunc(l.Ledger.PastWatches, func(p PastWatch) bool { return p.hasPassed() && isVersion(p.Version) }) &&
			l.Ledger.markTargetIfBelowRollbackFloor(authority.RollbackTarget{Version: w.Deployment.Version}, d).BelowRollbackFloorReason == ""
	}
	target := authority.RollbackTarget{Version: l.Ledger.withOldWatchesRecorded().bestRollbackTarget()}
	return isVersion(target.Version) && l.Ledger.markTargetIfBelowRollbackFloor(target, d).BelowRollbackFloorReason == ""
}

func (l Ledger) isVersionOf(d rules.Deployment, known string) bool {
	return known != "" && (known == d.Version || l.VersionLabels.isNameOf(d.Version, known))
}

// findDifferentHealthyBuild returns zero unless the deployment is known to differ from every build with which its version
// was healthy. A pipeline that rolls back may run at a newer commit, or spell the artifact otherwise. So digests count
// before commits and those before names, and only digests count once the rollback is decided.
func (l Lane) findDifferentHealthyBuild(d rules.Deployment) (healthy Build) {
	isDecided := l.OpenWatch != nil && l.OpenWatch.RollbackDecision != nil
	for _, healthy = range l.Ledger.listHealthyBuilds(d) {
		named := buildOf(d)
		switch {
		case named.hasDigest() && healthy.hasDigest():
			named.Commit = ""
		case isDecided:
			named = Build{}
		case named.Commit != "" && healthy.Commit != "":
			named.Artifact = ""
		}
		if healthy.mayBe(named) {
			return Build{}
		}
	}
	return healthy
}

// listHealthyBuilds returns those with which the version passed. If it never did, it was healthy when it was first replaced.
func (l Ledger) listHealthyBuilds(d rules.Deployment) (passed []Build) {
	var replaced []Build
	for _, past := range l.PastWatches {
		switch {
		case !l.isVersionOf(d, past.Version):
		case past.hasPassed():
			passed = append(passed, past.Build)
		case past.Outcome == OutcomeSuperseded && replaced == nil && !l.DidWatchEndBadly(past):
			replaced = []Build{past.Build}
		}
	}
	if passed == nil {
		return replaced
	}
	return passed
}

// describeTrouble leaves out past watches, because the metrics say whether their trouble lasts.
func (l Lane) describeTrouble() string {
	switch w := l.OpenWatch; {
	case w == nil, w.VerificationEntry != nil && w.VerificationEntry.ServiceRecovered:
		return ""
	case w.RollbackResult != nil:
		return "The recovery after the rollback of " + w.Deployment.Version + " isn't confirmed yet."
	case w.RollbackDecision != nil:
		return w.Deployment.Version + " is being rolled back."
	case w.hasOpenOrPausedQuestion():
		return "People are asked whether to roll back " + w.Deployment.Version + "."
	case w.isEnforcedRuleBreached():
		return w.Deployment.Version + " breaches the rule " + w.Ruling.DecidingRuleName + "."
	}
	return ""
}
