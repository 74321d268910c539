//go:build long

package e2e

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/natstest"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// The documented limits.
const (
	expectedMaxTakeoverTimeAfterKill = 20 * time.Second
	expectedMaxTakeoverTimeAfterStop = 2 * time.Second
)

// testDaemonPair is two daemons on one NATS: a is active, and b is on standby.
type testDaemonPair struct {
	*daemonFixture
	initialActiveDaemon, initialStandbyDaemon *testProcess
	initialActiveLog, initialStandbyLog       *testkit.Output
}

func startTestDaemonPair(t *testing.T, v daemonFixtureOptions) *testDaemonPair {
	t.Helper()
	v.NATSURL = natstest.Start(t, server.Options{}).ClientURL()
	p := &testDaemonPair{daemonFixture: newDaemonFixture(t, startTestPrometheusWithTarget(t), "paired", v), initialActiveLog: &testkit.Output{}, initialStandbyLog: &testkit.Output{}}
	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{ExternalServerURLs: v.NATSURL, CreateStreams: true})
	if err != nil {
		t.Fatal(err)
	}
	journal, err := conn.Journal(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	p.writePassedDeploymentToJournal(journal)
	conn.RawConn().Close()
	p.initialActiveDaemon = startBakewatchTestProcess(t, p.Dir, p.initialActiveLog, nil, "run", "--config", "bakewatch.toml", "--replica", "a")
	testkit.ExpectWithin(t, testkit.Patience, "a is active", func() bool { return hasLoggedBecomingActive(p.initialActiveLog) })
	p.initialStandbyDaemon = startBakewatchTestProcess(t, p.Dir, p.initialStandbyLog, nil, "run", "--config", "bakewatch.toml", "--replica", "b")
	testkit.ExpectWithin(t, testkit.Patience, "b is on standby", func() bool { return strings.Contains(p.initialStandbyLog.String(), "on standby") })
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("a's log:\n%s\nb's log:\n%s", p.initialActiveLog.LastLinesOrRaceReport(30), p.initialStandbyLog.LastLinesOrRaceReport(30))
		}
	})
	return p
}

func hasLoggedBecomingActive(log *testkit.Output) bool {
	return strings.Contains(log.String(), "this replica is active")
}

// announceBrokenVersionAndAwaitWatch announces 2.0.0 and waits until it is watched.
func (p *testDaemonPair) announceBrokenVersionAndAwaitWatch() rules.Deployment {
	p.Helper()
	d := newFinishedTestDeployment(p.Service, "2.0.0")
	p.publishDeploymentEvent(d)
	testkit.ExpectWithin(p.T, testkit.Patience, "it is watched", func() bool { return len(p.readJournal()) > 2 })
	return d
}

// expectFinalOutcomeAndInvariants checks the outcome and all invariants.
func (p *testDaemonPair) expectFinalOutcomeAndInvariants(d rules.Deployment, want watcher.WatchOutcome) (entries []watcher.Entry) {
	p.Helper()
	lanes := p.awaitLanes()
	ctx, cancel := context.WithTimeout(p.Context(), time.Minute)
	defer cancel()
	conn := p.openNATSConnOrNil(ctx)
	if conn == nil {
		p.Fatal("NATS is gone")
	}
	defer conn.RawConn().Close()
	journal, err := conn.Journal(ctx)
	if err != nil {
		p.Fatal(err)
	}
	entries = p.checkInvariantsAndReadJournal(conn, journal, watchertest.RunResult{LaneViews: lanes, AcceptedEventIDs: []string{d.EventID}})
	i := slices.IndexFunc(entries, func(e watcher.Entry) bool { return e.Kind == watcher.EntryWatchClosed && e.Seq > 2 })
	if i < 0 || entries[i].Outcome != want {
		p.Errorf("the watch didn't end as %s:\n%s", want, formatEntriesForTestFailure(entries))
	}
	return entries
}

// These check the documented times, so they overlap only with each other.
func TestStandbyTakesOver(t *testing.T) {
	runOverlappingSubtests(t, map[string]func(*testing.T){
		"after a kill":                   testTakeoverAfterKill,
		"after a stop during a rollback": testStopDuringARollback,
		"from a frozen replica":          testReplicaWithExpiredLeaseChangesNothing,
	}, func(t *testing.T, test func(*testing.T)) { test(t) })
}

func testTakeoverAfterKill(t *testing.T) {
	p := startTestDaemonPair(t, plainFixtureOptions)
	d := p.announceBrokenVersionAndAwaitWatch()
	p.initialActiveDaemon.kill()
	testkit.ExpectWithin(t, expectedMaxTakeoverTimeAfterKill, "b is active", func() bool { return hasLoggedBecomingActive(p.initialStandbyLog) })
	p.setLiveVersion("2.0.0") // a breach that only b can see
	p.voteIfAskedAndWaitForWatchEnd(d)
	for _, e := range p.expectFinalOutcomeAndInvariants(d, watcher.OutcomeRolledBack) {
		if e.Kind == watcher.EntryRollbackDecided && e.ReplicaName != "b" {
			t.Errorf("decided by %s", e.ReplicaName)
		}
	}
	p.initialStandbyDaemon.stopGracefully()
}

// Other daemons that start at the same time could use up its two seconds.
func TestTakeoverAfterStop(t *testing.T) {
	p := startTestDaemonPair(t, plainFixtureOptions)
	d := p.announceBrokenVersionAndAwaitWatch()
	p.initialActiveDaemon.requestStop()
	testkit.ExpectWithin(t, expectedMaxTakeoverTimeAfterStop, "b is active", func() bool { return hasLoggedBecomingActive(p.initialStandbyLog) })
	p.initialActiveDaemon.stopGracefully()
	p.setLiveVersion("2.0.0")
	p.voteIfAskedAndWaitForWatchEnd(d)
	p.expectFinalOutcomeAndInvariants(d, watcher.OutcomeRolledBack)
	p.initialStandbyDaemon.stopGracefully()
}

