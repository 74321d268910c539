// Package latency is the rule kind latency. A limit of 500ms for p99 means that at most 1% of
// requests may take longer than 500ms. So the rule counts requests in a classic or native
// histogram, and needs no quantile. Package shift judges the middle and the mean.
//
// Start reading at Options, then observe.go.
package latency

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/percentile"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// Options are those of a [[rule]] of kind latency.
type Options struct {
	HistogramSelector    string            `json:"histogram" toml:"histogram" doc:"Histogram of durations, classic or native, without _bucket. If you change a native histogram's custom buckets, the counts can move, because Prometheus interpolates."`
	HistogramUnit        HistogramUnit     `json:"unit,omitempty" toml:"unit" doc:"Unit of the histogram. Default: ms if its name ends in _milliseconds or _ms, otherwise s."`
	Quantile             float64           `json:"quantile" toml:"quantile" doc:"The quantile that max limits, between 0 and 1."`
	MaxLatencyAtQuantile quantity.Quantity `json:"max,omitzero" toml:"max" doc:"Highest allowed value of the quantile, such as 500ms. If no bucket ends there, a rollback needs the next higher one to be exceeded, and an estimate in between asks. In a native histogram, slow requests are then counted only above max, and not above the last day's quantile. Default: only compare with earlier requests."`
	MinRequests          int               `json:"min_requests,omitempty" toml:"min_requests" doc:"Fewer in the window count as low traffic. Default: none for a statistical test. For a static threshold, 20, or enough that one slow request can't break the limit (100 for 0.99). Five slow ones of 20 are always enough."`
}

// NewRuleKind returns the kind of rule "latency".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{Name: "latency", NewDefaultOptions: func() rules.ComponentOptions { return &Options{Quantile: 0.99} }}
}

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	_, err := o.parseHistogramSelector()
	return errors.Join(err, o.checkQuantile(), o.checkMaxLatency(), threshold.CheckMinRequests(o.MinRequests))
}

func (o *Options) checkQuantile() error {
	if o.Quantile > 0 && o.Quantile < 1 {
		return nil
	}
	return &rules.ConfigKeyError{Key: "quantile", Hint: "write 0.99 for the 99th percentile", Err: fmt.Errorf("%v is not between 0 and 1", o.Quantile)}
}

func (o *Options) checkMaxLatency() error {
	switch {
	case o.MaxLatencyAtQuantile.IsZero():
		return nil
	case o.MaxLatencyAtQuantile.Unit() != quantity.UnitSeconds:
		return &rules.ConfigKeyError{Key: "max", Hint: `write "500ms" or "2s"`, Err: fmt.Errorf("%s has no unit of time", o.MaxLatencyAtQuantile)}
	case o.MaxLatencyAtQuantile.Value() <= 0:
		return &rules.ConfigKeyError{Key: "max", Err: fmt.Errorf("%s is not above zero", o.MaxLatencyAtQuantile)}
	}
	return nil
}

func (o *Options) parseHistogramSelector() (*promql.Selector, error) {
	selector, err := promql.ParseRequiredSelectorOption("histogram", o.HistogramSelector)
	if err != nil {
		return nil, err
	}
	if selector.HasMatcherFor("le") {
		return nil, &rules.ConfigKeyError{Key: "histogram", Hint: "remove le; max selects the bucket", Err: errors.New("selects a single bucket")}
	}
	if base, suffixed := cutHistogramSuffix(selector.MetricName()); suffixed {
		return nil, &rules.ConfigKeyError{Key: "histogram", Hint: "write " + base, Err: fmt.Errorf("%s is only a part of the histogram", selector.MetricName())}
	}
	return selector, nil
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits {
	return rules.EvaluationTraits{UsesComparison: true, CanUseReferenceServices: true, MinEventsOptionName: "min_requests", MinEvents: threshold.MinEventsForLimit(o.MinRequests, ratioAboveQuantile(o.Quantile))}
}

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(setting rules.RuleSettings) (rules.Rule, error) {
	selector, err := o.parseHistogramSelector()
	scope, errScope := promql.NewRuleScope(setting)
	if err := errors.Join(err, errScope); err != nil {
		return nil, err
	}
	limit, symptom := o.MaxLatencyAtQuantile.Value(), "take longer than "+guard.FormatEdge(o.MaxLatencyAtQuantile.Value())
	tested, err := o.readLoadTestAsControl(setting)
	if err != nil {
		return nil, err
	}
	if tested.derivedLimitSeconds > 0 {
		limit, symptom = tested.derivedLimitSeconds, o.describeSymptom(tested.derivedLimitSeconds, "the load test")
	}
	perSecond := o.HistogramUnitsPerSecond()
	source := read.NewSource(&setting, scope)
	source.Histogram = &read.Histogram{
		Selector: selector, UnitsPerSecond: perSecond, Quantiles: []float64{o.Quantile},
		Slowdown: cmp.Or(setting.RegressionMargin.Factor, rules.DefaultRegressionMargin.Factor),
	}
	if limit > 0 {
		source.Histogram.Limits = []float64{limit}
	}
	choice := compare.TestOrLimitConfig{
		Config: compare.Config{
			Settings: setting, CountedEventsNoun: "slow requests", TotalEventsNoun: "requests", SymptomVerb: symptom,
			Scope: scope, Selectors: []*promql.Selector{selector},
			Source: &source,
			Observe: func(c *picture.Counts, learned float64) (threshold.Observation, error) {
				return countSlow(c.Durations.Buckets, cmp.Or(learned, limit))
			},
			Routes:             &routes.Source{UnitsPerSecond: perSecond, FixedCutoff: limit},
			ReadLoadTestCounts: tested.countRequestsAboveLimit,
		},
		MinRequests: o.MinRequests, LimitKey: "max", FixedCutoff: limit,
	}
	if !o.MaxLatencyAtQuantile.IsZero() && limit != picture.UnnamedEdge { // a recording says what is slow, but not how much of it is too much
		choice.Limit = new(ratioAboveQuantile(o.Quantile))
		choice.LimitLabel = "Your " + percentile.Name(o.Quantile) + " limit allows"
		source.Histogram.WrittenLimit = limit
		choice.AdditionalLearnedCutoff = o.newLimitFinderForLastDay()
	} else if limit == 0 {
		choice.LearnedCutoff = o.newLimitFinderForLastDay()
	}
	choice.Distribution = o.newDistribution(choice.Config, limit)
	if setting.RegressionMargin.Factor > rules.DefaultRegressionMargin.Factor && setting.EvaluationMethod == "" {
		// The factor is about durations, and not about the share of slow requests. A guard holds each finding to it.
		choice.Settings.RegressionMargin = rules.DefaultRegressionMargin
	}
	return compare.NewTestOrLimitRule(choice)
}

// newLimitFinderForLastDay uses the service's quantile of the last day as the limit.
func (o *Options) newLimitFinderForLastDay() compare.LearnedCutoff {
	return compare.LearnedCutoff{
		Quantile:        o.Quantile,
		DescribeSymptom: func(mark float64) string { return o.describeSymptom(mark, "the last day") },
	}
}

// describeSymptom returns "take longer than 480ms, the p99 of the last day".
func (o *Options) describeSymptom(limit float64, period string) string {
	return fmt.Sprintf("take longer than %s, the %s of %s", quantity.Format(limit, quantity.UnitSeconds), percentile.Name(o.Quantile), period)
}
