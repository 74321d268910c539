//go:build long && linux

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

// startDaemonOnSmallDisk mounts a tmpfs as the store. Where mounting isn't permitted, it limits the size of the
// daemon's files instead, which also makes the kernel refuse its writes.
func (s operatorFixture) startDaemonOnSmallDisk() (daemon *testProcess, setFull func(bool)) {
	const size = 8 << 20
	os.Mkdir(s.storeDir(), 0o700)
	mountErr := syscall.Mount("tmpfs", s.storeDir(), "tmpfs", 0, fmt.Sprint("size=", size))
	s.Cleanup(func() { syscall.Unmount(s.storeDir(), syscall.MNT_DETACH) })
	s.letFirstVersionPass()
	daemon = s.startDaemon("")
	s.waitUntilActive()
	if mountErr != nil {
		s.Logf("using RLIMIT_FSIZE, because a tmpfs can't be mounted: %v", mountErr)
		return daemon, func(isFull bool) {
			limit := unix.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}
			if isFull {
				limit.Cur = 0
			}
			if err := unix.Prlimit(daemon.command.Process.Pid, unix.RLIMIT_FSIZE, &limit, nil); err != nil {
				s.Fatal(err)
			}
		}
	}
	s.Log("using a tmpfs")
	return daemon, func(isFull bool) {
		filler := filepath.Join(s.storeDir(), "filler")
		if !isFull {
			os.Remove(filler)
			return
		}
		os.WriteFile(filler, make([]byte, size), 0o600)
	}
}

// announceUntilRefused returns the IDs of the events that were acknowledged. They are large, to use up the last free page.
func (s operatorFixture) announceUntilRefused(prefix string) (ids []string) {
	testkit.ExpectWithin(s.T, testkit.Patience, "an event is refused", func() bool {
		d := newFinishedTestDeployment(fmt.Sprint(prefix, len(ids)), "1")
		d.Notes = strings.Repeat("x", 1000)
		subject, event, _ := events.Encode(d)
		isStored := s.tryOnceWithNATS(func(ctx context.Context, conn *nats.Conn) error {
			_, err := conn.JetStream().Publish(ctx, subject, event)
			return err
		})
		if isStored {
			ids = append(ids, d.EventID)
		}
		return !isStored
	})
	return ids
}

func TestFullDiskPasses(t *testing.T) {
	t.Parallel()
	runOverlappingSubtests(t, map[string]func(operatorFixture){
		"acknowledged events survive":    testAcknowledgedEventsSurviveFullDisk,
		"a running rollback finishes":    testRunningRollbackFinishesOnFullDisk,
		"a lost journal ends the daemon": testLostJournalEndsDaemon,
	}, func(t *testing.T, test func(operatorFixture)) { test(newOperatorFixture(t)) })
}

func testAcknowledgedEventsSurviveFullDisk(s operatorFixture) {
	s.useEmbeddedPrometheus()
	daemon, setFull := s.startDaemonOnSmallDisk()
	var acknowledged []string
	for round := range 3 {
		s.publishDeploymentEvent(newFinishedTestDeployment(fmt.Sprint("before", round), "1"))
		setFull(true)
		acknowledged = append(acknowledged, fmt.Sprint("before", round, "-1"))
		acknowledged = append(acknowledged, s.announceUntilRefused(fmt.Sprint("during", round))...)
		s.waitForHTTP("/-/healthy", 503, "can't be written")
		s.waitForHTTP("/metrics", 200, "\nbakewatch_active 0")
		s.waitForNotification("journal-down", "Free space")
		if out, code := s.runCommand("announce", "--service", "shop", "--version", "9"); code == 0 {
			s.Errorf("announce succeeded: %s", out)
		}
		setFull(false)
		freedAt := time.Now()
		s.waitForHTTP("/-/healthy", 200, "healthy")
		s.waitUntilActive()
		s.Logf("works again after %s; %d events were acknowledged", time.Since(freedAt), len(acknowledged))
	}
	s.waitForNotification("journal-down", "Resolved")
	s.deployAndAnnounce("2.0.0")
	s.expectOneRollbackTo("1.0.0")
	for _, id := range acknowledged {
		testkit.ExpectWithin(s.T, testkit.Patience, id+" is in the journal", func() bool {
			return slices.ContainsFunc(s.readJournal(), func(e watcher.Entry) bool { return e.Deployment != nil && e.Deployment.EventID == id })
		})
	}
	s.expectValidJournal()
	daemon.stopGracefully()
}

func testRunningRollbackFinishesOnFullDisk(s operatorFixture) {
	_, setFull := s.startDaemonOnSmallDisk()
	createEmptyTestFile(s.T, s.Dir, "slow")
	s.deployAndAnnounce("2.0.0")
	testkit.ExpectWithin(s.T, testkit.Patience, "the rollback starts", func() bool { return len(readTestFileLines(s.T, s.Dir, "calls")) > 0 })
	setFull(true)
	s.announceUntilRefused("during")
	s.waitForNotification("journal-down", "Free space")
	os.Remove(filepath.Join(s.Dir, "slow"))
	s.waitForNotification("journal-failed", "The rollback can't be confirmed")
	if out, code := s.runCommand("announce", "--service", "shop", "--version", "9"); code == 0 || !strings.Contains(out, "can't be written") {
		s.Errorf("announce: exit %d: %s", code, out)
	}
	setFull(false)
	s.expectOneRollbackTo("1.0.0")
	s.waitForNotification("journal-failed", "Resolved")
	s.expectValidJournal()
}

func testLostJournalEndsDaemon(s operatorFixture) {
	daemon, setFull := s.startDaemonOnSmallDisk()
	setFull(true)
	s.announceUntilRefused("during")
	s.waitForNotification("journal-down", "Free space")
	os.RemoveAll(filepath.Join(s.storeDir(), "jetstream", "$G", "streams", nats.JournalStreamName))
	setFull(false)
	select {
	case <-daemon.exitedCh:
	case <-time.After(testkit.Patience):
		s.Fatal("the daemon runs on without its journal")
	}
	if code := daemon.command.ProcessState.ExitCode(); code != 1 || !strings.Contains(s.daemonOutput.String(), "can't be opened again") {
		s.Errorf("exit %d, want 1 with the reason", code)
	}
}
