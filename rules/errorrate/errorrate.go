// Package errorrate is the rule kind error-rate: the share of requests that fail.
//
// Start reading at Options.
package errorrate

import (
	"errors"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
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
	MinRequests      int               `json:"min_requests,omitempty" toml:"min_requests" doc:"Fewer in the window count as low traffic. Default: none for a statistical test. For a static threshold, 20, or enough that one failed request can't break max. Five failed ones of 20 are always enough."`

	RequestsExcludeErrors bool `json:"requests_exclude_errors,omitempty" toml:"requests_exclude_errors" doc:"Set it if requests counts only successes, such as completed jobs. The errors are then added to them."`

	GRPCErrors   string `json:"grpc_errors,omitempty" toml:"grpc_errors" doc:"Counter of further failed requests, whose status is in another label, such as gRPC's. \"\" leaves them out. Default: the preset's."`
	CallerErrors string `json:"caller_errors,omitempty" toml:"caller_errors" doc:"Counter of requests that failed in the callers' proxies. They are added to errors and requests. \"\" leaves them out. Default: the preset's. Istio's applies if you select reporter=\"destination\" and name the service by labels that begin with destination_."`
}

// NewRuleKind returns the kind of rule "error-rate".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{Name: "error-rate", NewDefaultOptions: func() rules.ComponentOptions { return &Options{} }}
}

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	_, errErrors := o.parseFailures()
	_, errRequests := promql.ParseRequiredSelectorOption("requests", o.RequestsSelector)

	return errors.Join(errErrors, errRequests, threshold.CheckMaxRatio("max", o.MaxErrorRatio), threshold.CheckMinRequests(o.MinRequests))
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits {
	return rules.EvaluationTraits{UsesComparison: true, CanUseReferenceServices: true, MinEventsOptionName: "min_requests", MinEvents: threshold.MinEventsForLimit(o.MinRequests, o.MaxErrorRatio.Value())}
}

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(setting rules.RuleSettings) (rules.Rule, error) {
	failures, errBad := o.parseFailures()
	all, errAll := promql.ParseRequiredSelectorOption("requests", o.RequestsSelector)
	scope, errScope := promql.NewRuleScope(setting)

	if err := errors.Join(errBad, errAll, errScope); err != nil {
		return nil, err
	}
	failures.Patience = setting.Patience()
	source := read.NewSource(&setting, scope)
	source.Requests, source.Failures = all, failures
	source.Counter = read.FindOwnCounter(setting.RuleSpec, setting.PlanRequests)
	total, counted := source.Counter.Nouns()
	return compare.NewTestOrLimitRule(compare.TestOrLimitConfig{
		Config: compare.Config{
			Settings: setting, CountedEventsNoun: counted, TotalEventsNoun: total, SymptomVerb: source.Counter.Verb(), Limit: compare.OptionalLimit(o.MaxErrorRatio),
			Scope: scope, Selectors: []*promql.Selector{failures.Errors, all},
			Source: &source, Observe: observe, Routes: &routes.Source{},
			ReadLoadTestCounts: newLoadTestCountsFunc(setting.LoadTestSummary),
		},
		MinRequests: o.MinRequests, LimitKey: "max",
	})
}

var errNoSeries = rules.NewQueryError(rules.QueryResultEmpty, "there is no series of requests")

func observe(c *picture.Counts, _ float64) (o threshold.Observation, _ error) {
	a := c.Answers
	if !a.HasSeries {
		return o, errNoSeries
	}
	o.BadEvents, o.TotalEvents = a.Failed+a.FailedAtCallers, a.All+a.FailedAtCallers
	if a.FailedAtCallers > 0 {
		o.Note = "That includes requests that failed in the callers' proxies."
	}
	return o, nil
}

func (o *Options) parseFailures() (*read.Failures, error) {
	bad, errBad := promql.ParseRequiredSelectorOption("errors", o.ErrorsSelector)
	grpc, errGRPC := parseOptional("grpc_errors", o.GRPCErrors)
	callers, errCallers := parseOptional("caller_errors", o.CallerErrors)
	return &read.Failures{Errors: bad, GRPC: grpc, AtCallers: callers, AreApart: o.RequestsExcludeErrors}, errors.Join(errBad, errGRPC, errCallers)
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
