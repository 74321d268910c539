package loop_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"runtime"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

var (
	fleetWatchCount = flag.Int("watches", 1000, "open watches of BenchmarkFleet")
	fleetHeapFile   = flag.String("liveheap", "", "file for a heap profile of BenchmarkFleet while its watches are open")
)

const fleetInterval = 15 * time.Second

func newFleetPlan(d rules.Deployment) *rules.Plan {
	return watchertest.NewPlan(func(p *rules.Plan) {
		p.Service, p.Hash, p.Rules = d.Service, d.Service, nil
		p.EvaluationInterval, p.BakeDuration, p.MinBakeDuration = rules.Duration(fleetInterval), watchertest.Minutes(1000), watchertest.Minutes(1000)
		p.SeriesSelection = rules.SeriesSelection{LabelMatchers: map[string]string{"job": "$service"}, VersionLabel: "version"}
		for _, rule := range [][2]string{
			{"error-rate", `{"errors": "http_requests_total{code=~\"5..\"}", "requests": "http_requests_total", "max": "5%"}`},
			{"latency", `{"histogram": "http_request_duration_seconds", "max": "500ms"}`},
			{"crash", `{"restarts": "restarts_total", "max": "2"}`},
			{"up", `{}`},
			{"saturation", `{"expr": "max(memory_ratio{job=\"$service\",version=\"$version\"})"}`},
		} {
			p.Rules = append(p.Rules, rules.RuleSpec{
				Name: rule[0], Kind: rule[0], Severity: rules.SeverityCritical, EnforcementMode: rules.ModeEnforce, Window: watchertest.Minutes(5), Options: json.RawMessage(rule[1]),
			})
		}
	})
}

var fleetDeployedAt = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func startFleet(tb testing.TB, sampler rules.Sampler) (_ *loop.Owner, runInterval func()) {
	tb.Helper()
	var clock atomic.Int64
	clock.Store(fleetDeployedAt.UnixNano())
	now := func() time.Time { return time.Unix(0, clock.Load()).UTC() }
	owner, err := loop.NewOwner(loop.Config{
		ReplicaName: "a", Journal: &discardingJournal{}, Sampler: sampler, RollbackRunner: actions.RollbackRunner{FindExecutorFactoryByName: func(string) (actions.ExecutorFactory, bool) { return nil, false }},
		BuildRules: kinds.NewRuleCache().BuildRules, PlanForDeployment: newFleetPlan, Now: now,
	})
	if err != nil {
		tb.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = owner.Run(tb.Context(), 0) })
	tb.Cleanup(running.Wait)
	return owner, func() {
		clock.Add(int64(fleetInterval))
		owner.TickUntilAllRulesAreEvaluatedForTest(tb.Context())
	}
}

func deployFleet(tb testing.TB, owner *loop.Owner, services int) {
	tb.Helper()
	for i := range services {
		d := rules.Deployment{
			EventID: fmt.Sprint(i), Service: fmt.Sprint("service", i), Environment: "production", Version: "2", PreviousVersion: "1",
			Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: fleetDeployedAt,
		}
		if err := owner.SubmitDeploymentEvent(tb.Context(), d); err != nil {
			tb.Fatal(err)
		}
	}
}

func cpuTimeOfProcess() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for other arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkFleet measures the loop with real rules, without Prometheus and NATS. An iteration is one interval. It
// reports CPU time, so a busy machine changes little.
func BenchmarkFleet(b *testing.B) {
	owner, runInterval := startFleet(b, newHealthyFleetSampler(b, fleetDeployedAt))
	watches, began := float64(*fleetWatchCount), cpuTimeOfProcess()
	deployFleet(b, owner, *fleetWatchCount)
	runInterval()
	start := cpuTimeOfProcess() - began

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	began = cpuTimeOfProcess()
	for b.Loop() {
		runInterval()
	}
	took, evaluations := cpuTimeOfProcess()-began, 5*watches*float64(b.N)
	runtime.GC()
	runtime.ReadMemStats(&after)
	b.ReportMetric(start.Seconds()*1e3/watches, "start-cpu-ms/watch")
	b.ReportMetric(took.Seconds()*1e6/evaluations, "cpu-µs/evaluation")
	b.ReportMetric(float64(after.TotalAlloc-before.TotalAlloc)/evaluations, "B/evaluation")
	b.ReportMetric(float64(after.HeapAlloc)/1e3/watches, "heap-kB/watch")
	if views, _ := owner.ListLanes(b.Context()); testing.Verbose() {
		for _, e := range views[0].OpenWatch.Evaluations {
			b.Log(e.RuleName, e.Verdict, e.Reason)
		}
	}
	writeLiveHeapProfile(b)
}

func writeLiveHeapProfile(b *testing.B) {
	b.Helper()
	if *fleetHeapFile == "" {
		return
	}
	file, err := os.Create(*fleetHeapFile)
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	if err := pprof.WriteHeapProfile(file); err != nil {
		b.Fatal(err)
	}
}
