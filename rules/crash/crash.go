// Package crash is the rule kind crash: how often the version's pods restart.
//
// Restarts are a rate per pod and second, so the test for errors works for them. A pass rules out a crash loop, and not a
// tenfold rise, which takes months when crashes are rare. max is a plain limit, because people mean it literally.
//
// Start reading at Options.
package crash

import (
	"errors"
	"fmt"
	"math"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// Options are those of a [[rule]] of kind crash.
type Options struct {
	RestartsSelector string            `json:"restarts" toml:"restarts" doc:"Counter of restarts, with a series per pod: kube_pod_container_status_restarts_total{container=\"checkout\"}."`
	MaxRestarts      quantity.Quantity `json:"max,omitzero" toml:"max" doc:"Static threshold for restarts in the window. With it, the rule only compares if compare_to is set. If kube-state-metrics itself moves, its new series count in full, which can break this limit. Default: only compare."`
}

// NewRuleKind returns the kind of rule "crash".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{Name: "crash", NewDefaultOptions: func() rules.ComponentOptions { return &Options{} }}
}

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	_, err := promql.ParseRequiredSelectorOption("restarts", o.RestartsSelector)
	return errors.Join(err, o.checkMaxRestarts())
}

func (o *Options) checkMaxRestarts() error {
	switch {
	case o.MaxRestarts.IsZero():
		return nil
	case o.MaxRestarts.Unit() != quantity.UnitNone, o.MaxRestarts.Value() < 0, o.MaxRestarts.Value() != math.Trunc(o.MaxRestarts.Value()):
		return &rules.ConfigKeyError{Key: "max", Hint: "max = 2", Err: fmt.Errorf("%s is not a number of restarts", o.MaxRestarts)}
	}
	return nil
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits {
	return rules.EvaluationTraits{UsesComparison: true, HasPlainLimitBesidesComparison: !o.MaxRestarts.IsZero()}
}

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(setting rules.RuleSettings) (rules.Rule, error) {
	selector, err := promql.ParseRequiredSelectorOption("restarts", o.RestartsSelector)
	scope, errScope := promql.NewSeriesScope(setting.SeriesSelection)
	if err := errors.Join(err, errScope); err != nil {
		return nil, err
	}
	counter := newRestartRuleBuilder(scope, setting.PrometheusName, selector)
	limited := !o.MaxRestarts.IsZero()
	switch {
	case setting.EvaluationMethod == "threshold" && !limited:
		return nil, threshold.NewMissingLimitError("max")
	case setting.EvaluationMethod == "threshold", limited && setting.ControlGroups == nil:
		return counter.newLimitRule(setting, o.MaxRestarts.Value())
	case !limited:
		return compare.NewRule(counter.controlGroupComparisonConfig(setting))
	case len(setting.ControlGroups) == 0:
		return nil, &rules.ConfigKeyError{Key: "compare_to", Hint: "remove it to use max alone", Err: errors.New("there is nothing to compare with")}
	}
	return counter.newComparisonRuleGatedByLimit(setting, o.MaxRestarts.Value())
}
