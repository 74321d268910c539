package loop_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// The lease only avoids double work. Even if several replicas are active, one of them decides and
// rolls back.
func TestRacingReplicasDecideAndRollBackAtMostOnce(t *testing.T) {
	t.Parallel()
	raceReplicas(t, testsize.Seeds(uint64(6)))
}

func raceReplicas(t *testing.T, seeds uint64) {
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 1))
			w := &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}, reportsLiveVersion: random.IntN(2) == 0, isRollbackIdempotent: random.IntN(2) == 0}
			runOwnerTest(t, w, watchertest.NewPlan(), func(s *ownerHarness) {
				s.deployAndPass("2.3.9")
				for i := range 1 + random.IntN(2) {
					s.startReplica(fmt.Sprint("replica ", i))
				}
				s.journal.Lock()
				s.journal.appendDelayAndAckLossFunc = newRandomAppendDelayAndAckLossFunc(rand.New(rand.NewPCG(seed, 2)))
				s.journal.Unlock()
				s.deployAndAnnounceInBackground("2.4.0")
				s.advanceFakeTime(time.Duration(random.IntN(90)) * time.Second)
				if random.IntN(3) == 0 {
					s.deployAndAnnounceInBackground("2.5.0")
				}
				s.advanceFakeTime(20 * time.Minute)
				if random.IntN(2) == 0 {
					s.replicas[0].stopAndWait()
				}
				s.advanceFakeTime(2 * time.Hour)
				assertJournalInvariants(t, s)
			})
		})
	}
}

func TestKilledProcessRollsBackAtMostOnce(t *testing.T) {
	t.Parallel()
	ends := map[watcher.WatchOutcome]int{}
	for seed := range testsize.Seeds(uint64(25)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 3))
			w := &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}, reportsLiveVersion: random.IntN(2) == 0, isRollbackIdempotent: random.IntN(2) == 0}
			runOwnerTest(t, w, watchertest.NewPlan(), func(s *ownerHarness) {
				s.deployAndPass("2.3.9")
				s.journal.Lock()
				s.journal.appendDelayAndAckLossFunc = newRandomAppendDelayAndAckLossFunc(rand.New(rand.NewPCG(seed, 4)))
				s.journal.Unlock()
				s.deployAndAnnounceInBackground("2.4.0")
				s.advanceFakeTime(5 * time.Second)
				for i := range 1 + random.IntN(5) {
					s.advanceFakeTime(time.Duration(random.IntN(60000)) * time.Millisecond)
					last := s.replicas[len(s.replicas)-1]
					last.stopAndWait()
					s.advanceFakeTime(time.Duration(random.IntN(20)) * time.Second)
					s.startReplica(fmt.Sprint("replica ", i))
					s.announceToReplicaInBackground(s.replicas[len(s.replicas)-1], "2.4.0")
				}
				s.advanceFakeTime(30 * time.Minute)
				assertJournalInvariants(t, s)
				ends[s.lastOutcomeOfCheckout()]++
			})
		})
	}
	if ends[watcher.OutcomeRolledBack] == 0 || ends[watcher.OutcomePassed] > 0 {
		t.Errorf("outcomes: %v", ends)
	}
}

func newRandomAppendDelayAndAckLossFunc(random *rand.Rand) func() (before, after time.Duration, lost bool) {
	var mu sync.Mutex
	return func() (before, after time.Duration, lost bool) {
		mu.Lock()
		defer mu.Unlock()
		return time.Duration(random.IntN(1500)) * time.Millisecond, time.Duration(random.IntN(1500)) * time.Millisecond, random.IntN(10) == 0
	}
}

// deployAndAnnounceInBackground makes a version live, and announces it to every replica in the background.
func (s *ownerHarness) deployAndAnnounceInBackground(version string) {
	s.Lock()
	s.liveVersion, s.liveSince = version, time.Now()
	s.Unlock()
	for _, r := range s.replicas {
		s.announceToReplicaInBackground(r, version)
	}
}

// announceToReplicaInBackground retries until the replica accepts the event or has stopped, as NATS does.
func (s *ownerHarness) announceToReplicaInBackground(r *replica, version string) {
	d := rules.Deployment{
		EventID: "event-" + version, Service: "checkout", Environment: "production", Version: version,
		Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: s.liveSince, DeployedBy: "ana",
	}
	go func() {
		for {
			if err := r.SubmitDeploymentEvent(s.t.Context(), d); err == nil || errors.Is(err, watcher.ErrNotActive) {
				return
			}
			<-time.After(time.Second)
		}
	}()
}

// assertJournalInvariants checks what holds for every journal.
func assertJournalInvariants(t *testing.T, s *ownerHarness) {
	t.Helper()
	count := map[watcher.EntryKind]map[uint64]int{}
	for _, e := range s.journal.entries {
		if count[e.Kind] == nil {
			count[e.Kind] = map[uint64]int{}
		}
		count[e.Kind][e.WatchSeq]++
		if e.Kind == watcher.EntryRollbackIntended && count[watcher.EntryRollbackDecided][e.WatchSeq] == 0 || e.Kind == watcher.EntryRollbackEnded && count[watcher.EntryRollbackIntended][e.WatchSeq] == 0 {
			t.Errorf("%s of watch %d comes too early: %s", e.Kind, e.WatchSeq, s.journal.summary())
		}
	}
	for _, kind := range []watcher.EntryKind{watcher.EntryRollbackDecided, watcher.EntryRollbackIntended, watcher.EntryRollbackEnded, watcher.EntryRollbackVerification, watcher.EntryWatchClosed} {
		for watch, n := range count[kind] {
			if n > 1 {
				t.Errorf("watch %d: %s %d times: %s", watch, kind, n, s.journal.summary())
			}
		}
	}
	if keys := slices.Compact(slices.Sorted(slices.Values(s.rollbackIdempotencyKeys))); len(keys) > len(count[watcher.EntryRollbackIntended]) || len(s.rollbackIdempotencyKeys) > len(keys) && !s.isRollbackIdempotent {
		t.Errorf("%d rollbacks with %d idempotency keys for %d intents", len(s.rollbackIdempotencyKeys), len(keys), len(count[watcher.EntryRollbackIntended]))
	}
	if got := s.journal.summary(); strings.Count(got, "opened") != len(s.ledgerOfCheckout().PastWatches) {
		t.Errorf("a watch is still open: %s", got)
	}
}
