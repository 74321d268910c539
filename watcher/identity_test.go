package watcher_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func withLargeCompany(p *rules.Plan) {
	p.NamesByPerson = map[string][]string{"quinn": {"q@example.com"}, "ana": nil, "ben": {"ben-gh"}, "eve": nil}
	for i := range 200 {
		p.NamesByPerson[fmt.Sprint("dev", i)] = nil
	}
}

func withPeopleNamed(names string) func(*rules.Deployment) {
	return func(d *rules.Deployment) {
		d.DeployedBy, d.Authors = strings.Fields(names)[0], strings.Fields(names)[1:]
	}
}

func TestNoOneApprovesAloneUnderAnotherName(t *testing.T) {
	for names, want := range map[string]bool{"dev1": true, "ci dev1": true, "Q@example.com": false, "quinn-gh": false, "quinn-gh dev1": false} {
		for _, first := range []string{names, "dev1"} {
			l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases, withLargeCompany))
			l.approveBothPhases("2.4.0", withPeopleNamed(first))
			if l.askReady("2.4.0", withPeopleNamed(names)); (l.approvedPhases("2.4.0") != "") != want {
				t.Errorf("%s, then %s: %q is approved", first, names, l.approvedPhases("2.4.0"))
			}
		}
	}
}

func TestUnknownNameNeverNeedsMoreVotersThanMayVote(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases, withLargeCompany))
	if l.approveBothPhases("2.4.0", withPeopleNamed("ana qi stranger")); l.approvedPhases("2.4.0") == "" {
		t.Error("the only one who may approve isn't enough")
	}
}

func TestNoOneKeepsAloneUnderAnotherName(t *testing.T) {
	for name, isKept := range map[string]bool{"dev1": true, "ben-gh": false, "benny": false} {
		l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases, withLargeCompany, func(p *rules.Plan) {
			p.Authorities = []rules.AuthorityClause{{Power: rules.PowerAsk, RequiredVotesByGroup: map[string]int{"oncall": 1}, VoteTimeout: rules.Duration(time.Hour)}}
		}))
		l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withPeopleNamed(name))
		l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
		l.castVote("ben", authority.ChoiceKeepVersion)
		if w := l.OpenWatch; w.KeptByVoteAt.IsZero() == isKept || len(w.Plan.NamesByPerson) > 5 {
			t.Errorf("%s: kept at %v, with %d people in the journal", name, w.KeptByVoteAt, len(w.Plan.NamesByPerson))
		}
	}
}

func TestRejectionHoldsForEverySpelling(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases))
	l.approveBothPhases("v3.0.0") // older journals have both
	l.askReady("3.0.0", withFunctionalTest(true))
	l.voteOnCandidate("3.0.0", "quinn", authority.ChoiceReject)
	for name, want := range map[string]string{"v3.0.0": "3.0.0", "registry.example/checkout:3.0.0": "3.0.0", "3.0.0-rc1": "3.0.0-rc1"} {
		if got := l.CandidateName(name); got != want {
			t.Errorf("%s is prepared as %s", name, got)
		}
	}
}

func TestApprovalHoldsForAnotherSpellingButNotForAnotherDigest(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases))
	l.approveBothPhases("3.0.0")
	for _, name := range []string{"checkout:3.0.0@sha256:aaaa", "v3.0.0", "checkout:3.0.0@sha256:bbbb"} {
		l.askReady(l.CandidateName(name), func(d *rules.Deployment) { d.Version = name })
		if len(l.Candidates) != 1 || (l.approvedPhases("3.0.0") == "") != strings.HasSuffix(name, "bbbb") {
			t.Errorf("%s: %+v", name, l.Candidates)
		}
	}
}

func TestQuarantineHoldsForTheDiscoveredSpelling(t *testing.T) {
	l := newLaneWithDiscovery(t)
	l.discoverLastLabel("1.4.0")
	l.announceAndPass().announceFinished("v1.4.0")
	l.submitVerdicts(rules.VerdictBreached)
	l.endRollback(actions.ResultDone)
	l.submitVerdicts(rules.VerdictHealthy)
	l.advanceClock(time.Hour).announceFinished("v1.5.0")
	if got := l.OpenWatch.RollbackTarget.Version; got != "1.3.0" || !slices.Contains(l.Ledger.QuarantinedVersions, "v1.4.0") {
		t.Errorf("the target is %s, with %v quarantined", got, l.Ledger.QuarantinedVersions)
	}
}

func TestFloorIsLiftedUnderAnotherSpelling(t *testing.T) {
	l := watcher.Lane{Ledger: watcher.Ledger{RollbackFloorVersion: "2.0.0", RollbackFloorNeverWentLive: true}}
	d := rules.Deployment{Version: "v2.0.0", Step: rules.DeploymentCancelled, IsReversible: new(true)}
	if e, _ := l.NextEntry(watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d}}); e.NoteTopic != watcher.NoteTopicRollbackFloorLifted {
		t.Errorf("%+v", e)
	}
}
