package loop_test

import (
	"context"
	"slices"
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

// runManyBreachesTest breaks the new versions of many services at once. Services named "other…" belong to another team.
func runManyBreachesTest(t *testing.T, countByPrefix map[string]int, configure func(*loop.Config), play func(*ownerHarness)) {
	t.Helper()
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.PlanForDeployment = func(d rules.Deployment) *rules.Plan {
			return watchertest.NewPlan(withAutoRollbackElseVoting, func(p *rules.Plan) {
				p.Authorities[1].VoteTimeout = rules.Duration(61 * time.Second)
				if d.Version == "1" {
					p.BakeDuration = watchertest.Minutes(1)
				}
				if strings.HasPrefix(d.Service, "other") {
					p.PeopleByGroup["oncall"] = []string{"zoe"}
				}
			})
		}
		configure(c)
	}}, func(s *ownerHarness) {
		for _, version := range []string{"1", "bad"} {
			for prefix, count := range countByPrefix {
				s.announceMany(prefix, count, version)
			}
			s.advanceFakeTime(map[string]time.Duration{"1": 90 * time.Second, "bad": 15 * time.Second}[version])
		}
		s.setBadVersions("bad")
		s.advanceFakeTime(50 * time.Second)
		play(s)
		if at := s.unattendedRollbacks(); len(at) > 0 {
			t.Errorf("%d versions were rolled back", len(at))
		}
	})
}

func TestOutageOfManyServicesAsksEachTeamOnceAndTheirVoteIsQuick(t *testing.T) {
	const perTeam, appendDelay = 100, 10 * time.Millisecond
	runManyBreachesTest(t, map[string]int{"own": perTeam, "other": perTeam}, func(*loop.Config) {}, func(s *ownerHarness) {
		ruled := s.journal.entriesOfKind(watcher.EntryRulingChanged)
		for _, e := range ruled {
			if outage := e.Ruling.BreachAttribution().SharedOutage; outage == nil || len(outage.Services) > rules.MaxOutageServices {
				s.t.Fatalf("%s: the outage is %+v", e.Lane, outage)
			}
		}
		asked := slices.DeleteFunc(slices.Clone(ruled), func(e watcher.Entry) bool { return e.JoinedQuestion != nil })
		if len(ruled) != 2*perTeam || len(asked) != 2 {
			s.t.Fatalf("%d rulings, of which %d asked anew", len(ruled), len(asked))
		}
		s.journal.setAppendDelay(appendDelay)
		began, ofZoe := time.Now(), asked[slices.IndexFunc(asked, func(e watcher.Entry) bool { return strings.HasPrefix(e.Lane.Service, "other") })]
		_, err := s.replicas[0].RecordVote(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: ofZoe.Lane.Service}, authority.Vote{Proof: authority.NewClaimedLocalNameProof("zoe"), Choice: authority.ChoiceKeepVersion})
		if kept := s.journal.countNotes(watcher.NoteTopicVersionKeptByVotes); err != nil || kept != perTeam || time.Since(began) > 10*appendDelay {
			t.Errorf("the vote kept %d versions in %s: %v", kept, time.Since(began), err)
		}
	})
}

func TestManyQuestionsTakeTurnsAndEndInTime(t *testing.T) {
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

// instanceBlindRule is like a rule for crashes: it has no queries for instances.
type instanceBlindRule struct {
	threeBadResultsRule
	rules.AffectedInstanceLocatorFuncs
}

func TestBreachesWithoutQueriesForInstancesDoNotWaitForATurn(t *testing.T) {
	skipIfShort(t)
	const watches = 800
	runManyBreachesTest(t, map[string]int{"own": watches}, withRulesInsteadOfPlan(instanceBlindRule{threeBadResultsRule: threeBadResultsRule{"errors", 15 * time.Second}}), func(s *ownerHarness) {
		if ruled := len(s.journal.entriesOfKind(watcher.EntryRulingChanged)); ruled != watches {
			t.Errorf("%d rulings at the tick of the breach", ruled)
		}
	})
}
