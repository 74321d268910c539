package loop_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/backtest"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/record"
	"github.com/bakewatch/bakewatch/watcher/report"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// lateOrders is checkout after 1 and 2 have passed.
type lateOrders struct {
	*ownerHarness
	passed watcher.WatchView // of 2
}

func runAfterPass(t *testing.T, plan *rules.Plan, play func(s lateOrders), changesOf2 ...func(*rules.Deployment)) {
	t.Helper()
	plan.BakeDuration = watchertest.Minutes(3)
	s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{reportsLiveVersion: true}, plan: plan}
	s.modifyConfigOfEveryReplica = func(c *loop.Config) { c.Journal = memoryJournalWithHistoryReader{s.journal} }
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployAndAnnounce("1")
		s.advanceFakeTime(4 * time.Minute)
		s.deployAndAnnounce("2", changesOf2...)
		s.advanceFakeTime(4 * time.Minute)
		play(lateOrders{s, s.watchViewOfCheckout()})
	})
	for _, f := range audit.CheckEntries(s.journal.entries).Findings {
		t.Error(f)
	}
}

func (s lateOrders) order(person string, name any, from, to string) error {
	ref := watcher.WatchRef{NumberEventIDOrService: fmt.Sprint(name), FromVersion: from, ToVersion: to}
	_, err := s.replicas[0].OpenRollbackQuestion(s.t.Context(), ref, authority.NewClaimedLocalNameProof(person), "invoices are wrong")
	s.advanceFakeTime(time.Second)
	return err
}

func (s lateOrders) expectTaken(person string, name any) {
	s.t.Helper()
	if err := s.order(person, name, "2", "1"); err != nil {
		s.t.Fatalf("the order was refused: %v", err)
	}
}

func (s lateOrders) expectRefused(name any, from, to, want string) {
	s.t.Helper()
	calls := s.countCalls()
	if err := s.order("ben", name, from, to); !errors.Is(err, watcher.ErrRefused) || !strings.Contains(err.Error(), want) || s.countCalls() != calls {
		s.t.Errorf("order for %v from %q to %q: got %v and %d calls, want a refusal with %q", name, from, to, err, s.countCalls()-calls, want)
	}
}

func (s lateOrders) countCalls() int {
	s.Lock()
	defer s.Unlock()
	return len(s.rollbackIdempotencyKeys)
}

func (s lateOrders) expectRolledBack() {
	s.t.Helper()
	s.advanceFakeTime(3 * time.Minute)
	ledger, view := s.ledgerOfCheckout(), s.watchViewOfCheckout()
	if ledger.History().Expected().Version != "1" || !slices.Contains(ledger.QuarantinedVersions, "2") || view.Outcome != watcher.OutcomeRolledBack || view.VerificationText == "" {
		s.t.Errorf("live %s, quarantined %v, outcome %q; journal: %s", ledger.History().Expected().Version, ledger.QuarantinedVersions, view.Outcome, s.journal.summary())
	}
}

// restartAfter changes the journal while no replica runs.
func (s lateOrders) restartAfter(downtime time.Duration, change func([]watcher.Entry) []watcher.Entry) {
	s.replicas[0].stopAndWait()
	s.replicas = nil
	s.advanceFakeTime(downtime)
	s.journal.entries = change(s.journal.entries)
	s.startReplica("b")
}

func withoutEndedWatches(entries []watcher.Entry) []watcher.Entry {
	for _, e := range entries {
		if e.Ledger != nil {
			e.Ledger.Ended = nil
		}
	}
	return entries
}

// withExpiredWatches leaves only the summary, under the last sequence.
func withExpiredWatches(entries []watcher.Entry) []watcher.Entry {
	summary := watcher.RebuildLane(watchertest.CheckoutLaneID, entries).Summary(time.Now())
	for i, e := range entries {
		entries[i] = summary
		entries[i].Lane, entries[i].Seq, entries[i].Hash, entries[i].At = e.Lane, e.Seq, e.Hash, e.At
	}
	return entries
}

