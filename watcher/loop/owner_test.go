package loop_test

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

var discardLogger = slog.New(slog.DiscardHandler)

const completedRollbackJournalSummary = "opened decided intended done verified rolled-back"

func TestWatchEndsWithExpectedOutcome(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		world   *fakeServiceAndPrometheus
		plan    *rules.Plan
		play    func(s *ownerHarness)
		journal string // after 2.3.9 has passed
		outcome watcher.WatchOutcome
		calls   int
	}{
		"a healthy version passes": {
			play:    func(s *ownerHarness) { s.deployAndAnnounce("2.4.0"); s.advanceFakeTime(31 * time.Minute) },
			journal: "opened passed", outcome: watcher.OutcomePassed,
		},
		"a bad version is rolled back": {
			world:   &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}},
			play:    func(s *ownerHarness) { s.deployAndAnnounce("2.4.0"); s.advanceFakeTime(40 * time.Minute) },
			journal: completedRollbackJournalSummary, outcome: watcher.OutcomeRolledBack, calls: 1,
		},
		"two active replicas roll back once": {
			world: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}},
			play: func(s *ownerHarness) {
				s.startReplica("b")
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(40 * time.Minute)
			},
			journal: completedRollbackJournalSummary, outcome: watcher.OutcomeRolledBack, calls: 1,
		},
		"Prometheus is down during the whole bake": {
			world: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}},
			play: func(s *ownerHarness) {
				s.isPrometheusDown = true
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(95 * time.Minute)
			},
			journal: "opened blind extended extended undecided", outcome: watcher.OutcomeUndecided,
		},
		"Prometheus is down for ten minutes": {
			world: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}},
			play: func(s *ownerHarness) {
				s.isPrometheusDown = true
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(10 * time.Minute)
				s.Lock()
				s.isPrometheusDown = false
				s.Unlock()
				s.advanceFakeTime(20 * time.Minute)
			},
			journal: "opened blind decided intended done verified rolled-back", outcome: watcher.OutcomeRolledBack, calls: 1,
		},
		"metrics are missing": {
			play: func(s *ownerHarness) {
				s.hasNoMetrics = true
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(95 * time.Minute)
			},
			journal: "opened cannot-judge extended extended undecided", outcome: watcher.OutcomeUndecided,
		},
		"a shadow rule is breached": {
			world:   &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}},
			plan:    watchertest.NewPlan(func(p *rules.Plan) { p.Rules[0].EnforcementMode = rules.ModeShadow }),
			play:    func(s *ownerHarness) { s.deployAndAnnounce("2.4.0"); s.advanceFakeTime(31 * time.Minute) },
			journal: "opened ruled passed", outcome: watcher.OutcomePassed,
		},
		"a rule in mode notify is breached": {
			world:   &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}},
			plan:    watchertest.NewPlan(func(p *rules.Plan) { p.Rules[0].EnforcementMode = rules.ModeNotify }),
			play:    func(s *ownerHarness) { s.deployAndAnnounce("2.4.0"); s.advanceFakeTime(31 * time.Minute) },
			journal: "opened ruled left", outcome: watcher.OutcomeBreachedButLeftLive,
		},
		"rollbacks are disarmed": {
			world: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}},
			play: func(s *ownerHarness) {
				s.safetyGuards.DisarmedReason = "freeze"
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(31 * time.Minute)
			},
			journal: "opened ruled left", outcome: watcher.OutcomeBreachedButLeftLive,
		},
		"the second bad version is rolled back to the last one that passed": {
			world: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0", "2.5.0"}, reportsLiveVersion: true},
			play: func(s *ownerHarness) {
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(40 * time.Second)
				s.deployAndAnnounce("2.5.0") // before 2.4.0 is breached
				s.advanceFakeTime(40 * time.Minute)
				if s.liveVersion != "2.3.9" {
					s.t.Errorf("live: %s, want the last version that passed", s.liveVersion)
				}
			},
			journal: "opened " + completedRollbackJournalSummary, outcome: watcher.OutcomeRolledBack, calls: 1,
		},
		"a quarantined version is deployed again": {
			world: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}},
			play: func(s *ownerHarness) {
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(40 * time.Minute)
				s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.EventID = "again" })
				s.advanceFakeTime(31 * time.Minute)
			},
			journal: completedRollbackJournalSummary + " opened ruled left", outcome: watcher.OutcomeBreachedButLeftLive, calls: 1,
		},
		"a manual rollback is never rolled back": {
			world: &fakeServiceAndPrometheus{badVersions: []string{"2.3.8"}},
			play: func(s *ownerHarness) {
				s.deployAndAnnounce("2.3.8", func(d *rules.Deployment) { d.Step = rules.DeploymentRolledBackToVersion })
				s.advanceFakeTime(31 * time.Minute)
			},
			journal: "opened ruled left", outcome: watcher.OutcomeBreachedButLeftLive,
		},
		"repeated events open one watch": {
			play: func(s *ownerHarness) {
				s.deployAndAnnounce("2.4.0")
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(31 * time.Minute)
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(time.Minute)
			},
			journal: "opened passed", outcome: watcher.OutcomePassed,
		},
		"an outdated event opens no watch": {
			play: func(s *ownerHarness) {
				s.deployAndAnnounce("2.2.0", func(d *rules.Deployment) { d.OccurredAt = time.Now().Add(-2 * time.Hour) })
				s.advanceFakeTime(time.Minute)
			},
			journal: "older-event", outcome: watcher.OutcomePassed,
		},
		"a deployment without a plan is noted once": {
			play: func(s *ownerHarness) {
				s.plan = nil
				s.deployAndAnnounce("2.4.0")
				s.deployAndAnnounce("2.4.0")
			},
			journal: "no-plan", outcome: watcher.OutcomePassed,
		},
		"the bake starts when the rollout has finished": {
			play: func(s *ownerHarness) {
				s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.Step = rules.DeploymentStarted })
				s.advanceFakeTime(20 * time.Minute)
				s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.EventID = "finished" })
				s.advanceFakeTime(25 * time.Minute)
				if s.ledgerOfCheckout().History().Expected().Version != "2.4.0" || s.lastOutcomeOfCheckout() != watcher.OutcomePassed || len(s.ledgerOfCheckout().PastWatches) != 1 {
					s.t.Errorf("ended early: %s", s.journal.summary())
				}
				s.advanceFakeTime(6 * time.Minute)
			},
			journal: "opened step passed", outcome: watcher.OutcomePassed,
		},
		"a slow rollout is noted": {
			play: func(s *ownerHarness) {
				s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.Step = rules.DeploymentStarted })
				s.advanceFakeTime(31 * time.Minute)
			},
			journal: "opened still-rolling", outcome: watcher.OutcomePassed,
		},
		"a cancelled deployment ends its watch": {
			play: func(s *ownerHarness) {
				s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.Step = rules.DeploymentStarted })
				s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.Step = rules.DeploymentCancelled })
				s.advanceFakeTime(time.Minute)
			},
			journal: "opened cancelled", outcome: watcher.OutcomeCancelled,
		},
		"the executor fails permanently": {
			world:   &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}, rollbackError: actions.MarkErrorPermanent(errors.New("no such service"))},
			play:    func(s *ownerHarness) { s.deployAndAnnounce("2.4.0"); s.advanceFakeTime(10 * time.Minute) },
			journal: "opened decided intended done rollback-failed", outcome: watcher.OutcomeRollbackFailed, calls: 1,
		},
		"the executor's response is lost": {
			world:   &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}, rollbackError: errors.New("connection reset")},
			play:    func(s *ownerHarness) { s.deployAndAnnounce("2.4.0"); s.advanceFakeTime(10 * time.Minute) },
			journal: "opened decided intended done unknown", outcome: watcher.OutcomeRollbackResultUnknown, calls: 1,
		},
		"errors continue after the rollback": {
			world: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}},
			play: func(s *ownerHarness) {
				s.deployAndAnnounce("2.4.0")
				s.setBadVersions("2.4.0", "2.3.9")
				s.advanceFakeTime(40 * time.Minute)
			},
			journal: completedRollbackJournalSummary, outcome: watcher.OutcomeRolledBack, calls: 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := c.plan
			if p == nil {
				p = watchertest.NewPlan()
			}
			if c.world == nil {
				c.world = &fakeServiceAndPrometheus{}
			}
			runOwnerTest(t, c.world, p, func(s *ownerHarness) {
				s.deployAndPass("2.3.9")
				mark := s.journal.summary()
				c.play(s)
				s.expectJournalSince(mark, c.journal)
				if got := s.lastOutcomeOfCheckout(); got != c.outcome {
					t.Errorf("outcome %q, want %q", got, c.outcome)
				}
				if len(s.rollbackIdempotencyKeys) != c.calls {
					t.Errorf("%d rollbacks, want %d", len(s.rollbackIdempotencyKeys), c.calls)
				}
			})
		})
	}
}

