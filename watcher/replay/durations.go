package replay

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/latency"
)

// DurationsName is that of a recording's sum of durations, and of the rule that judges it.
const DurationsName = "duration_sum"

// durationsMetric is what the latency rule takes the recorded durations for: a summary.
const durationsMetric = "recorded_duration_seconds"

// DurationSeries holds how long requests took. In its rows, Bad is the sum of their durations in seconds.
type DurationSeries CountsSeries

// between returns the recorded part of a period. It assumes that a row's requests came evenly, and were equally slow.
func (s DurationSeries) between(from, to time.Time) (d picture.Durations) {
	for _, row := range s.Rows[CountsSeries(s).indexOfFirstRowEndingAfter(from):] {
		if !row.From.Before(to) {
			break
		}
		length := row.To.Sub(row.From)
		share := float64(min(length, to.Sub(row.From))-max(0, from.Sub(row.From))) / float64(length)
		d.Add(&picture.Durations{Count: share * row.Total, Seconds: share * row.Bad, HasSeries: true})
	}
	return d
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
	d.UnitsPerSecond, d.Factor = 1, rules.DefaultRegressionMargin.Factor
	return d
}

func buildDurationsRule(setting rules.RuleSettings) (rules.Rule, error) {
	return (&latency.Options{HistogramSelector: durationsMetric, Quantile: 0.99}).BuildRule(setting)
}
