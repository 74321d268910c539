package prometheus_test

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

var (
	wideningSeed  = flag.Uint64("widening.seed", 0, "seed of the random expressions; 0: a new one")
	wideningCases = flag.Int("widening.cases", 400, "how many random expressions to try")
)

var dataStart = time.Unix(1_700_000_000, 0)

// hostileNames must all be told apart.
var hostileNames = []string{"a", "a|b", "b", "a.", `"} or x{y="`, `\`, "(?i)A", "ü世\ufffd", "$version", "a\nb", strings.Repeat("n", 128), ".*", "a\x1f1"}

// countingTransport counts the requests to a real engine.
type countingTransport struct {
	next                      http.RoundTripper
	requestCount, failedCount atomic.Int64
}

func (c *countingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	c.requestCount.Add(1)
	response, err := c.next.RoundTrip(r)
	if err != nil || response.StatusCode != http.StatusOK {
		c.failedCount.Add(1)
	}
	return response, err
}

// samplerPair asks one engine with and without widening.
type samplerPair struct {
	archive     *embedded.Archive
	store       storage.Appendable
	wide, naive *prometheus.Sampler
	wideServer  *countingTransport
}

func newSamplerPair(t *testing.T) *samplerPair {
	t.Helper()
	archive, store, err := embedded.NewEmptyArchive()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = archive.Close() })
	p := &samplerPair{archive: archive, store: store}
	p.naive = newSampler(t, prometheus.Config{URL: archive.URL(), TransportOverride: archive.Transport(), MaxQueriesPerSecond: 1e9, QueryTimeout: time.Hour, MaxQueriesPerBatch: 1})
	p.resetWideSampler(t)
	return p
}

// resetWideSampler forgets culprits and limits.
func (p *samplerPair) resetWideSampler(t *testing.T) {
	t.Helper()
	p.wideServer = &countingTransport{next: p.archive.Transport()}
	p.wide = newSampler(t, prometheus.Config{URL: p.archive.URL(), TransportOverride: p.wideServer, MaxQueriesPerSecond: 1e9, QueryTimeout: time.Hour})
}

// addSeries stores a value for every 15s since dataStart, except NaN.
func (p *samplerPair) addSeries(t *testing.T, series labels.Labels, values []float64) {
	t.Helper()
	appender := p.store.Appender(t.Context())
	for i, value := range values {
		if math.IsNaN(value) {
			continue
		}
		if _, err := appender.Append(0, series.WithoutEmpty(), dataStart.Add(time.Duration(i)*15*time.Second).UnixMilli(), value); err != nil {
			t.Fatal(err)
		}
	}
	if err := appender.Commit(); err != nil {
		t.Fatal(err)
	}
}

// findDifference returns "" if both samplers return the same. An instant query has one instant.
func (p *samplerPair) findDifference(t *testing.T, from time.Time, instants int, queries []rules.Query) (difference string, naive [][]rules.QueryResult) {
	t.Helper()
	ask := func(s *prometheus.Sampler) [][]rules.QueryResult {
		if instants == 1 {
			return slices.Collect(slices.Chunk(s.QueryInstant(t.Context(), from, queries), 1))
		}
		return s.QueryRange(t.Context(), from, from.Add(time.Duration(instants-1)*time.Minute), time.Minute, queries)
	}
	wide, naive := ask(p.wide), ask(p.naive)
	for i, q := range queries {
		for j := range instants {
			if got, want := formatResult(wide[i][j]), formatResult(naive[i][j]); got != want {
				return fmt.Sprintf("%s\nwith %q at instant %d\nwidened: %s\nalone:   %s", q.PromQLTemplate, q.PlaceholderValues, j, got, want), naive
			}
		}
	}
	return "", naive
}

// formatResult leaves out what the engine doesn't fix: the order of series, the last digits of sums, and the series
// that an error names.
func formatResult(r rules.QueryResult) string {
	if failed, is := errors.AsType[*rules.QueryError](r.Err); is {
		return "error " + string(failed.Reason)
	}
	var lines []string
	for _, s := range r.Samples {
		lines = append(lines, fmt.Sprintf("%q %.9g", s.Labels, s.Value+0))
	}
	slices.Sort(lines)
	return strings.Join(lines, "; ")
}

type expressionGenerator struct{ *rand.Rand }

func pick[T any](g expressionGenerator, from ...T) T { return from[g.IntN(len(from))] }

func (g expressionGenerator) selector() string {
	matchers := []string{pick(g, `job="$service"`, `job="$service"`, `job="$service"`, `job="$service"`, `job="$service"`, `job="$service"`, `job="$service"`, `job="$service"`, `job="$service"`,
		`job="b"`, `job!="$service"`, `job=~"$service.*"`, `pod!=""`)}
	if g.IntN(2) == 0 {
		matchers = append(matchers, pick(g, `v="$version"`, `v="$version"`, `v="$version"`, `v="$previous"`, `v!="$version"`, `le="1"`, `le=~"1|2"`, `v=""`, `pod="p1"`))
	}
	return pick(g, "x", "x", "y", "h") + "{" + strings.Join(matchers, ",") + "}"
}

func (g expressionGenerator) labelList() string {
	names := slices.DeleteFunc([]string{"job", "v", "pod", "le"}, func(string) bool { return g.IntN(5) < 3 })
	return "(" + strings.Join(names, ",") + ")"
}

func (g expressionGenerator) vector(depth int) string {
	if depth == 0 {
		return pick(g, g.selector(), g.selector(), g.selector()+" offset 1m", pick(g, "last_over_time", "increase", "resets", "max_over_time")+"("+g.selector()+"[2m])")
	}
	inner, other := g.vector(depth-1), g.vector(g.IntN(depth))
	label := func() string { return strconv.Quote(pick(g, "job", "v", "pod", "new")) }
	switch g.IntN(14) {
	case 0, 1, 2, 3:
		return fmt.Sprintf("%s %s (%s)", pick(g, "sum", "sum", "count", "max", "min", "avg", "group"), pick(g, "", "by "+g.labelList(), "without "+g.labelList()), inner)
	case 4: // of a selector, whose values differ: ties would be broken by chance
		return fmt.Sprintf("%s %s (%s, %s)", pick(g, "topk", "bottomk", "quantile"), pick(g, "", "by "+g.labelList(), "without "+g.labelList()), pick(g, "1", "1", "scalar(count("+other+"))"), g.selector())
	case 5, 6:
		return fmt.Sprintf("(%s) %s %s (%s)", inner, pick(g, "and", "or", "or", "unless"), pick(g, "", "on "+g.labelList(), "ignoring "+g.labelList()), other)
	case 7:
		return fmt.Sprintf("(%s) %s %s (%s)", inner, pick(g, "+", "*", "/", ">", "<= bool"), pick(g, "", "on "+g.labelList(), "ignoring "+g.labelList()), other)
	case 8:
		return fmt.Sprintf("(%s) %s %s %s %s (%s)", inner, pick(g, "*", ">"), pick(g, "on", "ignoring")+g.labelList(), pick(g, "group_left", "group_right"), pick(g, "()", "()", "(v)", "(job)"), other)
	case 9:
		info := pick(g, `info{job="$service",v%s"$version"}`, `pods{v%s"$version"}`)
		return fmt.Sprintf("(%s) and on %s last_over_time(%s[5m]) unless on %[2]s %[4]s", inner, pick(g, "(pod)", "(job,pod)", g.labelList()), fmt.Sprintf(info, "="), fmt.Sprintf(info, "!="))
	case 10:
		return pick(g, fmt.Sprintf(`label_replace(%s, %s, "z$1", %s, "(.*)")`, inner, label(), label()), fmt.Sprintf(`label_join(%s, %s, "-", %s, %s)`, inner, label(), label(), label()))
	case 11:
		return fmt.Sprintf(pick(g, "abs(%s)", "-(%s)", "(%s) > 300", "time() - (%s)", "timestamp(%s)", "max_over_time((%s)[2m:1m])", "clamp_max(%s, 500)", "histogram_quantile(0.5, %s)"), inner)
	case 12:
		return fmt.Sprintf("sum((%s) or sum by (pod) (%s))", inner, other)
	}
	return fmt.Sprintf(pick(g, "(%s) or vector(0)", "(%s) or vector(0)", "vector(1) or (%s)", "absent(%s)", "vector(scalar(%s))", "sort(%s)", `count_values("v", count(%s))`), inner)
}

// addRandomSeries stores series with missing labels, gaps and resets. Some services have none, and some share pods.
func addRandomSeries(t *testing.T, g expressionGenerator, p *samplerPair) {
	t.Helper()
	seen := map[string]bool{}
	for range 250 {
		name, service := pick(g, "x", "x", "y", "h", "info", "pods"), g.IntN(len(hostileNames))
		series := labels.NewBuilder(labels.FromStrings("__name__", name, "v", pick(g, "1", "2", "1.", ""), "pod", pick(g, "p1", "q"+strconv.Itoa(service), "q"+strconv.Itoa(service), "")))
		if name != "pods" && service != 3 {
			series.Set("job", hostileNames[service])
		}
		if name == "h" {
			series.Set("le", pick(g, "1", "2", "+Inf", "+Inf"))
		}
		if seen[series.Labels().String()] {
			continue
		}
		seen[series.Labels().String()] = true
		values, total := make([]float64, 10+g.IntN(30)), 0.0
		for i := range values {
			total = pick(g, total, total, total, total, 0) + float64(g.IntN(1<<30))/(1<<22)
			values[i] = pick(g, total, total, total, math.NaN())
		}
		p.addSeries(t, series.Labels(), values)
	}
}

// spellOutService returns the query of a plan that has the name instead of $service.
func spellOutService(q rules.Query) rules.Query {
	q.PromQLTemplate = strings.ReplaceAll(q.PromQLTemplate, `="$service"`, "="+strings.ReplaceAll(strconv.Quote(promql.EscapeDollars(q.PlaceholderValues["service"])), "\ufffd", `\ufffd`))
	return q
}

func TestWidenedAndSplitEqualsOneByOne(t *testing.T) {
	seed := cmp.Or(*wideningSeed, rand.Uint64())
	g := expressionGenerator{rand.New(rand.NewPCG(seed, 0))}
	cases := testsize.Seeds(*wideningCases)
	if testing.Short() {
		cases /= 4
	}
	var p *samplerPair
	var widened, withData, withErrors int
	for i := range cases {
		if i%100 == 0 {
			p = newSamplerPair(t)
			addRandomSeries(t, g, p)
		}
		p.resetWideSampler(t)
		template, queries := g.vector(1+g.IntN(3)), make([]rules.Query, 8)
		distinct := map[string]bool{}
		for j := range queries {
			queries[j] = rules.Query{PrometheusName: "main", PromQLTemplate: template, PlaceholderValues: map[string]string{
				"service": pick(g, hostileNames...), "version": pick(g, "1", "1", "2", "2", "1.", "1.", "9", ""), "previous": pick(g, "1", "2"),
			}}
			if g.IntN(4) == 0 {
				queries[j] = spellOutService(queries[j])
			}
			if text, err := promql.BindTemplate(queries[j].PromQLTemplate, queries[j].PlaceholderValues); err == nil {
				distinct[text] = true
			}
		}
		difference, results := p.findDifference(t, dataStart.Add(time.Duration(2+g.IntN(5))*time.Minute), pick(g, 1, 1, 3), queries)
		if difference != "" {
			t.Fatalf("case %d of -widening.seed=%d:\n%s", i, seed, difference)
		}
		if p.wideServer.failedCount.Load() > 0 {
			withErrors++
		}
		if int(p.wideServer.requestCount.Load()) < len(distinct) {
			widened++
			if slices.ContainsFunc(results, func(r []rules.QueryResult) bool { return len(r[0].Samples) > 0 }) {
				withData++
			}
		}
	}
	t.Logf("seed=%d cases=%d widened=%d widened_with_data=%d with_errors=%d", seed, cases, widened, withData, withErrors)
	if withData < cases/10 {
		t.Errorf("only %d of %d cases were widened and had data", withData, cases)
	}
}
