package loop_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// Random people vote, object, withdraw votes and forge identities, while replicas race and restart,
// appends get lost, notifications fail and Prometheus goes down. Package audit then checks the
// journal without using the state machine.
func TestEveryRollbackIsAuthorizedInRandomSimulation(t *testing.T) {
	t.Parallel()
	simulateAndAuditWatches(t, testsize.Seeds(100))
}

// reduceIfShort returns how often to repeat a random test. The race detector runs with -short, because it is slow.
func reduceIfShort(repetitions int) int {
	if testing.Short() {
		return repetitions / 4
	}
	return repetitions
}

func simulateAndAuditWatches(t *testing.T, minWatchCount int) {
	seen, by := audit.Result{}, map[string]int{}
	for seed := uint64(0); seen.WatchCount < minWatchCount; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			d := &randomActionSimulation{random: rand.New(rand.NewPCG(seed, 5)), plansByService: map[string]*rules.Plan{}}
			d.runRandomActions(t)
			result := audit.CheckEntries(d.journal.entries)
			for _, f := range result.Findings {
				t.Errorf("%s", f)
			}
			seen.WatchCount += result.WatchCount
			seen.DecisionCount += result.DecisionCount
			seen.AcceptedVoteCount += result.AcceptedVoteCount
			seen.RefusedVoteCount += result.RefusedVoteCount
			seen.UnknownBudgetDecisionCount += result.UnknownBudgetDecisionCount
			for _, e := range d.journal.entries {
				if e.Kind == watcher.EntryRollbackDecided {
					by[e.RollbackDecision.DecisionMethod]++
				}
				if e.ReopensWatchSeq != 0 && e.Outcome == watcher.OutcomeRolledBack {
					by[lateOrder]++
				}
			}
		})
		if t.Failed() {
			t.Fatalf("seed %d: run it again with go test ./watcher/loop -run '%s/seed_%d$'", seed, t.Name(), seed)
		}
	}
	for _, way := range []string{watcher.DecidedAutomatically, watcher.DecidedByVotes, watcher.DecidedByVoteTimeout, watcher.DecidedByVetoCountdown, lateOrder} {
		if by[way] == 0 && seen.WatchCount >= minWatchesForAllDecisions {
			t.Errorf("no decision by %s: %v", way, by)
		}
	}
	if seen.DecisionCount == 0 || seen.AcceptedVoteCount == 0 || seen.RefusedVoteCount == 0 {
		t.Errorf("too little happened: %+v", seen)
	}
	if seen.UnknownBudgetDecisionCount > 0 {
		t.Errorf("%d decisions don't record their budget", seen.UnknownBudgetDecisionCount)
	}
	t.Logf("%d watches, %d decisions (%v), %d votes, %d refused", seen.WatchCount, seen.DecisionCount, by, seen.AcceptedVoteCount, seen.RefusedVoteCount)
}

// lateOrder counts rollbacks after the watch had ended.
const lateOrder = "late order"

// minWatchesForAllDecisions is how many watches it takes to see every kind of decision. Silence
// rarely decides.
const minWatchesForAllDecisions = 3000

type randomActionSimulation struct {
	*ownerHarness
	random               *rand.Rand
	services             []string
	plansByService       map[string]*rules.Plan
	deployedVersionCount int
}

var simulatedPersonNames = []string{"ana", "ben", "eve", "kim", "zoe", "max", "mallory"}

func (d *randomActionSimulation) runRandomActions(t *testing.T) {
	d.services = []string{"checkout", "payment", "search"}
	all := &rules.UnattendedRollbackBudget{MaxUnattendedRollbacks: pickRandom(d.random, 2, 20), Period: rules.Duration(time.Hour)}
	for _, service := range d.services {
		d.plansByService[service] = d.newRandomPlan()
	}
	d.ownerHarness = &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{isRollbackIdempotent: true}, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.PlanForDeployment = func(dep rules.Deployment) *rules.Plan { return d.plansByService[dep.Service] }
		c.ActiveSafetyGuardsForService = func(string) watcher.ActiveSafetyGuards {
			d.Lock()
			defer d.Unlock()
			return d.safetyGuards
		}
		c.CurrentOverallBudgetLimit = func() rules.OverallBudget { return rules.OverallBudget{Limit: all} }
	}}
	runHarnessTest(t, d.ownerHarness, func(*ownerHarness) {
		d.badVersions = nil
		for _, service := range d.services {
			d.announceNextVersion(service, false)
		}
		d.advanceFakeTime(5 * time.Minute)
		d.journal.Lock()
		d.journal.appendDelayAndAckLossFunc = newRandomAppendDelayAndAckLossFunc(rand.New(rand.NewPCG(d.random.Uint64(), 6)))
		d.journal.Unlock()
		for range 160 {
			d.performRandomAction()
			d.advanceFakeTime(time.Duration(5+d.random.IntN(40)) * time.Second)
		}
		d.setGuardsAndPrometheusOutage(watcher.ActiveSafetyGuards{}, false)
		d.advanceFakeTime(30 * time.Minute)
	})
}

