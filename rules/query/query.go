// Package query is the rule kind query: any PromQL expression that returns a single number,
// compared with max and min, or with its value for the old version.
//
// Start reading at Options.
package query

import (
	"errors"
	"fmt"
	"math"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// Options are those of a [[rule]] of kind query.
type Options struct {
	Expr     string            `json:"expr" toml:"expr" doc:"PromQL that returns one number. [select] adds nothing to it. A division by zero is above every max, but 0/0 is no data. A numerator without series is 0."`
	MaxValue quantity.Quantity `json:"max,omitzero" toml:"max" doc:"Highest allowed value, in the base unit or with a unit: 2GiB, 500ms, 90%, 12."`
	MinValue quantity.Quantity `json:"min,omitzero" toml:"min" doc:"Lowest allowed value."`
	Worse    string            `json:"worse,omitempty" toml:"worse" doc:"With compare_to or worse_by: whether higher or lower values are worse. Default: higher."`
}

// NewRuleKind returns the kind of rule "query".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{Name: "query", NewDefaultOptions: func() rules.ComponentOptions { return &Options{} }}
}

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	return errors.Join(promql.CheckPromQLOptionReturnsNumber("expr", o.Expr), o.checkLimits())
}

// Lookback implements rules.OptionsWithLookback.
func (o *Options) Lookback(window rules.Duration) rules.Duration {
	return promql.WindowIfUsedInTemplate(o.Expr, window)
}

func (o *Options) checkLimits() error {
	switch {
	case o.Worse != "" && o.Worse != "higher" && o.Worse != "lower":
		return &rules.ConfigKeyError{Key: "worse", Hint: "for the margin, set worse_by", Err: errors.New(`must be "higher" or "lower"`)}
	case o.MaxValue.IsZero() && o.MinValue.IsZero() && o.Worse == "":
		return threshold.NewMissingLimitError("max")
	case o.MaxValue.IsZero() || o.MinValue.IsZero():
		return nil
	case o.MaxValue.Unit() != o.MinValue.Unit():
		return &rules.ConfigKeyError{Key: "min", Err: fmt.Errorf("%q and max %q have different units", o.MinValue, o.MaxValue)}
	case o.MinValue.Value() > o.MaxValue.Value():
		return &rules.ConfigKeyError{Key: "min", Err: fmt.Errorf("%q is above max %q", o.MinValue, o.MaxValue)}
	}
	return nil
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits {
	return rules.EvaluationTraits{IgnoresWindow: !promql.UsesWindowPlaceholder(o.Expr)}
}

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(setting rules.RuleSettings) (rules.Rule, error) {
	template, err := promql.ParsePromQLOptionReturningNumber("expr", o.Expr, promql.DurationPlaceholderValues{Window: setting.Window, EvaluationInterval: setting.EvaluationInterval})
	scope, errScope := promql.NewSeriesScope(setting.SeriesSelection)
	if err := errors.Join(err, errScope); err != nil {
		return nil, err
	}
	filled := fillEmptyNumerators(template.String())
	texts := []string{filled.promQL}
	switch {
	case !filled.hasOwnMetric:
	case o.Worse == "": // the query as written tells whether the value rests on a missing series
		texts = append(texts, template.String())
	default: // a comparison has no such query
		texts = []string{template.String()}
	}
	limit, err := threshold.NewRule(threshold.Config{
		RuleSettings: setting,
		MeasureKind:  threshold.MeasureCurrentValue,
		Limits:       o.limits(),
		DescribeSymptom: func(e rules.Evaluation) string {
			return "The query returns " + quantity.FormatBeside(*e.MeasuredValue, *e.Limit, o.limits().Unit)
		},
		BuildQueries: func(d rules.Deployment) []rules.Query {
			return scope.BuildQueriesFromTemplates(setting.PrometheusName, d, texts...)
		},
		ReadResults: func(got []rules.QueryResult) (threshold.Observation, error) {
			observation, err := threshold.ObservationFromSingleValueQuery(got)
			if asWritten := got[len(got)-1]; err == nil && len(asWritten.Samples) == 0 {
				observation.IsMissingCountTakenAsZero, observation.Note = true, "Its numerator has no series, and counts as 0."
			}
			if divisor := template.DivisorExpr(); divisor != "" && math.Abs(observation.Value) == math.MaxFloat64 {
				observation.Note = "It divides by 0: " + divisor + " is 0."
			}
			return observation, err
		},
	})
	if err != nil || o.Worse == "" {
		return limit, err
	}
	compared, err := promql.ParseTemplate(texts[0])
	if err != nil {
		return nil, err
	}
	return o.newComparison(setting, scope, compared, limit)
}

func (o *Options) limits() threshold.Limits {
	var limits threshold.Limits
	if !o.MaxValue.IsZero() {
		limits.Max, limits.Unit = new(o.MaxValue.Value()), o.MaxValue.Unit()
	}
	if !o.MinValue.IsZero() {
		limits.Min, limits.Unit = new(o.MinValue.Value()), o.MinValue.Unit()
	}
	return limits
}
