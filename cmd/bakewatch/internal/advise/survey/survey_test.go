package survey

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/rules"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newSurvey asks the real PromQL engine about counters that are scraped every 30s. A series may begin with "yesterday".
func newSurvey(t *testing.T, series ...string) Survey {
	t.Helper()
	archive, store, err := embedded.NewEmptyArchive()
	must(t, err)
	t.Cleanup(func() { _ = archive.Close() })
	now, appender := time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC), store.Appender(t.Context())
	for _, text := range series {
		start := now.Add(-100 * time.Second)
		text, isOld := strings.CutPrefix(text, "yesterday ")
		if isOld {
			start = start.AddDate(0, 0, -1)
		}
		labels, err := parser.NewParser(parser.Options{}).ParseMetric(text)
		must(t, err)
		for i := range int64(4) {
			_, err = appender.Append(0, labels, start.UnixMilli()+i*30_000, float64(1+i))
			must(t, err)
		}
	}
	must(t, appender.Commit())
	sampler, err := archive.NewSampler("main")
	must(t, err)
	return Survey{QueryInstant: sampler.QueryInstant, PrometheusName: "main", Now: now, Presets: []configs.Preset{{
		Name: "calls", RequestsSelector: "calls", ErrorsSelector: `calls{code=~"5.."}`, HistogramSelector: "took",
		SeriesSelection: rules.SeriesSelection{LabelMatchers: map[string]string{"job": "$service"}},
	}}}
}

func describeServices(t *testing.T, s Survey) (text string) {
	t.Helper()
	services, err := s.FindServices(t.Context())
	must(t, err)
	for _, service := range services {
		if service.Candidates == nil {
			text += fmt.Sprintln(service.Name, service.Err, service.NoPlanReason)
			continue
		}
		c := service.Candidates[0]
		text += fmt.Sprintln(service.Name, c.Match, c.ErrorsSelector, c.ScrapeInterval, "histogram", c.HasHistogram)
	}
	return text
}

func TestEachJobGetsAWayToMeasureItOrAReason(t *testing.T) {
	got := describeServices(t, newSurvey(t,
		`calls{job="plain",code="200"}`, `took_bucket{job="plain",le="+Inf"}`,
		`calls{job="renamed",status="2xx"}`,
		`calls{job="pods",app="cart",code="200"}`, `calls{job="pods",app="pay",code="200"}`,
		`calls{job="staged",env="dev",code="200"}`, `calls{job="staged",env="live",code="200"}`,
		`calls{job="odd\"($version|\ufffd",code="200"}`,
		`calls{job="half",code="200",version="1"}`, `took_bucket{job="half",le="+Inf"}`,
		`calls{job="mute"}`,
		`up{job="worker"}`, `tasks_total{job="worker"}`, `go_calls_total{job="worker"}`,
	))
	for _, want := range []string{
		`plain map[job:$service] calls{code=~"5.."} 30s histogram true`,
		`renamed map[job:$service] calls{status=~"5.."} 30s histogram false`,
		`cart map[app:cart job:pods]`,
		`staged map[env:live job:$service]`,
		"odd-version map[job:odd\"($$version|\ufffd]",
		`half map[job:$service] calls{code=~"5.."} 30s histogram false`,
		`mute no known label of calls marks errors`,
		"worker map[job:worker]  30s",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("want %s in:\n%s", want, got)
		}
	}
}

func TestAMetricWithDotsIsQuotedInThePlan(t *testing.T) {
	s := newSurvey(t, `{"rpc.calls",job="shop",status="200"}`)
	s.Presets[0].RequestsSelector, s.Presets[0].ErrorsSelector = `{"rpc.calls"}`, `{"rpc.calls",code="500"}`
	if got := describeServices(t, s); !strings.Contains(got, `{"rpc.calls",status=~"5.."}`) {
		t.Error(got)
	}
}

func TestOnlyTheVersionOfTheServiceIsASource(t *testing.T) {
	s := newSurvey(t,
		`calls{job="rollout",instance="a",version="1"}`, `calls{job="rollout",instance="b",version="2"}`,
		`calls{job="api",instance="a",version="v1"}`, `calls{job="api",instance="a",version="v2"}`,
		`calls{job="tag",version="Latest",commit="none"}`,
		`calls{job="runtime",instance="a"}`, `go_build_info{job="runtime",instance="a",version="1.24"}`,
		`yesterday calls{job="joined",instance="a",version="v1"}`, `yesterday build_info{job="joined",instance="a",version="6"}`,
		`calls{job="joined",instance="b",version="v1"}`, `build_info{job="joined",instance="b",version="7"}`,
	)
	for job, want := range map[string]string{"rollout": "[1 2]", "api": "", "tag": "", "runtime": "", "joined": "[7][v1]"} {
		sources, err := s.FindVersionSources(t.Context(), fmt.Sprintf("calls{job=%q}", job))
		got := ""
		for _, source := range sources {
			got += fmt.Sprint(source.LiveVersions)
		}
		if got != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", job, got, err, want)
		}
	}
}

func TestAResultThatIsTooLargeCostsOnlyItsOwnService(t *testing.T) {
	s := newSurvey(t, `calls{job="huge",code="200"}`, `calls{job="small",code="200"}`)
	ask := s.QueryInstant
	s.QueryInstant = func(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
		results := ask(ctx, at, queries)
		for i, q := range queries {
			if strings.Contains(q.PromQLTemplate, "huge") {
				results[i] = rules.QueryResult{Err: rules.NewQueryError(rules.QueryResultTooLarge, "too many series")}
			}
		}
		return results
	}
	if got := describeServices(t, s); !strings.Contains(got, "small map[") || strings.Count(got, "too many series") != 1 {
		t.Error(got)
	}
}

func TestASteadyRouteIsAProbeOnlyBesideUsers(t *testing.T) {
	route := func(path string, steadiness float64) rules.Sample {
		return rules.Sample{Labels: map[string]string{"path": path}, Value: steadiness}
	}
	for steadiness, want := range map[float64][]string{-1: {"/healthz", "/ping"}, 1: {"/healthz"}} {
		routes := []rules.Sample{route("/buy", steadiness), route("/ping", 1), route("/*", 1), route("/healthz", 0)}
		if got := chooseLikelyProbes(routes, []string{"path"}); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTheNameOfAServiceIsSafeAsAFileName(t *testing.T) {
	for value, want := range map[string]string{"shop/cart@file": "cart", "../../etc": "etc", "a..b c": "a-b-c", "商店": "", strings.Repeat("a", 300): strings.Repeat("a", 100)} {
		if got := deriveServiceName(value, servicePlaceholder); got != want {
			t.Errorf("%q: got %q, want %q", value, got, want)
		}
	}
}
