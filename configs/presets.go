package configs

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

//go:embed presets.toml
var builtinPresetsTOML []byte

// instrumentationPreset has the selectors of a well-known instrumentation.
type instrumentationPreset struct {
	Description     string                    `toml:"doc" doc:"What the instrumentation is."`
	SeriesSelection rules.SeriesSelection     `toml:"select" doc:"The [select] of plans without their own."`
	RuleSelectors   map[string]map[string]any `toml:"rule" doc:"By kind, the selectors of rules that name none."`
	IsShared        bool                      `toml:"shared" doc:"Another process, such as a proxy, counts for the service. Its version and its restarts are not the service's."`
	IsSidecar       bool                      `toml:"sidecar" doc:"The shared process runs beside each instance, so init does look for the version in its labels."`
	Backends        struct {
		Healthy     string `toml:"healthy" doc:"Gauge whose sum is the number of the service's backends that the proxy holds healthy."`
		Unavailable string `toml:"unavailable" doc:"Counter of the requests for which the proxy reached no backend."`
	} `toml:"backends" doc:"What a proxy knows about the service's instances."`
	Errors      presetErrors `toml:"errors" doc:"What error-rate rules count besides the preset's errors."`
	CanaryLabel string       `toml:"canary_label" doc:"Label that a proxy sets on the requests that it sends to a canary."`
	TaskLabel   string       `toml:"task_label" doc:"Label with a worker's type of task. Each type is judged as a route, unless the plan sets select.route_labels."`

	isBuiltin                  bool
	countsConnections          bool
	proxyRequests, proxyErrors string // with select.match
}

func loadPresetSections(root strict.Table, c ComponentCatalog) map[string]instrumentationPreset {
	presets := map[string]instrumentationPreset{}
	for name, t := range root.TablesByName("preset") {
		var p instrumentationPreset
		t.Decode(&p)
		checkProbes(t.Subtable("select"), p.SeriesSelection)
		checkSelectors(t.Subtable("backends"), "healthy", "unavailable")
		checkSelectors(t.Subtable("errors"), "grpc", "callers")
		if p.CanaryLabel != "" {
			checkLabelName(t, "canary_label", p.CanaryLabel)
		}
		if p.TaskLabel != "" {
			checkLabelName(t, "task_label", p.TaskLabel)
		}
		selectors := t.Subtable("rule")
		for _, kindName := range selectors.Keys() {
			keys := selectors.Subtable(kindName)
			if kind, ok := findKind(c.RuleKinds, kindName); ok {
				options := kind.NewDefaultOptions()
				keys.Decode(options)
				keys.IgnoringMissingKeys().AddJoinedErrors(options.Check()) // once, not for each plan
			} else {
				t.AddError("rule."+kindName, fmt.Sprintf("unknown kind %q", kindName), strict.DidYouMeanHint(kindName, namesOfKinds(c.RuleKinds)))
			}
		}
		presets[name] = p
	}
	return presets
}

func checkSelectors(t strict.Table, keys ...string) {
	for _, key := range keys {
		if text := t.StringOrEmpty(key); text != "" {
			_, err := promql.ParseRequiredSelectorOption(key, text)
			t.AddJoinedErrors(err)
		}
	}
}

// builtinPresets has presets.toml for each list of rule kinds, because checking it takes longer than loading a plan.
var builtinPresets struct {
	sync.Mutex
	byKinds map[string]map[string]instrumentationPreset
}

// loadBuiltinPresets returns the presets that come with Bakewatch.
func loadBuiltinPresets(c ComponentCatalog) (map[string]instrumentationPreset, Problems) {
	kinds := fmt.Sprint(c.RuleKinds) // with the addresses of their functions
	builtinPresets.Lock()
	defer builtinPresets.Unlock()
	if builtinPresets.byKinds[kinds] == nil {
		presets, problems := parseBuiltinPresets(c)
		if len(problems) > 0 {
			return presets, problems
		}
		setMapEntry(&builtinPresets.byKinds, kinds, presets)
	}
	presets := maps.Clone(builtinPresets.byKinds[kinds])
	for name, p := range presets {
		p.SeriesSelection = cloneSelection(p.SeriesSelection) // it becomes part of plans, which callers may change
		presets[name] = p
	}
	return presets, nil
}

