package loop_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// runLiveVersionTest starts after 1.1.0 has passed. 1.2.0 is bad.
func runLiveVersionTest(t *testing.T, name string, play func(s *ownerHarness)) {
	t.Run(name, func(t *testing.T) {
		plan := watchertest.NewPlan(func(p *rules.Plan) { p.BakeDuration = watchertest.Minutes(1) })
		runOwnerTest(t, &fakeServiceAndPrometheus{reportsLiveVersion: true, badVersions: []string{"1.2.0"}}, plan, func(s *ownerHarness) {
			s.deployAndAnnounce("1.1.0")
			s.advanceFakeTime(2 * time.Minute)
			*plan = *watchertest.NewPlan()
			play(s)
		})
	})
}

// keepLiveFor makes the executor name the version, or fail if it is empty.
func (s *ownerHarness) keepLiveFor(version string, d time.Duration) {
	s.Lock()
	s.liveVersion, s.reportsLiveVersion = version, version != ""
	s.Unlock()
	s.advanceFakeTime(d)
}

// deployBadVersionUntil returns the journal's summary as soon as it has the word.
func (s *ownerHarness) deployBadVersionUntil(word string) string {
	s.deployAndAnnounce("1.2.0")
	for i := 0; i < 300 && !strings.Contains(s.journal.summary(), word); i++ {
		s.advanceFakeTime(time.Second)
	}
	return s.journal.summary()
}

func (s *ownerHarness) restartLastReplica() {
	s.replicas[len(s.replicas)-1].stopAndWait()
	s.startReplica("restarted")
}

func TestAnUndoneRollbackFailsWithinOneInterval(t *testing.T) {
	for _, seconds := range []time.Duration{0, 3, 20, 44, 58, 59, 61, 300, 1700} {
		runLiveVersionTest(t, (seconds * time.Second).String(), func(s *ownerHarness) {
			s.deployBadVersionUntil("done")
			s.advanceFakeTime(seconds * time.Second)
			if seconds == 300 {
				s.restartLastReplica()
			}
			mark := s.journal.summary()
			s.keepLiveFor("1.2.0", 15*time.Second)
			if view := s.watchViewOfCheckout(); view.Outcome != watcher.OutcomeRollbackFailed || s.ledgerOfCheckout().History().Expected().Version != "1.2.0" {
				s.t.Errorf("outcome %q: %s", view.Outcome, s.journal.summary())
			}
			s.restartLastReplica()
			s.advanceFakeTime(3 * time.Minute)
			if got := s.journalSummarySinceEarlierOne(mark); strings.TrimSuffix(got, " rollback-failed") != "rollback-undone" {
				s.t.Errorf("journal: %s", got)
			}
		})
	}
}

