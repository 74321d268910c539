package configs

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// presetErrors are failures that a preset's selector of errors can't hold.
type presetErrors struct {
	GRPC         string   `toml:"grpc" doc:"Counter of failed gRPC calls whose HTTP status is no error."`
	Callers      string   `toml:"callers" doc:"Counter of requests that failed in the callers' proxies."`
	CalleeLabels []string `toml:"callee_labels" doc:"Labels that name the called service. Callers count only for rules that select by one of them."`
	Retries      string   `toml:"retries" doc:"Counter of attempts that failed and are tried again. Plans get the rule retries, which compares their share with the usual one."`

	ExceptionsPreset string `toml:"exceptions" doc:"Preset whose counter also has the requests that throw. Plans judge it too if the service has it, and init prefers it."`
}

// findPresetWith prefers the plan's preset. A plan may also spell out the metrics of a shipped one.
func (l *planLoader) findPresetWith(fits func(instrumentationPreset) bool) (instrumentationPreset, bool) {
	if own := l.ownPreset(); fits(own) {
		return own, true
	}
	for _, name := range slices.Sorted(maps.Keys(l.instrumentationPresets)) {
		if p := l.instrumentationPresets[name]; p.isBuiltin && fits(p) {
			return p, true
		}
	}
	return instrumentationPreset{}, false
}

func (p instrumentationPreset) errorRateKey(key string) string {
	text, _ := p.RuleSelectors["error-rate"][key].(string)
	return text
}

// withPresetErrors completes a rule that counts a preset's errors, of all requests or of some.
func (l *planLoader) withPresetErrors(t strict.Table, kind string) strict.Table {
	if kind != "error-rate" {
		return t
	}
	var narrowing []*labels.Matcher
	p, found := l.findPresetWith(func(p instrumentationPreset) (fits bool) {
		if p.Errors.GRPC != "" || p.Errors.Callers != "" {
			narrowing, fits = findNarrowing(p.errorRateKey("errors"), t.StringOrEmpty("errors"))
		}
		return fits
	})
	if !found {
		return t
	}
	keys := map[string]any{}
	if grpc, err := promql.ParseSelector(p.Errors.GRPC); err == nil {
		keys["grpc_errors"] = grpc.WithDefaultMatchers(narrowing...).String()
	}
	if callers, err := promql.ParseSelector(p.Errors.Callers); err == nil && !t.HasKey("select") && p.canAddCallers(l.resolvedPlan.SeriesSelection, narrowing) {
		keys["caller_errors"] = callers.WithDefaultMatchers(narrowing...).String()
	}
	return t.WithDefaults(keys, "the defaults of "+kind)
}

// findNarrowing returns the matchers that a selector has besides all those of a wider one.
func findNarrowing(wideText, text string) (more []*labels.Matcher, isNarrower bool) {
	if metric, _, _ := strings.Cut(wideText, "{"); !strings.Contains(text, metric) {
		return nil, false
	}
	wide, errWide := promql.ParseSelector(wideText)
	narrow, err := promql.ParseSelector(text)
	if cmp.Or(errWide, err) != nil || wide.MetricName() != narrow.MetricName() {
		return nil, false
	}
	more = slices.DeleteFunc(narrow.Matchers(), func(m *labels.Matcher) bool { return hasMatcher(wide.Matchers(), m) })
	return more, len(more)+len(wide.Matchers()) == len(narrow.Matchers())
}

func hasMatcher(all []*labels.Matcher, m *labels.Matcher) bool {
	return slices.ContainsFunc(all, func(other *labels.Matcher) bool { return other.String() == m.String() })
}

// canAddCallers is false if the rule may count their side already, or if its labels would name the caller there.
func (p instrumentationPreset) canAddCallers(s rules.SeriesSelection, narrowing []*labels.Matcher) bool {
	all := slices.Concat(narrowing, equalMatchers(s.LabelMatchers))
	for _, side := range equalMatchers(p.SeriesSelection.LabelMatchers) {
		first := slices.IndexFunc(all, func(m *labels.Matcher) bool { return m.Name == side.Name })
		if !slices.Contains(p.Errors.CalleeLabels, side.Name) && (first < 0 || all[first].String() != side.String()) {
			return false
		}
	}
	namesCallee := slices.ContainsFunc(all, func(m *labels.Matcher) bool {
		return !m.Matches("") && slices.Contains(p.Errors.CalleeLabels, m.Name)
	})
	return namesCallee && (!canSelectionTellVersionsApart(s) || s.VersionLabel != "" && s.VersionLabel == p.SeriesSelection.VersionLabel)
}

// resolveCanary leaves a rule alone that tells versions or canaries apart by itself.
func (l *planLoader) resolveCanary(t strict.Table, spec *rules.RuleSpec) {
	s := l.resolvedPlan.SeriesSelection
	if spec.Kind != "error-rate" && spec.Kind != "latency" || canSelectionTellVersionsApart(s) {
		return
	}
	p, found := l.findPresetWith(func(p instrumentationPreset) bool { return p.CanaryLabel != "" && p.hasMetricOf(*spec) })
	if _, isSelected := s.LabelMatchers[p.CanaryLabel]; !found || isSelected {
		return
	}
	own, errOwn := promql.ParseSelector(cmp.Or(t.StringOrEmpty("requests"), t.StringOrEmpty("histogram")))
	counter, err := promql.ParseSelector(p.errorRateKey("requests"))
	if cmp.Or(errOwn, err) == nil && !own.HasMatcherFor(p.CanaryLabel) && !own.SelectsPlaceholderValue("version") {
		spec.Canary = rules.CanaryMark{Label: p.CanaryLabel, Requests: own.WithMetricName(counter.MetricName()).String()}
	}
}
