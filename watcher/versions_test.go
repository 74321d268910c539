package watcher_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

const someDigest, otherDigest, someCommit = "sha256:5f1c0e8a7d3b", "sha256:77aa0e8a7d3b", "94fcc5e8673e0d2d7fbca6b1c6c455ba308314fc"

// newLaneWithDiscovery has passed 1.3.0 an hour ago. Its plan rolls back at once, or else after silence.
func newLaneWithDiscovery(t *testing.T) *laneHarness {
	return newLaneHarness(t, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout), func(p *rules.Plan) {
		p.Discovery, p.Authorities = rules.DiscoverAndWatch, slices.Insert(p.Authorities, 0, rules.AuthorityClause{Power: rules.PowerAuto})
	})).deployAndPass("1.3.0").advanceClock(time.Hour)
}

func (l *laneHarness) versionsWithNewLabels(labels ...string) []rules.SeenVersion {
	seen := []rules.SeenVersion{{Label: "1.3.0", Instances: 2, TrafficShare: 0.3}}
	for _, label := range labels {
		seen = append(seen, rules.SeenVersion{Label: label, FirstSeenAt: l.now, IsNew: true, Instances: 2, TrafficShare: 0.3})
	}
	return seen
}

func (l *laneHarness) showNewLabels(labels ...string) string {
	return l.submitInput(watcher.LaneInput{SeenVersions: l.versionsWithNewLabels(labels...)})
}

func (l *laneHarness) discoverLastLabel(labels ...string) string {
	seen := l.advanceClock(time.Second).versionsWithNewLabels(labels...)
	return l.submitInput(watcher.LaneInput{Discovery: &watcher.Discovery{SeenVersion: seen[len(labels)], AllVersions: seen, Plan: l.plan}})
}

func (l *laneHarness) announceFinished(version string) string {
	return l.advanceClock(time.Second).submitDeploymentEvent(version, rules.DeploymentFinished, withEventID(fmt.Sprint(l.now.Unix())))
}

func TestWatchFindsItsVersionAmongEventsAndLabels(t *testing.T) {
	for _, test := range []struct{ events, labels, wantName, wantLabel, wantPrevious string }{
		{"v1.4.0 1.4.0 checkout:1.4.0", "1.4.0 1.5.0", "v1.4.0", "1.4.0", "1.3.0"},
		{someCommit, "94fcc5e", someCommit, "94fcc5e", "1.3.0"},
		{someDigest, "1.4.0", someDigest, "1.4.0", "1.3.0"},
		{"0.6.3", "1.4.0", "0.6.3", "1.4.0", "1.3.0"},
		{"1.4", "1.40", "1.4", "1.4", "1.3.0"},
		{someDigest, "", someDigest, someDigest, "1.3.0"},
		{someDigest, "1.4.0 1.5.0", someDigest, someDigest, "1.3.0"},
		{someDigest, "$(reboot)", someDigest, someDigest, "1.3.0"},
		{otherDigest + " " + someDigest, "1.4.0", someDigest, someDigest, otherDigest},
		{"envoy:1.29 " + someCommit + " checkout:1.4.0 envoy:1.29", "1.4.0", "checkout:1.4.0", "1.4.0", "1.3.0"},
		{"1.4.0 envoy:1.29 " + someCommit, "1.4.0", "1.4.0", "1.4.0", "1.3.0"},
		{"envoy:1.29 web:1.4.0", "1.4.0", "web:1.4.0", "1.4.0", "1.3.0"},
		{"checkout:1.4.0 envoy:1.29 checkout:1.4.1", "1.4.0 1.4.1", "checkout:1.4.1", "1.4.1", "1.4.0"},
		{"1.4.0 " + someCommit, "1.4.0 94fcc5e", someCommit, "94fcc5e", "1.4.0"},
	} {
		l := newLaneWithDiscovery(t)
		for version := range strings.FieldsSeq(test.events) {
			l.announceFinished(version)
		}
		l.advanceClock(time.Minute).showNewLabels(strings.Fields(test.labels)...)
		d := l.OpenWatch.CurrentlyJudgedDeployment()
		if l.Ledger.History().Expected().Version != test.wantName || l.OpenWatch.Deployment.Version != test.wantName || d.Version != test.wantLabel || d.PreviousVersion != test.wantPrevious {
			t.Errorf("%+v: watches %s as %s after %s", test, l.Ledger.History().Expected().Version, d.Version, d.PreviousVersion)
		}
	}
}

func TestRollbackUsesAnnouncedNamesAndIsVerifiedWithLabels(t *testing.T) {
	l := newLaneWithDiscovery(t)
	l.announceFinished(someDigest)
	l.advanceClock(time.Minute).showNewLabels("1.4.0")
	l.advanceClock(time.Hour).submitVerdicts(rules.VerdictHealthy)
	l.announceFinished("v1.5.0")
	l.submitVerdicts(rules.VerdictBreached)
	l.endRollback(actions.ResultDone)
	assertEntryLabelsOfSteps(t,
		"target", l.OpenWatch.RollbackIntent.Subject.TargetVersion, someDigest,
		"its label", l.OpenWatch.CurrentlyJudgedDeployment().Version, "1.4.0",
		"the executor's answer", l.AnnouncedName("1.4.0"), someDigest)
	assertEntryLabelsOfSteps(t,
		"recovery", l.submitVerdicts(rules.VerdictHealthy), "verified rolled-back",
		"the target appears", l.discoverLastLabel("1.4.0"), "")
}

