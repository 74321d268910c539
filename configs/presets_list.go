package configs

import (
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// Preset is what it takes to recognize an instrumentation in Prometheus, and to write a plan for it.
type Preset struct {
	Name                               string
	IsUserDefined, IsShared, IsSidecar bool
	SeriesSelection                    rules.SeriesSelection
	// HistogramSelector is "" if the preset has no latency rule.
	ErrorsSelector, RequestsSelector, HistogramSelector string
	// DefaultRuleKinds are the rules of a plan that lists none.
	DefaultRuleKinds []string
	// ExceptionsPreset also counts the errors that this one misses, or is "".
	ExceptionsPreset string
}

// PresetsWithErrorRate returns the presets that count requests and errors, by name.
func (d *DaemonConfig) PresetsWithErrorRate(c ComponentCatalog) (all []Preset) {
	for _, name := range slices.Sorted(maps.Keys(d.instrumentationPresets)) {
		own := d.instrumentationPresets[name]
		p := Preset{Name: name, IsUserDefined: !own.isBuiltin, IsShared: own.IsShared && !own.IsSidecar, IsSidecar: own.IsSidecar, SeriesSelection: own.SeriesSelection, DefaultRuleKinds: own.defaultRuleKinds(c)}
		p.SeriesSelection.RouteLabels, p.SeriesSelection.UsualProbes = own.probes()
		p.ExceptionsPreset = own.Errors.ExceptionsPreset
		p.ErrorsSelector, _ = own.RuleSelectors["error-rate"]["errors"].(string)
		p.RequestsSelector, _ = own.RuleSelectors["error-rate"]["requests"].(string)
		p.HistogramSelector, _ = own.RuleSelectors["latency"]["histogram"].(string)
		if p.ErrorsSelector != "" && p.RequestsSelector != "" {
			all = append(all, p)
		}
	}
	return all
}

// defaultRuleKinds returns the kinds for which the preset has all required keys.
func (p instrumentationPreset) defaultRuleKinds(c ComponentCatalog) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.RuleSelectors)), func(kind string) bool { return !c.areRuleOptionsComplete(kind, p.RuleSelectors[kind]) })
}
