package loop_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/controlduty"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// controlWorld has a rule that wants a control for each bad version, and a tool that runs them.
type controlWorld struct {
	*ownerHarness
	mu sync.Mutex
	controlState
}

type controlState struct {
	startTime, stopTime  time.Duration
	startErr, stopErr    error
	isProven, isDisarmed bool
	daemon               string // the only one that is alive

	running         map[string]time.Time // since when, by key
	starts          int
	crowdedRollback bool
	rolledBackAt    time.Time
}

func (w *controlWorld) change(do func(*controlState)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do(&w.controlState)
}

func (w *controlWorld) state() (s controlState) {
	w.change(func(now *controlState) { s = *now })
	return s
}

func (w *controlWorld) listRunning() (since []time.Time) {
	w.change(func(s *controlState) {
		for _, at := range s.running {
			since = append(since, at)
		}
	})
	return since
}

// controlTool is the tool as one daemon calls it.
type controlTool struct {
	actions.Executor
	world  *controlWorld
	daemon string
}

func (x controlTool) NewExecutor(with map[string]any, s actions.RollbackSubject) (_ actions.Executor, err error) {
	x.Executor, err = x.world.NewExecutor(with, s)
	return x, err
}

func (controlTool) CheckControl(context.Context) error { return nil }

// StartControl leaves an instance also if it fails, and goes on if its daemon dies.
func (x controlTool) StartControl(ctx context.Context, o control.Order) error {
	w, s := x.world, x.world.state()
	if !strings.Contains(w.journal.summary(), controlduty.Starts) {
		w.t.Error("a control starts before the journal has it")
	}
	upAt := time.Now().Add(s.startTime)
	bringUp := func() { w.change(func(s *controlState) { s.running[o.Key] = time.Now() }) }
	w.change(func(s *controlState) { s.starts++ })
	err := takeTime(ctx, s.startTime)
	if w.state().daemon != x.daemon && s.startTime < control.StartTimeout {
		time.AfterFunc(time.Until(upAt), bringUp)
	} else {
		bringUp()
	}
	return errors.Join(err, s.startErr)
}

func (x controlTool) StopControl(ctx context.Context, o control.Order) error {
	s := x.world.state()
	if s.daemon != x.daemon {
		return errors.New("this daemon is dead")
	}
	err := errors.Join(takeTime(ctx, s.stopTime), s.stopErr)
	if err == nil {
		x.world.change(func(s *controlState) { delete(s.running, o.Key) })
	}
	return err
}

func (x controlTool) Rollback(ctx context.Context, key string) error {
	x.world.change(func(s *controlState) { s.rolledBackAt, s.crowdedRollback = time.Now(), len(s.running) > 0 })
	return x.Executor.Rollback(ctx, key)
}

func takeTime(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (w *controlWorld) evaluate(_ time.Time, value float64) rules.Evaluation {
	e := rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: "Some requests fail."}
	if value > 1 {
		e.Verdict, e.Control = rules.VerdictInconclusive, control.Reading{IsWanted: true, IsAwaited: true, HasUsers: true}
	}
	if value > 1 && w.state().isProven {
		e.Verdict = rules.VerdictBreached
	}
	return e
}

func (w *controlWorld) configure(c *loop.Config) {
	withRulesInsteadOfPlan(scriptedRule{name: "errors", evaluate: w.evaluate, callLog: &evidenceCallLog{}})(c)
	tool := controlTool{world: w, daemon: c.ReplicaName}
	c.RollbackRunner = actions.RollbackRunner{FindExecutorFactoryByName: func(string) (actions.ExecutorFactory, bool) { return tool, true }}
	c.ActiveSafetyGuardsForService = func(string) (guards watcher.ActiveSafetyGuards) {
		if w.state().isDisarmed {
			guards.DisarmedReason = "an incident"
		}
		return guards
	}
}

