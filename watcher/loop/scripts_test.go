package loop_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

const scriptTimeout = 10 * time.Minute

// slowScripts can't be repeated. Each makes its target live at once, and needs more time for its other steps.
type slowScripts struct {
	*fakeServiceAndPrometheus
	takes    time.Duration
	fails    bool
	isShared bool // all replicas run on one machine

	mu      sync.Mutex
	running string
	story   []string
}

func (s *slowScripts) OutlivesDaemon() (time.Duration, bool) { return 10 * time.Second, true }

func (s *slowScripts) FindCall(key string) (hasStarted, isRunning bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isRunning = s.isShared && s.running == key
	return isRunning, isRunning
}

func (s *slowScripts) NewExecutor(_ map[string]any, subject actions.RollbackSubject) (actions.Executor, error) {
	return slowScript{fakeExecutor{s.fakeServiceAndPrometheus, subject}, s}, nil
}

func (s *slowScripts) record(running, step string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = running
	s.story = append(s.story, step)
}

func (s *slowScripts) tell() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.story, ", ")
}

type slowScript struct {
	fakeExecutor
	scripts *slowScripts
}

func (x slowScript) Rollback(ctx context.Context, key string) error {
	x.scripts.record(key, x.subject.FromVersion+" begins")
	_ = x.fakeExecutor.Rollback(ctx, key)
	select {
	case <-ctx.Done():
		x.scripts.record("", x.subject.FromVersion+" is stopped")
		return actions.MarkErrorOutcomeUnknown(ctx.Err())
	case <-time.After(x.scripts.takes):
	}
	x.scripts.record("", x.subject.FromVersion+" ends")
	if x.scripts.fails {
		return actions.MarkErrorPermanent(errors.New("the disk is full"))
	}
	return nil
}

// scriptTest has one active replica at a time.
type scriptTest struct {
	*ownerHarness
	epoch     atomic.Uint64
	loseLease func()
}

func (s *scriptTest) takeOver(scripts *slowScripts, journal watcher.Journal) {
	epoch := s.epoch.Add(1)
	config := s.newOwnerConfig(fmt.Sprint("replica ", epoch))
	config.LeaseEpoch, config.Journal = epoch, journal
	config.RollbackRunner = actions.RollbackRunner{FindExecutorFactoryByName: func(string) (actions.ExecutorFactory, bool) { return scripts, true }}
	config.ConfirmLease = func(context.Context) error {
		if s.epoch.Load() != epoch {
			return loop.ErrAnotherReplicaMayBeActive
		}
		return nil
	}
	owner, err := loop.NewOwner(config)
	if err = errors.Join(err, owner.LoadJournal(s.t.Context())); err != nil {
		s.t.Fatal(err)
	}
	ctx, fence := context.WithCancelCause(s.t.Context())
	r := &replica{Owner: owner, cancelRun: func() { fence(loop.ErrAnotherReplicaMayBeActive) }, stoppedCh: make(chan struct{})}
	go func() { _ = owner.Run(ctx, 0); close(r.stoppedCh) }()
	s.replicas, s.loseLease = []*replica{r}, r.stopAndWait
}

// cutOffJournal can be made to answer no more, for one replica.
type cutOffJournal struct {
	watcher.Journal
	isCutOff atomic.Bool
}

func (j *cutOffJournal) AppendIfLaneUnchanged(ctx context.Context, e watcher.Entry) (watcher.Entry, error) {
	if j.isCutOff.Load() {
		return watcher.Entry{}, errors.New("NATS is not connected")
	}
	return j.Journal.AppendIfLaneUnchanged(ctx, e)
}

// runScriptTest begins when the script for 2.4.0 does.
func runScriptTest(t *testing.T, scripts *slowScripts, play func(s *scriptTest, first *cutOffJournal)) (results []watcher.Entry) {
	t.Helper()
	scripts.badVersions = []string{"2.4.0", "2.5.0"}
	plan := watchertest.NewPlan(func(p *rules.Plan) { p.Rollbacks[0].Timeout = rules.Duration(scriptTimeout) })
	harness := &ownerHarness{fakeServiceAndPrometheus: scripts.fakeServiceAndPrometheus, plan: plan}
	runHarnessTest(t, harness, func(h *ownerHarness) {
		h.deployAndPass("2.3.9")
		h.replicas[0].stopAndWait()
		s, first := &scriptTest{ownerHarness: h}, &cutOffJournal{Journal: h.journal}
		s.takeOver(scripts, first)
		s.deployAndAnnounce("2.4.0")
		for scripts.tell() == "" {
			s.advanceFakeTime(time.Second)
		}
		play(s, first)
		s.advanceFakeTime(2 * time.Hour)
	})
	for _, f := range audit.CheckEntries(harness.journal.entries).Findings {
		t.Error(f)
	}
	return slices.DeleteFunc(harness.journal.entries, func(e watcher.Entry) bool {
		return e.RollbackResult == nil && e.NoteTopic != watcher.NoteTopicRollbackLate
	})
}