func TestOnlyALastingUnannouncedReturnIsAnUndo(t *testing.T) {
	runLiveVersionTest(t, "flaky answers", func(s *ownerHarness) {
		mark := s.deployBadVersionUntil("done")
		for range 20 {
			s.keepLiveFor("1.2.0", 3*time.Second)
			s.keepLiveFor("", 4*time.Second)
			s.keepLiveFor("1.1.0", 6*time.Second)
		}
		s.expectJournalSince(mark, "verified rolled-back")
	})
	runLiveVersionTest(t, "announced a moment later", func(s *ownerHarness) {
		mark := s.deployBadVersionUntil("rolled-back")
		s.keepLiveFor("1.2.0", 5*time.Second)
		s.deployAndAnnounce("1.2.0", func(d *rules.Deployment) { d.EventID = "again" })
		s.advanceFakeTime(20 * time.Second)
		s.expectJournalSince(mark, "opened")
	})
	runLiveVersionTest(t, "false alarm", func(s *ownerHarness) {
		mark := s.deployBadVersionUntil("rolled-back")
		s.replicas[0].ReportFalseAlarm(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"}, authority.NewClaimedLocalNameProof("ben"), "it was the database")
		s.keepLiveFor("1.2.0", 4*time.Minute)
		s.expectJournalSince(mark, "wrong live-differs")
	})
}

func TestVerificationNeverSaysFromMemoryThatTheTargetIsLive(t *testing.T) {
	for live, want := range map[string]string{"": "can't tell which version is live", "1.3.0": "last saw 1.3.0 live", "1.1.0": "which is live"} {
		runLiveVersionTest(t, want, func(s *ownerHarness) {
			s.deployBadVersionUntil("done")
			s.keepLiveFor(live, 11*time.Minute)
			e := s.journal.entries[s.journal.entryCount()-2]
			if !strings.Contains(e.Text, want) || e.ServiceRecovered != (live != "1.3.0") {
				s.t.Errorf("recovered: %t, %s", e.ServiceRecovered, e.Text)
			}
		})
	}
}

func TestAnUnannouncedVersionIsToldOnceAndShownWhileItIsLive(t *testing.T) {
	runLiveVersionTest(t, "with a restart", func(s *ownerHarness) {
		mark := s.journal.summary()
		s.keepLiveFor("1.3.0", 110*time.Second)
		s.expectJournalSince(mark, "")
		s.advanceFakeTime(80 * time.Second)
		s.restartLastReplica()
		s.advanceFakeTime(5 * time.Minute)
		if text := s.watchViewOfCheckout().LiveMismatch.Text; !strings.HasPrefix(text, "1.3.0 is live, but was never announced.") {
			s.t.Errorf("shown: %q", text)
		}
		s.keepLiveFor("1.1.0", 2*time.Minute)
		s.expectJournalSince(mark, "live-differs live-matches")
		if text := s.watchViewOfCheckout().LiveMismatch.Text; text != "" {
			s.t.Errorf("shown: %q", text)
		}
	})
}

func TestOnlyAFinishedRolloutMustBeLive(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*rules.Deployment)
		want   string
	}{
		"finished": {func(*rules.Deployment) {}, "opened live-differs"},
		"started":  {func(d *rules.Deployment) { d.Step = rules.DeploymentStarted }, "opened"},
		"canary":   {func(d *rules.Deployment) { d.Strategy = rules.StrategyCanary }, "opened"},
		"flag":     {func(d *rules.Deployment) { d.Strategy, d.FeatureFlag = rules.StrategyFeatureToggle, "new-cart" }, "opened"},
	} {
		runLiveVersionTest(t, name, func(s *ownerHarness) {
			mark := s.journal.summary()
			s.deployAndAnnounce("1.3.0", c.change)
			s.keepLiveFor("1.1.0", 4*time.Minute)
			s.expectJournalSince(mark, c.want)
		})
	}
}

func TestASuccessWithoutEffectIsToldOnceAndNotBeforeTakesIsOver(t *testing.T) {
	for takes, want := range map[int]string{0: "rollback-stalled done", 2: "done"} {
		runLiveVersionTest(t, fmt.Sprint(takes), func(s *ownerHarness) {
			s.plan.Rollbacks[0].ExpectedDuration, s.rollbackUnblockedCh = watchertest.Minutes(takes), make(chan struct{})
			s.keepLiveFor("", 0) // so that the target is never seen
			mark := s.deployBadVersionUntil("intended")
			s.keepLiveFor("1.2.0", 0)
			close(s.rollbackUnblockedCh)
			s.advanceFakeTime(15 * time.Second)
			s.keepLiveFor("1.1.0", 2*time.Second)
			s.expectJournalSince(mark, want)
		})
	}
}

func TestAReplicaThatLostItsLeaseCallsAndRecordsNothing(t *testing.T) {
	runLiveVersionTest(t, "unnoticed", func(s *ownerHarness) {
		s.modifyConfigOfEveryReplica = func(c *loop.Config) {
			c.ConfirmLease = func(context.Context) error { return loop.ErrAnotherReplicaMayBeActive }
		}
		s.restartLastReplica()
		mark := s.deployBadVersionUntil("intended")
		s.advanceFakeTime(6 * time.Minute)
		s.expectJournalSince(mark, "")
		if len(s.rollbackIdempotencyKeys) > 0 {
			s.t.Error("the executor was called")
		}
	})
}

type liveQueryCounter struct {
	loop.RollbackRunner
	count *atomic.Int64
}

func (c liveQueryCounter) QueryLiveVersion(context.Context, rules.RollbackSpec, actions.RollbackSubject) (string, error) {
	c.count.Add(1)
	return "1.1.0", nil
}

func TestManyLanesTakeTurnsToAskWhatIsLive(t *testing.T) {
	var count atomic.Int64
	runHarnessTest(t, &ownerHarness{
		fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: watchertest.NewPlan(),
		modifyConfigOfEveryReplica: func(c *loop.Config) { c.RollbackRunner = liveQueryCounter{c.RollbackRunner, &count} },
	}, func(s *ownerHarness) {
		for i := range 500 {
			s.deployAndAnnounce("1.1.0", func(d *rules.Deployment) { d.Service = fmt.Sprint("service-", i) })
		}
		if s.advanceFakeTime(5 * time.Second); count.Load() != 20 {
			t.Errorf("%d queries in 5s, want 20", count.Load())
		}
	})
}