func testStopDuringARollback(t *testing.T) {
	for name, c := range map[string]struct {
		ends bool
		want watcher.WatchOutcome
	}{
		"the rollback ends in time":   {true, watcher.OutcomeRolledBack},
		"the rollback takes too long": {false, watcher.OutcomeRollbackResultUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			p := startTestDaemonPair(t, plainFixtureOptions)
			createEmptyTestFile(t, p.Dir, "slow")
			p.setLiveVersion("2.0.0")
			d := p.announceBrokenVersionAndAwaitWatch()
			testkit.ExpectWithin(t, testkit.Patience, "the rollback has started", func() bool { return len(readTestFileLines(t, p.Dir, "calls")) > 0 })
			p.initialActiveDaemon.requestStop()
			if c.ends {
				testkit.ExpectWithin(t, testkit.Patience, "a is stopping", func() bool { return strings.Contains(p.initialActiveLog.String(), "stop") || p.listLanes() == nil })
				if err := os.Remove(filepath.Join(p.Dir, "slow")); err != nil {
					t.Fatal(err)
				}
			}
			p.initialActiveDaemon.stopGracefully()
			testkit.ExpectWithin(t, expectedMaxTakeoverTimeAfterStop, "b is active", func() bool { return hasLoggedBecomingActive(p.initialStandbyLog) })
			p.voteIfAskedAndWaitForWatchEnd(d)
			p.expectFinalOutcomeAndInvariants(d, c.want)
			if calls := readTestFileLines(t, p.Dir, "calls"); len(calls) != 1 {
				t.Errorf("the executor was called %d times", len(calls))
			}
			p.initialStandbyDaemon.stopGracefully()
		})
	}
}

func testReplicaWithExpiredLeaseChangesNothing(t *testing.T) {
	type scenario struct {
		daemonFixtureOptions
		want  watcher.WatchOutcome
		calls int
	}
	runOverlappingSubtests(t, map[string]scenario{
		"idempotent executor": {idempotentLiveVersionFixtureOptions, watcher.OutcomeRolledBack, 2},
		"other executor":      {liveVersionFixtureOptions, watcher.OutcomeRollbackResultUnknown, 1},
	}, func(t *testing.T, c scenario) {
		p := startTestDaemonPair(t, c.daemonFixtureOptions)
		createEmptyTestFile(t, p.Dir, "slow")
		p.setLiveVersion("2.0.0")
		d := p.announceBrokenVersionAndAwaitWatch()
		testkit.ExpectWithin(t, testkit.Patience, "the rollback has started", func() bool { return len(readTestFileLines(t, p.Dir, "calls")) > 0 })
		p.initialActiveDaemon.sendSignal(syscall.SIGSTOP)
		testkit.ExpectWithin(t, testkit.Patience, "b is active", func() bool { return hasLoggedBecomingActive(p.initialStandbyLog) })
		if c.want == watcher.OutcomeRollbackResultUnknown {
			testkit.ExpectWithin(t, testkit.Patience, "b ends the watch", func() bool { return p.hasWatchEnded(d) })
		}
		if err := os.Remove(filepath.Join(p.Dir, "slow")); err != nil {
			t.Fatal(err)
		}
		// On the same machine, b waits for the process that a started before it starts another.
		testkit.ExpectWithin(t, testkit.Patience, "the executor has ended", func() bool {
			return len(p.readPerformedRollbacks()) == 1 && len(readTestFileLines(t, p.Dir, "calls")) == c.calls
		})
		p.voteIfAskedAndWaitForWatchEnd(d)
		p.initialActiveDaemon.sendSignal(syscall.SIGCONT)
		testkit.ExpectWithin(t, testkit.Patience, "a is on standby", func() bool { return strings.Contains(p.initialActiveLog.String(), "no longer active") })
		if c.want == watcher.OutcomeRollbackResultUnknown {
			testkit.ExpectWithin(t, testkit.Patience, "the late rollback is told", func() bool {
				return p.wasAudienceNotifiedOfTopic(actions.AudiencePage, string(watcher.NoteTopicRollbackLate))
			})
		}
		entries := p.expectFinalOutcomeAndInvariants(d, c.want)
		after := entries[len(entries)-1].Seq
		p.initialStandbyDaemon.stopGracefully()
		testkit.ExpectWithin(t, testkit.Patience, "a is active again", func() bool { return strings.Count(p.initialActiveLog.String(), "this replica is active") == 2 })
		entries = p.expectFinalOutcomeAndInvariants(d, c.want) // asks the daemon
		p.initialActiveDaemon.stopGracefully()
		if calls := readTestFileLines(t, p.Dir, "calls"); len(calls) != c.calls {
			t.Errorf("the executor was called %d times, want %d", len(calls), c.calls)
		}
		if entries[len(entries)-1].Seq != after && entries[len(entries)-1].Kind != watcher.EntryNotificationDeliveryEnded {
			t.Errorf("there are entries after the end:\n%s", formatEntriesForTestFailure(entries))
		}
	})
}

func (s *daemonFixture) hasWatchEnded(d rules.Deployment) bool {
	var opened uint64
	for _, e := range s.readJournal() {
		if e.Kind == watcher.EntryWatchOpened && e.Deployment.EventID == d.EventID {
			opened = e.Seq
		}
		if e.Kind == watcher.EntryWatchClosed && e.WatchSeq == opened {
			return true
		}
	}
	return false
}