func TestPassedVersionIsRolledBackOnceDaysLater(t *testing.T) {
	for name, change := range map[string]func([]watcher.Entry) []watcher.Entry{
		"after a restart":               slices.Clip[[]watcher.Entry],
		"from an older version's store": withoutEndedWatches,
		"after its entries expired":     withExpiredWatches,
		"after both":                    func(e []watcher.Entry) []watcher.Entry { return withExpiredWatches(withoutEndedWatches(e)) },
	} {
		t.Run(name, func(t *testing.T) {
			runAfterPass(t, watchertest.NewPlan(), func(s lateOrders) {
				s.restartAfter(72*time.Hour, change)
				if offer := s.watchViewOfCheckout().RollbackOffer; !offer.IsOpen() || offer.From != "2" || offer.To != "1" {
					s.t.Fatalf("offer %+v", offer)
				}
				s.expectRefused("checkout", "", "", "--from 2 --to 1")
				s.expectRefused("checkout", "2", "", "name both versions")
				s.expectRefused("checkout", "2", "0", "can only be rolled back to 1")
				s.expectRefused("checkout", "1", "0", "runs 2 by now")
				s.expectTaken("ben", "checkout")
				s.expectRefused("checkout", "2", "1", "already rolled back to 1")
				s.expectRolledBack()
				s.expectRefused(s.passed.WatchSeq, "2", "1", "already rolled back to 1")
				s.expectRefused("checkout", "1", "2", "never itself rolled back")
			})
		})
	}
}

func TestOldOrderLeavesLaterDeploymentsAlone(t *testing.T) {
	runAfterPass(t, watchertest.NewPlan(), func(s lateOrders) {
		s.deployAndAnnounce("2", func(d *rules.Deployment) { d.EventID, d.ShouldWatchAgain = "again", true })
		s.expectRefused(s.passed.WatchSeq, "2", "1", "about another deployment")
		s.deployAndAnnounce("3")
		s.expectRefused(s.passed.WatchSeq, "2", "1", "runs 3 by now")
		s.advanceFakeTime(4 * time.Minute)
		s.expectRefused("checkout", "2", "1", "runs 3 by now")
		if last := s.journal.lastEntry(); last.NoteTopic != watcher.NoteTopicVoteRefused || last.Vote.Person != "ben" {
			t.Errorf("the journal lacks the refusal: %+v", last)
		}
	})
}

func TestFailedLateRollbackIsOnlyTriedAgainByItsNumber(t *testing.T) {
	runAfterPass(t, watchertest.NewPlan(), func(s lateOrders) {
		s.rollbackError = actions.MarkErrorPermanent(errors.New("locked"))
		s.expectTaken("ben", s.passed.WatchSeq)
		failed := s.watchViewOfCheckout().WatchSeq
		s.expectRefused("checkout", "2", "1", fmt.Sprintf("To try again: bakewatch rollback %d", failed))
		s.expectRefused(s.passed.WatchSeq, "2", "1", "already tried")
		s.rollbackError = nil
		s.expectTaken("ben", failed)
		s.expectRolledBack()
	})
}

func TestLateOrderMeetsTheGuardsOfABake(t *testing.T) {
	for want, change := range map[string]func(lateOrders){
		"disarmed":              func(s lateOrders) { s.safetyGuards.DisarmedReason = "freeze" },
		"no plan covers it":     func(s lateOrders) { s.plan = nil },
		"can't be rolled back":  func(s lateOrders) { s.plan = watchertest.NewPlan(cannotGoBack) },
		"names people":          func(s lateOrders) { s.plan = watchertest.NewPlan(onlyNotifies) },
		"1 is older than 3":     func(s lateOrders) { s.deployAndCancel("3", new(false)) },
		"last saw 7 live":       func(s lateOrders) { s.Lock(); s.liveVersion = "7"; s.Unlock(); s.advanceFakeTime(5 * time.Minute) },
		"is itself a rollback.": func(s lateOrders) { s.goBackTo2From("3") },
	} {
		t.Run(want, func(t *testing.T) {
			runAfterPass(t, watchertest.NewPlan(), func(s lateOrders) {
				change(s)
				offer := s.watchViewOfCheckout().RollbackOffer
				if offer == nil || !strings.Contains(offer.Refusal, want) {
					t.Errorf("offer %+v", offer)
				}
				s.expectRefused("checkout", "2", "1", want)
			})
		})
	}
}

