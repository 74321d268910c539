//go:build long

package prometheus_test

import (
	"slices"
	"testing"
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
	for name, selection := range selectionsToTry() {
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
		for _, span := range [][2]int{{20, 24}, {0, 60}, {10, 100}} { // in one part, and in several
			from, to := dataStart.Add(time.Duration(span[0])*15*time.Second), dataStart.Add(time.Duration(span[1])*15*time.Second)
			want := p.wide.QueryRange(t.Context(), from, to, 15*time.Second, full)
			for i, got := range p.wide.QueryRange(t.Context(), from, to, 15*time.Second, queries) {
				if !slices.EqualFunc(got, want[i], func(a, b rules.QueryResult) bool { return formatResult(a) == formatResult(b) }) {
					t.Fatalf("%s, catching up with scrapes %v: %s\nhas %v instead of %v", name, span, queries[i].ShortcutTemplate, got, want[i])
				}
			}
		}
	}
}