func TestInferredLabelIsWithdrawnIfAnotherAppearsRightAfterIt(t *testing.T) {
	l := newLaneWithDiscovery(t)
	l.announceFinished(someDigest)
	assertEntryLabelsOfSteps(t,
		"too early", l.showNewLabels("1.4.0"), "",
		"no discovery", l.discoverLastLabel("1.4.0"), "",
		"one label", l.advanceClock(time.Minute).showNewLabels("1.4.0"), "version-matched",
		"two labels", l.showNewLabels("1.4.0", "1.5.0"), "version-matched",
		"queried", l.OpenWatch.CurrentlyJudgedDeployment().Version, someDigest)
}

func TestDiscoveredVersionIsAskedAboutUntilItsEventJoins(t *testing.T) {
	l := newLaneWithDiscovery(t)
	assertEntryLabelsOfSteps(t,
		"discovery", l.discoverLastLabel("1.4.0"), "opened",
		"sidecar", l.announceFinished("envoy:1.29"), "step",
		"breach", l.submitVerdicts(rules.VerdictBreached), "ruled",
		"event", l.announceFinished("v1.4.0"), "step",
		"still breached", l.submitVerdicts(rules.VerdictBreached), "decided intended")
}

func TestPeopleDecideOnceANewerVersionWasDiscovered(t *testing.T) {
	l := newLaneWithDiscovery(t)
	assertEntryLabelsOfSteps(t,
		"discovery", l.discoverLastLabel("1.4.0"), "opened",
		"breach", l.submitVerdicts(rules.VerdictBreached), "ruled",
		"next version", l.discoverLastLabel("1.4.0", "1.5.0"), "discovered",
		"again", l.discoverLastLabel("1.4.0", "1.5.0"), "",
		"event", l.announceFinished("v1.4.0"), "step",
		"asked anew", l.submitVerdicts(rules.VerdictBreached), "ruled",
		"still breached", l.submitVerdicts(rules.VerdictBreached), "")
}

func TestKnownSidecarNeverReplacesAWatch(t *testing.T) {
	l := newLaneWithDiscovery(t)
	assertEntryLabelsOfSteps(t,
		"only the sidecar is new", l.announceFinished("envoy:1.29")+" "+l.announceFinished("checkout:1.3.0"), "opened cancelled",
		"release", l.announceFinished("checkout:1.4.0"), "opened",
		"sidecar, much later", l.advanceClock(5*time.Minute).announceFinished("envoy:1.29"), "")
}

func TestEventsLabelsAndDiscoveriesAreSafeInAnyOrder(t *testing.T) {
	names := rapid.SampledFrom([]string{"1.3.0", "1.4.0", "v1.4.0", "checkout:1.5.0", "web:1.5.0", "envoy:1.29", "0.6.3", someDigest, otherDigest, someCommit})
	labels := rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"1.4.0", "v1.4.0", "1.5.0", "1.29", "94fcc5e", "", "<b>"}), 1, 3, rapid.ID)
	rapid.Check(t, func(r *rapid.T) {
		l := newLaneWithDiscovery(t)
		l.t = r
		r.Repeat(map[string]func(*rapid.T){
			"event": func(r *rapid.T) {
				l.submitDeploymentEvent(names.Draw(r, "name"), rapid.SampledFrom(rules.AllDeploymentSteps()).Draw(r, "step"))
			},
			"finished": func(r *rapid.T) { l.announceFinished(names.Draw(r, "name")) },
			"labels":   func(r *rapid.T) { l.showNewLabels(labels.Draw(r, "labels")...) },
			"discovery": func(r *rapid.T) {
				l.submitInput(watcher.LaneInput{})
				w := l.OpenWatch
				if l.discoverLastLabel(labels.Draw(r, "labels")...); w != nil && (!w.IsUnannounced || w.Question != nil) && l.OpenWatch.Seq != w.Seq {
					r.Fatalf("a discovery ended the watch of %s", w.Deployment.Version)
				}
			},
			"time": func(r *rapid.T) {
				l.advanceClock(rapid.SampledFrom([]time.Duration{50 * time.Second, 31 * time.Minute}).Draw(r, "time"))
				l.submitVerdicts(rapid.SampledFrom([]rules.Verdict{rules.VerdictHealthy, rules.VerdictBreached}).Draw(r, "verdict"))
				if _, isRunning := l.UnfinishedRollbackGrant(); isRunning {
					l.endRollback(actions.ResultDone)
				} else if l.OpenWatch != nil && l.OpenWatch.Question != nil {
					l.confirmQuestionDelivery()
				}
			},
			"": func(r *rapid.T) {
				w := l.OpenWatch
				if w == nil {
					return
				}
				d := w.CurrentlyJudgedDeployment()
				if w.IsUnannounced && w.RollbackDecision != nil || !rules.IsValidName(d.Version) {
					r.Fatalf("%q is judged, or rolled back without votes", d.Version)
				}
				isRedeployed := versionname.IsSameDeployment(w.Deployment.Version, w.Deployment.PreviousVersion) // also as a short and a long commit
				if d.Version == d.PreviousVersion && w.RollbackResult == nil && d.Version != w.Deployment.Version && !isRedeployed {
					r.Fatalf("%s has the label of %s", w.Deployment.Version, w.Deployment.PreviousVersion)
				}
			},
		})
		for _, finding := range audit.CheckEntries(l.entries).Findings {
			if !strings.Contains(finding.Description, "budget") { // the loop charges it
				r.Fatalf("audit: %+v", finding)
			}
		}
	})
}
