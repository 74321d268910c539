package loop_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

type resultCorruptingSampler struct {
	*fakeServiceAndPrometheus
	corruptResults func(results []rules.QueryResult) []rules.QueryResult
}

func (o *resultCorruptingSampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	results := o.fakeServiceAndPrometheus.QueryInstant(ctx, at, queries)
	o.Lock()
	defer o.Unlock()
	if o.corruptResults != nil {
		results = o.corruptResults(results)
	}
	return results
}

func (o *resultCorruptingSampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	return queryEachInstant(ctx, o, from, to, step, queries)
}

func TestFaultySamplerOnlyMakesRulesBlind(t *testing.T) {
	for name, odd := range map[string]func([]rules.QueryResult) []rules.QueryResult{
		"it panics":                   func([]rules.QueryResult) []rules.QueryResult { panic(panics.Deliberate) },
		"it returns no results":       func([]rules.QueryResult) []rules.QueryResult { return nil },
		"it returns too few results":  func(r []rules.QueryResult) []rules.QueryResult { return r[:len(r)-1] },
		"it returns too many results": func(r []rules.QueryResult) []rules.QueryResult { return append(r, r[0]) },
		"it returns an unknown error": func(r []rules.QueryResult) []rules.QueryResult { r[0].Err = errors.New("no class"); return r },
		"it returns an unknown error class": func(r []rules.QueryResult) []rules.QueryResult {
			r[0].Err = &rules.QueryError{Err: errors.New("?")}
			return r
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}
			sampler := &resultCorruptingSampler{fakeServiceAndPrometheus: w}
			runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) { c.Sampler = sampler }}, func(s *ownerHarness) {
				s.deployAndPass("2.3.9")
				mark := s.journal.summary()
				w.Lock()
				sampler.corruptResults = odd
				w.Unlock()
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(10 * time.Minute)
				if got := s.journalSummarySinceEarlierOne(mark); got != "opened blind" || len(s.rollbackIdempotencyKeys) > 0 {
					t.Errorf("journal: %s, %d rollbacks", got, len(s.rollbackIdempotencyKeys))
				}
				w.Lock()
				sampler.corruptResults = nil
				w.Unlock()
				s.advanceFakeTime(15 * time.Minute)
				s.expectJournalSince(mark, "opened blind "+strings.TrimPrefix(completedRollbackJournalSummary, "opened "))
			})
		})
	}
}

type ruleWithPanickingEvidence struct{ panicsOnStart bool }

func (ruleWithPanickingEvidence) Queries(rules.Deployment) []rules.Query { return nil }
func (r ruleWithPanickingEvidence) NewEvidence(rules.Deployment) rules.Evidence {
	if r.panicsOnStart {
		panic(panics.Deliberate)
	}
	return r
}

func (ruleWithPanickingEvidence) AddQueryResultsAndEvaluate(time.Time, []rules.QueryResult) rules.Evaluation {
	panic(panics.Deliberate)
}

func TestPanickingRuleIsBlindAndOtherRulesContinue(t *testing.T) {
	for name, odd := range map[string]rules.Rule{"when it starts": ruleWithPanickingEvidence{panicsOnStart: true}, "when it evaluates": ruleWithPanickingEvidence{}} {
		t.Run(name, func(t *testing.T) {
			build := func(p rules.Plan) ([]rules.Rule, error) {
				return []rules.Rule{threeBadResultsRule{"errors", 15 * time.Second}, odd}, nil
			}
			runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, plan: watchertest.NewPlan(watchertest.WithRules("errors", "latency")), modifyConfigOfEveryReplica: func(c *loop.Config) { c.BuildRules = build }}, func(s *ownerHarness) {
				s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.PreviousVersion = "2.3.9" })
				s.advanceFakeTime(10 * time.Minute)
				view := s.watchViewOfCheckout()
				if len(view.Evaluations) != 2 || view.Evaluations[1].Verdict != rules.VerdictBlind {
					t.Fatalf("%+v", view.Evaluations)
				}
				if view.Evaluations[0].Verdict != rules.VerdictBreached || view.Ruling.DecidingRuleName != "errors" {
					t.Errorf("other rule: %+v, ruling: %+v", view.Evaluations[0], view.Ruling)
				}
			})
		})
	}
}

