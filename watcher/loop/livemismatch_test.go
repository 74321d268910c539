package loop_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestAVersionThatNeverWentLiveIsNoRollbackTarget(t *testing.T) {
	for name, watchedFor := range map[string]time.Duration{"replaced": 12 * time.Minute, "whole bake": 31 * time.Minute} {
		runLiveVersionTest(t, name, func(s *ownerHarness) {
			s.deployAndAnnounce("1.1.1")
			s.keepLiveFor("1.1.0", watchedFor)
			s.deployAndAnnounce("1.2.0")
			if healthy := s.ledgerOfCheckout().History().List("healthy"); !slices.Equal(healthy, []string{"1.1.0"}) {
				s.t.Errorf("healthy: %v, journal: %s", healthy, s.journal.summary())
			}
		})
	}
}

func TestAnOutdatedUnacknowledgedEventStopsNoRollback(t *testing.T) {
	runLiveVersionTest(t, "an hour old", func(s *ownerHarness) {
		old := rules.Deployment{EventID: "old", Version: "1.0.0", Step: rules.DeploymentFinished, OccurredAt: time.Now().Add(-time.Hour)}
		s.modifyConfigOfEveryReplica = func(c *loop.Config) {
			c.ReadUnhandledEvents = func(context.Context, rules.LaneID) ([]rules.Deployment, error) { return []rules.Deployment{old}, nil }
		}
		s.restartLastReplica()
		if journal := s.deployBadVersionUntil("done"); len(s.rollbackIdempotencyKeys) != 1 {
			s.t.Errorf("the executor wasn't called: %s", journal)
		}
	})
}

func TestAnUndoThatTheJournalRefusesIsReported(t *testing.T) {
	for _, word := range []string{"done", "rolled-back"} {
		runLiveVersionTest(t, word, func(s *ownerHarness) {
			s.deployBadVersionUntil(word)
			s.journal.setAppendError(errors.New("no space left on device"))
			s.keepLiveFor("1.2.0", 15*time.Second)
			for range 60 { // a gap would page again
				s.advanceFakeTime(time.Second)
				if got := fmt.Sprint(s.replicas[0].JournalProblems()); !strings.Contains(got, "Something deployed 1.2.0 again") {
					s.t.Fatalf("problems: %s", got)
				}
			}
		})
	}
}

func TestAVersionWhoseEntryMayBeDamagedIsNotCalledUnannounced(t *testing.T) {
	runLiveVersionTest(t, "without its deployment", func(s *ownerHarness) {
		last := s.journal.lastEntry()
		s.journal.AppendIfLaneUnchanged(s.t.Context(), watcher.Entry{Lane: last.Lane, Seq: last.Seq, Kind: watcher.EntryStepReported})
		s.restartLastReplica()
		s.keepLiveFor("1.3.0", 4*time.Minute)
		if text := s.journal.lastEntry().Text; !strings.Contains(text, "damaged") {
			s.t.Errorf("told: %q", text)
		}
	})
}

func TestServicesWithoutAPlanDelayNoLiveQuery(t *testing.T) {
	runLiveVersionTest(t, "400 made up", func(s *ownerHarness) {
		s.modifyConfigOfEveryReplica = func(c *loop.Config) {
			plans := map[string]*rules.Plan{"checkout": watchertest.NewPlan()}
			c.PlanForDeployment = func(d rules.Deployment) *rules.Plan { return plans[d.Service] }
		}
		s.restartLastReplica()
		s.advanceFakeTime(time.Second)
		for i := range 400 {
			s.deployAndAnnounce("1.1.0", func(d *rules.Deployment) { d.Service = fmt.Sprint("service-", i) })
		}
		mark := s.journal.summary()
		s.keepLiveFor("1.3.0", 190*time.Second)
		s.expectJournalSince(mark, "live-differs")
	})
}
