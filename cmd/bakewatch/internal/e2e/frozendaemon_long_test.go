//go:build long

package e2e

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/natstest"
)

func TestFrozenDaemonNeverReplacesANewerVersion(t *testing.T) {
	t.Parallel()
	prometheus := startTestPrometheusWithTarget(t)
	var daemons sync.WaitGroup
	for i := range 5 {
		daemons.Go(func() {
			service := fmt.Sprint("frozen-", i)
			t.Run(service, func(t *testing.T) { freezeDaemonAfterEveryIntent(t, prometheus, service, 10) })
		})
	}
	daemons.Wait()
}

// freezeDaemonAfterEveryIntent deploys a newer version during each freeze. That one is broken too, and starts the next
// round. The last freeze lasts until a standby has taken over. The executor has no `live` that could stop a call.
func freezeDaemonAfterEveryIntent(t *testing.T, prometheus *testPrometheusWithTarget, service string, rounds int) {
	s := newDaemonFixture(t, prometheus, service, daemonFixtureOptions{NATSURL: natstest.Start(t, server.Options{}).ClientURL()})
	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{ExternalServerURLs: s.NATSURL, CreateStreams: true})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.WithoutCancel(t.Context()))
	journal, err := conn.Journal(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.writePassedDeploymentToJournal(journal)
	deploy := func(version string) {
		s.setLiveVersion(version)
		s.publishDeploymentEvent(newFinishedTestDeployment(service, version))
	}
	waitForLogWithoutCall := func(line string, count int) {
		testkit.ExpectWithin(t, testkit.Patience, fmt.Sprintf("%q is logged %d times", line, count), func() bool {
			if len(readTestFileLines(t, s.Dir, "calls")) > 0 {
				t.Fatal("the executor was called")
			}
			return strings.Count(s.daemonOutput.String(), line) >= count
		})
	}
	active := s.startDaemon("pause-after intended 0", "--replica", "a")
	deploy("2.0.0")
	for round := 1; round <= rounds; round++ {
		waitForLogWithoutCall(waitingForFreezeLogLine, round)
		active.sendSignal(syscall.SIGSTOP)
		if round < rounds {
			deploy(fmt.Sprint("2.0.", round))
		} else {
			s.startDaemon("", "--replica", "b")
			deploy("1.5.0")
			waitForLogWithoutCall("this replica is active", 2)
		}
		active.sendSignal(syscall.SIGCONT)
	}
	waitForLogWithoutCall("no longer active", 1)
	active.stopGracefully()
	waitForLogWithoutCall("no longer active", 1)
}

func TestLiveIsAskedAgainAfterAFreeze(t *testing.T) {
	t.Parallel()
	s := newDaemonFixture(t, startTestPrometheusWithTarget(t), "asked-again", idempotentLiveVersionFixtureOptions)
	s.withStoppedDaemonStore(func(_ *nats.Conn, journal *nats.Journal) { s.writePassedDeploymentToJournal(journal) })
	// Only the query before a rollback has a reason. Its first answer is outdated by an unannounced deployment.
	s.createOrReplaceDaemonFile("live.sh", `cd "$(dirname "$0")"; cat live
if [ -n "$BAKEWATCH_REASON" ] && mkdir frozen; then kill -STOP $PPID; echo 1.5.0 >live; sleep 1; kill -CONT $PPID; fi`)
	config := strings.Join(readTestFileLines(t, s.Dir, "bakewatch.toml"), "\n")
	s.createOrReplaceDaemonFile("bakewatch.toml", strings.NewReplacer("/bin/cat", "/bin/sh", `/live"`, `/live.sh"`).Replace(config))
	s.startDaemon("")
	s.setLiveVersion("2.0.0")
	d := newFinishedTestDeployment(s.Service, "2.0.0")
	s.publishDeploymentEvent(d)
	s.voteIfAskedAndWaitForWatchEnd(d)
	if calls := readTestFileLines(t, s.Dir, "calls"); len(calls) > 0 {
		t.Error("the executor was called")
	}
}