func TestWatchIsBlindWhenRulesCannotBeBuilt(t *testing.T) {
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.BuildRules = func(rules.Plan) ([]rules.Rule, error) { return nil, errors.New("no such kind") }
	}}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(95 * time.Minute)
		s.expectJournalSince("", "opened blind extended extended undecided")
	})
}

type ruleWithoutQueries struct{}

func (ruleWithoutQueries) Queries(rules.Deployment) []rules.Query        { return nil }
func (u ruleWithoutQueries) NewEvidence(rules.Deployment) rules.Evidence { return u }
func (ruleWithoutQueries) AddQueryResultsAndEvaluate(time.Time, []rules.QueryResult) rules.Evaluation {
	return rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: "No queries."}
}

func TestRuleWithoutQueriesIsEvaluated(t *testing.T) {
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.BuildRules = func(rules.Plan) ([]rules.Rule, error) { return []rules.Rule{ruleWithoutQueries{}}, nil }
	}}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(31 * time.Minute)
		s.expectJournalSince("", "opened passed")
	})
}

func TestChangedIntervalAppliesFromNextWatch(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2.5.0"}}, watchertest.NewPlan(), func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		s.plan = watchertest.NewPlan(func(p *rules.Plan) { p.EvaluationInterval = rules.Duration(time.Minute) })
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(10 * time.Minute)
		s.plan = watchertest.NewPlan(func(p *rules.Plan) { p.EvaluationInterval = rules.Duration(5 * time.Second) })
		s.deployAndAnnounce("2.5.0")
		s.advanceFakeTime(30 * time.Second)
		if got := s.lastOutcomeOfCheckout(); len(s.rollbackIdempotencyKeys) != 1 {
			t.Errorf("%d rollbacks, outcome %q: %s", len(s.rollbackIdempotencyKeys), got, s.journal.summary())
		}
	})
}

func TestPanickingLaneIsSuspendedAndOtherLanesContinue(t *testing.T) {
	var odd atomic.Value
	odd.Store("")
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.ActiveSafetyGuardsForService = func(service string) watcher.ActiveSafetyGuards {
			if service == odd.Load() {
				panic(panics.Deliberate)
			}
			return watcher.ActiveSafetyGuards{}
		}
	}}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0")
		s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.Service = "payment" })
		s.advanceFakeTime(time.Minute)
		odd.Store("checkout")
		s.advanceFakeTime(10 * time.Minute)
		odd.Store("")
		s.expectJournalSince("", "opened opened set-aside")
		aside := slices.IndexFunc(s.journal.entries, func(e watcher.Entry) bool { return e.NoteTopic == watcher.NoteTopicLaneSuspendedAfterPanics })
		if got := s.journal.entries[aside].Text; !strings.Contains(got, "There were 3 internal errors") {
			t.Errorf("text of the note: %s", got)
		}
		if err := s.replicas[0].SubmitDeploymentEvent(s.t.Context(), rules.Deployment{EventID: "next", Service: "checkout", Environment: "production", Version: "3"}); err == nil {
			t.Error("a suspended lane accepted an event")
		}
		if _, err := s.replicas[0].CancelWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"}, authority.NewClaimedLocalNameProof("ben"), "why"); err == nil {
			t.Error("a suspended lane accepted a cancellation")
		}
		if _, err := s.replicas[0].OpenRollbackQuestion(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"}, authority.NewClaimedLocalNameProof("ben"), "why"); err == nil || !strings.Contains(err.Error(), "3 internal errors") {
			t.Errorf("rollback request on a suspended lane: %v", err)
		}
		s.advanceFakeTime(20 * time.Minute)
		s.expectJournalSince("", "opened opened set-aside passed")
		s.replicas[0].stopAndWait()
		s.startReplica("a2")
		s.advanceFakeTime(time.Minute)
		s.expectJournalSince("", "opened opened set-aside passed passed")
	})
}

