package livecheck

import (
	"context"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	promhistogram "github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/rogpeppe/go-internal/txtar"

	"github.com/bakewatch/bakewatch/configs"
	prom "github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
)

var shouldUpdateGoldenFiles = flag.Bool("update", false, "update golden files")

var testNow = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// testSeries is a line of testdata/series.txt.
type testSeries struct {
	labels, kind    string
	value           float64
	from, to, every time.Duration
}

func parseTestSeries(line string) (s testSeries, err error) {
	s.from, s.every = 2*time.Hour, 15*time.Second
	end := strings.LastIndexByte(line, '}') + 1
	s.labels = line[:end]
	words := strings.Fields(line[end:])
	s.kind = words[0]
	_, err = fmt.Sscan(words[1], &s.value)
	for i := 2; i < len(words) && err == nil; i += 2 {
		*map[string]*time.Duration{"from": &s.from, "to": &s.to, "every": &s.every}[words[i]], err = time.ParseDuration(words[i+1])
	}
	return s, err
}

func (s testSeries) appendSamples(store storage.Appender) error {
	series, err := parser.NewParser(parser.Options{}).ParseMetric(s.labels)
	for ago := s.from; ago >= s.to && err == nil; ago -= s.every {
		at, count := testNow.Add(-ago).UnixMilli(), math.Floor((s.from-ago).Seconds()*s.value)
		switch s.kind {
		case "rises":
			_, err = store.Append(0, series, at, count)
		case "is":
			_, err = store.Append(0, series, at, s.value)
		case "swings":
			_, err = store.Append(0, series, at, 10+math.Round(5*math.Sin(ago.Seconds()/s.value)))
		case "native": // all between 125ms and 250ms
			_, err = store.AppendHistogram(0, series, at, nil, &promhistogram.FloatHistogram{
				Count: count, Sum: count / 5, PositiveSpans: []promhistogram.Span{{Offset: -2, Length: 1}}, PositiveBuckets: []float64{count},
			})
		}
	}
	return err
}

// openTestPrometheus returns Bakewatch's client of a real PromQL engine.
func openTestPrometheus(lines string) (sampler *prom.Sampler, closeServer func() error, err error) {
	archive, store, err := embedded.NewEmptyArchive()
	if err != nil {
		return nil, nil, err
	}
	appender := store.Appender(context.Background())
	for line := range strings.Lines(lines) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		s, err := parseTestSeries(line)
		if err == nil {
			err = s.appendSamples(appender)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", line, err)
		}
	}
	if err := appender.Commit(); err != nil {
		return nil, nil, err
	}
	sampler, err = archive.NewSampler("main")
	return sampler, archive.Close, err
}

var sharedPrometheus *prom.Sampler

func TestMain(m *testing.M) {
	lines, err := os.ReadFile("testdata/series.txt")
	if err != nil {
		panic(err)
	}
	var closeServer func() error
	if sharedPrometheus, closeServer, err = openTestPrometheus(string(lines)); err != nil {
		panic(err)
	}
	defer closeServer() //nolint:errcheck // the tests are over
	m.Run()
}

func newTestChecker(server Prometheus) *Checker {
	return &Checker{Prometheus: server, Now: func() time.Time { return testNow }}
}

const testDaemonFile = "plans = ['*.plan']\n[prometheus.main]\nurl = 'http://127.0.0.1:9'\nsettle = '5s'\n"

// loadTestPlans loads each file of an archive in testdata by itself. It adds an owner.
func loadTestPlans(t testing.TB, name string) (*configs.DaemonConfig, []rules.Plan) {
	t.Helper()
	archive, err := txtar.ParseFile(filepath.Join("testdata", name+".txtar"))
	if err != nil {
		t.Fatal(err)
	}
	folder, catalog := t.TempDir(), configs.ComponentCatalog{RuleKinds: kinds.AllRuleKinds(), BuildRules: kinds.BuildRules}
	write := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(folder, name)
	}
	daemon, problems := configs.LoadDaemonConfig(write("bakewatch.toml", testDaemonFile+string(archive.Comment)), catalog)
	if daemon == nil {
		t.Fatal(problems)
	}
	var all []rules.Plan
	for _, file := range archive.Files {
		plans, problems := configs.LoadAndCheckPlanFiles([]string{write(file.Name, strings.Replace(string(file.Data), "\n", "\nowner = 'team'\n", 1))}, daemon, catalog)
		if problems.HasErrors() {
			t.Fatal(problems)
		}
		all = append(all, plans...)
	}
	return daemon, all
}

// failingPrometheus fails one request, by its number.
type failingPrometheus struct {
	Prometheus
	mu                       sync.Mutex
	requests, failingRequest int
}

func (p *failingPrometheus) nextError() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.requests++; p.requests == p.failingRequest {
		return rules.NewQueryError(rules.QueryTimedOut, "timeout")
	}
	return nil
}

func (p *failingPrometheus) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	if err := p.nextError(); err != nil {
		return []rules.QueryResult{{Err: err}}
	}
	return p.Prometheus.QueryInstant(ctx, at, queries)
}

func (p *failingPrometheus) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	results := p.Prometheus.QueryRange(ctx, from, to, step, queries)
	if err := p.nextError(); err != nil {
		results[0][len(results[0])/2] = rules.QueryResult{Err: err}
	}
	return results
}

func (p *failingPrometheus) ListLabelNames(ctx context.Context, name, selector string, period rules.TimeRange) ([]string, error) {
	if err := p.nextError(); err != nil {
		return nil, err
	}
	return p.Prometheus.ListLabelNames(ctx, name, selector, period)
}

func (p *failingPrometheus) ListLabelValues(ctx context.Context, name, label, selector string, period rules.TimeRange) ([]string, error) {
	if err := p.nextError(); err != nil {
		return nil, err
	}
	return p.Prometheus.ListLabelValues(ctx, name, label, selector, period)
}
