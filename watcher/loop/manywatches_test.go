package loop_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// announceMany doesn't wait between the deployments.
func (s *ownerHarness) announceMany(prefix string, count int, version string) {
	s.t.Helper()
	for i := range count {
		d := rules.Deployment{
			EventID: fmt.Sprint(prefix, i, "@", version), Service: fmt.Sprint(prefix, i), Environment: "production", Version: version,
			Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: time.Now(),
		}
		if err := s.replicas[len(s.replicas)-1].SubmitDeploymentEvent(s.t.Context(), d); err != nil {
			s.t.Fatal(err)
		}
	}
}

// announceManyAndPass gives the services a version to roll back to. It ends on a multiple of the interval.
func (s *ownerHarness) announceManyAndPass(prefix string, count int) {
	s.t.Helper()
	s.announceMany(prefix, count, "1")
	s.advanceFakeTime(31 * time.Minute)
}

// skipIfShort is for tests that need hundreds of watches to reach a limit. They start no goroutine that smaller tests don't.
func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("too slow for the race detector")
	}
}

func (m *memoryJournal) entriesOfKind(kind watcher.EntryKind) []watcher.Entry {
	m.Lock()
	defer m.Unlock()
	return slices.DeleteFunc(slices.Clone(m.entries), func(e watcher.Entry) bool { return e.Kind != kind })
}

func (m *memoryJournal) setAppendDelay(delay time.Duration) {
	m.Lock()
	defer m.Unlock()
	m.appendDelayAndAckLossFunc = func() (time.Duration, time.Duration, bool) { return delay, 0, false }
}

func TestDeploymentsOfDifferentAgeShareRangeRequests(t *testing.T) {
	log, sampler := &evidenceCallLog{}, &scriptedSampler{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}}
	sampler.resultAt = func(at time.Time, _ rules.Query) rules.QueryResult { return newSingleValueResult(float64(at.Unix())) }
	rule := scriptedRule{name: "errors", callLog: log}
	rule.evaluate = func(at time.Time, value float64) rules.Evaluation {
		if value != float64(at.Unix()) {
			t.Errorf("the result of %v is that of %v", at, time.Unix(int64(value), 0))
		}
		return rules.Evaluation{Verdict: rules.VerdictHealthy}
	}
	rule.baselineRequestsFunc = func(d rules.Deployment) []rules.BaselineRequest {
		return []rules.BaselineRequest{{Queries: rule.Queries(d), From: d.OccurredAt.Add(-30 * time.Minute), To: d.OccurredAt, Step: 15 * time.Second}}
	}
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: sampler.fakeServiceAndPrometheus, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler = sampler
		withRulesInsteadOfPlan(rule)(c)
	}}, func(s *ownerHarness) {
		const ages = 8
		began := time.Now()
		for i := range ages {
			s.announceMany(fmt.Sprint("age", i, "-"), 2, "2")
			s.advanceFakeTime(15 * time.Second)
		}
		s.replicas[0].stopAndWait()
		s.advanceFakeTime(3 * time.Minute)
		before, requestsBefore := log.snapshot(), sampler.rangeQueryCount
		s.startReplica("b")
		s.advanceFakeTime(2 * time.Second)
		s.replicas[1].stopAndWait()
		if got := sampler.rangeQueryCount - requestsBefore; got != 2 {
			t.Errorf("%d range requests, want one for the baselines and one to catch up", got)
		}
		var ends []int
		for _, results := range log.snapshot().learnedResultsByCall[len(before.learnedResultsByCall):] {
			ends = append(ends, int(results[0][len(results[0])-1].Samples[0].Value)-int(began.Unix()))
		}
		if slices.Sort(ends); len(ends) != 2*ages || !slices.Equal(slices.Compact(ends), []int{0, 15, 30, 45, 60, 75, 90, 105}) {
			t.Errorf("the baselines end at %v", ends)
		}
	})
}