// withCanaryStage adds a stage that bakes for ten minutes.
func withCanaryStage(p *rules.Plan) {
	p.StageSpecs = []rules.StageSpec{{StageName: "5%", BakeDuration: watchertest.Minutes(10)}}
}

func TestStageOfSuspendedLaneIsHeld(t *testing.T) {
	var odd atomic.Bool
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: watchertest.NewPlan(withCanaryStage), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.ActiveSafetyGuardsForService = func(string) watcher.ActiveSafetyGuards {
			if odd.Load() {
				panic(panics.Deliberate)
			}
			return watcher.ActiveSafetyGuards{}
		}
	}}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.Step, d.StageName = rules.DeploymentStageReached, "5%" })
		s.advanceFakeTime(11 * time.Minute)
		about := watcher.PromotionAdviceRequest{Service: "checkout", Version: "2.4.0", Stage: "5%"}
		if advice, err := watcher.AdvisePromotion(s.t.Context(), s.replicas[0], about); err != nil || advice.Verdict != watcher.PromotionVerdictPromote {
			t.Fatalf("%+v, %v", advice, err)
		}
		odd.Store(true)
		s.advanceFakeTime(10 * time.Minute)
		odd.Store(false)
		advice, err := watcher.AdvisePromotion(s.t.Context(), s.replicas[0], about)
		if err != nil || advice.Verdict != watcher.PromotionVerdictHold || !strings.Contains(advice.Reason, "internal errors") {
			t.Errorf("advice for a suspended lane: %+v, %v", advice, err)
		}
	})
}

func TestPanickingRequestReturnsErrorAndLoopContinues(t *testing.T) {
	var odd atomic.Bool
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.ActiveSafetyGuardsForService = func(string) watcher.ActiveSafetyGuards {
			if odd.Load() {
				panic(panics.Deliberate)
			}
			return watcher.ActiveSafetyGuards{}
		}
	}}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0")
		odd.Store(true)
		if _, err := s.replicas[0].ShowWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"}); !errors.Is(err, panics.ErrInternal) {
			t.Errorf("got %v", err)
		}
		odd.Store(false)
		if view := s.watchViewOfCheckout(); view.Version != "2.4.0" {
			t.Errorf("got %+v", view)
		}
	})
}

func TestOwnerRunsOnceAndRefusesCallsAfterStop(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, watchertest.NewPlan(), func(s *ownerHarness) {
		r := s.replicas[0]
		synctest.Wait()
		if err := r.Run(s.t.Context(), 0); err == nil {
			t.Error("it ran twice")
		}
		r.stopAndWait()
		d := rules.Deployment{EventID: "x", Service: "checkout", Environment: "production", Version: "1"}
		if err := r.SubmitDeploymentEvent(s.t.Context(), d); !errors.Is(err, watcher.ErrNotActive) {
			t.Errorf("announced: %v", err)
		}
		if _, err := r.ListLanes(s.t.Context()); !errors.Is(err, watcher.ErrNotActive) {
			t.Errorf("listed: %v", err)
		}
	})
}

func TestCallBeforeOwnerRunsWaitsUntilContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &ownerHarness{t: t, fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: watchertest.NewPlan(), journal: &memoryJournal{}}
		owner, err := loop.NewOwner(s.newOwnerConfig("a"))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := owner.SubmitDeploymentEvent(ctx, rules.Deployment{Service: "checkout", Version: "1"}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	})
}

