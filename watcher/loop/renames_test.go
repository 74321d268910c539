package loop_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/rename"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

var tillLaneID = rules.LaneID{Service: "till", Environment: "production"}

// renameTest renames checkout to till, after 1 has passed. The version "bad" is.
type renameTest struct{ *ownerHarness }

func runRenameTest(t *testing.T, play func(s renameTest)) {
	t.Helper()
	s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"bad", "worse"}}, plan: watchertest.NewPlan()}
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployAndPass("1")
		play(renameTest{s})
	})
	for _, f := range audit.CheckEntries(s.journal.entries).Findings {
		t.Error(f)
	}
}

func (s renameTest) follow(keepsTargets bool) {
	s.t.Helper()
	renames := []rename.Rename{{From: watchertest.CheckoutLaneID, To: tillLaneID, KeepsTargets: keepsTargets}}
	if err := s.replicas[len(s.replicas)-1].FollowRenames(s.t.Context(), renames); err != nil {
		s.t.Fatal(err)
	}
}

func (s renameTest) till() watcher.Lane {
	entries, _ := s.journal.ReadEntriesToRebuildLane(s.t.Context(), tillLaneID)
	return watcher.RebuildLane(tillLaneID, entries)
}

func asTill(d *rules.Deployment) { d.Service = "till" }

func irreversibly(d *rules.Deployment) { d.IsReversible = new(false) }

func TestTargetsFollowOnlyTheSameOwnerAndQuarantinesAnyone(t *testing.T) {
	for keepsTargets, want := range map[bool]string{true: "1", false: ""} {
		runRenameTest(t, func(s renameTest) {
			s.deployAndAnnounce("bad")
			s.advanceFakeTime(time.Hour)
			s.follow(keepsTargets)
			if text := s.journal.lastEntry().Text; !strings.Contains(text, "renamed from checkout") || strings.Contains(text, "stay behind") == keepsTargets {
				t.Errorf("the note says %q", text)
			}
			s.deployAndAnnounce("worse", asTill)
			till := s.till()
			if target := till.OpenWatch.RollbackTarget; target.Version != want || target.DoubtReason != "" || !slices.Contains(till.Ledger.QuarantinedVersions, "bad") {
				t.Errorf("got the target %+v and the quarantines %v", target, till.Ledger.QuarantinedVersions)
			}
		})
	}
}

func TestAFloorFollowsWithWhatCameAfterIt(t *testing.T) {
	for _, c := range []struct {
		passesLater bool
		want        string
	}{{false, "older than migration"}, {true, ""}} {
		runRenameTest(t, func(s renameTest) {
			s.deployAndAnnounce("migration", irreversibly)
			previous := "1"
			if c.passesLater {
				previous = "2"
				s.deployAndPass(previous)
			}
			s.follow(false)
			s.deployAndAnnounce("next", asTill, func(d *rules.Deployment) { d.PreviousVersion = previous })
			target := s.till().OpenWatch.RollbackTarget
			if got := target.BelowRollbackFloorReason; target.Version != previous || !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
				t.Errorf("got %+v", target)
			}
		})
	}
}

