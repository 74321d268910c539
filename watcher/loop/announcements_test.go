package loop_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// slowJournal takes a second per entry.
type slowJournal struct{ *memoryJournal }

func (j slowJournal) AppendIfLaneUnchanged(ctx context.Context, e watcher.Entry) (watcher.Entry, error) {
	<-time.After(time.Second)
	return j.memoryJournal.AppendIfLaneUnchanged(ctx, e)
}

func TestEventsOfDifferentLanesAreHandledConcurrently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		journal := &memoryJournal{}
		owner, err := loop.NewOwner(loop.Config{
			ReplicaName: "a", Journal: slowJournal{journal}, Sampler: &fakeServiceAndPrometheus{}, BuildRules: buildThreeBadResultsRules, RollbackRunner: actions.RollbackRunner{Logger: discardLogger},
			PlanForDeployment: func(rules.Deployment) *rules.Plan { return watchertest.NewPlan() },
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		ran := make(chan error, 1)
		go func() { ran <- owner.Run(ctx, 0) }()
		began := time.Now()
		var all sync.WaitGroup
		for i := range 100 {
			for _, version := range []string{"1", "2"} { // two per lane, which have to wait for each other
				all.Go(func() {
					d := rules.Deployment{
						EventID: fmt.Sprint(i, "-", version), Service: fmt.Sprint("s", i), Environment: "production", Version: version,
						Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: time.Now(),
					}
					if err := owner.SubmitDeploymentEvent(ctx, d); err != nil {
						t.Error(err)
					}
				})
			}
		}
		all.Wait()
		if took := time.Since(began); took > 50*time.Second {
			t.Errorf("200 events took %s, as if they waited for each other", took)
		}
		if n := journal.entryCount(); n != 200 {
			t.Errorf("%d entries for 200 events", n)
		}
		stop()
		if err := <-ran; err != nil {
			t.Error(err)
		}
	})
}

func TestNoVerdictsAreRecordedBeforeFirstEvaluation(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, watchertest.NewPlan(), func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(2 * time.Second)
		if n := s.journal.entryCount(); n != 1 {
			t.Errorf("%d entries, want only opened", n)
		}
		s.advanceFakeTime(30 * time.Second)
		if n := s.journal.entryCount(); n != 2 {
			t.Errorf("%d entries, want opened and verdicts", n)
		}
	})
}

func TestFloodOfEventsDelaysOnlyTheFirstIntervalOfAWatch(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, watchertest.NewPlan(func(p *rules.Plan) { p.IngestionDelay = 0 }), func(s *ownerHarness) {
		floodAndExpectBehind := func(duration time.Duration, want int) {
			t.Helper()
			for range duration / (time.Second / 2) {
				s.replicas[0].PretendFullBatchOfEventsForTest(s.t.Context())
				s.advanceFakeTime(time.Second / 2)
			}
			if got := s.replicas[0].CountOpenWatches().Behind; got != want {
				t.Errorf("%d watches are behind, want %d", got, want)
			}
		}
		s.advanceFakeTime(5 * time.Second) // so that the first instant is well within the first interval
		s.deployAndAnnounce("2.4.0")
		floodAndExpectBehind(time.Duration(s.plan.EvaluationInterval)-time.Second, 1)
		floodAndExpectBehind(2*time.Second, 0)
	})
}