func TestCancelledContextDuringAppendEndsLoop(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, watchertest.NewPlan(), func(s *ownerHarness) {
		s.journal.blocksAppends = true
		answer := make(chan error)
		go func() {
			answer <- s.replicas[0].SubmitDeploymentEvent(s.t.Context(), rules.Deployment{EventID: "x", Service: "checkout", Environment: "production", Version: "1"})
		}()
		s.advanceFakeTime(time.Minute)
		s.replicas[0].stopAndWait()
		if err := <-answer; err == nil {
			t.Error("an event was accepted that is not in the journal")
		}
	})
}

func TestStopWaitsForRunningRollbackWithinGracePeriod(t *testing.T) {
	for name, c := range map[string]struct {
		world   *fakeServiceAndPrometheus
		takes   time.Duration // the rollback, after the stop
		waits   time.Duration // the stop
		journal string
	}{
		"it ends within the grace period": {&fakeServiceAndPrometheus{}, 3 * time.Second, 3 * time.Second, "opened decided intended done"},
		"it takes longer":                 {&fakeServiceAndPrometheus{}, time.Hour, 5 * time.Second, "opened decided intended"},
		"it ignores its cancellation":     {&fakeServiceAndPrometheus{ignoresRollbackCancellation: true}, time.Hour, 6 * time.Second, "opened decided intended"},
	} {
		t.Run(name, func(t *testing.T) {
			c.world.badVersions = []string{"2.4.0"}
			runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: c.world, plan: watchertest.NewPlan(), shutdownGracePeriod: 5 * time.Second}, func(s *ownerHarness) {
				s.deployAndPass("2.3.9")
				mark := s.journal.summary()
				hang := make(chan struct{})
				s.rollbackUnblockedCh = hang
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(2 * time.Minute)
				stopped := time.Now()
				time.AfterFunc(c.takes, func() { close(hang) })
				s.replicas[0].stopAndWait()
				if took := time.Since(stopped); took != c.waits {
					t.Errorf("stopping took %s, want %s", took, c.waits)
				}
				s.expectJournalSince(mark, c.journal)
				<-time.After(2 * time.Hour) // let the bubble find goroutines that never end
			})
		})
	}
}

func TestRollbackOfOtherReplicaIsTakenOverOnlyAfterItsTimeout(t *testing.T) {
	for name, c := range map[string]struct {
		world   *fakeServiceAndPrometheus
		after   time.Duration
		outcome watcher.WatchOutcome
		calls   int
	}{
		"the other replica may still be running": {&fakeServiceAndPrometheus{}, 4 * time.Minute, watcher.OutcomePassed, 1},
		"the live version is unknown":            {&fakeServiceAndPrometheus{}, 8 * time.Minute, watcher.OutcomeRollbackResultUnknown, 1},
		"it was rolled back":                     {&fakeServiceAndPrometheus{reportsLiveVersionAfterTakeover: true}, 20 * time.Minute, watcher.OutcomeRolledBack, 1},
		"the executor is idempotent":             {&fakeServiceAndPrometheus{isRollbackIdempotent: true}, 20 * time.Minute, watcher.OutcomeRolledBack, 2},
		"it was not rolled back":                 {&fakeServiceAndPrometheus{reportsLiveVersionAfterTakeover: true, rollbackError: errors.New("interrupted")}, 8 * time.Minute, watcher.OutcomeRollbackResultUnknown, 1},
	} {
		t.Run(name, func(t *testing.T) {
			c.world.badVersions = []string{"2.4.0"}
			runOwnerTest(t, c.world, watchertest.NewPlan(), func(s *ownerHarness) {
				s.deployAndPass("2.3.9")
				other := s.startReplica("b")
				hang := make(chan struct{})
				s.rollbackUnblockedCh = hang
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(2 * time.Minute)
				writer := s.replicas[0]
				page := s.journal.lastEntry()
				if page.NoteTopic != watcher.NoteTopicRollbackStuck {
					t.Fatalf("the replica that waits hasn't paged: %s", s.journal.summary())
				}
				if page.ReplicaName != "b" {
					writer = other
				}
				writer.stopAndWait()
				s.Lock()
				s.rollbackUnblockedCh, s.reportsLiveVersion = nil, s.reportsLiveVersionAfterTakeover
				s.Unlock()
				close(hang)
				s.advanceFakeTime(c.after)
				if got := s.lastOutcomeOfCheckout(); got != c.outcome || len(s.rollbackIdempotencyKeys) != c.calls {
					t.Errorf("outcome %q after %d calls, want %q after %d: %s", got, len(s.rollbackIdempotencyKeys), c.outcome, c.calls, s.journal.summary())
				}
			})
		})
	}
}