func TestAWatchFinishesUnderItsFormerNameAndPassesItsQuarantineOn(t *testing.T) {
	runRenameTest(t, func(s renameTest) {
		s.deployAndAnnounce("bad", func(d *rules.Deployment) { d.Step = rules.DeploymentStarted })
		s.follow(true)
		s.deployAndAnnounce("bad", asTill)
		if s.till().OpenWatch != nil {
			t.Fatal("it is watched twice")
		}
		s.advanceFakeTime(time.Hour)
		s.follow(true)
		if till := s.till().Ledger; s.lastOutcomeOfCheckout() != watcher.OutcomeRolledBack || till.History().Expected().Version != "1" || !slices.Equal(till.QuarantinedVersions, []string{"bad"}) {
			t.Errorf("till runs %q with the quarantines %v: %s", till.History().Expected().Version, till.QuarantinedVersions, s.journal.summary())
		}
		_, err := s.replicas[0].ReportFalseAlarm(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"}, authority.NewClaimedLocalNameProof("ben"), "an outage")
		s.follow(true)
		if got := s.till().Ledger.QuarantinedVersions; err != nil || len(got) > 0 {
			t.Errorf("after a false alarm: %v, %v", got, err)
		}
	})
}

func TestTheNextReleaseEndsTheWatchOfTheFormerName(t *testing.T) {
	runRenameTest(t, func(s renameTest) {
		s.deployAndAnnounce("bad")
		s.follow(true)
		s.deployAndAnnounce("2", asTill)
		s.advanceFakeTime(time.Hour)
		if len(s.rollbackIdempotencyKeys) > 0 || s.lastOutcomeOfCheckout() != watcher.OutcomeSuperseded || s.till().Ledger.History().Expected().Version != "2" {
			t.Errorf("journal: %s", s.journal.summary())
		}
	})
}

func TestWhatPeopleLiftIsNotCopiedAgainAfterARestart(t *testing.T) {
	runRenameTest(t, func(s renameTest) {
		s.deployAndAnnounce("bad")
		s.advanceFakeTime(time.Hour)
		s.follow(true)
		s.setBadVersions()
		s.deployAndAnnounce("bad", asTill, func(d *rules.Deployment) { d.EventID = "again" })
		s.advanceFakeTime(time.Hour)
		s.replicas[0].stopAndWait()
		s.startReplica("b")
		before := s.journal.entryCount()
		s.follow(true)
		if got := s.till().Ledger.QuarantinedVersions; len(got) > 0 || s.journal.entryCount() != before {
			t.Errorf("got the quarantines %v: %s", got, s.journal.summary())
		}
	})
}

func TestTheNewNameFindsTheWatchOfTheFormerOne(t *testing.T) {
	runRenameTest(t, func(s renameTest) {
		s.deployAndAnnounce("2")
		s.follow(true)
		_, err := s.replicas[0].CancelWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "till"}, authority.NewClaimedLocalNameProof("ben"), "not needed")
		if err != nil || s.lastOutcomeOfCheckout() != watcher.OutcomeCancelled {
			t.Errorf("%v: %s", err, s.journal.summary())
		}
	})
}

func TestAWatchedVersionIsNotDiscoveredUnderTheNewName(t *testing.T) {
	plan := watchertest.NewPlan(func(p *rules.Plan) { p.SeriesSelection.VersionLabel = "v" })
	renamed := *plan
	renamed.Service, renamed.Discovery, renamed.SeriesSelection.VersionLabel = tillLaneID.Service, rules.DiscoverAndWatch, "till_version"
	var isRenamed, wasLookedFor atomic.Bool
	s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: plan}
	s.modifyConfigOfEveryReplica = func(c *loop.Config) {
		c.PlansAndEnvironments = func() ([]rules.Plan, []string) {
			if isRenamed.Load() {
				return []rules.Plan{renamed}, nil
			}
			return nil, nil
		}
		c.Sampler = &scriptedSampler{fakeServiceAndPrometheus: s.fakeServiceAndPrometheus, resultAt: func(_ time.Time, q rules.Query) (result rules.QueryResult) {
			if strings.Contains(q.PromQLTemplate, "till_version") {
				wasLookedFor.Store(true)
			}
			return result
		}}
	}
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployAndAnnounce("2")
		renameTest{s}.follow(true)
		s.advanceFakeTime(2 * time.Minute)
		isRenamed.Store(true)
		s.advanceFakeTime(3 * time.Minute)
		if wasLookedFor.Load() {
			t.Error("its versions were looked for during the watch")
		}
		_, err := s.replicas[0].CancelWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"}, authority.NewClaimedLocalNameProof("ben"), "not needed")
		s.advanceFakeTime(3 * time.Minute)
		if err != nil || !wasLookedFor.Load() {
			t.Errorf("its versions weren't looked for after the watch: %v", err)
		}
	})
}

func (s renameTest) rollBackAs(name, from, to string) error {
	ref := watcher.WatchRef{NumberEventIDOrService: name, FromVersion: from, ToVersion: to}
	_, err := s.replicas[len(s.replicas)-1].OpenRollbackQuestion(s.t.Context(), ref, authority.NewClaimedLocalNameProof("ben"), "wrong prices")
	return err
}

func (s renameTest) show(name string) watcher.WatchView {
	s.t.Helper()
	view, err := s.replicas[len(s.replicas)-1].ShowWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: name})
	if err != nil {
		s.t.Fatal(err)
	}
	return view
}

func TestBothNamesLeadToTheLastWatch(t *testing.T) {
	runRenameTest(t, func(s renameTest) {
		s.follow(true)
		if got := s.show("till"); got.Version != "1" || got.RenamedTo != "till" {
			t.Errorf("before its first release, the new name shows %s of %s", got.Version, got.Lane)
		}
		s.deployAndAnnounce("bad", asTill)
		s.advanceFakeTime(time.Hour)
		for _, name := range []string{"checkout", "till"} {
			if got := s.show(name); got.Version != "bad" || got.Outcome != watcher.OutcomeRolledBack {
				t.Errorf("%s shows %s as %s", name, got.Version, got.Outcome)
			}
		}
	})
}

