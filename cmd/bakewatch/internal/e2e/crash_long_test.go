//go:build long

package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// killPointsAroundEveryAppend returns the points before and after every append of a run.
func killPointsAroundEveryAppend(entries []watcher.Entry) (all []string) {
	seen := map[watcher.EntryKind]int{}
	for _, e := range entries[2:] { // the first two are about 1.0.0
		seen[e.Kind]++
		for _, when := range []string{"before", "after"} {
			all = append(all, journalKillPoint{when, string(e.Kind), seen[e.Kind]}.String())
		}
	}
	return all
}

// expectedOutcomeAfterCrash returns the outcome after a crash. If a rollback may have started, and the executor
// is neither idempotent nor reports the live version, it is unknown.
func expectedOutcomeAfterCrash(v daemonFixtureOptions, at string) watcher.WatchOutcome {
	switch {
	case v.Idempotent:
		return watcher.OutcomeRolledBack
	case strings.Contains(at, string(watcher.EntryNotificationDeliveryEnded)), strings.Contains(at, string(watcher.EntryNoted)): // messages and late votes come during the rollback
		return ""
	case at == "after intended 1": // nothing was done, but Bakewatch can't know that
		return watcher.OutcomeRollbackResultUnknown
	case at == "before done 1" && !v.ReportsLiveVersion:
		return watcher.OutcomeRollbackResultUnknown
	}
	return watcher.OutcomeRolledBack
}

// A first run without a crash shows which appends there are.
func TestKillBeforeAndAfterEveryAppend(t *testing.T) {
	variants := map[string]daemonFixtureOptions{}
	options := []daemonFixtureOptions{plainFixtureOptions, idempotentFixtureOptions, votingLiveVersionFixtureOptions}
	if testsize.IsFull() {
		options = append(options, liveVersionFixtureOptions, idempotentLiveVersionFixtureOptions, daemonFixtureOptions{Idempotent: true, RequiresVote: true})
	}
	for _, v := range options {
		variants[v.String()] = v
	}
	runOverlappingSubtests(t, variants, func(t *testing.T, v daemonFixtureOptions) {
		entries := crashScenario{daemonFixtureOptions: v, wantOutcome: watcher.OutcomeRolledBack}.runScenario(t, startTestPrometheusWithTarget(t), "whole")
		kinds := map[watcher.EntryKind]bool{}
		for _, e := range entries {
			kinds[e.Kind] = true
		}
		for _, kind := range expectedEntryKindsWithoutCrash(v) {
			if !kinds[kind] {
				t.Fatalf("the run without a crash has no %q:\n%s", kind, formatEntriesForTestFailure(entries))
			}
		}
		var crashes []crashScenario
		for _, at := range killPointsAroundEveryAppend(entries) {
			crashes = append(crashes, crashScenario{v, at, "", expectedOutcomeAfterCrash(v, at)})
		}
		runCrashScenarios(t, "append", crashes)
	})
}

func expectedEntryKindsWithoutCrash(v daemonFixtureOptions) []watcher.EntryKind {
	kinds := []watcher.EntryKind{watcher.EntryWatchOpened, watcher.EntryRollbackDecided, watcher.EntryRollbackIntended, watcher.EntryRollbackEnded, watcher.EntryRollbackVerification, watcher.EntryNotificationDeliveryEnded, watcher.EntryWatchClosed, watcher.EntryVerdicts}
	if v.RequiresVote {
		kinds = append(kinds, watcher.EntryStepReported, watcher.EntryRulingChanged, watcher.EntryVoted)
	}
	return kinds
}

func TestKillDuringTheExecutorsCall(t *testing.T) {
	t.Parallel()
	runCrashScenarios(t, "effect", []crashScenario{
		{plainFixtureOptions, "", killBeforeRollbackEffectFile, watcher.OutcomeRollbackResultUnknown},
		{plainFixtureOptions, "", killDuringRollbackEffectFile, watcher.OutcomeRollbackResultUnknown},
		{plainFixtureOptions, "", killAfterRollbackEffectFile, watcher.OutcomeRollbackResultUnknown},
		{liveVersionFixtureOptions, "", killBeforeRollbackEffectFile, watcher.OutcomeRollbackResultUnknown},
		{liveVersionFixtureOptions, "", killAfterRollbackEffectFile, watcher.OutcomeRolledBack},
		{idempotentFixtureOptions, "", killBeforeRollbackEffectFile, watcher.OutcomeRolledBack},
		{idempotentFixtureOptions, "", killDuringRollbackEffectFile, watcher.OutcomeRolledBack},
		{idempotentFixtureOptions, "", killAfterRollbackEffectFile, watcher.OutcomeRolledBack},
		{idempotentLiveVersionFixtureOptions, "", killBeforeRollbackEffectFile, watcher.OutcomeRolledBack},
		{idempotentLiveVersionFixtureOptions, "", killDuringRollbackEffectFile, watcher.OutcomeRolledBack},
		{idempotentLiveVersionFixtureOptions, "", killAfterRollbackEffectFile, watcher.OutcomeRolledBack},
	})
}

