package configs

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// Queries repeat all routes for each label.
const (
	maxRouteLabels = 8
	maxProbeBytes  = 500
)

// usualSelection is the [select] at the top of presets.toml.
var usualSelection = sync.OnceValue(func() (s rules.SeriesSelection) {
	if file, ok := strict.ParseTOMLFileContent("presets.toml", builtinPresetsTOML); ok {
		file.RootTable().Subtable("select").Decode(&s)
	}
	return s
})

// probes returns the preset's route labels and probe routes.
func (p instrumentationPreset) probes() (routeLabels, routes []string) {
	own, usual := p.SeriesSelection, usualSelection()
	return listOr(own.RouteLabels, usual.RouteLabels), union(listOr(own.UsualProbes, usual.UsualProbes), own.Probes)
}

// resolveProbes writes the routes out, so that a watch keeps those that it began with.
func (l *planLoader) resolveProbes() {
	var routeLabels, routes []string
	for _, p := range l.presetsOfRules() {
		moreLabels, moreRoutes := p.probes()
		if p.TaskLabel != "" && len(moreLabels) == 0 { // a worker answers no probes
			moreRoutes = nil
		}
		if p.TaskLabel != "" { // its types of task are its routes
			moreLabels = union(moreLabels, []string{p.TaskLabel})
		}
		routeLabels, routes = union(routeLabels, moreLabels), union(routes, moreRoutes)
	}
	s := &l.resolvedPlan.SeriesSelection
	s.RouteLabels, s.UsualProbes = listOr(s.RouteLabels, routeLabels), listOr(s.UsualProbes, routes)
	if len(s.RouteLabels) > 0 {
		return
	}
	s.UsualProbes = nil
	if t := l.rootTable.Subtable("select"); t.HasKey("probes") && len(s.Probes) > 0 {
		t.AddWarning("probes", "probes: no label holds the route, so they still count", `name the label, such as route_labels = ["path"]`)
	}
}

// presetsOfRules returns the plan's preset, and those of other metrics that its rules read.
// The empty preset stands for a metric that none knows.
func (l *planLoader) presetsOfRules() (found []instrumentationPreset) {
	own, hasPreset := l.instrumentationPresets[l.decodedPlanFile.InstrumentationPresetName]
	if hasPreset {
		found = append(found, own)
	}
	names := slices.Sorted(maps.Keys(l.instrumentationPresets))
	for _, spec := range l.resolvedPlan.Rules {
		if own.hasMetricOf(spec) {
			continue
		}
		before := len(found)
		for _, name := range names {
			if p := l.instrumentationPresets[name]; p.hasMetricOf(spec) {
				found = append(found, p)
			}
		}
		if len(found) == before && (spec.Kind == "error-rate" || spec.Kind == "latency") {
			found = append(found, instrumentationPreset{})
		}
	}
	if found == nil {
		return []instrumentationPreset{{}}
	}
	return found
}

func (p instrumentationPreset) hasMetricOf(spec rules.RuleSpec) bool {
	for kind, key := range map[string]string{"error-rate": "requests", "latency": "histogram"} {
		selector, _ := p.RuleSelectors[kind][key].(string)
		if metric, _, _ := strings.Cut(selector, "{"); metric != "" && bytes.Contains(spec.Options, []byte(`":"`+metric)) {
			return true
		}
	}
	return false
}

// listOr tells an empty list, which means none, from one that isn't set.
func listOr(list, fallback []string) []string {
	if list == nil {
		return fallback
	}
	return list
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func checkProbes(t strict.Table, s rules.SeriesSelection) {
	if len(s.RouteLabels) > maxRouteLabels {
		t.AddError("route_labels", fmt.Sprintf("route_labels: at most %d labels are allowed, not %d", maxRouteLabels, len(s.RouteLabels)), "keep those that the service's metrics have")
	}
	for i, label := range s.RouteLabels {
		checkLabelName(t, fmt.Sprintf("route_labels.%d", i), label)
	}
	for key, routes := range map[string][]string{"probes": s.Probes, "usual_probes": s.UsualProbes} {
		if size := len(strings.Join(routes, "")); size > maxProbeBytes {
			t.AddError(key, fmt.Sprintf("%s: the routes may have %d bytes together, not %d", key, maxProbeBytes, size), `cover several with *, such as "/internal/*"`)
		}
		for i, route := range routes {
			if route != "/" && strings.Trim(route, "/*") == "" {
				t.AddError(fmt.Sprintf("%s.%d", key, i), fmt.Sprintf("%s: %q would leave out users' requests too", key, strict.ShortenText(route)), `name a route, such as "/status" or "/internal/*"`)
			}
		}
	}
}