func TestEventsAndRollbacksDoNotWaitForTheVerdictsOfOtherWatches(t *testing.T) {
	const watches, appendDelay = 600, 10 * time.Millisecond
	runHarnessTest(t, &ownerHarness{
		fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: watchertest.NewPlan(),
		modifyConfigOfEveryReplica: withRulesInsteadOfPlan(scriptedRule{name: "errors", evaluate: evaluateValueAboveOneAsBreach, callLog: &evidenceCallLog{}}),
	}, func(s *ownerHarness) {
		s.announceManyAndPass("last", 1)
		s.announceMany("healthy", watches, "2")
		s.advanceFakeTime(time.Minute)
		s.announceMany("last", 1, "bad")
		s.advanceFakeTime(4*time.Minute + time.Second)
		s.journal.setAppendDelay(appendDelay)
		s.setBadVersions("bad")
		s.advanceFakeTime(14*time.Second + 500*time.Millisecond) // into the tick at which all verdicts are journaled again
		if len(s.journal.entriesOfKind(watcher.EntryRollbackIntended)) != 1 {
			t.Error("the rollback hasn't started")
		}
		began := time.Now()
		s.announceMany("event", 1, "2")
		waited, written := time.Since(began), len(s.journal.entriesOfKind(watcher.EntryVerdicts))
		s.advanceFakeTime(10 * time.Second)
		if later := len(s.journal.entriesOfKind(watcher.EntryVerdicts)) - written; later < watches/2 || waited > 2*time.Second {
			t.Errorf("the event waited %s, and only %d verdicts came after it and the rollback", waited, later)
		}
	})
}

// spreadingSampler delivers the results of the service "last" later than the others.
type spreadingSampler struct {
	*fakeServiceAndPrometheus
	delayOfLast time.Duration
}

func (s spreadingSampler) StreamResults(ctx context.Context, stream rules.QueryStream) {
	isOfLast := func(q rules.CompactQuery) bool { return q.PlaceholderValues["service"] == "last0" }
	for _, isLast := range []bool{false, true} {
		var queries []rules.Query
		for _, q := range stream.Queries {
			queries = append(queries, q.Expand())
		}
		for i, results := range s.QueryRange(ctx, stream.From, stream.To, cmp.Or(stream.Step, time.Second), queries) {
			if isOfLast(stream.Queries[i]) == isLast {
				stream.Deliver(i, results)
			}
		}
		if !isLast && slices.ContainsFunc(stream.Queries, isOfLast) {
			<-time.After(s.delayOfLast)
		}
	}
}

func TestBreachWithoutControlWaitsForTheOtherWatchesOfItsTick(t *testing.T) {
	for name, c := range map[string]struct {
		versionOfLast      string
		delayOfLast, after time.Duration
		rollbackCount      int
	}{
		"two break together":       {"bad", 7 * time.Second, time.Minute, 0},
		"the other one is healthy": {"2", 7 * time.Second, 7500 * time.Millisecond, 1},
		"the other one is slow":    {"2", 14 * time.Second, 10500 * time.Millisecond, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := &fakeServiceAndPrometheus{}
			runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(config *loop.Config) {
				config.Sampler = spreadingSampler{w, c.delayOfLast}
				withRulesInsteadOfPlan(scriptedRule{name: "errors", evaluate: evaluateValueAboveOneAsBreach, callLog: &evidenceCallLog{}})(config)
			}}, func(s *ownerHarness) {
				s.announceMany("last", 1, "1")
				s.announceManyAndPass("first", 1)
				s.announceMany("first", 1, "bad")
				s.announceMany("healthy", 120, "2") // more than a portion
				s.announceMany("last", 1, c.versionOfLast)
				s.advanceFakeTime(75*time.Second - 500*time.Millisecond)
				s.setBadVersions("bad")
				s.advanceFakeTime(500*time.Millisecond + c.after)
				if got := len(s.journal.entriesOfKind(watcher.EntryRollbackDecided)); got != c.rollbackCount {
					t.Errorf("%d rollbacks, want %d", got, c.rollbackCount)
				}
			})
		})
	}
}

