package watcher_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
)

func (l *laneHarness) announceAndPass(versions ...string) *laneHarness {
	for _, version := range versions {
		l.announceFinished(version)
	}
	l.advanceClock(time.Hour).submitVerdicts(rules.VerdictHealthy)
	return l
}

func TestSlowEventsOfARolloutDoNotEndItsWatch(t *testing.T) {
	for _, late := range []string{"envoy:1.29", someCommit} {
		l := newLaneWithDiscovery(t)
		l.submitDeploymentEvent("checkout:1.4.0", rules.DeploymentFinished, func(d *rules.Deployment) { d.Commit = someCommit })
		assertEntryLabelsOfSteps(t,
			late, l.advanceClock(3*time.Minute).announceFinished(late), "step",
			"another commit", l.announceFinished("77aa0e8"), "opened")
	}
}

func TestNewTagOfAKnownSidecarIsNoRelease(t *testing.T) {
	l := newLaneWithDiscovery(t).announceAndPass("checkout:1.4.0", "envoy:1.29")
	assertEntryLabelsOfSteps(t,
		"sidecar", l.announceFinished("envoy:1.30"), "",
		"an unknown image", l.announceFinished("web:1.5.0"), "opened")
}

func TestRollbackToAnotherImageNeedsVotes(t *testing.T) {
	l := newLaneWithDiscovery(t).announceAndPass("envoy:1.29", "web:1.4.0")
	assertEntryLabelsOfSteps(t,
		"release", l.announceFinished("web:1.5.0"), "opened",
		"breach", l.submitVerdicts(rules.VerdictBreached), "ruled")
}

func TestCommitOfARollbackIsNoDeployment(t *testing.T) {
	l := newLaneWithDiscovery(t)
	l.announceFinished("1.4.0")
	l.announceFinished(someCommit)
	l.advanceClock(5 * time.Minute).submitVerdicts(rules.VerdictBreached)
	l.endRollback(actions.ResultDone)
	assertEntryLabelsOfSteps(t,
		"revert", l.announceFinished("77aa0e8"), "step",
		"recovery", l.submitVerdicts(rules.VerdictHealthy), "verified rolled-back",
		"again", l.announceFinished("77aa0e8"), "",
		"live", l.Ledger.History().Expected().Version, "1.3.0")
}

func TestSidecarDoesNotConfirmADiscovery(t *testing.T) {
	l := newLaneWithDiscovery(t)
	l.discoverLastLabel("94fcc5e")
	l.announceFinished("envoy:1.29")
	assertEntryLabelsOfSteps(t, "breach", l.submitVerdicts(rules.VerdictBreached), "ruled")
}

func TestAnnouncedReleaseAfterADiscoveryHasItsPlansPower(t *testing.T) {
	l := newLaneWithDiscovery(t)
	l.discoverLastLabel("1.4.0")
	l.announceFinished("web:1.5.0")
	l.showNewLabels("1.4.0", "1.5.0")
	assertEntryLabelsOfSteps(t, "watch", fmt.Sprint(l.OpenWatch.Deployment.Version, l.OpenWatch.Plan.PowerLimitPolicies), "web:1.5.0[]")
}

func TestLateEventFromBeforeTheFirstScrapeJoinsTheDiscovery(t *testing.T) {
	l := newLaneWithDiscovery(t)
	l.discoverLastLabel("1.4.0")
	got := l.submitDeploymentEvent(someDigest, rules.DeploymentFinished, func(d *rules.Deployment) { d.OccurredAt = l.now.Add(-20 * time.Second) })
	assertEntryLabelsOfSteps(t, "event", got, "step")
}

func TestVersionIsNotRolledBackToItsDiscoveredSelf(t *testing.T) {
	l := newLaneWithDiscovery(t)
	l.discoverLastLabel("1.4.0")
	l.announceAndPass().announceFinished("v1.4.0")
	assertEntryLabelsOfSteps(t, "target", l.OpenWatch.RollbackTarget.Version, "1.3.0")
}