func (d *randomActionSimulation) newRandomPlan() *rules.Plan {
	return watchertest.NewPlan(func(p *rules.Plan) {
		p.BakeDuration, p.Rollbacks[0].VerifyTimeout = watchertest.Minutes(4), watchertest.Minutes(2)
		p.PeopleByGroup = map[string][]string{"oncall": {"ana", "ben", "eve"}, "owners": {"ben", "zoe", "kim"}, "managers": {"max", "zoe"}}
		clause := rules.AuthorityClause{
			Power: pickRandom(d.random, rules.PowerAsk, rules.PowerAsk, rules.PowerVeto, rules.PowerAuto), VoteTimeout: rules.Duration(time.Minute),
			WithdrawQuestionOnRecovery: d.random.IntN(3) > 0, SnoozeDurationAfterKeep: watchertest.Minutes(2),
		}
		if clause.Power == rules.PowerAsk {
			clause.OnVoteTimeout = pickRandom(d.random, rules.KeepOnVoteTimeout, rules.RollBackOnVoteTimeout, rules.RollBackOnVoteTimeout)
			clause.RequiredVotesByGroup = pickRandom(d.random, map[string]int{"oncall": 1}, map[string]int{"oncall": 2}, map[string]int{"oncall": 1, "owners": 1})
		}
		if clause.Power == rules.PowerVeto {
			clause.RequiredVotesByGroup = map[string]int{"oncall": 1}
		}
		if clause.Power != rules.PowerAuto && d.random.IntN(2) == 0 {
			clause.Escalations = []rules.EscalationStep{{AddedGroup: "managers", VoteTimeout: rules.Duration(40 * time.Second)}}
		}
		p.Authorities = []rules.AuthorityClause{clause, {Power: rules.PowerAsk, RequiredVotesByGroup: map[string]int{"oncall": 1}, VoteTimeout: rules.Duration(time.Minute), OnVoteTimeout: rules.KeepOnVoteTimeout, WithdrawQuestionOnRecovery: true}}
		if d.random.IntN(2) == 0 {
			p.UnattendedRollbackBudget = &rules.UnattendedRollbackBudget{MaxUnattendedRollbacks: 2, Period: watchertest.Minutes(20)}
		}
		if d.random.IntN(4) == 0 {
			p.Rollbacks[0].IsDeploymentReversible, p.Rollbacks[0].ExecutorNameIfRollbackImpossible = new(bool), "stop-writes"
		}
		if d.random.IntN(5) == 0 {
			p.PowerLimitPolicies = []rules.PowerLimitPolicy{{MaxPower: rules.PowerVeto}}
		}
	})
}

func pickRandom[T any](random *rand.Rand, of ...T) T { return of[random.IntN(len(of))] }

func (d *randomActionSimulation) performRandomAction() {
	service := pickRandom(d.random, d.services...)
	switch d.random.IntN(16) {
	case 0, 1, 2:
		d.announceNextVersion(service, d.random.IntN(3) > 0)
	case 3, 4, 5, 6:
		for range 1 + d.random.IntN(3) { // people often vote at the same time
			d.castRandomVote(d.pickRecentlyAskedServiceOr(service))
		}
	case 7, 8, 9:
		d.recordRandomNotificationResult()
	case 10:
		d.stopOrStartReplica()
	case 11:
		d.setGuardsAndPrometheusOutage(d.safetyGuards, !d.isPrometheusDown)
	case 12:
		d.setGuardsAndPrometheusOutage(pickRandom(d.random, watcher.ActiveSafetyGuards{}, watcher.ActiveSafetyGuards{}, watcher.ActiveSafetyGuards{DisarmedReason: "freeze"}, watcher.ActiveSafetyGuards{ClockSkewReason: "clock"}), d.isPrometheusDown)
	case 13:
		ref := watcher.WatchRef{NumberEventIDOrService: service}
		if shown, _ := d.replicas[0].ShowWatch(d.t.Context(), ref); shown.RollbackOffer != nil {
			ref.FromVersion, ref.ToVersion = shown.RollbackOffer.From, shown.RollbackOffer.To
		}
		d.callOneOrAllReplicas(func(r *replica) {
			_, _ = r.OpenRollbackQuestion(d.t.Context(), ref, authority.NewClaimedLocalNameProof(pickRandom(d.random, simulatedPersonNames...)), "so")
		})
	case 14:
		d.castForgedVote(service)
	case 15:
		if d.random.IntN(3) == 0 {
			d.callOneOrAllReplicas(func(r *replica) {
				_, _ = r.CancelWatch(d.t.Context(), watcher.WatchRef{NumberEventIDOrService: service}, authority.NewClaimedLocalNameProof("zoe"), "so")
			})
		}
	}
}

