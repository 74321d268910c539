package scaffold_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/scaffold"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/internal/judge"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
)

var (
	testNow     = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)
	testCatalog = configs.ComponentCatalog{RuleKinds: kinds.AllRuleKinds(), BuildRules: kinds.BuildRules}
)

const testDaemonFile = "plans = ['plans/**/*.toml']\n[prometheus.main]\nurl = 'http://unused'\n"

// initFixture is a folder, and a Prometheus with the real PromQL engine.
type initFixture struct {
	t                    testing.TB
	folder               string
	archive              *embedded.Archive
	store                storage.Appendable
	maxSeriesPerResponse int
	sentQueryCount       int
	// failQueriesWith makes the queries fail that contain the text.
	failQueriesWith string
}

func newInitFixture(t testing.TB) *initFixture {
	t.Helper()
	archive, store, err := embedded.NewEmptyArchive()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = archive.Close() })
	f := &initFixture{t: t, folder: t.TempDir(), archive: archive, store: store}
	f.writeFile("bakewatch.toml", testDaemonFile)
	return f
}

func (f *initFixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *initFixture) writeFile(name, text string) {
	f.t.Helper()
	path := filepath.Join(f.folder, name)
	f.must(os.MkdirAll(filepath.Dir(path), 0o700))
	f.must(os.WriteFile(path, []byte(text), 0o600))
}

func (f *initFixture) readFile(name string) string {
	text, _ := os.ReadFile(filepath.Join(f.folder, name))
	return string(text)
}

// uncommentAfter does what a comment with this text asks for: it uncomments the rest of its paragraph.
func (f *initFixture) uncommentAfter(name, text string) {
	f.t.Helper()
	before, after, isFound := strings.Cut(f.readFile(name), text)
	if !isFound {
		f.t.Fatalf("no %q in:\n%s", text, before)
	}
	paragraph, rest, _ := strings.Cut(after, "\n\n")
	f.writeFile(name, before+text+strings.ReplaceAll(paragraph, "\n# ", "\n")+"\n\n"+rest)
}

func (f *initFixture) parseSeries(text string) labels.Labels {
	f.t.Helper()
	series, err := parser.NewParser(parser.Options{}).ParseMetric(text)
	f.must(err)
	return series
}

// addCounter stores count scrapes up to the end.
func (f *initFixture) addCounter(series labels.Labels, end time.Time, interval time.Duration, count int, increase float64) {
	f.t.Helper()
	appender := f.store.Appender(f.t.Context())
	for i := range count {
		_, err := appender.Append(0, series, end.Add(-time.Duration(count-1-i)*interval).UnixMilli(), 1+float64(i)*increase)
		f.must(err)
	}
	f.must(appender.Commit())
}

// addSeries takes one series a line, scraped every 15s. A line may begin with "yesterday" or "idle".
func (f *initFixture) addSeries(lines string) {
	f.t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		line, end, increase := strings.TrimSpace(line), testNow.Add(-time.Second), 15.0
		if rest, found := strings.CutPrefix(line, "yesterday "); found {
			line, end = rest, end.Add(-24*time.Hour)
		}
		if rest, found := strings.CutPrefix(line, "idle "); found {
			line, increase = rest, 0
		}
		f.addCounter(f.parseSeries(line), end, 15*time.Second, 4, increase)
	}
}

func (f *initFixture) queryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	source, err := prometheus.NewSource("main", prometheus.Config{
		URL: f.archive.URL(), TransportOverride: f.archive.Transport(), MaxSeriesPerResponse: f.maxSeriesPerResponse, MaxConcurrentQueries: 1, QueryTimeout: time.Minute,
	})
	f.must(err)
	sampler, err := prometheus.NewSampler(nil, source)
	f.must(err)
	f.sentQueryCount += len(queries)
	results := sampler.QueryInstant(ctx, at, queries)
	for i, q := range queries {
		if f.failQueriesWith != "" && strings.Contains(q.PromQLTemplate, f.failQueriesWith) {
			results[i] = rules.QueryResult{Err: rules.NewQueryError(rules.QueryTimedOut, "no response")}
		}
	}
	return results
}

func (f *initFixture) loadDaemonFile() *configs.DaemonConfig {
	f.t.Helper()
	daemon, problems := configs.LoadDaemonConfig(filepath.Join(f.folder, "bakewatch.toml"), testCatalog)
	if daemon == nil {
		f.t.Fatal(problems)
	}
	return daemon
}

func (f *initFixture) runInit(only ...string) []scaffold.Result {
	f.t.Helper()
	daemon := f.loadDaemonFile()
	services, err := survey.Survey{
		QueryInstant: f.queryInstant, PrometheusName: "main", Now: testNow, Presets: daemon.PresetsWithErrorRate(testCatalog), OnlyServices: only,
	}.FindServices(f.t.Context())
	f.must(err)
	return scaffold.Folder{Daemon: daemon, Catalog: testCatalog, PrometheusName: "main"}.WritePlans(services)
}

// loadPlans fails the test if a plan has an error, or if check has a note on one of init.
func (f *initFixture) loadPlans() []rules.Plan {
	f.t.Helper()
	catalog := testCatalog
	catalog.KeepsSources = true
	plans, problems := configs.LoadConfiguredPlans(f.loadDaemonFile(), catalog)
	if problems.HasErrors() {
		f.t.Fatal(problems)
	}
	for _, p := range plans {
		isOfInit := strings.Contains(f.readFile(p.File), "# From bakewatch init")
		if notes := livecheck.NoteSurprises(p); isOfInit && len(notes) > 0 {
			f.t.Errorf("%s: %+v", p.Service, notes)
		}
	}
	return plans
}

// evaluateRules returns the evaluation of each rule, after the intervals up to now.
func (f *initFixture) evaluateRules(plan rules.Plan, version string, intervals int) []rules.Evaluation {
	f.t.Helper()
	built, err := kinds.BuildRules(plan)
	f.must(err)
	interval := time.Duration(plan.EvaluationInterval)
	d := rules.Deployment{Service: plan.Service, Environment: "production", Version: version, OccurredAt: testNow.Add(-time.Duration(intervals) * interval)}
	evaluations := make([]rules.Evaluation, len(built))
	for i, rule := range built {
		started := judge.StartRule(plan.Rules[i], rule, d)
		started.SkipBaseline(func(r rules.BaselineRequest) [][]rules.QueryResult {
			return slices.Collect(slices.Chunk(f.queryInstant(f.t.Context(), r.From, r.Queries), 1))
		})
		for at := d.OccurredAt.Add(interval); !at.After(testNow); at = at.Add(interval) {
			started.Add(at, f.queryInstant(f.t.Context(), at, started.ExpandQueries()))
		}
		evaluations[i] = started.Last
	}
	return evaluations
}

// formatResults returns a line "service: status: details" for each.
func formatResults(results []scaffold.Result) string {
	var text strings.Builder
	for _, r := range results {
		text.WriteString(r.Service + ": " + string(r.Status) + ": " + strings.Join(r.Details, "; ") + "\n")
	}
	return text.String()
}

// expectText takes texts that must be there, or with a leading "!" must not. The amount of white space doesn't matter.
func expectText(t testing.TB, text string, wanted ...string) {
	t.Helper()
	compact := strings.Join(strings.Fields(text), " ")
	for _, want := range wanted {
		if part, isForbidden := strings.CutPrefix(want, "!"); strings.Contains(compact, part) == isForbidden {
			t.Errorf("want %s in:\n%s", want, text)
		}
	}
}