func runControlTest(t *testing.T, play func(*controlWorld)) {
	t.Helper()
	w := &controlWorld{controlState: controlState{daemon: "a", startTime: 20 * time.Second, stopTime: 3 * time.Second, running: map[string]time.Time{}}}
	plan := watchertest.NewPlan(func(p *rules.Plan) {
		p.Rules[0].Kind, p.SeriesSelection.VersionLabel, p.Rollbacks[0].StartsControl = "error-rate", "version", true
	})
	w.ownerHarness = &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: plan, modifyConfigOfEveryReplica: w.configure}
	runHarnessTest(t, w.ownerHarness, func(*ownerHarness) { play(w) })
}

func (w *controlWorld) deployBad(service, version string) {
	w.setBadVersions(version)
	w.deployAndAnnounce(version, func(d *rules.Deployment) { d.Service, d.PreviousVersion, d.WasPreviousHealthy = service, "1", true })
}

func (w *controlWorld) crash() {
	next := w.state().daemon + "a"
	w.change(func(s *controlState) { s.daemon = next })
	w.replicas[len(w.replicas)-1].stopAndWait()
	w.startReplica(next)
}

func (w *controlWorld) expectRunning(want int) {
	w.t.Helper()
	if got := len(w.listRunning()); got != want {
		w.t.Fatalf("%d controls run, want %d. Journal: %s", got, want, w.journal.summary())
	}
}

func TestAControlAlwaysEnds(t *testing.T) {
	for name, c := range map[string]struct {
		happen func(*controlWorld)
		want   string
	}{
		"at its limit":      {func(w *controlWorld) { w.advanceFakeTime(control.TimeToAnswer - 55*time.Second) }, "Its time is up"},
		"on a disarm":       {func(w *controlWorld) { w.change(func(s *controlState) { s.isDisarmed = true }) }, "disarmed"},
		"at a new release":  {func(w *controlWorld) { w.deployAndAnnounce("3") }, "Its watch has ended"},
		"after a crash":     {(*controlWorld).crash, "interrupted"},
		"before a rollback": {func(w *controlWorld) { w.change(func(s *controlState) { s.isProven = true }) }, "The rollback begins"},
	} {
		t.Run(name, func(t *testing.T) {
			runControlTest(t, func(w *controlWorld) {
				w.deployBad("checkout", "2")
				w.advanceFakeTime(time.Minute)
				w.expectRunning(1)
				c.happen(w)
				w.advanceFakeTime(20 * time.Second)
				w.expectRunning(0)
				if got := w.findNote(controlduty.Stopped).Control.Text; !strings.Contains(got, c.want) || w.state().crowdedRollback {
					t.Errorf("it ended with %q; a rollback ran beside it: %t", got, w.state().crowdedRollback)
				}
			})
		})
	}
}

func (w *controlWorld) findNote(topic watcher.NoteTopic) watcher.Entry {
	w.t.Helper()
	w.journal.Lock()
	entries := slices.Clone(w.journal.entries)
	w.journal.Unlock()
	i := slices.IndexFunc(entries, func(e watcher.Entry) bool { return e.NoteTopic == topic })
	if i < 0 {
		w.t.Fatalf("no %s in %s", topic, w.journal.summary())
	}
	return entries[i]
}

func TestAControlEndsWithItsDaemonAndWithoutAJournal(t *testing.T) {
	for _, happen := range []func(*controlWorld){
		func(w *controlWorld) { w.replicas[0].stopAndWait() },
		func(w *controlWorld) {
			w.journal.setAppendError(errors.New("the disk is full"))
			w.advanceFakeTime(control.TimeToAnswer)
		},
	} {
		runControlTest(t, func(w *controlWorld) {
			w.deployBad("checkout", "2")
			w.advanceFakeTime(time.Minute)
			w.expectRunning(1)
			happen(w)
			w.expectRunning(0)
		})
	}
}

