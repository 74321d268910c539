package prometheus_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

func TestShortcutsOfRulesChangeNoResult(t *testing.T) {
	p, services := newSamplerPair(t), hostileNames[:6]
	for i, service := range services[:5] {
		addServiceSeries(t, p, newCanary(service, i), i)
	}
	var shapes promql.ShapeCache
	for name, selection := range seriesSelections {
		var queries, full []rules.Query
		for _, rule := range buildFiveRules(t, selection) {
			for i, service := range services {
				queries = append(queries, rule.Queries(newCanary(service, i))...)
			}
		}
		queries = slices.Repeat(queries, 4) // enough for shortcuts
		for _, q := range queries {
			if reason := shapes.ExplainWhySentAlone(q.ShortcutTemplate); q.ShortcutTemplate != "" && reason != "" {
				t.Fatalf("%s: %s is sent alone: %s", name, q.ShortcutTemplate, reason)
			}
			q.ShortcutTemplate = ""
			full = append(full, q)
		}
		for _, scrape := range []int{16, 20, 24, 30, 44} { // a birth, calm, the relabelling, after it, after the end
			at := dataStart.Add(time.Duration(scrape) * 15 * time.Second)
			want := p.wide.QueryInstant(t.Context(), at, full)
			for i, got := range p.wide.QueryInstant(t.Context(), at, queries) {
				if got, want := formatResult(got), formatResult(want[i]); got != want {
					t.Fatalf("%s, scrape %d: %s\nwith %q\nhas %s instead of %s", name, scrape, queries[i].ShortcutTemplate, queries[i].PlaceholderValues, got, want)
				}
			}
		}
		from := dataStart.Add(5 * time.Minute) // calm, and then the relabelling
		want := p.wide.QueryRange(t.Context(), from, from.Add(time.Minute), time.Minute, full)
		for i, got := range p.wide.QueryRange(t.Context(), from, from.Add(time.Minute), time.Minute, queries) {
			if !slices.EqualFunc(got, want[i], func(a, b rules.QueryResult) bool { return formatResult(a) == formatResult(b) }) {
				t.Fatalf("%s, catching up: %s\nhas %v instead of %v", name, queries[i].ShortcutTemplate, got, want[i])
			}
		}
	}
}

func TestOnlyAnInvalidShortcutCostsTheFullQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var fullQueries []string
		s, server := newSamplerOfFakeServer(t, func(w http.ResponseWriter, r *http.Request) {
			switch query := r.FormValue("query"); {
			case strings.Contains(query, "slow"):
				hangingHandler(w, r)
			case strings.Contains(query, "cheap"):
				newSuccessHandler("vector", `[{"metric":{"job":"s00007"},"value":[1,"+Inf"]}]`, "")(w, r)
			case query == "vector(1)": // is the server slow, or only that query?
				answerWithServiceNumbers(w, r)
			default:
				fullQueries = append(fullQueries, query)
				answerWithServiceNumbers(w, r)
			}
		})
		queries := newServiceQueries(200, 1, "") // as few as a hundred new watches have
		for i := range queries {
			queries[i].ShortcutTemplate = `sum(cheap{job="$service"})`
		}
		got := runTick(t, s, server, append(queries, rules.Query{PrometheusName: "main", PromQLTemplate: "slow"}), 0)
		if !slices.Equal(fullQueries, []string{`sum(m0{job="s00007"})`}) || formatResult(got.results[7]) != "map[] 7" {
			t.Errorf("sent %q, and got %v", fullQueries, got.results[7])
		}
		if got.delays[7] > time.Second {
			t.Errorf("the full query waited %v for another plan's", got.delays[7])
		}
	})
}