func TestARenamedServiceGoesBackBeforeItsNextRelease(t *testing.T) {
	for _, by := range []string{"the new name", "the former name", "the number"} {
		runRenameTest(t, func(s renameTest) {
			s.deployAndPass("2")
			s.follow(true)
			last := s.show("till")
			name := map[string]string{"the new name": "till", "the former name": "checkout", "the number": fmt.Sprint(last.WatchSeq)}[by]
			if !last.RollbackOffer.IsOpen() || s.rollBackAs(name, "2", "0") == nil {
				t.Fatalf("%s: the offer is %+v, or a wrong target was taken", by, last.RollbackOffer)
			}
			if err := s.rollBackAs(name, "2", "1"); err != nil {
				t.Fatalf("%s: %v", by, err)
			}
			s.advanceFakeTime(time.Hour)
			ledger := s.till().Ledger
			if ledger.History().Expected().Version != "1" || !slices.Contains(ledger.QuarantinedVersions, "2") || len(ledger.PastWatches) != 1 {
				t.Errorf("%s: the new lane has %+v", by, ledger)
			}
			if got := s.show(last.EventID); got.Outcome != watcher.OutcomeRolledBack {
				t.Errorf("%s: its event shows %s", by, got.Outcome)
			}
			if s.rollBackAs(name, "2", "1") == nil {
				t.Errorf("%s: it went back twice", by)
			}
			number := fmt.Sprint(last.WatchSeq)
			if got := s.show(number).ReopenedAsWatchSeq; got != ledger.PastWatches[0].WatchSeq {
				t.Errorf("%s: its first watch says that watch %d rolled it back", by, got)
			}
			_, err := s.replicas[0].ReportFalseAlarm(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: number}, authority.NewClaimedLocalNameProof("ben"), "prices were right")
			if got := s.till().Ledger.QuarantinedVersions; err != nil || len(got) > 0 {
				t.Errorf("%s: after a false alarm: %v, %v", by, got, err)
			}
		})
	}
}

func TestAnOrderUnderAFormerNameNeverHitsWhatItDoesNotMean(t *testing.T) {
	for want, prepare := range map[string]func(renameTest){
		"have stayed behind": func(s renameTest) { s.follow(false) },
		"runs 3 by now":      func(s renameTest) { s.follow(true); s.deployAndAnnounce("3", asTill); s.advanceFakeTime(time.Hour) },
		"can't be rolled back now": func(s renameTest) {
			s.follow(true)
			s.deployAndAnnounce("2", asTill, irreversibly)
		},
	} {
		runRenameTest(t, func(s renameTest) {
			s.deployAndPass("2")
			prepare(s)
			if err := s.rollBackAs("checkout", "2", "1"); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}

func TestAServiceThatTakesOverAnotherOwnersNameKeepsItsOwnPast(t *testing.T) {
	runRenameTest(t, func(s renameTest) {
		for _, version := range []string{"a", "b"} {
			s.deployAndAnnounce(version, asTill)
			s.advanceFakeTime(time.Hour)
		}
		s.deployAndPass("2")
		s.follow(false)
		if got := s.show("till"); got.Version != "b" {
			t.Errorf("it shows %s", got.Version)
		}
		if err := s.rollBackAs("till", "b", "a"); err != nil {
			t.Error(err)
		}
	})
}

func TestEvidenceReachesTheWatchOfTheFormerName(t *testing.T) {
	runRenameTest(t, func(s renameTest) {
		s.deployAndAnnounce("2")
		s.follow(true)
		failed := rules.TestResult{Kind: "functional", Name: "smoke"}
		c, err := s.replicas[0].Prepare(s.t.Context(), watcher.Preparation{
			Deployment: rules.Deployment{Service: "till", Environment: "production", Version: "2", Evidence: []rules.TestResult{failed}},
		})
		if note := s.replicas[0].DescribeUseOfEvidence(c); err != nil || !strings.Contains(note, fmt.Sprint("watch ", s.show("till").WatchSeq)) {
			t.Errorf("%q, %v", note, err)
		}
		if got, _ := s.replicas[0].FindCandidate(s.t.Context(), watchertest.CheckoutLaneID, "2"); len(got.TestResults) != 1 {
			t.Errorf("the former lane has %+v", got)
		}
	})
}