func (d *randomActionSimulation) setGuardsAndPrometheusOutage(guards watcher.ActiveSafetyGuards, down bool) {
	d.Lock()
	d.safetyGuards, d.isPrometheusDown = guards, down
	d.Unlock()
}

func (d *randomActionSimulation) announceNextVersion(service string, bad bool) {
	d.deployedVersionCount++
	version := fmt.Sprint("v", d.deployedVersionCount)
	d.Lock()
	if bad {
		d.badVersions = append(d.badVersions, version)
	}
	d.Unlock()
	by, authors, release := pickRandom(d.random, "ana", "ben", "robot", ""), []string(nil), ""
	if d.random.IntN(4) == 0 {
		authors = []string{pickRandom(d.random, simulatedPersonNames...)}
	}
	if d.random.IntN(3) == 0 {
		release = "2026-47"
	}
	dep := rules.Deployment{
		EventID: "event-" + version, Service: service, Environment: "production", Version: version, Release: release,
		Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: time.Now(), DeployedBy: by, Authors: authors,
	}
	d.callOneOrAllReplicas(func(r *replica) { _ = r.SubmitDeploymentEvent(d.t.Context(), dep) })
}

// pickRecentlyAskedServiceOr returns the service of a recent question, or otherwise.
func (d *randomActionSimulation) pickRecentlyAskedServiceOr(otherwise string) string {
	d.journal.Lock()
	defer d.journal.Unlock()
	for _, e := range slices.Backward(d.journal.entries) {
		if e.Kind == watcher.EntryRulingChanged && e.Ruling.Power >= rules.PowerAsk && d.random.IntN(3) > 0 {
			return e.Lane.Service
		}
	}
	return otherwise
}

// castRandomVote votes on the open question or on another one.
func (d *randomActionSimulation) castRandomVote(service string) {
	vote := authority.Vote{
		Proof:  authority.NewClaimedLocalNameProof(pickRandom(d.random, simulatedPersonNames...)),
		Choice: pickRandom(d.random, authority.ChoiceRollBack, authority.ChoiceRollBack, authority.ChoiceRollBack, authority.ChoiceKeepVersion, authority.ChoiceWithdrawVote, authority.ChoiceMoreVotingTime),
	}
	if d.random.IntN(6) == 0 {
		vote.QuestionSeq = uint64(d.random.IntN(200))
	}
	d.callOneOrAllReplicas(func(r *replica) {
		_, _ = r.RecordVote(d.t.Context(), watcher.WatchRef{NumberEventIDOrService: service}, vote)
	})
}

// castForgedVote votes with a proof that proves nothing.
func (d *randomActionSimulation) castForgedVote(service string) {
	proof := pickRandom(d.random, authority.IdentityProof{}, authority.IdentityProof{Method: authority.AuthSlack, Subject: "ben"}, authority.IdentityProof{Method: authority.AuthSignature, Subject: "UBEN"})
	d.callOneOrAllReplicas(func(r *replica) {
		_, _ = r.RecordVote(d.t.Context(), watcher.WatchRef{NumberEventIDOrService: service}, authority.Vote{Person: "ben", Proof: proof, Choice: authority.ChoiceRollBack})
	})
}

// recordRandomNotificationResult records that a recent notification was delivered, or that it failed.
func (d *randomActionSimulation) recordRandomNotificationResult() {
	d.journal.Lock()
	entries := slices.Clone(d.journal.entries)
	d.journal.Unlock()
	for _, e := range slices.Backward(entries) {
		if (e.Kind == watcher.EntryRulingChanged || e.Kind == watcher.EntryRemindedOrEscalated) && d.random.IntN(2) == 0 {
			told := watcher.NotificationDelivery{Channel: "pager", Audience: actions.AudiencePage, NotifiedEntrySeq: e.Seq, Receipt: "1"}
			if d.random.IntN(4) == 0 {
				told.Receipt, told.FailureReason = "", "503"
			}
			d.callOneOrAllReplicas(func(r *replica) { _ = r.RecordDeliveryResult(d.t.Context(), e.Lane, told) })
			return
		}
	}
}

// stopOrStartReplica stops a replica, starts one, or both.
func (d *randomActionSimulation) stopOrStartReplica() {
	if len(d.replicas) > 1 || d.random.IntN(2) == 0 {
		d.replicas[0].stopAndWait()
		d.replicas = d.replicas[1:]
	}
	if len(d.replicas) < 2 {
		d.startReplica(fmt.Sprint("replica ", d.random.IntN(1000)))
	}
}

// callOneOrAllReplicas calls one replica, or sometimes all of them.
func (d *randomActionSimulation) callOneOrAllReplicas(do func(r *replica)) {
	if d.random.IntN(3) == 0 {
		for _, r := range d.replicas {
			do(r)
		}
		return
	}
	do(pickRandom(d.random, d.replicas...))
}