func (s lateOrders) deployAndCancel(version string, isReversible *bool) {
	for _, step := range []rules.DeploymentStep{rules.DeploymentStarted, rules.DeploymentCancelled} {
		s.deployAndAnnounce(version, func(d *rules.Deployment) { d.Step, d.IsReversible = step, isReversible })
	}
	s.Lock()
	s.liveVersion = "2"
	s.Unlock()
}

func (s lateOrders) goBackTo2From(version string) {
	s.deployAndAnnounce(version)
	s.deployAndAnnounce("2", func(d *rules.Deployment) { d.EventID = "back" })
	s.advanceFakeTime(4 * time.Minute)
}

func TestIrreversibleVersionOfAnOlderStoreStays(t *testing.T) {
	for name, change := range map[string]func([]watcher.Entry) []watcher.Entry{
		"with its entries":          withoutEndedWatches,
		"after its entries expired": func(e []watcher.Entry) []watcher.Entry { return withExpiredWatches(withoutEndedWatches(e)) },
	} {
		t.Run(name, func(t *testing.T) {
			runAfterPass(t, watchertest.NewPlan(), func(s lateOrders) {
				s.restartAfter(0, change)
				s.expectRefused("checkout", "2", "1", "can't be rolled back")
			}, func(d *rules.Deployment) { d.IsReversible = new(false) })
		})
	}
}

func TestLateOrderIsRefusedIfTheLastWatchSaysTooLittle(t *testing.T) {
	for want, change := range map[string]func(lateOrders){
		"may no longer run": func(s lateOrders) {
			s.deployAndAnnounce("2", func(d *rules.Deployment) { d.EventID, d.ShouldWatchAgain = "again", true })
			s.deployAndAnnounce("2", func(d *rules.Deployment) {
				d.EventID, d.Step, d.StoppedReason = "again", rules.DeploymentCancelled, "The service was deleted."
			})
		},
		"was never watched": func(s lateOrders) {
			plan := s.plan
			s.plan = nil
			s.deployAndAnnounce("3")
			s.advanceFakeTime(time.Minute)
			s.deployAndAnnounce("2", func(d *rules.Deployment) { d.EventID = "again" })
			s.plan = plan
		},
		"To try again: bakewatch rollback": func(s lateOrders) {
			s.expectTaken("ben", "checkout")
			s.expectRolledBack()
			s.Lock()
			s.liveVersion = "2"
			s.Unlock()
			s.advanceFakeTime(2 * time.Minute)
		},
	} {
		t.Run(want, func(t *testing.T) {
			runAfterPass(t, watchertest.NewPlan(), func(s lateOrders) {
				change(s)
				s.expectRefused("checkout", "2", "1", want)
			})
		})
	}
}

func TestLateOrderAsksVotersAndChangesNothingIfTheyKeepTheVersion(t *testing.T) {
	runAfterPass(t, watchertest.NewPlan(asksOnCall), func(s lateOrders) {
		if needs := s.passed.RollbackOffer.RequiredVotesByGroup; needs["oncall"] != 1 {
			t.Errorf("the offer needs %v", needs)
		}
		s.expectTaken("zoe", "checkout")
		s.expectRefused("checkout", "2", "1", "already open")
		keep := authority.Vote{Proof: authority.NewClaimedLocalNameProof("eve"), Choice: authority.ChoiceKeepVersion}
		if _, err := s.replicas[0].RecordVote(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"}, keep); err != nil {
			s.t.Fatal(err)
		}
		s.advanceFakeTime(time.Minute)
		if got := s.watchViewOfCheckout().Outcome; got != watcher.OutcomePassed || s.countCalls() != 0 {
			t.Errorf("outcome %q and %d calls after a vote to keep", got, s.countCalls())
		}
		s.expectTaken("ben", s.passed.WatchSeq)
		s.expectRolledBack()
		s.expectOneMissedRelease(2)
	})
}