// lateSampler takes a while before it delivers anything.
type lateSampler struct {
	spreadingSampler
	delay time.Duration
}

func (s lateSampler) StreamResults(ctx context.Context, stream rules.QueryStream) {
	<-time.After(s.delay)
	s.spreadingSampler.StreamResults(ctx, stream)
}

// After a restart, watches catch up in separate calls if their ages differ much, or if they are many.
func TestBreachWithoutControlWaitsForWatchesThatCatchUpInOtherCalls(t *testing.T) {
	for name, c := range map[string]struct {
		ageOfFirst, delayOfAll          time.Duration
		restartAfterTick                time.Duration
		otherCount                      int
		versionOfLast, prometheusOfLast string
		rollbackCount                   int
	}{
		"an old and a young one break together": {ageOfFirst: 10 * time.Minute, versionOfLast: "bad"},
		"two of many break together":            {otherCount: 200, versionOfLast: "bad"},
		"two break together on a slow server":   {delayOfAll: 11 * time.Second, versionOfLast: "bad"},
		"two break together on two servers":     {prometheusOfLast: "other", versionOfLast: "bad"},
		"two break together, late in the tick":  {restartAfterTick: 8 * time.Second, versionOfLast: "bad"},
		"the young one is healthy":              {ageOfFirst: 10 * time.Minute, versionOfLast: "2", rollbackCount: 1},
		"the many are healthy":                  {otherCount: 200, versionOfLast: "2", rollbackCount: 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := &fakeServiceAndPrometheus{}
			var brokenAt time.Time
			evaluate := func(at time.Time, value float64) rules.Evaluation {
				if at.Before(brokenAt) { // the sampler has no past
					value = 0
				}
				return evaluateValueAboveOneAsBreach(at, value)
			}
			runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w, modifyConfigOfEveryReplica: func(config *loop.Config) {
				if config.ReplicaName == "b" {
					config.Sampler = lateSampler{spreadingSampler{w, 7 * time.Second}, c.delayOfAll}
				}
				config.PlanForDeployment = func(d rules.Deployment) *rules.Plan {
					return watchertest.NewPlan(func(p *rules.Plan) {
						if d.Service == "last0" {
							p.PrometheusName = cmp.Or(c.prometheusOfLast, p.PrometheusName)
						}
					})
				}
				withRulesInsteadOfPlan(scriptedRule{name: "errors", evaluate: evaluate, callLog: &evidenceCallLog{}})(config)
			}}, func(s *ownerHarness) {
				s.announceMany("last", 1, "1")
				s.announceManyAndPass("first", 1)
				s.announceMany("first", 1, "bad")
				s.advanceFakeTime(c.ageOfFirst)
				s.announceMany("healthy", c.otherCount, "2")
				s.announceMany("last", 1, c.versionOfLast)
				s.advanceFakeTime(time.Minute)
				s.replicas[0].stopAndWait()
				s.setBadVersions("bad")
				brokenAt = time.Now()
				s.advanceFakeTime(time.Minute + c.restartAfterTick)
				s.startReplica("b")
				s.advanceFakeTime(c.delayOfAll + 8*time.Second)
				if got := len(s.journal.entriesOfKind(watcher.EntryRollbackDecided)); got != c.rollbackCount {
					t.Errorf("%d rollbacks, want %d", got, c.rollbackCount)
				}
				s.replicas[1].stopAndWait()
				s.advanceFakeTime(time.Minute) // until the sampler has returned
			})
		})
	}
}

