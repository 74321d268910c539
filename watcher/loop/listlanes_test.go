package loop_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestListDoesNotWaitForTheLoop(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, watchertest.NewPlan(), func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0")
		s.journal.Lock()
		s.journal.blocksAppends = true
		s.journal.Unlock()
		go s.replicas[0].SubmitDeploymentEvent(s.t.Context(), rules.Deployment{EventID: "x", Service: "search", Environment: "production", Version: "1"})
		synctest.Wait()
		ctx, cancel := context.WithTimeout(s.t.Context(), time.Millisecond)
		defer cancel()
		if lanes, err := s.replicas[0].ListLanes(ctx); err != nil || len(lanes) != 1 || lanes[0].OpenWatch.Version != "2.4.0" {
			t.Errorf("got %+v, %v", lanes, err)
		}
	})
}

func TestOpenWatchesAreCountedByState(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, watchertest.NewPlan(), func(s *ownerHarness) {
		expectCounts := func(want loop.OpenWatchCounts) {
			t.Helper()
			if got := s.replicas[0].CountOpenWatches(); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		}
		expectCounts(loop.OpenWatchCounts{})
		s.deployAndAnnounce("2.4.0")
		expectCounts(loop.OpenWatchCounts{Behind: 1})
		s.advanceFakeTime(time.Minute)
		expectCounts(loop.OpenWatchCounts{})
	})
}