func TestVersionBeforeACancelledDeploymentCanBeRolledBack(t *testing.T) {
	runAfterPass(t, watchertest.NewPlan(), func(s lateOrders) {
		s.deployAndCancel("3", nil)
		s.expectTaken("ben", "checkout")
		s.expectRolledBack()
		s.expectOneMissedRelease(3)
	})
}

func TestOthersHearOfALateRollback(t *testing.T) {
	runAfterPass(t, watchertest.NewPlan(), func(s lateOrders) {
		s.expectTaken("ben", "checkout")
		s.expectRolledBack()
		s.expectOneMissedRelease(2)
		advice, _ := watcher.AdvisePromotion(s.t.Context(), s.replicas[0], watcher.PromotionAdviceRequest{Service: "checkout", Version: "2"})
		byEvent, _ := s.replicas[0].ShowWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: s.passed.EventID})
		byNumber, _ := s.replicas[0].ShowWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: fmt.Sprint(s.passed.WatchSeq)})
		if advice.Verdict != watcher.PromotionVerdictRollBack || byEvent.Outcome != watcher.OutcomeRolledBack || byNumber.ReopenedAsWatchSeq != byEvent.WatchSeq {
			t.Errorf("verdict %s, outcome %s, reopened as %d", advice.Verdict, byEvent.Outcome, byNumber.ReopenedAsWatchSeq)
		}
		s.deployAndAnnounce("2", func(d *rules.Deployment) { d.Environment, d.EventID = "eu", "eu-2" })
		s.advanceFakeTime(10 * time.Second)
		if eu, _ := s.replicas[0].ShowWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "eu-2"}); !strings.Contains(eu.ElsewhereText, "production") {
			t.Errorf("eu was told %q", eu.ElsewhereText)
		}
	})
}

func (s lateOrders) expectOneMissedRelease(watches int) {
	s.t.Helper()
	var history report.History
	var replayed backtest.JournalReader
	records := record.NewRuleRecordBuilder(time.Time{})
	for _, e := range s.journal.entries {
		history.AddEntry(e)
		records.AddEntry(e)
		replayed.AddEntry(e)
	}
	r, release := history.BuildReport(report.Scope{To: time.Now()}), history.FindRelease(fmt.Sprint(s.passed.WatchSeq))
	if r.Headline != "2 deployments, 1 failed" || !release.WasMissed || release.Outcome != watcher.OutcomeRolledBack || release.RecoveredAt.IsZero() {
		s.t.Errorf("report %q with %+v", r.Headline, release)
	}
	if rule := records.BuildRecords(time.Now())[0]; rule.WatchCount != watches || rule.MissedCount != 1 {
		s.t.Errorf("the rule has watched %d and missed %d", rule.WatchCount, rule.MissedCount)
	}
	if got := len(replayed.Deployments); got != watches+1 {
		s.t.Errorf("a replay has %d deployments, want %d and the rollback", got, watches)
	}
}

func TestFlagIsSwitchedOffAfterItPassed(t *testing.T) {
	runAfterPass(t, watchertest.NewPlan(func(p *rules.Plan) { p.Rollbacks[0].DeploymentStrategies = nil }), func(s lateOrders) {
		s.deployAndAnnounce("on", func(d *rules.Deployment) { d.FeatureFlag, d.Strategy = "basket", rules.StrategyFeatureToggle })
		s.advanceFakeTime(4 * time.Minute)
		if err := s.order("ben", "event-on", "on", "off"); err != nil || s.countCalls() != 1 {
			t.Errorf("got %v and %d calls", err, s.countCalls())
		}
	})
}

func TestPassedReleaseOnlyGoesBackWhenConfirmed(t *testing.T) {
	s := &store{}
	s.run(t, func() {
		s.release("2", s.services...)
		s.advanceFakeTime(4 * time.Minute)
		ref := watcher.WatchRef{NumberEventIDOrService: "web", WholeRelease: true}
		if _, err := s.replicas[0].OpenRollbackQuestion(s.t.Context(), ref, authority.NewClaimedLocalNameProof("ben"), "so"); !errors.Is(err, watcher.ErrRefused) {
			t.Errorf("without versions: %v", err)
		}
		s.expectLive("222")
		if err := s.requestRelease("ben"); err != nil {
			t.Error(err)
		}
		s.expectLive("111")
	})
}