func TestQuestionEndsWithExpectedOutcome(t *testing.T) {
	for name, c := range map[string]struct {
		silence rules.VoteTimeoutAction
		play    func(s *ownerHarness)
		journal string
		outcome watcher.WatchOutcome
		calls   int
	}{
		"a member of the group votes to roll back": {
			silence: rules.KeepOnVoteTimeout,
			play:    func(s *ownerHarness) { s.castVoteAndCheckError("ben", authority.ChoiceRollBack, nil) },
			journal: "opened ruled voted decided intended done verified rolled-back", outcome: watcher.OutcomeRolledBack, calls: 1,
		},
		"a member of the group votes to keep": {
			silence: rules.RollBackOnVoteTimeout,
			play: func(s *ownerHarness) {
				s.confirmQuestionDelivery()
				s.castVoteAndCheckError("ben", authority.ChoiceKeepVersion, nil)
			},
			journal: "opened ruled told voted kept kept", outcome: watcher.OutcomeKeptByVotes,
		},
		"the person who deployed can't vote": {
			silence: rules.KeepOnVoteTimeout,
			play: func(s *ownerHarness) {
				s.castVoteAndCheckError("ana", authority.ChoiceKeepVersion, authority.ErrVoterBarred)
				s.confirmQuestionDelivery()
			},
			journal: "opened ruled refused told reminded reminded silence left", outcome: watcher.OutcomeBreachedButLeftLive,
		},
		"a person outside the group can't vote": {
			silence: rules.KeepOnVoteTimeout,
			play: func(s *ownerHarness) {
				s.castVoteAndCheckError("mallory", authority.ChoiceRollBack, authority.ErrVoterNotAsked)
				s.confirmQuestionDelivery()
			},
			journal: "opened ruled refused told reminded reminded silence left", outcome: watcher.OutcomeBreachedButLeftLive,
		},
		"silence means rollback": {
			silence: rules.RollBackOnVoteTimeout,
			play:    func(s *ownerHarness) { s.confirmQuestionDelivery() },
			journal: "opened ruled told reminded reminded decided intended done verified rolled-back", outcome: watcher.OutcomeRolledBack, calls: 1,
		},
		"silence doesn't count without a delivery": {
			silence: rules.RollBackOnVoteTimeout,
			play:    func(*ownerHarness) {},
			journal: "opened ruled unheard undecided", outcome: watcher.OutcomeUndecided,
		},
		"the breach ends": {
			silence: rules.RollBackOnVoteTimeout,
			play: func(s *ownerHarness) {
				s.confirmQuestionDelivery()
				s.setBadVersions()
			},
			journal: "opened ruled told ruled passed", outcome: watcher.OutcomePassed,
		},
		"a newer version is deployed": {
			silence: rules.KeepOnVoteTimeout,
			play:    func(s *ownerHarness) { s.deployAndAnnounce("2.5.0") },
			journal: "opened ruled opened passed", outcome: watcher.OutcomePassed,
		},
	} {
		t.Run(name, func(t *testing.T) {
			runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(c.silence)), func(s *ownerHarness) {
				s.deployAndPass("2.3.9")
				mark := s.journal.summary()
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(2 * time.Minute)
				c.play(s)
				s.advanceFakeTime(40 * time.Minute)
				s.expectJournalSince(mark, c.journal)
				if got := s.lastOutcomeOfCheckout(); got != c.outcome || len(s.rollbackIdempotencyKeys) != c.calls {
					t.Errorf("outcome %q after %d rollbacks, want %q after %d", got, len(s.rollbackIdempotencyKeys), c.outcome, c.calls)
				}
			})
		})
	}
}

