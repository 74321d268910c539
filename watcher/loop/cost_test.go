package loop_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

type recordedCosts struct {
	recordedMetrics
	service          string
	queries, samples atomic.Int64
}

func (*recordedCosts) CountPastRead(string, string, int, int) {}

func (c *recordedCosts) CountPresentRead(service, _ string, queries, samples int) {
	if service == c.service {
		c.queries.Add(int64(queries))
		c.samples.Add(int64(samples))
	}
}

func TestEvaluationsAreCountedForTheirService(t *testing.T) {
	t.Parallel()
	plan := watchertest.NewPlan()
	c := &recordedCosts{service: plan.Service}
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: plan, modifyConfigOfEveryReplica: func(config *loop.Config) {
		config.MetricsRecorder = c
	}}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(time.Minute)
		if c.queries.Load() == 0 || c.samples.Load() == 0 {
			t.Errorf("%d queries with %d samples", c.queries.Load(), c.samples.Load())
		}
	})
}
