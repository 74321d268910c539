package loop_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// failingSampler fails the queries of each service for the reason that a test sets. Empty: they succeed.
type failingSampler struct {
	reasonForService atomic.Pointer[func(string) rules.QueryErrorReason]
	rangeQueryDelay  atomic.Int64 // a time.Duration
	rangeQueryCount  atomic.Int64
}

func (f *failingSampler) failEach(reasonForService func(string) rules.QueryErrorReason) {
	f.reasonForService.Store(&reasonForService)
}

func (f *failingSampler) failAll(reason rules.QueryErrorReason) {
	f.failEach(func(string) rules.QueryErrorReason { return reason })
}

func (f *failingSampler) QueryInstant(_ context.Context, _ time.Time, queries []rules.Query) (results []rules.QueryResult) {
	for _, q := range queries {
		result := rules.QueryResult{Samples: []rules.Sample{{}}}
		if reason := (*f.reasonForService.Load())(q.PlaceholderValues["service"]); reason != "" {
			result = rules.QueryResult{Err: rules.NewQueryError(reason, "it fails")}
		}
		results = append(results, result)
	}
	return results
}

func (f *failingSampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	f.rangeQueryCount.Add(1)
	<-time.After(time.Duration(f.rangeQueryDelay.Load()))
	return queryEachInstant(ctx, f, from, to, step, queries)
}

// runLostMetricsTest starts with a Prometheus that is down. The first word of a service's name says how its plan differs.
func runLostMetricsTest(t *testing.T, play func(*ownerHarness, *failingSampler)) {
	t.Helper()
	sampler := &failingSampler{}
	sampler.failAll(rules.QueryServerUnreachable)
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler = sampler
		c.PlanForDeployment = func(d rules.Deployment) *rules.Plan {
			return watchertest.NewPlan(func(p *rules.Plan) {
				p.EvaluationInterval, p.MaxBlindDuration, p.BakeDuration = watchertest.Minutes(1), watchertest.Minutes(3), watchertest.Minutes(120)
				switch differs, _, _ := strings.Cut(d.Service, "-"); differs {
				case "owner":
					p.Owner = "another team"
				case "pager":
					p.NotificationChannels.PagingChannels = []string{"another pager"}
				case "server":
					p.PrometheusName = "another server"
				case "impatient":
					p.MaxBlindDuration = watchertest.Minutes(1)
				}
			})
		}
	}}, func(s *ownerHarness) { play(s, sampler) })
}