func (s *ownerHarness) castVoteAndCheckError(person string, choice authority.VoteChoice, want error) {
	s.t.Helper()
	_, err := s.replicas[0].RecordVote(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"}, authority.Vote{Proof: authority.NewClaimedLocalNameProof(person), Choice: choice})
	if !errors.Is(err, want) {
		s.t.Errorf("%s votes %s: %v, want %v", person, choice, err, want)
	}
}

func (s *ownerHarness) confirmQuestionDelivery() {
	s.t.Helper()
	view := s.watchViewOfCheckout()
	if view.Question == nil {
		s.t.Fatal("no question is open")
	}
	told := watcher.NotificationDelivery{Channel: "pager", Audience: actions.AudiencePage, NotifiedEntrySeq: view.Question.QuestionSeq, Receipt: "ok"}
	if err := s.replicas[0].RecordDeliveryResult(s.t.Context(), watchertest.CheckoutLaneID, told); err != nil {
		s.t.Fatal(err)
	}
}

func TestNewerDeploymentIsWatchedAfterRollbackEnds(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, watchertest.NewPlan(), func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		mark := s.journal.summary()
		s.rollbackUnblockedCh = make(chan struct{})
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(2 * time.Minute)
		s.deployAndAnnounce("2.5.0")
		s.advanceFakeTime(time.Second)
		close(s.rollbackUnblockedCh)
		s.advanceFakeTime(31 * time.Minute)
		s.expectJournalSince(mark, "opened decided intended newer-waits done opened passed")
		if past := s.ledgerOfCheckout().PastWatches; past[len(past)-2].Outcome != watcher.OutcomeRolledBack {
			t.Errorf("2.4.0 ended as %q", past[len(past)-2].Outcome)
		}
	})
}