func cloneSelection(s rules.SeriesSelection) rules.SeriesSelection {
	s.LabelMatchers, s.SlotMatchers = maps.Clone(s.LabelMatchers), maps.Clone(s.SlotMatchers)
	for slot, matchers := range s.SlotMatchers {
		s.SlotMatchers[slot] = maps.Clone(matchers)
	}
	if s.VersionJoin != nil {
		s.VersionJoin = new(*s.VersionJoin)
		s.VersionJoin.SharedLabels = slices.Clone(s.VersionJoin.SharedLabels)
	}
	s.RouteLabels, s.Probes, s.UsualProbes = slices.Clone(s.RouteLabels), slices.Clone(s.Probes), slices.Clone(s.UsualProbes)
	return s
}

func parseBuiltinPresets(c ComponentCatalog) (map[string]instrumentationPreset, Problems) {
	file, ok := strict.ParseTOMLFileContent("presets.toml", builtinPresetsTOML)
	if !ok {
		return nil, file.Problems
	}
	presets := loadPresetSections(file.RootTable(), ComponentCatalog{RuleKinds: c.RuleKinds})
	var top struct {
		OnlyForOwnPlans  []string `toml:"only_for_own_plans"`
		CountConnections []string `toml:"count_connections"`
	}
	file.RootTable().WithoutKeys("select", "preset").Decode(&top)
	for name, p := range presets {
		p.isBuiltin = true
		p.countsConnections = slices.Contains(top.CountConnections, name)
		if !slices.Contains(top.OnlyForOwnPlans, name) {
			p = p.withProxyCounters()
		}
		presets[name] = p
	}
	return presets, file.Problems
}

// findPreset returns the preset, or an empty one if it doesn't exist.
func (l *planLoader) findPreset(name string) instrumentationPreset {
	if name == "" {
		return instrumentationPreset{}
	}
	if p, known := l.instrumentationPresets[name]; known {
		return p
	}
	hint := strict.DidYouMeanHint(name, slices.Sorted(maps.Keys(l.instrumentationPresets)))
	if l.daemonConfig == nil {
		hint += " (presets of the config file are unknown here)"
	}
	l.rootTable.AddError("preset", fmt.Sprintf("unknown preset %q", strict.ShortenText(name)), hint)
	return instrumentationPreset{}
}

// areConnections is false for another metric than the preset's, which may count anything.
func (p instrumentationPreset) areConnections(requests string) bool {
	return p.countsConnections && strings.HasPrefix(requests, p.errorRateKey("requests"))
}

// fillMissingSeriesSelection sets what the plan's [select] lacks. With version = "", versions are not told apart.
func (p instrumentationPreset) fillMissingSeriesSelection(s rules.SeriesSelection, hasVersionKey bool) rules.SeriesSelection {
	if len(s.LabelMatchers) == 0 {
		s.LabelMatchers = p.SeriesSelection.LabelMatchers
	}
	if !hasVersionKey && !canSelectionTellVersionsApart(s) {
		s.VersionLabel, s.VersionJoin, s.SlotMatchers = p.SeriesSelection.VersionLabel, p.SeriesSelection.VersionJoin, p.SeriesSelection.SlotMatchers
		s.PodLabel = p.SeriesSelection.PodLabel
	}
	return s
}

// fillRuleSelectorsIfNoneSet sets the rule's selectors, but only if the rule has none of them. Otherwise
// the team's errors would be divided by the preset's requests.
func (p instrumentationPreset) fillRuleSelectorsIfNoneSet(t strict.Table, kind, name string) strict.Table {
	keys := slices.Sorted(maps.Keys(p.RuleSelectors[kind]))
	if slices.ContainsFunc(keys, t.HasKey) {
		return t.WithMissingKeyHint(fmt.Sprintf("set it too, because preset %q is only for rules without %s", name, rules.JoinOr(keys)), keys...)
	}
	return t.WithDefaults(p.RuleSelectors[kind], fmt.Sprintf("preset %q", name))
}
