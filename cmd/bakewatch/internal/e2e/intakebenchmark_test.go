package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	benchmarkEventCount       = 5000
	memoryBenchmarkWatchCount = 1000 // for the memory
	benchmarkEvaluationCount  = 2000
)

// BenchmarkIntake measures a separate daemon process with embedded NATS, which syncs every write. It
// prints one line, `intake: …`.
func BenchmarkIntake(b *testing.B) {
	for range b.N {
		raw := measureRawPublishRate(b)
		perSecond, lost := measureEventIntakeRateAndLoss(b)
		fmt.Printf("intake: events_per_second=%.0f raw_synced_publishes_per_second=%.0f lost=%d ns_per_verdict=%.0f rss_mb_1000_watches=%d\n",
			perSecond, raw, lost, measureNanosecondsPerEvaluation(b), measureDaemonMemoryWithWatches(b)>>20)
		b.ReportMetric(perSecond/raw, "share-of-raw")
	}
}

// newBenchmarkEvents returns events of one service in n environments, so each has its own lane.
func newBenchmarkEvents(b *testing.B, n int) (subjects []string, data [][]byte) {
	b.Helper()
	for i := range n {
		d := newFinishedTestDeployment("intake", "1.0.0")
		d.Environment, d.EventID = fmt.Sprintf("e%d", i), fmt.Sprintf("intake-%d", i)
		subject, event, err := events.Encode(d)
		if err != nil {
			b.Fatal(err)
		}
		subjects, data = append(subjects, subject), append(data, event)
	}
	return subjects, data
}

// measureRawPublishRate returns how many such messages a second NATS can store on this machine, with the
// best number of publishers.
func measureRawPublishRate(b *testing.B) (best float64) {
	b.Helper()
	subjects, data := newBenchmarkEvents(b, benchmarkEventCount)
	for _, publishers := range []int{1, 4, 16} {
		conn, err := nats.StartOrConnectAndEnsureStreams(b.Context(), nats.Config{StoreDir: b.TempDir()})
		if err != nil {
			b.Fatal(err)
		}
		took := measureTimeToPublishEvents(b, conn, publishers, subjects, data)
		best = max(best, float64(len(data))/took.Seconds())
		if err := conn.Close(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
	return best
}

// measureTimeToPublishEvents returns the time until all messages were acknowledged.
func measureTimeToPublishEvents(b *testing.B, conn *nats.Conn, publishers int, subjects []string, data [][]byte) time.Duration {
	b.Helper()
	began := time.Now()
	var wait sync.WaitGroup
	for p := range publishers {
		js, err := jetstream.New(conn.RawConn(), jetstream.WithPublishAsyncMaxPending(1000))
		if err != nil {
			b.Fatal(err)
		}
		wait.Go(func() {
			var acks []jetstream.PubAckFuture
			for i := p; i < len(data); i += publishers {
				ack, err := js.PublishAsync(subjects[i], data[i], jetstream.WithStallWait(30*time.Second))
				if err != nil {
					b.Error(err)
					return
				}
				acks = append(acks, ack)
			}
			for _, ack := range acks {
				select {
				case <-ack.Ok():
				case err := <-ack.Err():
					b.Error(err)
				}
			}
		})
	}
	wait.Wait()
	return time.Since(began)
}

// benchmarkDaemon is a daemon with one plan, which is for all events.
type benchmarkDaemon struct {
	*testProcess
	configDir string
	natsConn  *nats.Conn
}

// startBenchmarkDaemon starts a daemon with embedded Prometheus.
func startBenchmarkDaemon(b *testing.B, interval string) *benchmarkDaemon {
	b.Helper()
	h := &benchmarkDaemon{configDir: b.TempDir()}
	writeBenchmarkDaemonConfig(b, h.configDir, interval)
	h.testProcess = startBakewatchTestProcess(b, h.configDir, &testkit.Output{}, nil, "run", "--config", "bakewatch.toml", "--log-level", "warn")
	testkit.ExpectWithin(b, testkit.Patience, "the daemon is running", func() bool {
		cfg, err := nats.ConfigForDaemonUsingStoreDir(filepath.Join(h.configDir, "nats"))
		if err != nil {
			return false
		}
		h.natsConn, err = nats.StartOrConnectWithoutStreamCheck(b.Context(), cfg)
		if err != nil {
			return false
		}
		_, err = h.natsConn.JetStream().Consumer(b.Context(), nats.DefaultDeploymentStreamName, "bakewatch")
		return err == nil
	})
	b.Cleanup(func() { h.natsConn.RawConn().Close() })
	return h
}

func writeBenchmarkDaemonConfig(b *testing.B, folder, interval string) {
	b.Helper()
	for name, text := range map[string]string{
		"bakewatch.toml": `
plans = ["plan.toml"]
[nats]
store  = "nats"
listen = "127.0.0.1:0"
[prometheus.local]
embedded = true
scrape   = ["127.0.0.1:9"]
[http]
listen = "127.0.0.1:0"
[executor.tool]
use     = "exec"
command = ["/bin/true"]
`,
		"plan.toml": fmt.Sprintf(`
service  = "intake"
owner    = "team-intake"
mode     = "enforce"
preset   = "prometheus-http"
bake     = "1h"
interval = %q
[select]
version = "version"
[[rule]]
kind  = "error-rate"
judge = "threshold"
max   = "1%%"
[[rule]]
kind  = "latency"
judge = "threshold"
max   = "500ms"
[[rule]]
kind = "up"
[[rollback]]
use        = "tool"
reversible = true
[[authority]]
decide = "auto"
[notify]
chat = ["log"]
`, interval),
	} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			b.Fatal(err)
		}
	}
}

