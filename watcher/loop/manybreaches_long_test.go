//go:build long

package loop_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

func TestManyQuestionsTakeTurnsAndEndInTime(t *testing.T) {
	t.Parallel()
	skipIfShort(t)
	const watches = 400
	var inputs atomic.Int32
	runManyBreachesTest(t, map[string]int{"own": watches}, func(c *loop.Config) {
		c.ActiveSafetyGuardsForService = func(string) watcher.ActiveSafetyGuards { inputs.Add(1); return watcher.ActiveSafetyGuards{} }
	}, func(s *ownerHarness) {
		for _, e := range s.journal.entriesOfKind(watcher.EntryRulingChanged) {
			if err := s.replicas[0].RecordDeliveryResult(s.t.Context(), e.Lane, watcher.NotificationDelivery{Channel: "pager", Audience: actions.AudiencePage, NotifiedEntrySeq: e.Seq, Receipt: "ok"}); err != nil {
				s.t.Fatal(err)
			}
		}
		inputs.Store(0)
		s.advanceFakeTime(time.Minute)
		if perSecond := inputs.Load() / 60; perSecond > 500 {
			t.Errorf("%d inputs a second", perSecond)
		}
		s.advanceFakeTime(4 * time.Second) // before the next round
		if ended := s.journal.countNotes(watcher.NoteTopicQuestionUnanswered); ended != watches {
			t.Errorf("%d questions have ended", ended)
		}
	})
}

func TestInstancesOfManyBreachesAreQueriedTogetherAndNoRulingGoesWithoutThem(t *testing.T) {
	t.Parallel()
	watches := reduceIfShort(800)
	var queried atomic.Int32
	sampler := &instanceSampler{instanceQueryResultFunc: func(ctx context.Context, version string) rules.QueryResult {
		queried.Add(1)
		return newInstanceCountsResultFunc([]float64{30, 40}, []float64{35, 33})(ctx, version)
	}}
	runManyBreachesTest(t, map[string]int{"own": watches}, func(c *loop.Config) {
		sampler.fakeServiceAndPrometheus, _ = c.Sampler.(*fakeServiceAndPrometheus)
		c.Sampler, c.BuildRules = sampler, buildInstanceLocatingRules
	}, func(s *ownerHarness) {
		var perTick []int
		for range 5 {
			perTick = append(perTick, int(queried.Swap(0)))
			s.advanceFakeTime(15 * time.Second)
		}
		sampler.mu.Lock()
		defer sampler.mu.Unlock()
		if calls := len(sampler.receivedInstanceQueries); !slices.Equal(perTick, []int{min(watches, 750), max(0, watches-750), 0, 0, min(watches, 375)}) || calls > 4 {
			t.Errorf("%v queries in %d calls, want all that the limit allows at first, and half of that to refresh them", perTick, calls)
		}
		ruled := s.journal.entriesOfKind(watcher.EntryRulingChanged)
		if len(ruled) != watches || slices.ContainsFunc(ruled, func(e watcher.Entry) bool {
			return !strings.Contains(e.Ruling.BreachAttribution().String(), "is affected as well")
		}) {
			t.Errorf("%d rulings, want one for each watch, from its instances", len(ruled))
		}
	})
}

func TestBreachesWithoutQueriesForInstancesDoNotWaitForATurn(t *testing.T) {
	t.Parallel()
	skipIfShort(t)
	const watches = 800
	runManyBreachesTest(t, map[string]int{"own": watches}, withRulesInsteadOfPlan(instanceBlindRule{threeBadResultsRule: threeBadResultsRule{"errors", 15 * time.Second}}), func(s *ownerHarness) {
		if ruled := len(s.journal.entriesOfKind(watcher.EntryRulingChanged)); ruled != watches {
			t.Errorf("%d rulings at the tick of the breach", ruled)
		}
	})
}