func TestKillAfterEveryAppendOfOneWatch(t *testing.T) {
	t.Parallel()
	o := startTestPrometheusWithTarget(t)
	s := newDaemonFixture(t, o, "mortal", idempotentLiveVersionFixtureOptions)
	s.withStoppedDaemonStore(func(_ *nats.Conn, journal *nats.Journal) { s.writePassedDeploymentToJournal(journal) })
	each := journalKillPoint{"after", anyEntryKind, 1}.String()
	k := s.startSupervisedDaemon(each, each)
	s.setLiveVersion("2.0.0")
	d := newFinishedTestDeployment(s.Service, "2.0.0")
	s.publishDeploymentEvent(d)
	s.voteIfAskedAndWaitForWatchEnd(d)
	lanes := s.awaitLanes()
	if k.deathCount() < 7 { // six entries, and at least one delivery
		t.Errorf("the daemon died %d times", k.deathCount())
	}
	k.stopSupervising()
	k.runningProcess().kill()
	s.checkCrashOutcomeAndInvariants(crashScenario{daemonFixtureOptions: idempotentLiveVersionFixtureOptions, wantOutcome: watcher.OutcomeRolledBack}, d, lanes)
}

func TestKillAtRandomTimes(t *testing.T) {
	t.Parallel()
	o := startTestPrometheusWithTarget(t)
	var wait sync.WaitGroup
	defer wait.Wait()
	for i, v := range []daemonFixtureOptions{plainFixtureOptions, liveVersionFixtureOptions, idempotentFixtureOptions, idempotentLiveVersionFixtureOptions, votingLiveVersionFixtureOptions, plainFixtureOptions, liveVersionFixtureOptions, idempotentFixtureOptions, idempotentLiveVersionFixtureOptions, votingLiveVersionFixtureOptions} {
		wait.Go(func() {
			seed := uint64(time.Now().UnixNano())
			t.Run(fmt.Sprintf("seed %d, %s", seed, v), func(t *testing.T) {
				s := newDaemonFixture(t, o, fmt.Sprintf("dice-%d", i), v)
				s.withStoppedDaemonStore(func(_ *nats.Conn, journal *nats.Journal) { s.writePassedDeploymentToJournal(journal) })
				dice := rand.New(rand.NewPCG(seed, seed))
				k := s.startSupervisedDaemon("", "")
				s.setLiveVersion("2.0.0")
				d := newFinishedTestDeployment(s.Service, "2.0.0")
				s.publishDeploymentEvent(d)
				for range 6 {
					select {
					case <-time.After(time.Duration(dice.Int64N(int64(2 * time.Second)))):
					case <-t.Context().Done():
					}
					k.runningProcess().sendSignal(syscall.SIGKILL)
				}
				s.voteIfAskedAndWaitForWatchEnd(d)
				lanes := s.awaitLanes()
				k.stopSupervisorAndDaemon()
				s.checkCrashOutcomeAndInvariants(crashScenario{daemonFixtureOptions: v}, d, lanes)
			})
		})
	}
}

// A version that is deployed during a rollback is watched after it. If the rollback was interrupted, it is
// not repeated, because it could replace the newer version.
func TestKillWithAWaitingDeployment(t *testing.T) {
	t.Parallel()
	interrupted := []string{"before noted 1", "after noted 1", "before done 1"}
	killPoints := map[string]string{}
	for _, at := range []string{"", "before noted 1", "after noted 1", "before done 1", "after done 1", "before opened 2", "after opened 2"} {
		killPoints["killed "+at] = at
	}
	runOverlappingSubtests(t, killPoints, func(t *testing.T, at string) {
		s := newDaemonFixture(t, startTestPrometheusWithTarget(t), "newer", idempotentFixtureOptions)
		s.withStoppedDaemonStore(func(_ *nats.Conn, journal *nats.Journal) { s.writePassedDeploymentToJournal(journal) })
		createEmptyTestFile(t, s.Dir, "slow")
		k := s.startSupervisedDaemon(at, "")
		s.setLiveVersion("2.0.0")
		bad, good := newFinishedTestDeployment(s.Service, "2.0.0"), newFinishedTestDeployment(s.Service, "1.1.0")
		s.publishDeploymentEvent(bad)
		testkit.ExpectWithin(t, testkit.Patience, "the rollback has started", func() bool { return len(readTestFileLines(t, s.Dir, "calls")) > 0 })
		good.OccurredAt = time.Now().UTC()
		s.publishDeploymentEvent(good)
		testkit.ExpectWithin(t, testkit.Patience, "the newer deployment waits", func() bool {
			return slices.ContainsFunc(s.readJournal(), func(e watcher.Entry) bool { return e.NoteTopic == watcher.NoteTopicNewerDeploymentWaits })
		})
		if err := os.Remove(filepath.Join(s.Dir, "slow")); err != nil {
			t.Fatal(err)
		}
		var lanes []watcher.LaneView
		testkit.ExpectWithin(t, testkit.Patience, "the newer deployment is watched", func() bool {
			lanes = s.listLanes()
			return len(lanes) == 1 && lanes[0].OpenWatch != nil && lanes[0].OpenWatch.Version == good.Version
		})
		if died := k.deathCount() > 0; died != (at != "") {
			t.Errorf("the daemon died %d times", k.deathCount())
		}
		k.stopSupervisorAndDaemon()
		s.withStoppedDaemonStore(func(conn *nats.Conn, journal *nats.Journal) {
			s.checkInvariantsAndReadJournal(conn, journal, watchertest.RunResult{LaneViews: lanes, AcceptedEventIDs: []string{bad.EventID, good.EventID}})
		})
		want := watcher.OutcomeRolledBack
		if slices.Contains(interrupted, at) {
			want = watcher.OutcomeRollbackResultUnknown
		}
		if past := lanes[0].PastWatches; past[len(past)-1].Outcome != want {
			t.Errorf("2.0.0: outcome %s, want %s", past[len(past)-1].Outcome, want)
		}
	})
}
