// Package work is the rule kind work: a version must serve its users, about as much as the service's past leads to expect.
// It asks, and rolls back only with a second witness.
//
// Start reading at evidence.go. Package losses says what is expected, and which good answers are lost.
package work

import (
	"errors"
	"regexp"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/losses"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Options are those of a [[rule]] of kind work.
type Options struct {
	Requests  string  `json:"requests,omitempty" toml:"requests" doc:"Counter of all requests. Default: that of an earlier rule, or of the preset."`
	Histogram string  `json:"histogram,omitempty" toml:"histogram" doc:"Instead of requests: a histogram of their durations, without _bucket."`
	Rejected  *string `json:"rejected,omitempty" toml:"rejected" doc:"Counter of the requests that get neither a good answer nor an error, or \"\" for none. Default: those with any such status."`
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
	if o.Rejected != nil && *o.Rejected != "" {
		selector, err = promql.ParseRequiredSelectorOption("rejected", *o.Rejected)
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
	r := newRule(settings)
	_, versionLabel := scope.SeriesOfAllVersions(selector)
	r.TellsVersionsApart = versionLabel != "" || scope.NarrowsSelectorToNewVersion(selector) || selector.SelectsPlaceholderValue("slot")
	r.source = read.NewSource(&settings, scope)
	r.source.Rejected, r.source.MaxSampleAge = rejected, r.MaxSampleAge
	r.source.FindsRejected, r.source.Divides = o.Rejected == nil, true
	if o.Histogram == "" {
		r.source.Requests, r.CountsRefusals = selector, o.Rejected == nil || rejected != nil
	} else {
		r.source.Histogram, r.Measure = &read.Histogram{Selector: selector}, picture.TimedRequests
	}
	r.IsWorker = settings.PlanErrors != "" && !answersRequests.MatchString(settings.PlanErrors+settings.PlanRequests)
	r.askForErrors()
	return r, nil
}

// askForErrors takes the counters of the plan's error rate, which needn't be the rule's own.
func (r *rule) askForErrors() {
	failed, errFailed := promql.ParseRequiredSelectorOption("errors", r.settings.PlanErrors)
	all, errAll := promql.ParseRequiredSelectorOption("requests", r.settings.PlanRequests)
	if errFailed != nil || errAll != nil {
		return // the plan has no error rate
	}
	r.judgesProbes = len(r.source.Scope.ProbeMatchers(all)) > 0 // otherwise the error rate counts them
	failures := &read.Failures{Errors: failed, IsForProbes: true}
	if own := r.source.Requests; own != nil && own.String() == all.String() {
		r.source.Failures = failures
		if r.settings.RefusalsRollBack && failed.MetricName() == all.MetricName() {
			r.source.CodeLabel = read.FindCodeLabel(failed)
		}
		return
	}
	if !r.judgesProbes {
		return
	}
	other := read.NewSource(&r.settings, r.source.Scope)
	other.Requests, other.Failures, other.Depth = all, failures, read.RecentPast
	r.source.Related = []read.Related{{Relation: healthChecks, Source: other}}
}

type rule struct {
	losses.Config
	settings     rules.RuleSettings
	source       read.Source
	judgesProbes bool
}

func newRule(s rules.RuleSettings) *rule {
	return &rule{settings: s, Config: losses.Config{
		Measure: picture.Requests, Interval: time.Duration(s.EvaluationInterval), Patience: s.Patience(),
		Minute: course.ReleaseOf(&rules.Plan{BakeDuration: s.BakeDuration}, rules.Deployment{}).Minute,
		WarmUp: time.Duration(s.WarmUpDuration), MaxSampleAge: time.Duration(s.MaxSampleAge()),
	}}
}

// answersRequests matches the errors of HTTP, RPCs and their proxies.
var answersRequests = regexp.MustCompile(`(?i)http|rpc|request|response|code`)

// Queries implements rules.Rule.
func (r *rule) Queries(d rules.Deployment) []rules.Query {
	return r.source.Queries(d)
}

// NewEvidence implements rules.Rule.
func (r *rule) NewEvidence(d rules.Deployment) rules.Evidence {
	return adapter.NewEvidence(r.source, d, r.newEvidence(d))
}

// NewVerificationEvidence implements rules.RuleWithOwnRollbackVerification.
func (r *rule) NewVerificationEvidence(d rules.Deployment) rules.Evidence {
	d.Step, d.Labels = rules.DeploymentFinished, nil
	return adapter.NewEvidence(r.source, d, r.newEvidence(d))
}
