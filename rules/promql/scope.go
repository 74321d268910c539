package promql

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"unique"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
)

// SeriesScope selects the series of a deployment, by the plan's [select]. It is immutable.
type SeriesScope struct {
	labelMatchers []*labels.Matcher
	versionLabel  string
	versionJoin   *rules.VersionJoin
	slotMatchers  map[string][]*labels.Matcher
	podLabel      string
	probes        probeFilter

	canaryLabel    string
	canaryRequests *Selector
}

// NewSeriesScope checks [select]. The error joins errors of type *rules.ConfigKeyError.
func NewSeriesScope(s rules.SeriesSelection) (SeriesScope, error) {
	var scope SeriesScope
	var wrong []error
	scope.labelMatchers, wrong = buildCheckedEqualMatchers("select.match", s.LabelMatchers)
	if ways := len(usedVersionSelectionKeys(s)); ways > 1 {
		wrong = append(wrong, configKeyErrorf("select", "only one of %s is allowed", rules.JoinAnd(usedVersionSelectionKeys(s))))
	}
	if s.VersionLabel != "" {
		scope.versionLabel = s.VersionLabel
		wrong = append(wrong, CheckLabelName("select.version", s.VersionLabel))
	}
	if scope.podLabel = s.PodLabel; s.PodLabel != "" {
		wrong = append(wrong, CheckLabelName("select.pods", s.PodLabel))
	}
	if s.VersionJoin != nil {
		scope.versionJoin = s.VersionJoin
		wrong = append(wrong, checkVersionJoinSettings(*s.VersionJoin))
	}
	for _, name := range slices.Sorted(maps.Keys(s.SlotMatchers)) {
		found, more := buildCheckedEqualMatchers("select.slots."+name, s.SlotMatchers[name])
		if len(s.SlotMatchers[name]) == 0 {
			more = append(more, configKeyErrorf("select.slots."+name, "a slot needs at least one label"))
		}
		if scope.slotMatchers == nil {
			scope.slotMatchers = map[string][]*labels.Matcher{}
		}
		scope.slotMatchers[name] = found
		wrong = append(wrong, more...)
	}
	var err error
	scope.probes, err = newProbeFilter(s)
	return scope, errors.Join(append(wrong, err)...)
}

func usedVersionSelectionKeys(s rules.SeriesSelection) []string {
	var ways []string
	if s.VersionLabel != "" {
		ways = append(ways, "version")
	}
	if s.VersionJoin != nil {
		ways = append(ways, "join")
	}
	if len(s.SlotMatchers) > 0 {
		ways = append(ways, "slots")
	}
	if s.PodLabel != "" {
		ways = append(ways, "pods")
	}
	return ways
}

func buildCheckedEqualMatchers(key string, values map[string]string) (found []*labels.Matcher, wrong []error) {
	for _, label := range slices.Sorted(maps.Keys(values)) {
		key := key + "." + label
		if err := CheckLabelName(key, label); err != nil {
			wrong = append(wrong, err)
			continue
		}
		for _, name := range findPlaceholderNames(values[label]) {
			if hint, err := checkMatcherPlaceholderName(name); err != nil {
				wrong = append(wrong, &rules.ConfigKeyError{Key: key, Hint: hint, Err: err})
			}
		}
		found = append(found, newEqualMatcher(label, values[label]))
	}
	return found, wrong
}

// CheckLabelName returns a *rules.ConfigKeyError about the key if the label's name is invalid.
func CheckLabelName(key, label string) error {
	if !model.UTF8Validation.IsValidLabelName(label) || label == model.MetricNameLabel {
		return configKeyErrorf(key, "%q is not a valid label name", label)
	}
	return nil
}

func checkVersionJoinSettings(j rules.VersionJoin) error {
	wrong := []error{CheckLabelName("select.join.label", j.VersionLabel)}
	if !model.UTF8Validation.IsValidMetricName(j.MetricName) {
		wrong = append(wrong, configKeyErrorf("select.join.metric", "%q is not a valid metric name", j.MetricName))
	}
	if len(j.SharedLabels) == 0 {
		wrong = append(wrong, configKeyErrorf("select.join.on", "needs at least one label that both metrics share"))
	}
	for _, label := range j.SharedLabels {
		wrong = append(wrong, CheckLabelName("select.join.on", label))
	}
	return errors.Join(wrong...)
}

func configKeyErrorf(key, format string, args ...any) error {
	return &rules.ConfigKeyError{Key: key, Err: fmt.Errorf(format, args...)}
}

func newEqualMatcher(label, value string) *labels.Matcher {
	return labels.MustNewMatcher(labels.MatchEqual, label, value) // fails for regular expressions only
}

// SelectsNewVersionOnly reports whether the selected series are of the new version only. With slots
// they are not: the slot had another version before.
func (s SeriesScope) SelectsNewVersionOnly(selector *Selector) bool {
	if s.versionLabel != "" && !selector.OverridesDefaultMatcherFor(s.versionLabel) {
		return true
	}
	return s.versionJoin != nil || s.selectsPodsOf(selector) || selector.SelectsPlaceholderValue("version")
}

