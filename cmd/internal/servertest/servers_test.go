//go:build servers

package servertest

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// testServer is a row of the table in docs/reference/prometheus.md.
type testServer struct {
	start func(*testing.T, []prompb.TimeSeries) prometheus.Config
	// estimatesDifferently is about queries with rate or increase. The verdicts must still be equal.
	estimatesDifferently bool
}

var testServers = map[string]testServer{
	"Prometheus 2":    {start: startPrometheus2, estimatesDifferently: true},
	"Prometheus 3":    {start: startPrometheus3},
	"VictoriaMetrics": {start: startVictoriaMetrics, estimatesDifferently: true},
	"Thanos": {estimatesDifferently: true, start: func(t *testing.T, all []prompb.TimeSeries) prometheus.Config {
		return startThanos(t, all, true).configOfTenant(t, "shop")
	}},
}

func queryOnce(t *testing.T, cfg prometheus.Config, promQL string) rules.QueryResult {
	return newSampler(t, cfg).QueryInstant(t.Context(), samplesEnd, []rules.Query{{PrometheusName: "main", PromQLTemplate: promQL}})[0]
}

func waitUntilAllSeriesAreVisible(t *testing.T, cfg prometheus.Config) {
	t.Helper()
	retryUntilNoError(t, func() error {
		if got := queryOnce(t, cfg, `count(count_over_time(up[1h]))`); got.Err != nil || len(got.Samples) != 1 || got.Samples[0].Value != float64(4*len(templateByService)) {
			return fmt.Errorf("not all series are there: %+v", got)
		}
		return nil
	})
}

func TestServersAnswerLikeTheEmbeddedEngine(t *testing.T) {
	all := generateSeries()
	archive, store, err := embedded.NewEmptyArchive()
	must(t, err)
	t.Cleanup(func() { _ = archive.Close() })
	appendSeries(t, store, all)
	reference := newSampler(t, prometheus.Config{URL: archive.URL(), TransportOverride: archive.Transport(), MaxConcurrentQueries: 1})
	queriesByTemplate, wantVerdicts := watchDeployments(t, reference)
	for name, s := range testServers {
		t.Run(name, func(t *testing.T) {
			cfg := s.start(t, all)
			waitUntilAllSeriesAreVisible(t, cfg)
			server := newSampler(t, cfg)
			t.Run("queries", func(t *testing.T) {
				c := comparison{testServer: s, server: server, reference: reference}
				for _, template := range slices.Sorted(maps.Keys(queriesByTemplate)) {
					c.compareQueries(t, queriesByTemplate[template])
				}
				if t.Logf("%d templates, %d results, %d with samples", len(queriesByTemplate), c.resultCount, c.nonEmptyCount); c.nonEmptyCount < c.resultCount/4 {
					t.Error("too few results have samples")
				}
			})
			t.Run("verdicts", func(t *testing.T) {
				_, verdicts := watchDeployments(t, server)
				compareVerdicts(t, verdicts, wantVerdicts)
			})
			for name, refused := range refusedForLargeServices {
				t.Run("verdicts from "+name, func(t *testing.T) {
					_, want := watchDeployments(t, refusing{reference, refused})
					_, verdicts := watchDeployments(t, refusing{server, refused})
					compareVerdicts(t, verdicts, want)
				})
			}
			t.Run("shared outage", func(t *testing.T) { checkComparisonOfManyServices(t, server) })
			t.Run("rates of neighbors", func(t *testing.T) { checkRatesOfNeighbors(t, server, reference) })
			t.Run("many long names", func(t *testing.T) { checkManyLongNames(t, cfg) })
		})
	}
}

func compareVerdicts(t *testing.T, verdicts, wantVerdicts map[string]rules.Evaluation) {
	counts := map[rules.Verdict]int{}
	for _, key := range slices.Sorted(maps.Keys(wantVerdicts)) {
		got, want := verdicts[key], wantVerdicts[key]
		if counts[want.Verdict]++; got.Verdict != want.Verdict || got.BadEvents != want.BadEvents || got.TotalEvents != want.TotalEvents {
			t.Fatalf("%s:\ngot  %s: %s\nwant %s: %s", key, got.Verdict, got.Reason, want.Verdict, want.Reason)
		}
	}
	if t.Logf("%d equal evaluations: %v", len(wantVerdicts), counts); counts[rules.VerdictBreached] == 0 || counts[rules.VerdictHealthy] == 0 {
		t.Error("want breached and healthy rules")
	}
}

type comparison struct {
	testServer
	server, reference          *prometheus.Sampler
	resultCount, nonEmptyCount int
}

var estimatePattern = regexp.MustCompile(`\b(rate|increase)\(`)

// compareQueries asks the server in up to six ways, and reports the first difference. Queries that are sent together are widened.
func (c *comparison) compareQueries(t *testing.T, queries []rules.Query) {
	const step, instantEvery = 15 * time.Second, 23
	from, hasFailed := deployedAt.Add(-12*time.Minute), false
	mayDiffer := c.estimatesDifferently && estimatePattern.MatchString(queries[0].PromQLTemplate)
	compare := func(how string, i, j int, got, want rules.QueryResult, isEstimate bool) {
		if c.resultCount++; len(want.Samples) > 0 {
			c.nonEmptyCount++
		}
		if difference := describeDifference(queries[i], got, want, isEstimate); difference != "" && !hasFailed {
			hasFailed = true
			t.Errorf("%s\n%s, %v, %s after the deployment: %s", queries[i].PromQLTemplate, how, queries[i].PlaceholderValues, from.Add(time.Duration(j)*step).Sub(deployedAt), difference)
		}
	}
	want, widened := make([][]rules.QueryResult, len(queries)), c.server.QueryRange(t.Context(), from, samplesEnd, step, queries)
	for i := range queries {
		want[i] = c.reference.QueryRange(t.Context(), from, samplesEnd, step, queries[i:i+1])[0]
		for j, alone := range c.server.QueryRange(t.Context(), from, samplesEnd, step, queries[i:i+1])[0] {
			compare("range", i, j, alone, want[i][j], mayDiffer)
			compare("widened range", i, j, widened[i][j], alone, false)
		}
	}
	var shortcuts []rules.Query
	for _, q := range queries {
		if q.PromQLTemplate = q.ShortcutTemplate; q.PromQLTemplate != "" {
			shortcuts = append(shortcuts, q)
		}
	}
	compareShortcut := func(how string, i, j int, got rules.QueryResult) {
		if promql.IsShortcutValid(got.Samples) {
			compare(how, i, j, got, want[i][j], mayDiffer)
		}
	}
	for i, results := range c.server.QueryRange(t.Context(), from, samplesEnd, step, shortcuts) {
		for j, got := range results {
			compareShortcut("shortcut range", i, j, got)
		}
	}
	for j := 0; j < len(want[0]); j += instantEvery {
		at := from.Add(time.Duration(j) * step)
		for i, got := range c.server.QueryInstant(t.Context(), at, shortcuts) {
			compareShortcut("shortcut instant", i, j, got)
		}
		for i, widened := range c.server.QueryInstant(t.Context(), at, queries) {
			alone := c.server.QueryInstant(t.Context(), at, queries[i:i+1])[0]
			compare("instant", i, j, alone, want[i][j], mayDiffer)
			compare("widened instant", i, j, widened, alone, false)
		}
	}
}
