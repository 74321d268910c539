//go:build long

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

// The build that people upgrade from. Move it with each release.
const (
	previousBuildRevision = "46f58c76"
	previousBuildVersion  = "0.6.0"
)

// One daemon asks, the next takes the vote and starts the rollback, and a third finishes it.
func TestUpgradeLosesAndRepeatsNothing(t *testing.T) {
	previous := buildPreviousRevision(t) // alone, because it takes every core
	t.Parallel()
	o := startTestPrometheusWithTarget(t)
	this, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	for name, c := range map[string]struct {
		first, second string
		isIdempotent  bool
	}{"during-the-question": {previous, this, true}, "during-the-rollback": {previous, previous, true}, "not-idempotent": {this, this, false}} {
		running.Go(func() {
			t.Run(name, func(t *testing.T) {
				options := daemonFixtureOptions{Idempotent: c.isIdempotent, ReportsLiveVersion: true, RequiresVote: true}
				newDaemonFixture(t, o, name, options).switchBuildsDuringQuestionAndRollback(c.first, c.second, this)
			})
		})
	}
	running.Wait()
}

func (s *daemonFixture) switchBuildsDuringQuestionAndRollback(firstBuild, secondBuild, thirdBuild string) {
	start := func(build string) *testProcess {
		return startTestProgram(s.T, build, s.Dir, s.daemonOutput, nil, "run")
	}
	s.withStoppedDaemonStore(func(_ *nats.Conn, journal *nats.Journal) { s.writePassedDeploymentToJournal(journal) })
	createEmptyTestFile(s.T, s.Dir, "slow")
	d := newFinishedTestDeployment(s.Service, "2.0.0")

	daemon := start(firstBuild)
	s.setLiveVersion(d.Version)
	s.publishDeploymentEvent(d)
	testkit.ExpectWithin(s.T, testkit.Patience, "people are asked", func() bool { return s.countQuestionsSent() > 0 })
	daemon.stopGracefully()

	daemon = start(secondBuild)
	testkit.ExpectWithin(s.T, testkit.Patience, "the vote starts the rollback", func() bool {
		s.voteForRollback(d)
		return len(readTestFileLines(s.T, s.Dir, "calls")) > 0
	})
	daemon.stopGracefully()

	daemon = start(thirdBuild)
	if err := os.Remove(filepath.Join(s.Dir, "slow")); err != nil {
		s.Fatal(err)
	}
	s.voteIfAskedAndWaitForWatchEnd(d)
	daemon.stopGracefully()

	s.checkCrashOutcomeAndInvariants(crashScenario{daemonFixtureOptions: s.daemonFixtureOptions, wantOutcome: watcher.OutcomeRolledBack}, d, nil)
	if n := s.countQuestionsSent(); n != 1 {
		s.Errorf("%d questions, want 1", n)
	}
}

// countQuestionsSent counts each question once, however many channels got it.
func (s *daemonFixture) countQuestionsSent() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	questions := map[uint64]bool{}
	for _, m := range s.receivedNotifications {
		if m.Question != nil {
			questions[m.Question.QuestionSeq] = true
		}
	}
	return len(questions)
}

func buildPreviousRevision(t *testing.T) (program string) {
	folder := t.TempDir()
	if out, err := exec.Command("git", "-C", "../../../..", "archive", "-o", filepath.Join(folder, "source.tar"), previousBuildRevision).CombinedOutput(); err != nil {
		t.Skipf("the previous build needs a clone with its history: %v: %s", err, out)
	}
	build := exec.Command("sh", "-c", "tar -xf source.tar && go build -gcflags='./...=-N -l -dwarf=false' -ldflags=-s ./cmd/bakewatch")
	build.Dir = folder
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return filepath.Join(folder, "bakewatch")
}