func TestConcurrentDeploymentPreventsRollbackDecision(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, watchertest.NewPlan(), func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		mark := s.journal.summary()
		s.journal.beforeDecisionAppend = func() { // as another replica would
			entries, _ := s.journal.ReadEntriesToRebuildLane(s.t.Context(), watchertest.CheckoutLaneID)
			d := rules.Deployment{EventID: "event-2.5.0", Service: "checkout", Environment: "production", Version: "2.5.0", Step: rules.DeploymentFinished, OccurredAt: time.Now(), DeployedBy: "ana"}
			e, _ := watcher.RebuildLane(watchertest.CheckoutLaneID, entries).NextEntry(watcher.LaneInput{Now: time.Now(), DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: s.plan}})
			if _, err := s.journal.AppendIfLaneUnchanged(s.t.Context(), e); err != nil {
				t.Error(err)
			}
		}
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(40 * time.Minute)
		if got, want := s.journalSummarySinceEarlierOne(mark), "opened opened passed"; got != want || len(s.rollbackIdempotencyKeys) != 0 {
			t.Errorf("journal: %s, %d rollbacks\nwant:    %s, none", got, len(s.rollbackIdempotencyKeys), want)
		}
	})
}

func TestEventOfOwnRollbackConfirmsItWithoutOpeningWatch(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, watchertest.NewPlan(), func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		mark := s.journal.summary()
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(75 * time.Second)
		s.deployAndAnnounce("2.3.9", func(d *rules.Deployment) { d.EventID, d.Step = "by the tool", rules.DeploymentRolledBackToVersion })
		s.advanceFakeTime(40 * time.Minute)
		s.deployAndAnnounce("2.3.9", func(d *rules.Deployment) {
			d.EventID, d.Step = "by the tool, later", rules.DeploymentRolledBackToVersion
		})
		s.advanceFakeTime(time.Minute)
		s.expectJournalSince(mark, "opened decided intended done step verified rolled-back")
	})
}