func TestVerdictsOfManyWatchesAreJournaledOverSeveralTicks(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, watchertest.NewPlan(), func(s *ownerHarness) {
		s.announceMany("s", 800, "2")
		s.advanceFakeTime(20 * time.Second)
		first := len(s.journal.entriesOfKind(watcher.EntryVerdicts))
		s.advanceFakeTime(15 * time.Second)
		if all := len(s.journal.entriesOfKind(watcher.EntryVerdicts)); first != 750 || all != 800 {
			t.Errorf("%d entries at the first tick, %d after the second", first, all)
		}
	})
}

func TestRepeatedVerdictsDoNotKeepNewOnesOutOfTheJournal(t *testing.T) {
	t.Parallel()
	testsize.SkipRepeat(t)
	skipIfShort(t)
	plan := watchertest.NewPlan(func(p *rules.Plan) { p.EvaluationInterval = watchertest.Minutes(6) })
	runOwnerTest(t, &fakeServiceAndPrometheus{}, plan, func(s *ownerHarness) {
		s.announceMany("s", 800, "2")
		s.advanceFakeTime(13 * time.Minute)
		lanes := map[rules.LaneID]bool{}
		for _, e := range s.journal.entriesOfKind(watcher.EntryVerdicts) {
			lanes[e.Lane] = true
		}
		if len(lanes) != 800 {
			t.Errorf("%d watches have verdicts in the journal", len(lanes))
		}
	})
}

// liveQueryRecorder notes which services are asked for their live version.
type liveQueryRecorder struct {
	loop.RollbackRunner
	services sync.Map
}

func (r *liveQueryRecorder) QueryLiveVersion(_ context.Context, _ rules.RollbackSpec, of actions.RollbackSubject) (string, error) {
	r.services.Store(of.Service, true)
	return "2", nil
}

func TestQuietWatchesTakeTurnsAndNoneIsForgotten(t *testing.T) {
	const watches = 600
	recorder := &liveQueryRecorder{}
	runHarnessTest(t, &ownerHarness{
		fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: watchertest.NewPlan(),
		modifyConfigOfEveryReplica: func(c *loop.Config) { recorder.RollbackRunner, c.RollbackRunner = c.RollbackRunner, recorder },
	}, func(s *ownerHarness) {
		s.announceMany("s", watches, "2")
		s.advanceFakeTime(watches*time.Second/4 + 5*time.Second)
		for i := range watches {
			if _, wasAsked := recorder.services.Load(fmt.Sprint("s", i)); !wasAsked {
				t.Fatalf("the executor of watch %d wasn't asked", i)
			}
		}
	})
}

// callCountingSampler counts the calls that ask for versions, and for traffic.
type callCountingSampler struct {
	*fakeServiceAndPrometheus
	versionCalls atomic.Int32
}

func (c *callCountingSampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	if template := queries[0].PromQLTemplate; strings.Contains(template, "topk") {
		c.versionCalls.Add(1)
	}
	return c.fakeServiceAndPrometheus.QueryInstant(ctx, at, queries)
}

func TestWatchesShareTheQueriesForVersions(t *testing.T) {
	sampler := &callCountingSampler{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}}
	plan := watchertest.NewPlan(func(p *rules.Plan) {
		p.SeriesSelection.VersionLabel, p.Rules[0].Options = "v", []byte(`{"requests": "requests_total"}`)
	})
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: sampler.fakeServiceAndPrometheus, plan: plan, modifyConfigOfEveryReplica: func(c *loop.Config) { c.Sampler = sampler }}, func(s *ownerHarness) {
		s.announceMany("s", 50, "2")
		s.advanceFakeTime(2 * time.Minute)
		if versions := sampler.versionCalls.Load(); versions < 1 || versions > 8 {
			t.Errorf("%d calls for versions in eight intervals", versions)
		}
	})
}

// sizeRecordingSampler notes how many queries each call for rules has.
type sizeRecordingSampler struct {
	spreadingSampler
	sizes chan int
}

func (s sizeRecordingSampler) StreamResults(ctx context.Context, stream rules.QueryStream) {
	s.sizes <- len(stream.Queries)
	s.spreadingSampler.StreamResults(ctx, stream)
}