// measureEventIntake returns the time until all events have a watch, and how many have one. It gives up after
// 30 seconds without a new watch.
func (h *benchmarkDaemon) measureEventIntake(b *testing.B, n int) (took time.Duration, opened int) {
	b.Helper()
	subjects, data := newBenchmarkEvents(b, n)
	journal, err := h.natsConn.Journal(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	entries, lanes := make(chan watcher.Entry, n), map[rules.LaneID]bool{}
	go func() {
		_ = journal.FollowEntries(b.Context(), 1, func(e watcher.Entry) error { entries <- e; return nil })
	}()
	began := time.Now()
	measureTimeToPublishEvents(b, h.natsConn, 4, subjects, data)
	for len(lanes) < n {
		select {
		case e := <-entries:
			if e.Kind == watcher.EntryWatchOpened {
				lanes[e.Lane] = true
			}
		case <-time.After(30 * time.Second):
			b.Errorf("%d of %d events have a watch:\n%s", len(lanes), n, h.output.LastLinesOrRaceReport(10))
			return time.Since(began), len(lanes)
		}
	}
	return time.Since(began), len(lanes)
}

// measureEventIntakeRateAndLoss returns how many events a second become watches. The rules aren't evaluated meanwhile.
func measureEventIntakeRateAndLoss(b *testing.B) (perSecond float64, lost int) {
	b.Helper()
	h := startBenchmarkDaemon(b, "5m")
	took, opened := h.measureEventIntake(b, benchmarkEventCount)
	h.kill()
	return float64(opened) / took.Seconds(), benchmarkEventCount - opened
}

// measureDaemonMemoryWithWatches returns the resident memory of a daemon that evaluates many watches, in bytes.
func measureDaemonMemoryWithWatches(b *testing.B) int64 {
	b.Helper()
	h := startBenchmarkDaemon(b, "5s")
	h.measureEventIntake(b, memoryBenchmarkWatchCount)
	journal, err := h.natsConn.Journal(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	evaluated := 0
	testkit.ExpectWithin(b, 5*time.Minute, "every watch was evaluated", func() bool {
		entries, err := readAllTestJournalEntries(b.Context(), h.natsConn, journal)
		if err != nil {
			b.Fatal(err)
		}
		evaluated = 0
		for _, e := range entries {
			if e.Kind == watcher.EntryVerdicts {
				evaluated++
			}
		}
		return evaluated >= memoryBenchmarkWatchCount
	})
	resident := residentMemoryOfProcess(b, h.command.Process.Pid)
	h.kill()
	return resident
}

// residentMemoryOfProcess returns the current resident memory of a process in bytes.
func residentMemoryOfProcess(t testing.TB, pid int) (resident int64) {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(text)) {
		if _, err := fmt.Sscanf(line, "VmRSS: %d kB", &resident); err == nil {
			return resident << 10
		}
	}
	return 0
}

// measureNanosecondsPerEvaluation returns the nanoseconds for one evaluation of one rule and the decision about it.
func measureNanosecondsPerEvaluation(b *testing.B) float64 {
	b.Helper()
	folder := b.TempDir()
	writeBenchmarkDaemonConfig(b, folder, "15s")
	daemon, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), cli.NewComponentCatalog())
	if daemon == nil {
		b.Fatal(problems)
	}
	plan, ok := configs.LoadPlansOrLastGoodAndStoreNew(b.Context(), daemon, cli.NewComponentCatalog(), configs.LoadedConfig{}, nil).PlanForServiceAndEnvironment("intake", "production")
	if !ok {
		b.Fatal("the plan is invalid")
	}
	built, err := cli.NewComponentCatalog().BuildRules(plan)
	if err != nil {
		b.Fatal(err)
	}
	d := newFinishedTestDeployment("intake", "1.0.0")
	lane := watcher.Lane{ID: d.LaneID()}
	apply := func(in watcher.LaneInput) {
		for e, ok := lane.NextEntry(in); ok; e, ok = lane.NextEntry(in) {
			e.Seq = lane.LastEntrySeq + 1
			lane = lane.WithEntryApplied(e)
		}
	}
	apply(watcher.LaneInput{Now: d.OccurredAt, DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: &plan}})
	var evidences []rules.Evidence
	var results [][]rules.QueryResult
	for _, rule := range built {
		evidences = append(evidences, rule.NewEvidence(d))
		result := make([]rules.QueryResult, len(rule.Queries(d)))
		for i := range result {
			result[i].Samples = []rules.Sample{{Value: 0.5}}
		}
		results = append(results, result)
	}
	began := time.Now()
	for i := range benchmarkEvaluationCount {
		at := d.OccurredAt.Add(time.Duration(i) * time.Second / 10)
		round := watcher.EvaluationRound{WatchSeq: lane.OpenWatch.Seq}
		for j, evidence := range evidences {
			evaluation := evidence.AddQueryResultsAndEvaluate(at, results[j])
			evaluation.RuleName, evaluation.EvaluatedInstant = plan.Rules[j].Name, at
			round.Evaluations = append(round.Evaluations, evaluation)
		}
		apply(watcher.LaneInput{Now: at, EvaluationRound: &round})
	}
	return float64(time.Since(began).Nanoseconds()) / float64(benchmarkEvaluationCount*len(evidences))
}