func TestAStopThatHangsDelaysARollbackBySecondsAndPagesAfterTheWatch(t *testing.T) {
	runControlTest(t, func(w *controlWorld) {
		w.deployBad("checkout", "2")
		w.advanceFakeTime(time.Minute)
		w.change(func(s *controlState) { s.stopTime, s.isProven = time.Hour, true })
		w.advanceFakeTime(5 * time.Minute)
		if waited := w.state().rolledBackAt.Sub(w.findNote(controlduty.Ends).At); waited <= 0 || waited > 10*time.Second {
			t.Errorf("the rollback waited %s", waited)
		}
		if view := w.watchViewOfCheckout(); view.Phase != watcher.PhaseClosed || !view.Controls.Last().IsStuck {
			t.Errorf("the ended watch shows %+v", view.Controls)
		}
		w.change(func(s *controlState) { s.stopTime = 0 })
		w.advanceFakeTime(3 * time.Minute)
		for topic, want := range map[watcher.NoteTopic]actions.AttentionState{controlduty.Stuck: actions.AttentionNeeded, controlduty.Stopped: actions.AttentionResolved} {
			note := []watcher.Entry{w.findNote(topic)}
			m, audiences := messages.BuildMessageAboutLastEntry(note)
			if m.IncidentState != want || m.Watch != "" || !slices.Contains(audiences, actions.AudiencePage) || messages.PlanFromEntries(note) == nil {
				t.Errorf("%s: %+v to %v", topic, m, audiences)
			}
		}
	})
}

func TestAFailedStartIsCleanedUpAndOnlyABrokenTargetStopsTheRollback(t *testing.T) {
	for err, rollsBack := range map[error]bool{errors.New("the quota is full"): true, control.ErrTargetBroken: false} {
		runControlTest(t, func(w *controlWorld) {
			w.change(func(s *controlState) { s.startErr = err })
			w.deployBad("checkout", "2")
			w.advanceFakeTime(3 * time.Minute)
			w.expectRunning(0)
			w.change(func(s *controlState) { s.isProven = true })
			w.advanceFakeTime(time.Minute)
			if s := w.state(); s.starts != 1 || s.rolledBackAt.IsZero() == rollsBack {
				t.Errorf("%v: %s", err, w.journal.summary())
			}
		})
	}
}

func TestAnOutageOfManyServicesStartsFewControls(t *testing.T) {
	runControlTest(t, func(w *controlWorld) {
		for i := range 200 {
			w.deployBad(fmt.Sprint("service-", i), "2")
		}
		w.advanceFakeTime(2 * time.Minute)
		w.expectRunning(5)
	})
}

func TestNoControlOutlivesItsLimitWithoutAPage(t *testing.T) {
	starts := 0
	for seed := range testsize.Seeds(uint64(60)) {
		runControlTest(t, func(w *controlWorld) {
			random := rand.New(rand.NewPCG(seed, 1))
			w.deployBad("checkout", "2")
			w.advanceFakeTime(time.Duration(20+random.IntN(30)) * time.Second)
			for step := range 12 {
				w.disturb(random, step)
				before := w.state()
				w.advanceFakeTime([]time.Duration{time.Second, 10 * time.Second, 20 * time.Second, 2 * time.Minute}[random.IntN(4)])
				if len(w.listRunning()) > 1 || before.isDisarmed && w.state().starts > before.starts {
					t.Fatalf("seed %d: one control too many: %s", seed, w.journal.summary())
				}
			}
			w.advanceFakeTime(control.Lifetime)
			for _, since := range w.listRunning() {
				if time.Since(since) >= control.Lifetime && !w.ledgerOfCheckout().Control.IsStuck {
					t.Errorf("seed %d: a control is left: %s", seed, w.journal.summary())
				}
			}
			starts += w.state().starts
		})
	}
	if starts < testsize.Seeds(60) {
		t.Errorf("only %d controls were started", starts)
	}
}

func (w *controlWorld) disturb(random *rand.Rand, step int) {
	times, errs := []time.Duration{0, 5 * time.Second, time.Minute, time.Hour}, []error{nil, nil, errors.New("it failed halfway")}
	took, err := times[random.IntN(len(times))], errs[random.IntN(len(errs))]
	switch random.IntN(7) {
	case 0, 1:
		w.crash()
	case 2:
		w.deployBad("checkout", fmt.Sprint(3+step))
	case 3:
		w.change(func(s *controlState) { s.startTime, s.startErr = took, err })
	case 4:
		w.change(func(s *controlState) { s.stopTime, s.stopErr = took, err })
	case 5:
		w.change(func(s *controlState) { s.isDisarmed = !s.isDisarmed })
	default:
		w.change(func(s *controlState) { s.isProven = !s.isProven })
	}
}
