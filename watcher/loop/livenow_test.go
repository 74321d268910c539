package loop_test

import (
	"testing"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestPassIsTheLatestOnlyWhileTheExecutorNamesIt(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{reportsLiveVersion: true}, watchertest.NewPlan(), func(s *ownerHarness) {
		s.deployAndPass("1.0")
		for _, live := range []string{"1.0", "1.1"} {
			s.Lock()
			s.liveVersion = live
			s.Unlock()
			if got := s.replicas[0].IsLatestAndLive(s.t.Context(), rules.LaneID{Service: "checkout", Environment: "production"}, "1.0"); got != (live == "1.0") {
				t.Errorf("%s is live: got %t", live, got)
			}
		}
	})
}
