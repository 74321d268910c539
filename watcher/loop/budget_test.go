package loop_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// withAutoRollbackElseVoting rolls back automatically, and asks if that isn't allowed.
func withAutoRollbackElseVoting(p *rules.Plan) {
	watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)(p)
	p.Authorities = append([]rules.AuthorityClause{{Power: rules.PowerAuto}}, p.Authorities...)
}

func withOneUnattendedRollbackPerDay(p *rules.Plan) {
	p.UnattendedRollbackBudget = &rules.UnattendedRollbackBudget{MaxUnattendedRollbacks: 1, Period: rules.Duration(24 * time.Hour)}
}

func (s *ownerHarness) budgetCharges() (all []watcher.RollbackBudgetCharge) {
	entries, _ := s.journal.ReadEntriesToRebuildLane(s.t.Context(), watcher.BudgetJournalLaneID)
	for _, e := range entries {
		all = append(all, *e.BudgetCharge)
	}
	return all
}

// rulingSummariesSince returns the kinds and powers of the rulings in the journal, from an index on.
func (s *ownerHarness) rulingSummariesSince(from int) (all []string) {
	for _, e := range s.journal.entries[from:] {
		if e.Kind == watcher.EntryRulingChanged || e.Kind == watcher.EntryRollbackDecided {
			all = append(all, string(e.Kind)+" "+e.Ruling.Power.String())
		}
	}
	return all
}

func TestRollbackBudgetIsChargedBeforeRollbackAndSurvivesRestart(t *testing.T) {
	t.Parallel()
	runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2.4.0", "2.5.0", "2.6.0"}}, watchertest.NewPlan(withAutoRollbackElseVoting, withOneUnattendedRollbackPerDay), func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		mark := s.journal.summary()
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(15 * time.Minute)
		if got := s.journalSummarySinceEarlierOne(mark); got != "opened spent decided intended done verified rolled-back" {
			t.Fatalf("journal: %s", got)
		}
		s.replicas[0].stopAndWait()
		s.replicas = nil
		s.startReplica("b")
		from := s.journal.entryCount()
		s.deployAndAnnounce("2.5.0")
		s.advanceFakeTime(2 * time.Minute)
		if got := s.rulingSummariesSince(from); !slices.Equal(got, []string{"ruled ask"}) {
			t.Fatalf("rulings: %q", got)
		}
		entries, _ := s.journal.ReadEntriesToRebuildLane(s.t.Context(), watchertest.CheckoutLaneID)
		ruling := entries[len(entries)-1].Ruling
		if !slices.ContainsFunc(ruling.PowerLimits, func(c authority.PowerLimit) bool {
			return c.Name == authority.BudgetPowerLimitName && strings.Contains(c.Reason, "1 in 1d")
		}) || ruling.ActionOnVoteTimeout() != rules.KeepOnVoteTimeout {
			t.Errorf("ruling: %+v", ruling)
		}
		s.castVoteAndCheckError("ben", authority.ChoiceRollBack, nil)
		s.advanceFakeTime(15 * time.Minute)
		if got := s.lastOutcomeOfCheckout(); got != watcher.OutcomeRolledBack || len(s.budgetCharges()) != 1 {
			t.Errorf("outcome after the vote: %q, charges: %+v", got, s.budgetCharges())
		}
		s.advanceFakeTime(24 * time.Hour)
		from = s.journal.entryCount()
		s.deployAndAnnounce("2.6.0")
		s.advanceFakeTime(2 * time.Minute)
		if got := s.rulingSummariesSince(from); !slices.Equal(got, []string{"decided auto"}) {
			t.Errorf("rulings a day later: %q", got)
		}
	})
}

func TestFuseCountsOnlyRollbacksThatHaveNotHelped(t *testing.T) {
	t.Parallel()
	for want, alsoBad := range map[string][]string{"decided auto": nil, "ruled ask": {"2.3.9"}} {
		service := &fakeServiceAndPrometheus{badVersions: []string{"2.4.0", "2.5.0"}}
		plan := watchertest.NewPlan(withAutoRollbackElseVoting, withOneUnattendedRollbackPerDay, func(p *rules.Plan) { p.IsBudgetFuse = true })
		runOwnerTest(t, service, plan, func(s *ownerHarness) {
			s.deployAndPass("2.3.9")
			service.badVersions = append(service.badVersions, alsoBad...)
			s.deployAndAnnounce("2.4.0")
			s.advanceFakeTime(20 * time.Minute)
			isTold := func(e watcher.Entry) bool {
				return e.RollbackDecision != nil && strings.Contains(e.RollbackDecision.BudgetText, "is used up")
			}
			if !slices.ContainsFunc(s.journal.entries, isTold) {
				t.Error("no decision says that it has used up the budget")
			}
			s.replicas[0].stopAndWait()
			s.replicas = nil
			s.startReplica("b")
			from := s.journal.entryCount()
			s.deployAndAnnounce("2.5.0")
			s.advanceFakeTime(2 * time.Minute)
			if got := s.rulingSummariesSince(from); !slices.Equal(got, []string{want}) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestRollbackIsNotBlockedByItsOwnBudgetCharge(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, watchertest.NewPlan(withAutoRollbackElseVoting, withOneUnattendedRollbackPerDay), func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		s.journal.beforeDecisionAppend = func() {
			s.journal.Lock()
			defer s.journal.Unlock()
			s.journal.appendError = errors.New("no space left on device")
		}
		from := s.journal.entryCount()
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(2 * time.Minute)
		if len(s.budgetCharges()) != 1 || len(s.rollbackIdempotencyKeys) != 0 {
			t.Fatalf("charges: %+v, %d rollbacks", s.budgetCharges(), len(s.rollbackIdempotencyKeys))
		}
		s.journal.setAppendError(nil)
		s.advanceFakeTime(2 * time.Minute)
		if got := s.rulingSummariesSince(from); !slices.Equal(got, []string{"decided auto"}) || len(s.budgetCharges()) != 1 {
			t.Errorf("rulings: %q, charges: %+v", got, s.budgetCharges())
		}
	})
}

func TestOverallRollbackBudgetIsSharedByLanesAndReplicas(t *testing.T) {
	for name, replicas := range map[string][]string{"one replica": nil, "two replicas": {"b"}} {
		t.Run(name, func(t *testing.T) {
			runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, plan: watchertest.NewPlan(withAutoRollbackElseVoting), modifyConfigOfEveryReplica: func(c *loop.Config) {
				c.CurrentOverallBudgetLimit = func() rules.OverallBudget {
					return rules.OverallBudget{Limit: &rules.UnattendedRollbackBudget{MaxUnattendedRollbacks: 1, Period: rules.Duration(time.Hour)}}
				}
			}}, func(s *ownerHarness) {
				services := []string{"checkout", "payment", "search"}
				for _, service := range services {
					s.deployAndAnnounce("2.3.9", func(d *rules.Deployment) { d.Service = service })
				}
				s.advanceFakeTime(31 * time.Minute)
				for _, name := range replicas {
					s.startReplica(name)
				}
				for _, service := range services {
					s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.Service = service })
					s.advanceFakeTime(16 * time.Minute) // otherwise it looks like a shared outage
				}
				all := s.rulingSummariesSince(0)
				slices.Sort(all)
				if want := []string{"decided auto", "ruled ask", "ruled ask"}; !slices.Equal(all, want) || len(s.rollbackIdempotencyKeys) != 1 || len(s.budgetCharges()) != 1 {
					t.Errorf("rulings: %q, %d rollbacks, charges: %+v", all, len(s.rollbackIdempotencyKeys), s.budgetCharges())
				}
			})
		})
	}
}
