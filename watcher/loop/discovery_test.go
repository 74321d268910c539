package loop_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestOnlyNewReleasesAreDiscoveredAndOnlyOnce(t *testing.T) {
	plan := watchertest.NewPlan(func(p *rules.Plan) { p.SeriesSelection.VersionLabel = "v" })
	odd := watchertest.NewPlan(func(p *rules.Plan) { p.Service, p.SeriesSelection.VersionLabel = "odd", "refused" })
	var instances map[string]float64
	s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: plan}
	s.modifyConfigOfEveryReplica = func(c *loop.Config) {
		c.PlansAndEnvironments = func() ([]rules.Plan, []string) {
			listed := *plan
			listed.Discovery = rules.DiscoverAndWatch // the plan that an event would get counts
			return []rules.Plan{*odd, listed}, nil
		}
		c.Sampler = &scriptedSampler{fakeServiceAndPrometheus: s.fakeServiceAndPrometheus, resultAt: func(_ time.Time, q rules.Query) (result rules.QueryResult) {
			if strings.Contains(q.PromQLTemplate, "refused") {
				return rules.QueryResult{Err: rules.NewQueryError(rules.QueryResultTooLarge, "too many samples")}
			}
			for version, count := range instances {
				result.Samples = append(result.Samples, rules.Sample{Labels: map[string]string{"bakewatch_part": "1", "v": version}, Value: count})
			}
			return result
		}}
	}
	runHarnessTest(t, s, func(s *ownerHarness) {
		serve := func(now map[string]float64, want string) {
			mark := s.journal.summary()
			s.Lock()
			instances = now
			s.Unlock()
			s.advanceFakeTime(80 * time.Second)
			s.expectJournalSince(mark, want)
		}
		serve(map[string]float64{"1": 3, "2": 3}, "")
		serve(nil, "")
		serve(map[string]float64{"2": 3, "3": 1}, "")
		serve(map[string]float64{"1": 3, "3": 2}, "discovered")
		s.replicas[0].stopAndWait()
		s.startReplica("b")
		serve(map[string]float64{"1": 3, "3": 2}, "")
	})
}

func TestDiscoveryLooksFarBackUntilPrometheusAnswers(t *testing.T) {
	plan := watchertest.NewPlan(func(p *rules.Plan) { p.SeriesSelection.VersionLabel = "v" })
	var lookedFarBack []bool
	s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: plan}
	s.modifyConfigOfEveryReplica = func(c *loop.Config) {
		c.PlansAndEnvironments = func() ([]rules.Plan, []string) { return []rules.Plan{*plan}, nil }
		c.Sampler = &scriptedSampler{fakeServiceAndPrometheus: s.fakeServiceAndPrometheus, resultAt: func(_ time.Time, q rules.Query) rules.QueryResult {
			if lookedFarBack = append(lookedFarBack, strings.Contains(q.PromQLTemplate, "[10m:")); len(lookedFarBack) == 1 {
				return rules.QueryResult{Err: rules.NewQueryError(rules.QueryServerUnreachable, "connection refused")}
			}
			return rules.QueryResult{Samples: []rules.Sample{{Labels: map[string]string{"bakewatch_part": "1", "v": "1"}, Value: 2}}}
		}}
	}
	runHarnessTest(t, s, func(s *ownerHarness) { s.advanceFakeTime(150 * time.Second) })
	if want := []bool{true, true, false}; !slices.Equal(lookedFarBack, want) {
		t.Errorf("looked far back: %v, want %v", lookedFarBack, want)
	}
}