// expectPages compares the first words of the services that have paged about a lost Prometheus, and returns the last note.
func (s *ownerHarness) expectPages(want ...string) (last watcher.Entry) {
	s.t.Helper()
	var got []string
	opened := s.journal.entriesOfKind(watcher.EntryWatchOpened)
	for _, e := range s.journal.entriesOfKind(watcher.EntryNoted) {
		ofWatch := opened[slices.IndexFunc(opened, func(o watcher.Entry) bool { return o.Seq == e.WatchSeq })]
		if _, audiences := messages.BuildMessageAboutLastEntry([]watcher.Entry{ofWatch, e}); slices.Contains(audiences, actions.AudiencePage) {
			word, _, _ := strings.Cut(e.Lane.Service, "-")
			got, last = append(got, word), e
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		s.t.Fatalf("pages of %v, want %v", got, want)
	}
	return last
}

func TestLostPrometheusPagesTheSamePeopleOnceAlsoAcrossARestart(t *testing.T) {
	runLostMetricsTest(t, func(s *ownerHarness, sampler *failingSampler) {
		want := []string{"environment", "owner", "pager", "same", "server"}
		for _, differs := range want {
			for i := range 3 {
				s.deployAndAnnounce("2", func(d *rules.Deployment) {
					if d.Service = fmt.Sprint(differs, "-", i); differs == "environment" {
						d.Environment = "staging"
					}
				})
			}
		}
		s.advanceFakeTime(30 * time.Minute)
		s.replicas[0].stopAndWait()
		s.startReplica("b")
		s.advanceFakeTime(30 * time.Minute)
		sampler.failAll("")
		s.advanceFakeTime(10 * time.Minute)
		s.expectPages(want...)
		if lost, back := s.journal.countNotes(watcher.NoteTopicMetricsLost), s.journal.countNotes(watcher.NoteTopicMetricsBack); lost != 15 || back != 15 {
			t.Errorf("%d watches lost Prometheus, %d have it back", lost, back)
		}
	})
}

func TestWatchThatIsStillBlindPagesWhenTheOneThatPagedIsNot(t *testing.T) {
	for name, settle := range map[string]func(s *ownerHarness, sampler *failingSampler, paged string){
		"it has data again": func(_ *ownerHarness, sampler *failingSampler, paged string) {
			sampler.failEach(func(service string) rules.QueryErrorReason {
				return map[bool]rules.QueryErrorReason{false: rules.QueryServerUnreachable}[service == paged]
			})
		},
		"it is cancelled": func(s *ownerHarness, _ *failingSampler, paged string) {
			s.deployAndAnnounce("2", func(d *rules.Deployment) { d.Service, d.EventID, d.Step = paged, "end", rules.DeploymentCancelled })
		},
	} {
		t.Run(name, func(t *testing.T) {
			runLostMetricsTest(t, func(s *ownerHarness, sampler *failingSampler) {
				s.announceMany("same-", 3, "2")
				s.advanceFakeTime(10 * time.Minute)
				settle(s, sampler, s.expectPages("same").Lane.Service)
				s.advanceFakeTime(2 * time.Minute) // the others may be about to get data too
				s.expectPages("same")
				s.advanceFakeTime(3 * time.Minute)
				s.expectPages("same", "same")
			})
		})
	}
}

func TestWatchThatWaitsToCatchUpDoesNotPage(t *testing.T) {
	runLostMetricsTest(t, func(s *ownerHarness, sampler *failingSampler) {
		s.announceMany("same-", 3, "2")
		s.advanceFakeTime(10 * time.Minute)
		paged := s.expectPages("same").Lane.Service
		s.deployAndAnnounce("2", func(d *rules.Deployment) { d.Service, d.EventID, d.Step = paged, "end", rules.DeploymentCancelled })
		sampler.failAll("")
		sampler.rangeQueryDelay.Store(int64(10 * time.Minute))
		s.advanceFakeTime(9 * time.Minute)
		sampler.rangeQueryDelay.Store(0)
		s.advanceFakeTime(5 * time.Minute)
		s.expectPages("same")
	})
}

func TestPageAboutOneProblemDoesNotHideAnother(t *testing.T) {
	runLostMetricsTest(t, func(s *ownerHarness, sampler *failingSampler) {
		own := map[string]rules.QueryErrorReason{"slow": rules.QueryTimedOut, "wrong-a": rules.QueryInvalid, "wrong-b": rules.QueryInvalid}
		sampler.failEach(func(service string) rules.QueryErrorReason { return own[service] })
		for _, service := range []string{"slow", "wrong-a", "wrong-b", "impatient-a", "impatient-b"} {
			s.deployAndAnnounce("2", func(d *rules.Deployment) { d.Service = service })
		}
		s.advanceFakeTime(10 * time.Minute)
		s.expectPages("slow", "wrong", "wrong")
		sampler.failAll(rules.QueryServerUnreachable)
		s.advanceFakeTime(10 * time.Minute)
		s.expectPages("impatient", "slow", "wrong", "wrong")
	})
}

func TestNewOutageSoonAfterAnotherPagesInTime(t *testing.T) {
	runLostMetricsTest(t, func(s *ownerHarness, sampler *failingSampler) {
		s.announceMany("same-", 1, "2")
		s.advanceFakeTime(10 * time.Minute)
		sampler.failAll("")
		s.announceMany("impatient-", 1, "2")
		s.advanceFakeTime(time.Minute)
		sampler.failAll(rules.QueryServerUnreachable)
		s.advanceFakeTime(150 * time.Second)
		s.expectPages("impatient", "same")
	})
}

func TestRestartDoesNotTellThatPrometheusIsBackWhileTheBaselineIsRead(t *testing.T) {
	l := newQueriedInstantCountingSampler()
	l.setPrometheusDown(true)
	runTestWithInstantCountingSampler(t, watchertest.NewPlan(), l, []rules.Rule{newRuleWithWeekBaseline(&evidenceCallLog{})}, func(s *ownerHarness) {
		s.deployAndAnnounce("2")
		s.advanceFakeTime(7 * time.Minute)
		s.replicas[0].stopAndWait()
		s.startReplica("b")
		s.advanceFakeTime(7 * time.Minute)
		s.expectJournalSince("", "opened blind")
		l.setPrometheusDown(false)
		s.advanceFakeTime(time.Minute)
		s.expectJournalSince("", "opened blind sees-again")
	})
}

// busySampler answers range queries in turn until their time is over, and never those of the service "hanging-0".
type busySampler struct {
	*failingSampler
	timePerQuery time.Duration
}

func (s busySampler) StreamResults(ctx context.Context, stream rules.QueryStream) {
	var hanging []int
	for i, q := range stream.Queries {
		if stream.Step != 0 && q.PlaceholderValues["service"] != "hanging-0" {
			select {
			case <-time.After(s.timePerQuery):
			case <-ctx.Done():
			}
		}
		if ctx.Err() != nil || q.PlaceholderValues["service"] == "hanging-0" {
			hanging = append(hanging, i)
			continue
		}
		stream.Deliver(i, queryEachInstant(ctx, s, stream.From, stream.To, cmp.Or(stream.Step, time.Second), []rules.Query{q.Expand()})[0])
	}
	for _, i := range hanging {
		<-ctx.Done()
		count := 1 + int(stream.To.Sub(stream.From)/cmp.Or(stream.Step, time.Second))
		stream.Deliver(i, slices.Repeat([]rules.QueryResult{{Err: rules.NewQueryError(rules.QueryTimedOut, "no time")}}, count))
	}
}

func TestWatchesThatWaitToCatchUpAreNotBlindUnlessNoneGetsAnAnswer(t *testing.T) {
	for timePerQuery, wantPages := range map[time.Duration][]string{25 * time.Second: {"hanging"}, time.Hour: {"same"}} {
		runLostMetricsTest(t, func(s *ownerHarness, sampler *failingSampler) {
			sampler.failAll("")
			s.announceMany("same-", 20, "2")
			if wantPages[0] == "hanging" {
				s.announceMany("hanging-", 1, "2")
			}
			s.replicas[0].stopAndWait()
			s.advanceFakeTime(20 * time.Minute)
			configure := s.modifyConfigOfEveryReplica
			s.modifyConfigOfEveryReplica = func(c *loop.Config) { configure(c); c.Sampler = busySampler{sampler, timePerQuery} }
			s.startReplica("b")
			s.advanceFakeTime(40 * time.Minute)
			s.expectPages(wantPages...)
			if lost := s.journal.countNotes(watcher.NoteTopicMetricsLost); wantPages[0] == "hanging" && lost != 1 {
				t.Errorf("%d watches were blind", lost)
			}
		})
	}
}

func TestCatchUpsThatWaitForASlotAreSentTogether(t *testing.T) {
	const slots, later = 8, 20
	runLostMetricsTest(t, func(s *ownerHarness, sampler *failingSampler) {
		sampler.failAll("")
		sampler.rangeQueryDelay.Store(int64(time.Minute))
		for i := range slots + later {
			s.deployAndAnnounce("2", func(d *rules.Deployment) {
				d.Service, d.EventID, d.OccurredAt = fmt.Sprint("same-", i), fmt.Sprint(i), time.Now().Add(-3*time.Minute)
			})
			s.advanceFakeTime(time.Second)
		}
		s.advanceFakeTime(40 * time.Second)
		if sent := sampler.rangeQueryCount.Load(); sent != slots+1 {
			t.Errorf("%d ranges were sent", sent)
		}
		sampler.rangeQueryDelay.Store(0)
		s.advanceFakeTime(3 * time.Minute)
		if counts := s.replicas[0].CountOpenWatches(); counts.Behind+counts.Blind > 0 {
			t.Errorf("%+v", counts)
		}
	})
}