// NarrowsSelectorToNewVersion reports whether SeriesOfDeployment selects only a part of the
// service's series.
func (s SeriesScope) NarrowsSelectorToNewVersion(selector *Selector) bool {
	whole := s.ofService(selector)
	switch {
	case whole.SelectsPlaceholderValue("version"), whole.SelectsPlaceholderValue("slot"):
		return false
	case s.versionLabel != "":
		return !whole.OverridesDefaultMatcherFor(s.versionLabel)
	case s.versionJoin != nil, s.selectsPodsOf(selector):
		return true
	}
	for _, slot := range s.slotMatchers {
		if !slices.ContainsFunc(slot, func(m *labels.Matcher) bool { return !whole.OverridesDefaultMatcherFor(m.Name) }) {
			return false
		}
	}
	return len(s.slotMatchers) > 0
}

// PlaceholderValues returns the values of the placeholders. The slot is missing if the plan does
// not have it. The map is shared, and must not be changed.
func (s SeriesScope) PlaceholderValues(d rules.Deployment) map[string]string {
	if _, known := s.slotMatchers[d.Slot]; len(s.slotMatchers) > 0 && !known {
		d.Slot = ""
	}
	if s.podLabel != "" {
		return placeholderValuesWithPods(d)
	}
	return d.PlaceholderValues()
}

// SeriesOfDeployment returns the series of the new version.
func (s SeriesScope) SeriesOfDeployment(selector *Selector, d rules.Deployment) Series {
	if s.selectsPodsOf(selector) {
		return Series{selector: s.ofRevision(selector, labels.MatchRegexp)}
	}
	selector = s.ofService(selector)
	switch {
	case s.versionLabel != "":
		selector = selector.WithDefaultMatchers(newEqualMatcher(s.versionLabel, "$version"))
	case len(s.slotMatchers) > 0 && s.slotMatchers[d.Slot] == nil:
		// The query fails, because PlaceholderValues has no slot.
		selector = selector.withMatchers(newEqualMatcher("slot", "$slot"))
	case len(s.slotMatchers) > 0:
		selector = selector.WithDefaultMatchers(s.slotMatchers[d.Slot]...)
	}
	return Series{selector: selector, versionFilterSetOperators: s.buildNewVersionFilter()}
}

// buildNewVersionFilter returns set operators for the targets that had the version in the joined
// metric, and have no other version now.
func (s SeriesScope) buildNewVersionFilter() string {
	if s.versionJoin == nil {
		return ""
	}
	return s.buildJoinFilter(labels.MatchEqual, labels.MatchNotEqual)
}

// buildOtherVersionsFilter is the opposite of buildNewVersionFilter.
func (s SeriesScope) buildOtherVersionsFilter() string {
	return s.buildJoinFilter(labels.MatchNotEqual, labels.MatchEqual)
}

// buildJoinFilter goes by a target's newest sample. Pushed series have no staleness marker, so the old version stays for 5m.
func (s SeriesScope) buildJoinFilter(wanted, unwanted labels.MatchType) string {
	join := s.versionJoin
	shared := slices.DeleteFunc(slices.Clone(s.labelMatchers), func(m *labels.Matcher) bool { return !slices.Contains(join.SharedLabels, m.Name) })
	all := &Selector{metricName: join.MetricName, matchers: shared}
	with := func(t labels.MatchType) *Selector {
		return all.WithDefaultMatchers(labels.MustNewMatcher(t, join.VersionLabel, "$version"))
	}
	return fmt.Sprintf(" and on (%[1]s) last_over_time(%[2]s[%[3]s]) unless on (%[1]s) timestamp(%[4]s) == on (%[1]s) group_left () max by (%[1]s) (timestamp(%[5]s))",
		formatLabelList(join.SharedLabels), with(wanted), maxLastValueAge, with(unwanted), all)
}

func quoteLabelIfNeeded(name string) string {
	if model.LegacyValidation.IsValidLabelName(name) {
		return name
	}
	return fmt.Sprintf("%q", name)
}

// BuildQueries returns a query about the deployment for each expression. Equal templates share their
// memory: they are kilobytes long, and most watches have the same ones.
func (s SeriesScope) BuildQueries(source string, d rules.Deployment, exprs ...Expr) []rules.Query {
	values := s.PlaceholderValues(d)
	queries := make([]rules.Query, len(exprs))
	for i, e := range exprs {
		queries[i] = rules.Query{PrometheusName: source, PromQLTemplate: unique.Make(e.Template).Value(), ShortcutTemplate: unique.Make(e.Shortcut).Value(), PlaceholderValues: values}
	}
	return queries
}

// BuildQueriesFromTemplates is BuildQueries without shortcuts.
func (s SeriesScope) BuildQueriesFromTemplates(source string, d rules.Deployment, templates ...string) []rules.Query {
	exprs := make([]Expr, len(templates))
	for i, template := range templates {
		exprs[i].Template = template
	}
	return s.BuildQueries(source, d, exprs...)
}