func TestPermanentAppendConflictReturnsError(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, watchertest.NewPlan(), func(s *ownerHarness) {
		s.journal.setAppendError(watcher.ErrJournalConflict)
		if err := s.replicas[0].SubmitDeploymentEvent(s.t.Context(), rules.Deployment{EventID: "x", Service: "checkout", Environment: "production", Version: "1"}); err == nil {
			t.Error("an event was accepted that is not in the journal")
		}
	})
}

func TestRollbackResultIsRetriedUntilJournalAcceptsIt(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, watchertest.NewPlan(), func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		mark := s.journal.summary()
		hang := make(chan struct{})
		s.rollbackUnblockedCh = hang
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(2 * time.Minute)
		s.journal.setAppendError(errors.New("no space left on device"))
		close(hang)
		s.advanceFakeTime(10 * time.Minute)
		s.journal.setAppendError(nil)
		s.advanceFakeTime(40 * time.Minute)
		if got := s.journalSummarySinceEarlierOne(mark); got != completedRollbackJournalSummary || len(s.rollbackIdempotencyKeys) != 1 {
			t.Errorf("journal: %s, %d rollbacks", got, len(s.rollbackIdempotencyKeys))
		}
	})
}

func TestFencedOwnerStopsRollbackImmediately(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, watchertest.NewPlan(), func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		s.rollbackUnblockedCh = make(chan struct{})
		s.replicas[0].stopAndWait()
		owner, err := loop.NewOwner(s.newOwnerConfig("b"))
		if err != nil {
			t.Fatal(err)
		}
		ctx, fence := context.WithCancelCause(s.t.Context())
		if err := owner.LoadJournal(ctx); err != nil {
			t.Fatal(err)
		}
		gone := make(chan struct{})
		go func() { _ = owner.Run(ctx, time.Hour); close(gone) }()
		s.replicas = []*replica{{Owner: owner, cancelRun: func() { fence(nil) }, stoppedCh: gone}}
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(2 * time.Minute)
		mark := s.journal.summary()
		begun := time.Now()
		fence(loop.ErrAnotherReplicaMayBeActive)
		<-gone
		if took := time.Since(begun); len(s.rollbackIdempotencyKeys) != 1 || took > 2*time.Second {
			t.Errorf("stopping took %s, %d rollbacks", took, len(s.rollbackIdempotencyKeys))
		}
		s.expectJournalSince(mark, "")
	})
}

func TestResumedRollbackDoesNotReplaceNewerDeployment(t *testing.T) {
	w := &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}, isRollbackIdempotent: true}
	runOwnerTest(t, w, watchertest.NewPlan(), func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		mark := s.journal.summary()
		s.rollbackUnblockedCh = make(chan struct{})
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(2 * time.Minute)
		s.deployAndAnnounce("2.5.0")
		s.replicas[0].stopAndWait()
		s.Lock()
		s.rollbackUnblockedCh = nil
		s.Unlock()
		s.startReplica("b")
		s.advanceFakeTime(2 * time.Minute)
		if len(s.rollbackIdempotencyKeys) != 1 || !strings.HasPrefix(s.journalSummarySinceEarlierOne(mark), "opened decided intended newer-waits done opened") {
			t.Errorf("%d rollbacks; journal: %s", len(s.rollbackIdempotencyKeys), s.journalSummarySinceEarlierOne(mark))
		}
	})
}
