// Package up is the rule kind up: how many of the version's targets Prometheus can scrape.
//
// Start reading at Options.
package up

import (
	"errors"
	"fmt"
	"math"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// Options are those of a [[rule]] of kind up.
type Options struct {
	TargetsSelector string            `json:"targets" toml:"targets" doc:"Series that is 1 for targets that are up and 0 for others."`
	MinTargetsUp    quantity.Quantity `json:"min" toml:"min" doc:"How many of the known targets must be up: 2 or 100%."`
}

// NewRuleKind returns the kind of rule "up".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{
		Name: "up",
		NewDefaultOptions: func() rules.ComponentOptions {
			return &Options{TargetsSelector: "up", MinTargetsUp: quantity.MustParse("1")}
		},
	}
}

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	_, err := promql.ParseRequiredSelectorOption("targets", o.TargetsSelector)
	return errors.Join(err, o.checkMinTargetsUp())
}

func (o *Options) checkMinTargetsUp() error {
	value := o.MinTargetsUp.Value()
	share := o.MinTargetsUp.Unit() == quantity.UnitRatio && value <= 1
	number := o.MinTargetsUp.Unit() == quantity.UnitNone && value == math.Trunc(value)
	switch {
	case !share && !number:
		return &rules.ConfigKeyError{Key: "min", Hint: `min = 2 or min = "100%"`, Err: fmt.Errorf("%q is neither a number nor a share of targets", o.MinTargetsUp)}
	case value <= 0:
		return &rules.ConfigKeyError{Key: "min", Err: fmt.Errorf("%q is always met", o.MinTargetsUp)}
	}
	return nil
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits { return rules.EvaluationTraits{IgnoresWindow: true} }

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(setting rules.RuleSettings) (rules.Rule, error) {
	selector, err := promql.ParseRequiredSelectorOption("targets", o.TargetsSelector)
	scope, errScope := promql.NewSeriesScope(setting.SeriesSelection)
	if err := errors.Join(err, errScope); err != nil {
		return nil, err
	}
	limit, unit := o.MinTargetsUp.Value(), o.MinTargetsUp.Unit()
	return threshold.NewRule(threshold.Config{
		RuleSettings: setting,
		MeasureKind:  threshold.MeasureCurrentValue,
		Limits:       threshold.Limits{Min: &limit, Unit: unit},
		DescribeSymptom: func(e rules.Evaluation) string {
			return fmt.Sprintf("%v of %s up", e.TotalEvents-e.BadEvents, quantity.FormatCountWithNoun(e.TotalEvents, "targets"))
		},
		BuildQueries: func(d rules.Deployment) []rules.Query {
			targets := scope.SeriesOfDeployment(selector, d)
			return scope.BuildQueriesFromTemplates(setting.PrometheusName, d, targets.SumExpr(), targets.SeriesCountExpr())
		},
		ReadResults: func(got []rules.QueryResult) (threshold.Observation, error) { return readTargetsUp(got, unit) },
	})
}

func readTargetsUp(got []rules.QueryResult, unit quantity.Unit) (threshold.Observation, error) {
	up, _, errUp := threshold.ReadCount(got[0], "targets up")
	known, present, errKnown := threshold.ReadCount(got[1], "targets")
	if err := errors.Join(errUp, errKnown); err != nil {
		return threshold.Observation{}, err
	}
	switch {
	case !present || known == 0:
		return threshold.Observation{}, rules.NewQueryError(rules.QueryResultEmpty, "Prometheus knows no target of this version")
	case up > known:
		return threshold.Observation{}, rules.NewQueryError(rules.QueryResultWrongType, "%v of %v targets are up; the series must be 0 or 1", up, known)
	}
	observation := threshold.Observation{Value: up, BadEvents: known - up, TotalEvents: known}
	if unit == quantity.UnitRatio {
		observation.Value = up / known
	}
	return observation, nil
}
