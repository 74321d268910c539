package replay

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/latency"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// DurationsName is that of a recording's sum of durations, and of the rule that judges it.
const DurationsName = "duration_sum"

// durationsMetric is what the latency rule takes the recorded durations for: a summary.
const durationsMetric = "recorded_duration_seconds"

const durationsSourceName = "durations"

// DurationSeries holds how long requests took. In its rows, Bad is the sum of their durations in seconds.
type DurationSeries CountsSeries

// between returns the recorded part of a period. It assumes that a row's requests came evenly, and were equally slow.
func (s DurationSeries) between(from, to time.Time) (count, seconds float64, ok bool) {
	for _, row := range s.Rows[CountsSeries(s).indexOfFirstRowEndingAfter(from):] {
		if !row.From.Before(to) {
			break
		}
		length := row.To.Sub(row.From)
		share := float64(min(length, to.Sub(row.From))-max(0, from.Sub(row.From))) / float64(length)
		count, seconds, ok = count+share*row.Total, seconds+share*row.Bad, true
	}
	return count, seconds, ok
}

// durationsQueryPattern finds what a query of the latency rule adds up, and over which time.
var durationsQueryPattern = regexp.MustCompile(`^(?:sum by|topk).*?` + durationsMetric + `_(count|sum)[^\[]*?(?:\[| offset )(\w+)`)

// newDurationsAnswerer answers a query of the latency rule. Those about buckets have no result.
func (r ServiceRecording) newDurationsAnswerer(q rules.Query) func(at time.Time) rules.QueryResult {
	var window rules.Duration
	match := durationsQueryPattern.FindStringSubmatch(q.PromQLTemplate)
	if match == nil || window.UnmarshalText([]byte(match[2])) != nil {
		return func(time.Time) rules.QueryResult { return rules.QueryResult{} }
	}
	routes := r.RouteDurations
	if len(routes) == 0 || !strings.Contains(match[0], routeLabel) {
		routes = map[string]CountsSeries{"": CountsSeries(r.Durations)}
	}
	return answerByRoute(routes, func(s CountsSeries, at time.Time) (float64, bool) {
		count, seconds, ok := DurationSeries(s).between(at.Add(-time.Duration(window)), at)
		if match[1] == "sum" {
			return seconds, ok
		}
		return count, ok
	})
}

// slowMeasureName is the measure that shares one rule with the durations, as the tail and the mean do in a latency rule.
const slowMeasureName = "slow"

// addDurationsRule takes the rules of the measures, and the settings that they share.
func addDurationsRule(specs []rules.RuleSpec, spec rules.RuleSpec) []rules.RuleSpec {
	if i := slices.IndexFunc(specs, func(s rules.RuleSpec) bool { return s.Name == slowMeasureName }); i >= 0 {
		specs[i].DistributionMode = rules.ModeEnforce
		return specs
	}
	spec.Name, spec.Kind, spec.DistributionMode = DurationsName, "latency", rules.ModeEnforce
	return append(specs, spec)
}

// newDistribution returns nil for the rules of other measures.
func newDistribution(setting rules.RuleSettings) *compare.Distribution {
	if setting.DistributionMode == rules.ModeUnset {
		return nil
	}
	d := &compare.Distribution{}
	d.Selector, _ = promql.ParseSelector(durationsMetric) // it is a plain name
	d.PrometheusName, d.UnitsPerSecond, d.Factor = durationsSourceName, 1, rules.DefaultRegressionMargin.Factor
	if setting.JudgesRoutes {
		d.Groupings = [][]string{{routeLabel}}
	}
	return d
}

func buildDurationsRule(setting rules.RuleSettings) (rules.Rule, error) {
	setting.PrometheusName = durationsSourceName
	return (&latency.Options{HistogramSelector: durationsMetric, Quantile: 0.99}).BuildRule(setting)
}
