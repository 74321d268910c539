// Package work is the rule kind work: a version must serve its users, about as much as the service's past leads to expect.
// It asks, and rolls back only with a second witness.
//
// Start reading at evidence.go. habit.go says what is expected.
package work

import (
	"errors"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Options are those of a [[rule]] of kind work.
type Options struct {
	Requests  string `json:"requests,omitempty" toml:"requests" doc:"Counter of all requests. Default: that of an earlier rule, or of the preset."`
	Histogram string `json:"histogram,omitempty" toml:"histogram" doc:"Instead of requests: a histogram of their durations, without _bucket."`
	Rejected  string `json:"rejected,omitempty" toml:"rejected" doc:"Counter of the requests that get a 4xx, or \"\" for none. Default: by the status label of errors, without 429 and unmatched routes."`
}

// NewRuleKind returns the kind of rule "work".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{Name: rules.KindWork, NewDefaultOptions: func() rules.ComponentOptions { return &Options{} }}
}

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	_, err := o.parseSelector()
	_, errRejected := o.parseRejected()
	return errors.Join(err, errRejected)
}

func (o *Options) parseRejected() (selector *promql.Selector, err error) {
	if o.Rejected != "" {
		selector, err = promql.ParseRequiredSelectorOption("rejected", o.Rejected)
	}
	return selector, err
}

func (o *Options) parseSelector() (*promql.Selector, error) {
	switch {
	case o.Histogram == "":
		return promql.ParseRequiredSelectorOption("requests", o.Requests)
	case o.Requests != "":
		return nil, &rules.ConfigKeyError{Key: "histogram", Hint: "remove one of them", Err: errors.New("can't be set beside requests")}
	}
	return promql.ParseRequiredSelectorOption("histogram", o.Histogram)
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits { return rules.EvaluationTraits{IgnoresWindow: true} }

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(settings rules.RuleSettings) (rules.Rule, error) {
	selector, err := o.parseSelector()
	scope, errScope := promql.NewSeriesScope(settings.SeriesSelection)
	rejected, errRejected := o.parseRejected()
	if err := errors.Join(err, errScope, errRejected); err != nil {
		return nil, err
	}
	r := &rule{settings: settings, scope: scope, interval: time.Duration(settings.EvaluationInterval), patience: settings.Patience()}
	all, versionLabel := scope.SeriesOfAllVersions(selector)
	r.tellsVersionsApart = versionLabel != "" || scope.NarrowsSelectorToNewVersion(selector) || selector.SelectsPlaceholderValue("slot")
	r.perInterval, r.perRow = o.count(all, settings.EvaluationInterval), o.count(all, rules.Duration(r.rowDuration()))
	r.prepareFurtherQueries(o.arrivalsExpr(all, settings.EvaluationInterval), rejected)
	counter := selector
	if o.Histogram != "" {
		counter = selector.WithMetricName(selector.MetricName() + "_count")
	}
	r.counterCheck.Template = scope.WithNegativeResets(promql.Expr{Template: "vector(0)"}, counter, promql.ComparisonArm{}).Template

	settings.SeriesSelection.RouteLabels = nil
	withProbes, err := promql.NewSeriesScope(settings.SeriesSelection)
	r.prepareProbeQueries(withProbes)
	r.buildQueries = scope.NewArmQueryBuilder(settings.PrometheusName, func(arm promql.ComparisonArm, step rules.Duration) []promql.Expr {
		version := o.count(scope.SeriesOfArm(selector, arm), step)
		scraped := promql.Expr{Template: o.apply(withProbes.SeriesOfArm(selector, arm), func(s promql.Series) string {
			return s.ScrapedWithin(settings.MaxSampleAge()).SeriesCountExpr()
		})}
		if !r.tellsVersionsApart {
			return []promql.Expr{version, version, scraped}
		}
		return []promql.Expr{version, r.perInterval, scraped}
	})
	return r, err
}

// count returns the same query as an error rate's, so that the server is asked once.
func (o *Options) count(s promql.Series, span rules.Duration) promql.Expr {
	if o.Histogram == "" {
		return s.SummedIncrease(span)
	}
	return promql.Expr{Template: o.apply(s, func(s promql.Series) string { return s.SummedIncreaseExpr(span) })}
}

func (o *Options) apply(s promql.Series, build func(promql.Series) string) string {
	if o.Histogram == "" {
		return build(s)
	}
	return s.HistogramCountsExpr(build)
}

// The results of a rule's queries.
const (
	versionRequests = iota
	serviceRequests
	versionSeries // with those of probes
	// These are of FurtherQueries.
	counterSums
	versionRejected
	serviceRejected
)

type rule struct {
	settings            rules.RuleSettings
	scope               promql.SeriesScope
	interval, patience  time.Duration
	tellsVersionsApart  bool
	buildQueries        promql.ArmQueryBuilder
	perInterval, perRow promql.Expr // the requests of the whole service
	counterCheck        promql.Expr
	buildFurther        promql.ArmQueryBuilder
	rejectedPerRow      promql.Expr            // empty: 4xx aren't counted
	buildProbeQueries   promql.ArmQueryBuilder // nil: probes can't be judged
}

// Queries implements rules.Rule.
func (r *rule) Queries(d rules.Deployment) []rules.Query {
	return r.buildQueries(promql.DeployedVersionArm(d), r.settings.EvaluationInterval)
}

func (r *rule) prepareFurtherQueries(arrivals promql.Expr, rejected *promql.Selector) {
	var all promql.Series
	if rejected != nil {
		all, _ = r.scope.SeriesOfAllVersions(rejected)
		r.rejectedPerRow = all.SummedIncrease(rules.Duration(r.rowDuration()))
	}
	r.buildFurther = r.scope.NewArmQueryBuilder(r.settings.PrometheusName, func(arm promql.ComparisonArm, step rules.Duration) []promql.Expr {
		if rejected == nil {
			return []promql.Expr{arrivals}
		}
		version := r.scope.SeriesOfArm(rejected, arm).SummedIncrease(step)
		if !r.tellsVersionsApart {
			return []promql.Expr{arrivals, version, version}
		}
		return []promql.Expr{arrivals, version, all.SummedIncrease(step)}
	})
}

func optional(queries []rules.Query) []rules.Query {
	for i := range queries {
		queries[i].IsOptional = true
	}
	return queries
}

// NewEvidence implements rules.Rule.
func (r *rule) NewEvidence(d rules.Deployment) rules.Evidence { return r.newEvidence(d) }

// NewVerificationEvidence implements rules.RuleWithOwnRollbackVerification.
func (r *rule) NewVerificationEvidence(d rules.Deployment) rules.Evidence {
	d.Step, d.Labels = rules.DeploymentFinished, nil
	return r.newEvidence(d)
}