func TestRollbackInterruptedByCrashIsResolvedAfterRestart(t *testing.T) {
	for name, c := range map[string]struct {
		world   *fakeServiceAndPrometheus
		outcome watcher.WatchOutcome
		calls   int
	}{
		"does not try again, and says unknown":                   {&fakeServiceAndPrometheus{}, watcher.OutcomeRollbackResultUnknown, 1},
		"finds that it was done, where the tool can tell":        {&fakeServiceAndPrometheus{reportsLiveVersion: true}, watcher.OutcomeRolledBack, 1},
		"tries again with the same key, where that does no harm": {&fakeServiceAndPrometheus{isRollbackIdempotent: true}, watcher.OutcomeRolledBack, 2},
	} {
		t.Run(name, func(t *testing.T) {
			c.world.badVersions = []string{"2.4.0"}
			runOwnerTest(t, c.world, watchertest.NewPlan(), func(s *ownerHarness) {
				s.deployAndPass("2.3.9")
				s.rollbackUnblockedCh = make(chan struct{})
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(2 * time.Minute)
				s.replicas[0].stopAndWait()
				close(s.rollbackUnblockedCh)
				s.startReplica("a2")
				s.advanceFakeTime(20 * time.Minute)
				if got := s.lastOutcomeOfCheckout(); got != c.outcome || len(s.rollbackIdempotencyKeys) != c.calls {
					t.Errorf("outcome %q after %d rollbacks, want %q after %d", got, len(s.rollbackIdempotencyKeys), c.outcome, c.calls)
				}
				if len(slices.Compact(slices.Clone(s.rollbackIdempotencyKeys))) != 1 {
					t.Errorf("idempotency keys differ: %v", s.rollbackIdempotencyKeys)
				}
			})
		})
	}
}

func TestRestartedOwnerRebuildsEvidence(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, watchertest.NewPlan(), func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		mark := s.journal.summary()
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(25 * time.Second) // one bad result
		s.replicas[0].stopAndWait()
		s.advanceFakeTime(5 * time.Minute)
		s.startReplica("a2")
		s.advanceFakeTime(2 * time.Second) // less than an interval: missed instants are evaluated at once
		if got := s.journalSummarySinceEarlierOne(mark); !strings.HasPrefix(got, "opened decided intended done") {
			t.Errorf("journal: %s", got)
		}
	})
}

func TestRepeatedDeliveryIsRecordedOnce(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, watchertest.NewPlan(), func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(time.Minute)
		for _, told := range []watcher.NotificationDelivery{
			{Channel: "chat", NotifiedEntrySeq: 1, Receipt: "a"},
			{Channel: "phone", NotifiedEntrySeq: 1, Receipt: "b"},
			{Channel: "chat", NotifiedEntrySeq: 1, Receipt: "c"}, // sent again after a restart
			{Channel: "phone", NotifiedEntrySeq: 1, Receipt: "d"},
		} {
			if err := s.replicas[0].RecordDeliveryResult(s.t.Context(), watchertest.CheckoutLaneID, told); err != nil {
				t.Fatal(err)
			}
		}
		s.expectJournalSince("", "opened told told")
	})
}

func TestNoRollbackWhileJournalRefusesEntries(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, watchertest.NewPlan(), func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		mark := s.journal.summary()
		s.deployAndAnnounce("2.4.0")
		s.journal.setAppendError(errors.New("no space left on device"))
		s.advanceFakeTime(10 * time.Minute)
		if len(s.rollbackIdempotencyKeys) != 0 {
			t.Error("rolled back without an intent in the journal")
		}
		s.journal.setAppendError(nil)
		s.advanceFakeTime(40 * time.Minute)
		s.expectJournalSince(mark, completedRollbackJournalSummary)
	})
}

func TestUnwrittenRollbackResultIsRetriedOnShutdown(t *testing.T) {
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, plan: watchertest.NewPlan(), shutdownGracePeriod: 5 * time.Second}, func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		s.rollbackUnblockedCh = make(chan struct{})
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(2 * time.Minute)
		s.journal.setAppendError(errors.New("no space left on device"))
		close(s.rollbackUnblockedCh)
		s.advanceFakeTime(time.Millisecond) // less than a tick
		s.journal.setAppendError(nil)
		s.replicas[0].stopAndWait()
		if got := s.journal.summary(); !strings.Contains(got, "intended done") {
			t.Errorf("the rollback's result is missing: %s", got)
		}
	})
}
