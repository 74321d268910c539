package promql

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
)

// VersionedSeries are the series that show which versions of a service run.
type VersionedSeries struct {
	// Shape is the same for services that differ only in the values of ServiceLabels. One selector reads them all.
	Shape         string
	ServiceLabels map[string]string
	VersionLabel  string

	selector    *Selector // without ServiceLabels
	join        *rules.VersionJoin
	isHistogram bool
	rateWindow  rules.Duration
}

// NewVersionedSeries returns false if no label holds the version, or if the deployment lacks a placeholder's value.
func (s SeriesScope) NewVersionedSeries(requests *Selector, isHistogram bool, d rules.Deployment, rateWindow rules.Duration) (VersionedSeries, bool) {
	all, versionLabel := s.SeriesOfAllVersions(requests)
	v := VersionedSeries{
		ServiceLabels: map[string]string{}, VersionLabel: versionLabel,
		selector: &Selector{metricName: requests.metricName, probeMatchers: all.selector.probeMatchers}, join: s.versionJoin, isHistogram: isHistogram, rateWindow: rateWindow,
	}
	if v.join != nil {
		v.VersionLabel = v.join.VersionLabel
	}
	for _, m := range all.selector.matchers {
		bound, err := BindMatcherPlaceholders(m, d.PlaceholderValues())
		switch {
		case err != nil:
			return v, false
		case m.Type == labels.MatchEqual:
			v.ServiceLabels[m.Name] = bound.Value
		default:
			v.selector = v.selector.withMatchers(&labels.Matcher{Type: m.Type, Name: m.Name, Value: EscapeDollars(bound.Value)})
		}
	}
	v.Shape = fmt.Sprintf("%s %q %q %v %t %s", v.selector, slices.Sorted(maps.Keys(v.ServiceLabels)), v.VersionLabel, v.join, isHistogram, rateWindow)
	return v, v.VersionLabel != ""
}

// VersionListExprs returns three figures by service and version, for services of one shape: the Unix time when it
// was first seen within the lookback, its instances, and its requests per second. Each has at most maxVersions
// series of a service. Without a lookback, the last two are for range queries.
func VersionListExprs(services []VersionedSeries, lookback, step rules.Duration, maxVersions int) (firstSeen, instances, requests string) {
	v := services[0]
	names := slices.Sorted(maps.Keys(v.ServiceLabels))
	matchers := make([]*labels.Matcher, len(names))
	for i, name := range names {
		values := map[string]bool{}
		for _, service := range services {
			values[EscapeDollars(regexp.QuoteMeta(service.ServiceLabels[name]))] = true
		}
		// Prometheus looks a list of literals up in its index.
		matchers[i] = &labels.Matcher{Type: labels.MatchRegexp, Name: name, Value: strings.Join(slices.Sorted(maps.Keys(values)), "|")}
	}
	selector := v.selector.withMatchers(matchers...)
	// A version that answers only probes runs, and has no traffic.
	present, rate := selector.withProbes().String(), fmt.Sprintf("rate(%s[%s])", selector, v.rateWindow)
	if v.isHistogram {
		classic := selector.WithMetricName(selector.metricName + "_count")
		present, rate = fmt.Sprintf("histogram_count(%s) or %s", present, classic.withProbes()), fmt.Sprintf("histogram_count(%s) or rate(%s[%s])", rate, classic, v.rateWindow)
	}
	present, rate = v.withJoinedVersionExpr(present, matchers, lookback == 0), v.withJoinedVersionExpr(rate, matchers, lookback == 0)
	byVersion := formatLabelList(append(slices.Clip(names), v.VersionLabel))
	limit := fmt.Sprintf("topk by (%s) (%d, ", formatLabelList(names), maxVersions)
	return limit + fmt.Sprintf("min_over_time(timestamp(group by (%s) (%s))[%s:%s]))", byVersion, present, lookback, step),
		limit + fmt.Sprintf("count by (%s) (group by (%s, %s) (%s)))", byVersion, byVersion, instanceLabel, present),
		limit + fmt.Sprintf("sum by (%s) (%s) > 0)", byVersion, rate)
}

// withJoinedVersionExpr adds the version to each series. A target that has just restarted may have two: the newer counts.
func (v VersionedSeries) withJoinedVersionExpr(expr string, matchers []*labels.Matcher, isForRange bool) string {
	if v.join == nil {
		return expr
	}
	shared := slices.DeleteFunc(slices.Clone(matchers), func(m *labels.Matcher) bool { return !slices.Contains(v.join.SharedLabels, m.Name) })
	info := &Selector{metricName: v.join.MetricName, matchers: shared}
	newness := fmt.Sprintf("timestamp(%s)", info)
	if isForRange { // Prometheus 2 seeks each timestamp from the start of the range
		newness = fmt.Sprintf("%[1]s ^ 0 + count_over_time(%[1]s[1m]) or %[1]s ^ 0", info)
	}
	return fmt.Sprintf("(%s) * on (%s) group_left (%s) sgn(topk by (%[2]s) (1, %[4]s))", expr, formatLabelList(v.join.SharedLabels), quoteLabelIfNeeded(v.VersionLabel), newness)
}

func formatLabelList(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = quoteLabelIfNeeded(name)
	}
	return strings.Join(quoted, ", ")
}
