package e2e

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// crashScenario kills the daemon during a rollback.
type crashScenario struct {
	daemonFixtureOptions
	journalKillPoint             string               // such as "before decided 1"
	fileMakingExecutorKillDaemon string               // or one of the die… files, with the same effect
	wantOutcome                  watcher.WatchOutcome // empty: rolled back, or unknown without idempotency
}

// runScenario restarts the daemon until the watch of 2.0.0 has ended. It checks all invariants and returns
// the journal.
func (c crashScenario) runScenario(t *testing.T, o *testPrometheusWithTarget, service string) []watcher.Entry {
	t.Helper()
	s := newDaemonFixture(t, o, service, c.daemonFixtureOptions)
	s.withStoppedDaemonStore(func(_ *nats.Conn, journal *nats.Journal) { s.writePassedDeploymentToJournal(journal) })
	if c.fileMakingExecutorKillDaemon != "" {
		createEmptyTestFile(t, s.Dir, c.fileMakingExecutorKillDaemon)
	}
	k := s.startSupervisedDaemon(c.journalKillPoint, "")
	d := newFinishedTestDeployment(s.Service, "2.0.0")
	if c.RequiresVote { // with an additional step
		d.Step = rules.DeploymentStarted
		s.publishDeploymentEvent(d)
		testkit.ExpectWithin(t, testkit.Patience, "the first step is in the journal", func() bool { return len(s.readJournal()) > 2 })
		d.Step = rules.DeploymentFinished
	}
	s.publishDeploymentEvent(d)
	testkit.Poll(t, journalPollInterval, testkit.Patience, "the rules are evaluated once without a breach", func() bool {
		return slices.ContainsFunc(s.readJournal(), func(e watcher.Entry) bool { return e.Kind == watcher.EntryVerdicts })
	})
	s.setLiveVersion("2.0.0")
	s.voteIfAskedAndWaitForWatchEnd(d)
	lanes := s.awaitLanes()
	if died := k.deathCount() > 0; died != (c.journalKillPoint != "" || c.fileMakingExecutorKillDaemon != "") {
		t.Errorf("the daemon died %d times, want a death at %q%s", k.deathCount(), c.journalKillPoint, c.fileMakingExecutorKillDaemon)
	}
	k.stopSupervisorAndDaemon()
	return s.checkCrashOutcomeAndInvariants(c, d, lanes)
}

func (s *daemonFixture) checkCrashOutcomeAndInvariants(c crashScenario, d rules.Deployment, lanes []watcher.LaneView) (entries []watcher.Entry) {
	s.Helper()
	s.withStoppedDaemonStore(func(conn *nats.Conn, journal *nats.Journal) {
		entries = s.checkInvariantsAndReadJournal(conn, journal, watchertest.RunResult{LaneViews: lanes, AcceptedEventIDs: []string{d.EventID}})
	})
	var outcome watcher.WatchOutcome
	for _, e := range entries {
		if e.Kind == watcher.EntryWatchClosed {
			outcome = e.Outcome
		}
	}
	if outcome != c.wantOutcome && (c.wantOutcome != "" || outcome != watcher.OutcomeRolledBack && (outcome != watcher.OutcomeRollbackResultUnknown || c.Idempotent)) {
		s.Errorf("outcome %s, want %s", outcome, c.wantOutcome)
	}
	if outcome == watcher.OutcomeRollbackResultUnknown && !s.wasAudienceNotifiedOfTopic(actions.AudiencePage, "done") {
		s.Error("no page about the unknown outcome")
	}
	effects, calls := s.readPerformedRollbacks(), readTestFileLines(s.T, s.Dir, "calls")
	switch {
	case outcome == watcher.OutcomeRolledBack && len(effects) != 1:
		s.Errorf("%d rollbacks, want 1", len(effects))
	case !c.Idempotent && len(calls) > 1:
		s.Errorf("the executor was called %d times, want 1", len(calls))
	}
	return entries
}

var (
	idempotentFixtureOptions            = daemonFixtureOptions{Idempotent: true}
	liveVersionFixtureOptions           = daemonFixtureOptions{ReportsLiveVersion: true}
	idempotentLiveVersionFixtureOptions = daemonFixtureOptions{Idempotent: true, ReportsLiveVersion: true}
	plainFixtureOptions                 = daemonFixtureOptions{}
	votingLiveVersionFixtureOptions     = daemonFixtureOptions{ReportsLiveVersion: true, RequiresVote: true}
	killBeforeRollbackEffectFile        = "die-before-effect"
	killDuringRollbackEffectFile        = "die-during-effect"
	killAfterRollbackEffectFile         = "die-after-effect"
)

func TestRestartDuringARollback(t *testing.T) {
	t.Parallel()
	runCrashScenarios(t, "quick", testsize.List([]crashScenario{
		{plainFixtureOptions, "before decided 1", "", watcher.OutcomeRolledBack},
		{votingLiveVersionFixtureOptions, "after decided 1", "", watcher.OutcomeRolledBack},
		{idempotentLiveVersionFixtureOptions, "after intended 1", "", watcher.OutcomeRolledBack},
		{plainFixtureOptions, "after intended 1", "", watcher.OutcomeRollbackResultUnknown},
		{liveVersionFixtureOptions, "", killAfterRollbackEffectFile, watcher.OutcomeRolledBack},
		{idempotentFixtureOptions, "", killBeforeRollbackEffectFile, watcher.OutcomeRolledBack},
		{plainFixtureOptions, "before done 1", "", watcher.OutcomeRollbackResultUnknown},
	}))
}

// crashScenarioSlots limits how many scenarios of all tests run at a time.
var crashScenarioSlots = make(chan struct{}, 16)

// runCrashScenarios runs several scenarios at a time, because they mostly wait.
func runCrashScenarios(t *testing.T, name string, crashes []crashScenario) {
	t.Helper()
	o := startTestPrometheusWithTarget(t)
	var wait sync.WaitGroup
	defer wait.Wait()
	for i, c := range crashes {
		crashScenarioSlots <- struct{}{}
		wait.Go(func() {
			defer func() { <-crashScenarioSlots }()
			t.Run(cmp.Or(c.journalKillPoint, c.fileMakingExecutorKillDaemon)+" with "+c.String(), func(t *testing.T) {
				c.runScenario(t, o, fmt.Sprintf("%s-%d", name, i))
			})
		})
	}
}
