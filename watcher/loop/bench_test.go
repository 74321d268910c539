package loop_test

import (
	"context"
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// constantSampler returns the same healthy samples for every query.
type constantSampler struct{ samples []rules.Sample }

func (s constantSampler) QueryInstant(_ context.Context, _ time.Time, queries []rules.Query) []rules.QueryResult {
	out := make([]rules.QueryResult, len(queries))
	for i := range out {
		out[i].Samples = s.samples
	}
	return out
}

func (s constantSampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	return queryEachInstant(ctx, s, from, to, step, queries)
}

type alwaysHealthyRule struct{ name string }

func (c alwaysHealthyRule) Queries(rules.Deployment) []rules.Query {
	return []rules.Query{{PromQLTemplate: c.name}}
}
func (c alwaysHealthyRule) NewEvidence(rules.Deployment) rules.Evidence { return c }
func (alwaysHealthyRule) AddQueryResultsAndEvaluate(time.Time, []rules.QueryResult) rules.Evaluation {
	return rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: "0% of requests fail."}
}

type discardingJournal struct {
	memoryJournal
	lastSeq atomic.Uint64
}

func (f *discardingJournal) AppendIfLaneUnchanged(_ context.Context, e watcher.Entry) (watcher.Entry, error) {
	e.Seq = f.lastSeq.Add(1)
	return e, nil
}

// newOwnerWithOpenWatches returns an owner with open watches of five rules each.
func newOwnerWithOpenWatches(b *testing.B, watches int, interval time.Duration) *loop.Owner {
	b.Helper()
	p := watchertest.NewPlan(func(p *rules.Plan) {
		p.EvaluationInterval, p.BakeDuration, p.IngestionDelay = rules.Duration(interval), watchertest.Minutes(1000), 0
		for _, name := range []string{"latency", "crash", "up", "scan"} {
			p.Rules = append(p.Rules, rules.RuleSpec{Name: name, EnforcementMode: rules.ModeEnforce})
		}
	})
	owner, err := loop.NewOwner(loop.Config{
		ReplicaName: "a", Journal: &discardingJournal{}, Sampler: constantSampler{[]rules.Sample{{Value: 0}}}, RollbackRunner: actions.RollbackRunner{},
		BuildRules: func(p rules.Plan) (built []rules.Rule, err error) {
			for _, spec := range p.Rules {
				built = append(built, alwaysHealthyRule{spec.Name})
			}
			return built, nil
		},
		PlanForDeployment: func(rules.Deployment) *rules.Plan { return p },
	})
	if err != nil {
		b.Fatal(err)
	}
	ctx, stop := context.WithCancel(b.Context())
	gone := make(chan struct{})
	go func() { _ = owner.Run(ctx, 0); close(gone) }()
	b.Cleanup(func() { stop(); <-gone })
	for i := range watches {
		d := rules.Deployment{
			EventID: fmt.Sprint(i), Service: fmt.Sprint("service", i), Environment: "production", Version: "1",
			Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: time.Now(),
		}
		if err := owner.SubmitDeploymentEvent(ctx, d); err != nil {
			b.Fatal(err)
		}
	}
	if err := owner.TickForTest(ctx, time.Now()); err != nil {
		b.Fatal(err)
	}
	owner.WaitForRuleQueriesForTest(ctx)
	runtime.GC()
	return owner
}

func BenchmarkTickWithNothingDue(b *testing.B) {
	for _, watches := range []int{1000, 10000} {
		b.Run(fmt.Sprint(watches, " watches"), func(b *testing.B) {
			owner := newOwnerWithOpenWatches(b, watches, time.Hour)
			b.ReportAllocs()
			for b.Loop() {
				if err := owner.TickForTest(b.Context(), time.Now()); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(watches), "ns/watch")
		})
	}
}

// BenchmarkTickWithAllRulesDue includes the evaluations and their effects on the lanes.
func BenchmarkTickWithAllRulesDue(b *testing.B) {
	for _, watches := range []int{1000, 10000} {
		b.Run(fmt.Sprint(watches, " watches of 5 rules"), func(b *testing.B) {
			owner := newOwnerWithOpenWatches(b, watches, time.Hour)
			ctx, now := b.Context(), time.Now()
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			b.ReportAllocs()
			for b.Loop() {
				now = now.Add(time.Hour)
				if err := owner.TickForTest(ctx, now); err != nil {
					b.Fatal(err)
				}
				owner.WaitForRuleQueriesForTest(ctx)
			}
			runtime.ReadMemStats(&after)
			verdicts := float64(b.N) * float64(watches) * 5
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/verdicts, "ns/verdict")
			b.ReportMetric(float64(after.TotalAlloc-before.TotalAlloc)/verdicts, "B/verdict")
			b.ReportMetric(float64(after.HeapAlloc)/float64(watches), "heap-B/watch")
		})
	}
}