func TestNewWatchesStartInFewCallsAndOlderOnesDoNotWaitForThem(t *testing.T) {
	const older, newer = 7, 1250
	w, sizes := &fakeServiceAndPrometheus{}, make(chan int, older+newer)
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler = sizeRecordingSampler{spreadingSampler{fakeServiceAndPrometheus: w}, sizes}
		withRulesInsteadOfPlan(scriptedRule{name: "errors", evaluate: evaluateValueAboveOneAsBreach, callLog: &evidenceCallLog{}})(c)
	}}, func(s *ownerHarness) {
		s.announceMany("older", older, "2")
		s.advanceFakeTime(16 * time.Second)
		<-sizes
		s.announceMany("newer", newer, "2")
		s.advanceFakeTime(15 * time.Second)
		var calls []int
		total := 0
		for len(sizes) > 0 {
			calls = append(calls, <-sizes)
			total += calls[len(calls)-1]
		}
		if len(calls) > 4 || total != older+newer || !slices.Contains(calls, older+100) {
			t.Errorf("the calls have %v queries, want at most 4 calls, and the older watches with the first portion", calls)
		}
	})
}

func TestTickThatManyWatchesMissCountsOnce(t *testing.T) {
	for name, c := range map[string]struct {
		delay  time.Duration
		missed int
	}{"in time": {14 * time.Second, 0}, "too slow": {time.Hour, 3}} {
		t.Run(name, func(t *testing.T) {
			w := &fakeServiceAndPrometheus{}
			runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(config *loop.Config) {
				config.Sampler = slowSampler{w, c.delay}
			}}, func(s *ownerHarness) {
				s.announceMany("s", 30, "2")
				s.advanceFakeTime(65 * time.Second)
				if got := s.replicas[0].CurrentMissedTicks().Count; got != c.missed {
					t.Errorf("%d missed ticks, want %d", got, c.missed)
				}
				s.replicas[0].stopAndWait()
				s.advanceFakeTime(10 * time.Minute)
				if got := s.replicas[0].CurrentMissedTicks().Count; got != 0 {
					t.Errorf("%d missed ticks long after the last one", got)
				}
			})
		})
	}
}

func (m *memoryJournal) countNotes(topic watcher.NoteTopic) int {
	return len(slices.DeleteFunc(m.entriesOfKind(watcher.EntryNoted), func(e watcher.Entry) bool { return e.NoteTopic != topic }))
}

func TestEventsDoNotWaitForATickAtWhichAllWatchesWriteEntries(t *testing.T) {
	const watches, appendDelay = 600, 10 * time.Millisecond
	w := &fakeServiceAndPrometheus{}
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler = stallingSampler{w, time.Now().Add(30 * time.Second)}
	}}, func(s *ownerHarness) {
		s.announceMany("s", watches, "2")
		s.advanceFakeTime(74 * time.Second)
		s.journal.setAppendDelay(appendDelay)
		s.advanceFakeTime(1500 * time.Millisecond) // into the tick that finds all rules behind
		began := time.Now()
		s.announceMany("event", 1, "2")
		waited, before := time.Since(began), len(s.journal.entriesOfKind(watcher.EntryVerdicts))
		s.advanceFakeTime(6 * time.Second)
		if all := len(s.journal.entriesOfKind(watcher.EntryVerdicts)); before <= watches || all != 2*watches || waited > time.Second {
			t.Errorf("the event waited %s, with %d verdicts before it and %d in all", waited, before, all)
		}
	})
}

// stallingSampler takes two minutes for each query from a time on.
type stallingSampler struct {
	*fakeServiceAndPrometheus
	from time.Time
}

func (s stallingSampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	if at.After(s.from) {
		<-time.After(2 * time.Minute)
	}
	return s.fakeServiceAndPrometheus.QueryInstant(ctx, at, queries)
}
