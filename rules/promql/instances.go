package promql

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
)

const instanceLabel = "instance"

// IncreaseByInstanceExpr is SummedIncreaseExpr by instance.
func (s Series) IncreaseByInstanceExpr(span rules.Duration) string {
	return fmt.Sprintf("sum by (%s) (%s)", instanceLabel, s.increaseExpr(span))
}

// OtherVersionsArm is the arm of all other versions, or of the other slot. Found is false if they
// can't be told apart.
func (s SeriesScope) OtherVersionsArm(d rules.Deployment, selectors ...*Selector) (a ComparisonArm, found bool) {
	for _, selector := range selectors {
		if !s.canSeparateOtherVersions(selector, d) {
			return ComparisonArm{}, false
		}
	}
	return ComparisonArm{Deployment: d, SelectsOtherVersionsOnly: true}, len(selectors) > 0
}

func (s SeriesScope) canSeparateOtherVersions(selector *Selector, d rules.Deployment) bool {
	switch {
	case selector.SelectsPlaceholderValue("version"), selector.SelectsPlaceholderValue("slot"), d.Strategy == rules.StrategyFeatureToggle:
		return false
	case s.versionLabel != "":
		return !selector.OverridesDefaultMatcherFor(s.versionLabel)
	case s.versionJoin != nil, s.selectsPodsOf(selector):
		return true
	}
	other, missing := s.otherSlotArm(d)
	return missing == "" && !slices.ContainsFunc(s.slotMatchers[other.Deployment.Slot], func(m *labels.Matcher) bool { return selector.OverridesDefaultMatcherFor(m.Name) })
}

func (s SeriesScope) seriesOfOtherVersions(selector *Selector, d rules.Deployment) Series {
	switch {
	case s.versionLabel != "":
		other := labels.MustNewMatcher(labels.MatchNotEqual, s.versionLabel, "$version")
		return Series{selector: s.ofService(selector).withMatchers(other)}
	case s.podLabel != "":
		return Series{selector: s.ofRevision(selector, labels.MatchNotRegexp)}
	case s.versionJoin != nil:
		return Series{selector: s.ofService(selector), versionFilterSetOperators: s.buildOtherVersionsFilter()}
	}
	other, _ := s.otherSlotArm(d)
	return s.SeriesOfDeployment(selector, other.Deployment)
}

// InstanceNameOfSample returns the label instance, which is unique for each scraped target.
func InstanceNameOfSample(s rules.Sample) string { return s.Labels[instanceLabel] }

// SumSamplesByInstance sums counts by instance. The error is a *rules.QueryError.
func SumSamplesByInstance(result rules.QueryResult) (map[string]float64, error) {
	counts := map[string]float64{}
	for _, sample := range result.Samples {
		if math.IsNaN(sample.Value) || math.IsInf(sample.Value, 0) {
			return nil, rules.NewQueryError(rules.QueryResultNotANumber, "instance %q counts %v", InstanceNameOfSample(sample), sample.Value)
		}
		counts[InstanceNameOfSample(sample)] += max(sample.Value, 0) // rounding errors of histograms may be negative
	}
	return counts, nil
}

// BuildInstanceEventCounts combines bad and total events, sorted by name.
func BuildInstanceEventCounts(bad, total map[string]float64) []rules.InstanceEventCounts {
	all := make([]rules.InstanceEventCounts, 0, len(total))
	for _, name := range slices.Sorted(maps.Keys(total)) {
		all = append(all, rules.InstanceEventCounts{Name: name, BadEvents: bad[name], TotalEvents: total[name]})
	}
	return all
}