func TestAScriptRunsToItsEndAndReportsWheneverTheLeaseIsLost(t *testing.T) {
	for seed := range uint64(24) {
		dice := rand.New(rand.NewPCG(seed, 6))
		seconds := func(most int) time.Duration { return time.Duration(dice.IntN(most)) * time.Second }
		scripts := &slowScripts{
			fakeServiceAndPrometheus: &fakeServiceAndPrometheus{reportsLiveVersion: dice.IntN(2) == 0},
			takes:                    time.Minute + seconds(240), fails: dice.IntN(3) == 0, isShared: dice.IntN(2) == 0,
		}
		results := runScriptTest(t, scripts, func(s *scriptTest, first *cutOffJournal) {
			s.advanceFakeTime(seconds(50))
			first.isCutOff.Store(true)
			s.advanceFakeTime(seconds(120))
			s.loseLease()
			s.advanceFakeTime(seconds(60))
			first.isCutOff.Store(false)
			s.takeOver(scripts, s.journal)
			s.deployAndAnnounce("2.5.0")
		})
		if got := scripts.tell(); got != "2.4.0 begins, 2.4.0 ends, 2.5.0 begins, 2.5.0 ends" {
			t.Errorf("seed %d: %s", seed, got)
		}
		if scripts.reportsLiveVersion && scripts.isShared && !scripts.fails {
			continue // the next replica sees the script end, and 2.5.0 live, while the first still waits for its target
		}
		if len(results) != 2 || results[0].ReplicaName != "replica 1" || scripts.fails != strings.Contains(results[0].RollbackResult.FailureOrDoubtReason, "the disk is full") {
			t.Errorf("seed %d: the first of %d results is %+v", seed, len(results), results[0].RollbackResult)
		}
	}
}

func TestNoOtherRollbackStartsUntilTheTimeOfASilentScriptHasPassed(t *testing.T) {
	for _, knowsLive := range []bool{false, true} {
		scripts := &slowScripts{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{reportsLiveVersion: knowsLive}, takes: 9 * time.Minute}
		runScriptTest(t, scripts, func(s *scriptTest, first *cutOffJournal) {
			first.isCutOff.Store(true)
			s.loseLease()
			s.takeOver(scripts, s.journal)
			s.advanceFakeTime(time.Minute)
			if isPaged := strings.Contains(s.journal.summary(), "rollback-stuck"); isPaged == knowsLive {
				t.Errorf("knows what is live: %t. The journal: %s", knowsLive, s.journal.summary())
			}
			s.deployAndAnnounce("2.5.0")
			s.advanceFakeTime(scriptTimeout - time.Minute)
			if got := scripts.tell(); strings.Contains(got, "2.5.0") {
				t.Errorf("within its timeout: %s", got)
			}
		})
		if got := scripts.tell(); !strings.HasSuffix(got, "2.5.0 ends") {
			t.Errorf("afterwards: %s", got)
		}
	}
}

func TestTheTimeoutEndsAScriptAlsoWithoutTheLease(t *testing.T) {
	scripts := &slowScripts{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, takes: time.Hour}
	results := runScriptTest(t, scripts, func(s *scriptTest, _ *cutOffJournal) {
		s.loseLease()
		s.takeOver(scripts, s.journal)
	})
	if len(results) != 1 || results[0].ReplicaName != "replica 1" || !strings.Contains(results[0].RollbackResult.FailureOrDoubtReason, "deadline") {
		t.Errorf("%s, and the results are %+v", scripts.tell(), results)
	}
}

// hesitantJournal takes long for the first read of a lane.
type hesitantJournal struct {
	watcher.Journal
	wasRead atomic.Bool
}

func (j *hesitantJournal) ReadEntriesToRebuildLane(ctx context.Context, id rules.LaneID) ([]watcher.Entry, error) {
	if !j.wasRead.Swap(true) {
		select {
		case <-ctx.Done():
		case <-time.After(time.Hour):
		}
	}
	return j.Journal.ReadEntriesToRebuildLane(ctx, id)
}

func TestTheWaitForAScriptSaysNothingAboutTheNextRollback(t *testing.T) {
	scripts := &slowScripts{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, takes: 30 * time.Second}
	runScriptTest(t, scripts, func(s *scriptTest, _ *cutOffJournal) {
		s.loseLease()
		s.takeOver(scripts, &hesitantJournal{Journal: s.journal})
		s.advanceFakeTime(time.Minute)
		s.deployAndAnnounce("2.5.0")
		s.advanceFakeTime(scriptTimeout)
		if got := s.journal.summary(); strings.Count(got, "still-running") != 1 || !strings.Contains(scripts.tell(), "2.5.0 ends") {
			t.Errorf("%s. The journal: %s", scripts.tell(), got)
		}
	})
}
