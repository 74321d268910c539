package promql_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/promql"
)

var evaluationInterval = rules.Duration(15 * time.Second)

func newSeriesScope(t promtest.TestingT, s rules.SeriesSelection) promql.SeriesScope {
	t.Helper()
	scope, err := promql.NewSeriesScope(s)
	if err != nil {
		t.Fatalf("select: %v", err)
	}
	return scope
}

func parseSelector(t promtest.TestingT, text string) *promql.Selector {
	t.Helper()
	selector, err := promql.ParseSelector(text)
	if err != nil {
		t.Fatalf("selector %s: %v", text, err)
	}
	return selector
}

func TestParseSelector(t *testing.T) {
	for text, want := range map[string]string{
		`x_total`:                               "",
		`x_total{code=~"5..$", env="$service"}`: "",
		`{__name__="x_total"}`:                  "",
		`{"http.server.requests"}`:              "",
		`{__name__=~"a|b"}`:                     "several metrics",
		`{__name__="$service"}`:                 "several metrics",
		`{job="x"}`:                             "no metric name",
		`rate(x_total[5m])`:                     "a selector such as",
		`x_total[5m]`:                           "a selector such as",
		`a_total + b_total`:                     "a selector such as",
		`x_total offset 5m`:                     "can't have an offset",
		`x_total @ 0`:                           "can't have an offset",
		`x_total{`:                              "unexpected",
	} {
		t.Run(text, func(t *testing.T) {
			_, err := promql.ParseSelector(text)
			if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}

func TestSeriesOfDeployment(t *testing.T) {
	d := rules.Deployment{Service: "checkout", Version: "2", Slot: "green"}
	slots := map[string]map[string]string{"blue": {"instance": "a"}, "green": {"instance": "b$$"}}
	for name, test := range map[string]struct {
		selected       rules.SeriesSelection
		selector, want string
		hasOwnSeries   bool
	}{
		"none":  {rules.SeriesSelection{}, `x`, `count(x)`, false},
		"match": {rules.SeriesSelection{LabelMatchers: map[string]string{"job": "$service"}}, `x{a="1"}`, `count(x{a="1",job="checkout"})`, false},
		"match, and the label is in the selector": {rules.SeriesSelection{LabelMatchers: map[string]string{"job": "checkout"}}, `x{job="ksm"}`, `count(x{job="ksm"})`, false},
		"version":                                      {rules.SeriesSelection{VersionLabel: "v"}, `x`, `count(x{v="2"})`, true},
		"version with =~ and .* in the selector":       {rules.SeriesSelection{VersionLabel: "v"}, `x{v=~".*"}`, `count(x{v=~".*"})`, false},
		"version with another matcher in the selector": {rules.SeriesSelection{VersionLabel: "v"}, `x{v!=""}`, `count(x{v!="",v="2"})`, true},
		"a selector without the version":               {rules.SeriesSelection{}, `x{v!="$version"}`, `count(x{v!="2"})`, false},
		"match with another matcher in the selector":   {rules.SeriesSelection{LabelMatchers: map[string]string{"job": "j"}}, `x{job=~"j|k"}`, `count(x{job="j",job=~"j|k"})`, false},
		"slots with another matcher in the selector":   {rules.SeriesSelection{SlotMatchers: slots}, `x{instance!="canary"}`, `count(x{instance!="canary",instance="b$"})`, false},
		"join on a label in UTF-8": {
			rules.SeriesSelection{VersionJoin: &rules.VersionJoin{MetricName: "target_info", SharedLabels: []string{"service.name"}, VersionLabel: "v"}},
			`x`,
			`count(x and on ("service.name") last_over_time(target_info{v="2"}[5m]) unless on ("service.name") timestamp(target_info{v!="2"}) == on ("service.name") group_left () max by ("service.name") (timestamp(target_info)))`, true,
		},
		"$version in the selector": {rules.SeriesSelection{}, `x{tag="$version"}`, `count(x{tag="2"})`, true},
		"a version label in UTF-8": {rules.SeriesSelection{VersionLabel: "service.version"}, `x`, `count(x{"service.version"="2"})`, true},
		"slots":                    {rules.SeriesSelection{SlotMatchers: slots}, `x`, `count(x{instance="b$"})`, false},
		"join": {
			rules.SeriesSelection{LabelMatchers: map[string]string{"job": "j", "team": "t"}, VersionJoin: &rules.VersionJoin{MetricName: "target_info", SharedLabels: []string{"job", "instance"}, VersionLabel: "v"}},
			`x`,
			`count(x{job="j",team="t"} and on (job, instance) last_over_time(target_info{job="j",v="2"}[5m]) unless on (job, instance) timestamp(target_info{job="j",v!="2"}) == on (job, instance) group_left () max by (job, instance) (timestamp(target_info{job="j"})))`, true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			scope, selector := newSeriesScope(t, test.selected), parseSelector(t, test.selector)
			query := scope.BuildQueriesFromTemplates("main", d, scope.SeriesOfDeployment(selector, d).SeriesCountExpr())[0]
			got, err := promql.BindTemplate(query.PromQLTemplate, query.PlaceholderValues)
			if err != nil || got != test.want {
				t.Errorf("got %s, %v; want %s", got, err, test.want)
			}
			if got := scope.SelectsNewVersionOnly(selector); got != test.hasOwnSeries {
				t.Errorf("SelectsVersionSeries returned %v", got)
			}
		})
	}
}

func TestSeparatesVersionFromService(t *testing.T) {
	slots := map[string]map[string]string{"blue": {"pool": "a"}, "green": {"pool": "b"}}
	join := &rules.VersionJoin{MetricName: "target_info", SharedLabels: []string{"instance"}, VersionLabel: "v"}
	for name, test := range map[string]struct {
		selected rules.SeriesSelection
		selector string
		whole    string
		want     bool
	}{
		"match alone": {rules.SeriesSelection{LabelMatchers: map[string]string{"job": "$service"}}, "x", `count(x{job="checkout"})`, false},
		"version":     {rules.SeriesSelection{LabelMatchers: map[string]string{"job": "$service"}, VersionLabel: "v"}, "x", `count(x{job="checkout"})`, true},
		"version with another matcher in the selector": {rules.SeriesSelection{VersionLabel: "v"}, `x{v!=""}`, `count(x{v!=""})`, true},
		"version with =~ and .* in the selector":       {rules.SeriesSelection{VersionLabel: "v"}, `x{v=~".*"}`, `count(x{v=~".*"})`, false},
		"version, and the label is in match":           {rules.SeriesSelection{LabelMatchers: map[string]string{"v": "2"}, VersionLabel: "v"}, "x", `count(x{v="2"})`, false},
		"$version in the selector":                     {rules.SeriesSelection{VersionLabel: "v"}, `x{tag="$version"}`, `count(x{tag="2"})`, false},
		"join":                                         {rules.SeriesSelection{VersionJoin: join}, "x", "count(x)", true},
		"slots":                                        {rules.SeriesSelection{SlotMatchers: slots}, "x", "count(x)", true},
		"slots, and the label is in the selector":      {rules.SeriesSelection{SlotMatchers: slots}, `x{pool="a"}`, `count(x{pool="a"})`, false},
	} {
		t.Run(name, func(t *testing.T) {
			d := rules.Deployment{Service: "checkout", Version: "2", Slot: "green"}
			scope, selector := newSeriesScope(t, test.selected), parseSelector(t, test.selector)
			query := scope.BuildQueriesFromTemplates("", d, scope.SeriesOfArm(selector, promql.ComparisonArm{Deployment: d, SelectsAllVersions: true}).SeriesCountExpr())[0]
			if got, err := promql.BindTemplate(query.PromQLTemplate, query.PlaceholderValues); err != nil || got != test.whole {
				t.Errorf("the whole service is %s, %v; want %s", got, err, test.whole)
			}
			if got := scope.NarrowsSelectorToNewVersion(selector); got != test.want {
				t.Errorf("got %v", got)
			}
		})
	}
}

func TestReplacePlaceholder(t *testing.T) {
	got := parseSelector(t, `x{a="$version", b=~"v$version|x", c="$$version", d="$service"}`).WithPlaceholderRenamed("version", "previous").String()
	if want := `x{a="$previous",b=~"v$previous|x",c="$$version",d="$service"}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAnUnknownSlotIsAnError(t *testing.T) {
	scope := newSeriesScope(t, rules.SeriesSelection{SlotMatchers: map[string]map[string]string{"blue": {"instance": "a"}}})
	for _, slot := range []string{"", "purple"} {
		for _, selector := range []string{"x", `x{slot="blue"}`, `x{instance="a"}`} {
			t.Run("slot "+slot+" of "+selector, func(t *testing.T) {
				d := rules.Deployment{Version: "2", Slot: slot}
				query := scope.BuildQueriesFromTemplates("main", d, scope.SeriesOfDeployment(parseSelector(t, selector), d).SummedIncreaseExpr(evaluationInterval))[0]
				_, err := promql.BindTemplate(query.PromQLTemplate, query.PlaceholderValues)
				if failed, ok := errors.AsType[*rules.QueryError](err); !ok || failed.Reason != rules.QueryPlaceholderUnbound {
					t.Errorf("got %v, want unbound", err)
				}
			})
		}
	}
}

func TestInvalidSelect(t *testing.T) {
	for key, s := range map[string]rules.SeriesSelection{
		"select.match.job":   {LabelMatchers: map[string]string{"job": "$nix"}},
		"select.match.":      {LabelMatchers: map[string]string{"": "x"}},
		"select.version":     {VersionLabel: "__name__"},
		"select":             {VersionLabel: "v", SlotMatchers: map[string]map[string]string{"a": {"b": "c"}}},
		"select.slots.a":     {SlotMatchers: map[string]map[string]string{"a": {}}},
		"select.slots.a.b":   {SlotMatchers: map[string]map[string]string{"a": {"b": "$nix"}}},
		"select.join.on":     {VersionJoin: &rules.VersionJoin{MetricName: "m", VersionLabel: "v"}},
		"select.join.metric": {VersionJoin: &rules.VersionJoin{SharedLabels: []string{"a"}, VersionLabel: "v"}},
		"select.join.label":  {VersionJoin: &rules.VersionJoin{SharedLabels: []string{"a"}, MetricName: "m"}},
	} {
		t.Run(key, func(t *testing.T) {
			_, err := promql.NewSeriesScope(s)
			if fieldErr, ok := errors.AsType[*rules.ConfigKeyError](err); !ok || fieldErr.Key != key {
				t.Errorf("got %v", err)
			}
		})
	}
}

const scrapeCount = 25 // every 15s, one for each evaluation

// drawInstanceSamplesAndAddExpected draws an instance that runs version 1, then 2, and adds its requests to the
// expected counts. It returns the samples by the format of their series.
func drawInstanceSamplesAndAddExpected(t *rapid.T, expected map[string][]float64) map[string][]promtest.Sample {
	changed := rapid.IntRange(1, scrapeCount).Draw(t, "changes at")
	total, version := float64(rapid.IntRange(100, 200).Draw(t, "before")), "1"
	series := map[string][]promtest.Sample{}
	add := func(name string, second, value float64) {
		series[name] = append(series[name], promtest.Sample{SecondsAfterDeployment: second, Value: value})
	}
	add("requests_total%s}", -12, total)
	add(`target_info%s,v="1"}`, -12, 1)
	for k := range scrapeCount {
		second, growth := float64(15*k+3), float64(rapid.IntRange(0, 9).Draw(t, "growth"))
		if k == changed {
			add(`target_info%s,v="1"}`, second, promtest.StaleMarker)
			version, total = "2", 0
		}
		total += growth
		expected[version][k] += growth
		add("requests_total%s}", second, total)
		add(`target_info%s,v="`+version+`"}`, second, 1)
	}
	return series
}

func TestAJoinCountsAVersionUntilItsEnd(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	server.AddSamples(t, `requests_total{instance="a"}`, promtest.Sample{SecondsAfterDeployment: 3, Value: 10}, promtest.Sample{SecondsAfterDeployment: 18, Value: 14}, promtest.Sample{SecondsAfterDeployment: 20, Value: promtest.StaleMarker})
	server.AddSamples(t, `target_info{instance="a",v="2"}`, promtest.Sample{SecondsAfterDeployment: 3, Value: 1}, promtest.Sample{SecondsAfterDeployment: 20, Value: promtest.StaleMarker})
	scope := newSeriesScope(t, rules.SeriesSelection{VersionJoin: &rules.VersionJoin{MetricName: "target_info", SharedLabels: []string{"instance"}, VersionLabel: "v"}})
	d := rules.Deployment{Version: "2"}
	queries := scope.BuildQueriesFromTemplates("", d, scope.SeriesOfDeployment(parseSelector(t, "requests_total"), d).SummedIncreaseExpr(evaluationInterval))
	total := 0.0
	for second := 15; second <= 600; second += 15 {
		total += sumSamples(server.RunQueries(t, promtest.TimeAfterDeployment(float64(second)), queries)[0].Samples)
	}
	if total != 14 {
		t.Errorf("counted %v, want 14", total)
	}
}
