package prometheus_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// forgetfulJournal accepts every entry.
type forgetfulJournal struct{ lastSeq atomic.Uint64 }

func (j *forgetfulJournal) AppendIfLaneUnchanged(_ context.Context, e watcher.Entry) (watcher.Entry, error) {
	e.Seq = j.lastSeq.Add(1)
	return e, nil
}

func (*forgetfulJournal) ReadEntriesToRebuildLane(context.Context, rules.LaneID) ([]watcher.Entry, error) {
	return nil, nil
}

func (*forgetfulJournal) LoadEntriesToRebuildEachLane(context.Context, func(rules.LaneID, []watcher.Entry) error) error {
	return nil
}

// recordingRule is healthy, and records what each service got for each instant, and when.
type recordingRule struct {
	service string
	log     *sync.Map // of evaluationKey to evaluationRecord
}

type evaluationKey struct {
	service string
	tick    int
}

type evaluationRecord struct {
	value float64
	delay time.Duration
}

func (recordingRule) Queries(d rules.Deployment) []rules.Query {
	return []rules.Query{{PrometheusName: "main", PromQLTemplate: `sum(m{job="$service"})`, PlaceholderValues: d.PlaceholderValues()}}
}

func (r recordingRule) NewEvidence(d rules.Deployment) rules.Evidence {
	return &recordingRule{d.Service, r.log}
}

var fakeTimeStart = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

func (r *recordingRule) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	r.log.Store(evaluationKey{r.service, int(at.Sub(fakeTimeStart) / tickInterval)}, evaluationRecord{got[0].Samples[0].Value, time.Since(at)})
	return rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: "0% of requests fail."}
}

func TestOnePlansEndlessQueryLeavesTheVerdictsOfAThousandOthersUntouched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sampler, server := newSamplerOfFakeServer(t, answerWithServiceNumbers)
		var log sync.Map
		plan := watchertest.NewPlan()
		owner, err := loop.NewOwner(loop.Config{
			ReplicaName: "a", Journal: &forgetfulJournal{}, Sampler: sampler, RollbackRunner: actions.RollbackRunner{}, Logger: slog.New(slog.DiscardHandler),
			BuildRules:        func(rules.Plan) ([]rules.Rule, error) { return []rules.Rule{recordingRule{log: &log}}, nil },
			PlanForDeployment: func(rules.Deployment) *rules.Plan { return plan },
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		if err := owner.LoadJournal(ctx); err != nil {
			t.Fatal(err)
		}
		running.Go(func() { _ = owner.Run(ctx, 0) })
		for i := range 1001 {
			name := fmt.Sprintf("s%05d", i)
			d := rules.Deployment{EventID: name, Service: name, Environment: "production", Version: "2", Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: time.Now()}
			if err := owner.SubmitDeploymentEvent(ctx, d); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(2*tickInterval + 10*time.Second) // ticks 0 and 1 are evaluated
		server.setHandler(spoilQueriesAbout("s00617", hangingHandler))
		<-time.After(4 * tickInterval)

		for i := range 1001 {
			name, want := fmt.Sprintf("s%05d", i), rules.VerdictHealthy
			if i == 617 {
				want = rules.VerdictBlind
			}
			if view, err := owner.ShowWatch(ctx, watcher.WatchRef{NumberEventIDOrService: name}); err != nil || view.Evaluations[0].Verdict != want {
				t.Fatalf("%s: got %+v, %v, want %s", name, view.Evaluations, err, want)
			}
			// The search for the culprit delays its batch at tick 2, and never again.
			usual, _ := log.Load(evaluationKey{name, 1})
			for tick, allowed := range map[int]time.Duration{2: 5 * time.Second, 3: 0, 4: 0, 5: 0} {
				record, _ := log.Load(evaluationKey{name, tick})
				got, isEvaluated := record.(evaluationRecord)
				if i != 617 && (!isEvaluated || got.value != float64(i) || got.delay > usual.(evaluationRecord).delay+allowed+250*time.Millisecond) {
					t.Fatalf("%s at tick %d: got %+v, before %+v", name, tick, record, usual)
				}
			}
		}
	})
}
