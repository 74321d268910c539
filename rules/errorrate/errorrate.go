// Package errorrate is the rule kind error-rate: the share of requests that fail.
//
// Start reading at Options.
package errorrate

import (
	"errors"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// Options are those of a [[rule]] of kind error-rate.
type Options struct {
	ErrorsSelector   string            `json:"errors" toml:"errors" doc:"Counter of failed requests: http_requests_total{code=~\"5..\"}."`
	RequestsSelector string            `json:"requests" toml:"requests" doc:"Counter of all requests."`
	MaxErrorRatio    quantity.Quantity `json:"max,omitzero" toml:"max" doc:"Highest allowed share of failed requests: 1% or 0.01. Default: only compare."`
	MinRequests      int               `json:"min_requests,omitempty" toml:"min_requests" doc:"Fewer in the window count as low traffic. Default: 20, or enough that one failed request can't break max."`

	GRPCErrors   string `json:"grpc_errors,omitempty" toml:"grpc_errors" doc:"Counter of further failed requests, whose status is in another label. Default: the preset's."`
	CallerErrors string `json:"caller_errors,omitempty" toml:"caller_errors" doc:"Counter of requests that failed in the callers' proxies. They are added to errors and requests. Default: the preset's."`
}

// NewRuleKind returns the kind of rule "error-rate".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{Name: "error-rate", NewDefaultOptions: func() rules.ComponentOptions { return &Options{} }}
}

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	_, errErrors := o.parseErrors()
	_, errRequests := promql.ParseRequiredSelectorOption("requests", o.RequestsSelector)
	_, errCallers := parseOptional("caller_errors", o.CallerErrors)
	return errors.Join(errErrors, errRequests, errCallers, threshold.CheckMaxRatio("max", o.MaxErrorRatio), threshold.CheckMinRequests(o.MinRequests))
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits {
	return rules.EvaluationTraits{UsesComparison: true, CanUseReferenceServices: true, MinEventsOptionName: "min_requests", MinEvents: threshold.MinEventsForLimit(o.MinRequests, o.MaxErrorRatio.Value())}
}

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(setting rules.RuleSettings) (rules.Rule, error) {
	bad, errBad := o.parseErrors()
	all, errAll := promql.ParseRequiredSelectorOption("requests", o.RequestsSelector)
	scope, errScope := promql.NewRuleScope(setting)
	callers, errCallers := parseOptional("caller_errors", o.CallerErrors)
	if err := errors.Join(errBad, errAll, errScope, errCallers); err != nil {
		return nil, err
	}
	counters := compare.CounterPair{Scope: scope, PrometheusName: setting.PrometheusName, Part: bad, Whole: all}
	checked := counts{
		EventCounters: counting.EventCounters{Scope: scope, BadSelector: bad, TotalSelector: all},
		callers:       callers, versionLabel: setting.SeriesSelection.VersionLabel, recent: rules.Duration(setting.Patience()),
	}
	starts := counters.NewStartsSource(&setting)
	starts.IsPartial = callers != nil
	return compare.NewTestOrLimitRule(compare.TestOrLimitConfig{
		Config: compare.Config{
			Settings: setting, CountedEventsNoun: "errors", TotalEventsNoun: "requests", SymptomVerb: "fail", Limit: compare.OptionalLimit(o.MaxErrorRatio),
			Scope: scope, Selectors: counters.Selectors(), BuildQueries: scope.NewArmQueryBuilder(setting.PrometheusName, checked.buildExprs), ReadResults: checked.read,
			ReadLoadTestCounts: newLoadTestCountsFunc(setting.LoadTestSummary),
			Routes: &routes.Source{Requests: all, SumFailed: func(scope promql.SeriesScope, arm promql.ComparisonArm, step rules.Duration) promql.Expr {
				return scope.SeriesOfArm(bad, arm).SummedIncrease(step)
			}},
			NewInstanceLocator: counters.NewInstanceLocator, Starts: starts,
		},
		MinRequests: o.MinRequests, LimitKey: "max",
	})
}

// parseErrors returns the selector of all errors that the service counts itself.
func (o *Options) parseErrors() (*promql.Selector, error) {
	bad, errBad := promql.ParseRequiredSelectorOption("errors", o.ErrorsSelector)
	grpc, errGRPC := parseOptional("grpc_errors", o.GRPCErrors)
	if err := errors.Join(errBad, errGRPC); err != nil {
		return nil, err
	}
	return bad.Or(grpc), nil
}

func parseOptional(key, text string) (selector *promql.Selector, err error) {
	if text != "" {
		selector, err = promql.ParseRequiredSelectorOption(key, text)
	}
	return selector, err
}

func newLoadTestCountsFunc(s *rules.LoadTestSummary) func(float64) (eprocess.Counts, bool) {
	if s == nil {
		return compare.NoLoadTestCounts
	}
	return compare.FixedLoadTestCounts(eprocess.Counts{Total: s.RequestCount, Bad: s.ErrorCount})
}
