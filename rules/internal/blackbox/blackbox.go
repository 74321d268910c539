// Package blackbox is the rule kind blackbox: the probes that the blackbox exporter sends to a service must go on succeeding.
// It reads their series, and probes nothing itself.
//
// Start reading at evidence.go. probe.go follows one probe, and doubt.go says when its failure is the version's.
package blackbox

import (
	"errors"
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Options are those of a [[rule]] of kind blackbox.
type Options struct {
	Probes string `json:"probes" toml:"probes" doc:"Selector of the service's series of probe_success, at most 50. Without labels of its own, it takes those of select.match. Required."`
}

const (
	successMetric = "probe_success"
	selectorHint  = `write it like 'probe_success{instance="https://shop.example.com/"}'`
)

// NewRuleKind returns the kind of rule "blackbox".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{Name: guard.KindBlackbox, NewDefaultOptions: func() rules.ComponentOptions { return &Options{} }}
}

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	_, err := o.parseSelector()
	return err
}

func (o *Options) parseSelector() (*promql.Selector, error) {
	selector, err := promql.ParseRequiredSelectorOption("probes", o.Probes)
	if wrong, is := errors.AsType[*rules.ConfigKeyError](err); is && o.Probes != "" {
		wrong.Hint = selectorHint
	}
	if err != nil {
		return nil, err
	}
	if selector.MetricName() != successMetric {
		return nil, &rules.ConfigKeyError{Key: "probes", Hint: selectorHint, Err: errors.New("must select the metric " + successMetric)}
	}
	return selector, nil
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits { return rules.EvaluationTraits{IgnoresWindow: true} }

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(settings rules.RuleSettings) (rules.Rule, error) {
	selector, err := o.parseSelector()
	if err != nil {
		return nil, err
	}
	selector, err = read.SelectBlackboxProbes(selector, settings.SeriesSelection)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(selector.Matchers(), func(m *labels.Matcher) bool { return !m.Matches("") }) {
		return nil, &rules.ConfigKeyError{Key: "probes", Hint: selectorHint, Err: errors.New("would select the probes of all services")}
	}
	return &rule{settings: settings, own: selector}, nil
}

type rule struct {
	settings rules.RuleSettings
	own      *promql.Selector
}

// The queries of an evaluation, in their order.
const (
	querySuccess = iota
	queryTime
	queryStatus
	queryAllFailing
	queryLastSuccesses
)

// Queries implements rules.Rule. A probe may run less often than the rule, so only its time tells a new result from the last one.
func (r *rule) Queries(d rules.Deployment) []rules.Query {
	own := r.buildQueries(d, r.own.String(), fmt.Sprintf("timestamp(%s)", r.own), r.own.WithMetricName("probe_http_status_code").String())
	ofAll := r.buildQueries(rules.Deployment{}, // all watches share these
		"probe_http_status_code and probe_success == 0 or probe_success == 0",
		fmt.Sprintf("topk(%d, timestamp(probe_success) and probe_success == 1)", maxProbes+1),
	)
	return append(own, ofAll...)
}

func (r *rule) buildQueries(d rules.Deployment, templates ...string) []rules.Query {
	return promql.SeriesScope{}.BuildQueriesFromTemplates(r.settings.PrometheusName, d, templates...)
}

// NewEvidence implements rules.Rule.
func (r *rule) NewEvidence(d rules.Deployment) rules.Evidence { return r.newEvidence(d) }

// NewVerificationEvidence implements rules.RuleWithOwnRollbackVerification. What failed with the bad version must succeed again.
func (r *rule) NewVerificationEvidence(d rules.Deployment) rules.Evidence {
	e := r.newEvidence(d)
	e.verifiesRollback = true
	return e
}
