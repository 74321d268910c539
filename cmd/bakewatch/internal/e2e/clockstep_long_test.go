//go:build long && linux && amd64

package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/wallclock"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

const (
	runWithSteppedClockEnvVar = "BAKEWATCH_TEST_WITH_STEPPED_CLOCK"
	clockOffsetFileName       = "clock-offset"
	clockStepLogKey           = "machine_ahead_by="
)

// In a process with runWithSteppedClockEnvVar, the wall clock is off by the duration in a file.
var _ = os.Getenv(runWithSteppedClockEnvVar) != "" && startFollowingClockOffsetFile()

func startFollowingClockOffsetFile() bool {
	follow := func() {
		text, _ := os.ReadFile(clockOffsetFileName)
		offset, _ := time.ParseDuration(strings.TrimSpace(string(text)))
		wallclock.SetOffset(offset)
	}
	follow()
	go func() {
		for range time.Tick(100 * time.Millisecond) {
			follow()
		}
	}()
	return true
}

func (s operatorFixture) stepDaemonClock(offset time.Duration) {
	s.Helper()
	before := strings.Count(s.daemonOutput.String(), clockStepLogKey)
	s.createOrReplaceDaemonFile(clockOffsetFileName, offset.String())
	s.waitUntilClockStepsAreLogged(before + 1)
}

func (s operatorFixture) waitUntilClockStepsAreLogged(n int) {
	s.Helper()
	testkit.ExpectWithin(s.T, testkit.Patience, "the daemon notices the step", func() bool { return strings.Count(s.daemonOutput.String(), clockStepLogKey) >= n })
}

func TestClockStepNeitherMovesBakeNorLosesDeployment(t *testing.T) {
	t.Parallel()
	type step struct {
		by                              time.Duration
		embedsPrometheus, isBeforeStart bool
	}
	runOverlappingSubtests(t, map[string]step{
		"+2s": {by: 2 * time.Second}, "-2s": {by: -2 * time.Second}, "+1h": {by: time.Hour}, "-1h": {by: -time.Hour},
		"+1h with the embedded Prometheus": {by: time.Hour, embedsPrometheus: true},
		"-1h with the embedded Prometheus": {by: -time.Hour, embedsPrometheus: true},
		"+1h before the start":             {by: time.Hour, isBeforeStart: true},
		"-1h before the start":             {by: -time.Hour, isBeforeStart: true},
	}, func(t *testing.T, c step) {
		const bake = 10 * time.Second
		s := newOperatorFixture(t)
		s.replaceInFile("plan.toml", `bake     = "40s"`, fmt.Sprintf("bake = %q", bake), `bake_min = "30s"`, fmt.Sprintf("bake_min = %q", bake))
		if c.embedsPrometheus {
			s.useEmbeddedPrometheus()
		}
		if c.isBeforeStart {
			s.createOrReplaceDaemonFile(clockOffsetFileName, c.by.String())
		}
		startBakewatchTestProcess(t, s.Dir, s.daemonOutput, []string{runWithSteppedClockEnvVar + "=1"}, "run")
		s.waitUntilActive()
		s.deployAndAnnounce("1.0.0")
		s.waitForNotification("opened", "1.0.0")
		if c.isBeforeStart {
			s.waitUntilClockStepsAreLogged(1)
		} else {
			s.stepDaemonClock(c.by)
		}

		// One event has the sender's correct time, the next the wrong one of the embedded NATS.
		s.setLiveVersion("1.1.0")
		s.publishDeploymentEvent(newFinishedTestDeployment(s.Service, "1.1.0"))
		s.waitForNotification("opened", "shop 1.1.0")
		announcedAt := time.Now()
		s.deployAndAnnounce("1.2.0")
		s.waitForNotification("opened", "shop 1.2.0")
		s.stepDaemonClock(0)
		s.waitForNotification("closed", "1.2.0 (production) passed")
		if took := time.Since(announcedAt); took < bake-time.Second {
			t.Errorf("a bake of %s took %s", bake, took)
		}

		createEmptyTestFile(t, s.Dir, "slow")
		s.deployAndAnnounce("2.0.0")
		testkit.ExpectWithin(t, testkit.Patience, "the rollback starts", func() bool { return len(readTestFileLines(t, s.Dir, "calls")) > 0 })
		s.stepDaemonClock(c.by)
		os.Remove(s.Dir + "/slow")
		s.expectOneRollbackTo("1.2.0")
		s.waitForNotification("closed", "was rolled back")
		s.expectValidJournal()
	})
}

func TestRetryScheduledWhileClockIsAheadComesOnTime(t *testing.T) {
	t.Parallel()
	s := newOperatorFixture(t)
	startBakewatchTestProcess(t, s.Dir, s.daemonOutput, []string{runWithSteppedClockEnvVar + "=1"}, "run")
	s.waitUntilActive()
	s.limitEntrySize(1)
	s.stepDaemonClock(time.Hour)
	s.deployAndAnnounce("1.0.0")
	testkit.ExpectWithin(t, testkit.Patience, "the event waits for a retry", func() bool { return strings.Contains(s.daemonOutput.String(), "can't process event") })
	s.stepDaemonClock(0)
	s.limitEntrySize(-1)
	s.waitForNotification("opened", "1.0.0")
}
