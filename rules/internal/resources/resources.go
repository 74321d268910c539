// Package resources is the rule kind resources: a version's memory must not keep growing, or be many times that of earlier
// instances. More CPU a request is a breach if the plan lists the rule, and otherwise a remark.
//
// Start reading at verdict.go. past.go learns what is usual, and metrics.go which metrics the service has.
package resources

import (
	"errors"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Options are those of a [[rule]] of kind resources.
type Options struct {
	Requests       string `json:"requests,omitempty" toml:"requests" doc:"Counter of all requests, by instance. Default: that of an earlier rule, or of the preset."`
	CPU            string `json:"cpu,omitempty" toml:"cpu" doc:"Counter of CPU seconds of the same instances. Default: a usual metric of the process, or else of its pod."`
	Memory         string `json:"memory,omitempty" toml:"memory" doc:"Gauge of their memory in bytes. Default: likewise."`
	ContainersOnly bool   `json:"containers_only,omitempty" toml:"containers_only" doc:"Don't look for metrics of the process, because a sidecar counts the requests. Default: by the preset."`
}

// NewRuleKind returns the kind of rule "resources".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{Name: rules.KindResources, NewDefaultOptions: func() rules.ComponentOptions { return &Options{} }}
}

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	_, err := o.parse()
	return err
}

func (o *Options) parse() (*rule, error) {
	requests, err := promql.ParseRequiredSelectorOption("requests", o.Requests)
	if err != nil {
		return nil, err
	}
	r := &rule{requests: requests}
	for i, own := range []string{o.CPU, o.Memory} {
		switch {
		case own != "":
			selector, wrong := promql.ParseRequiredSelectorOption(known[i].key, own)
			r.candidates[i], r.isNamed[i], err = []*promql.Selector{selector}, true, errors.Join(err, wrong)
		case !o.ContainersOnly:
			for _, name := range known[i].ofProcess {
				r.candidates[i] = append(r.candidates[i], requests.WithMetricName(name))
			}
		}
	}
	return r, err
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits { return rules.EvaluationTraits{IgnoresWindow: true} }

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(settings rules.RuleSettings) (rules.Rule, error) {
	r, err := o.parse()
	scope, errScope := promql.NewSeriesScope(settings.SeriesSelection)
	if err := errors.Join(err, errScope); err != nil {
		return nil, err
	}
	interval := time.Duration(settings.EvaluationInterval)
	r.settings, r.scope, r.by = settings, scope, []string{"instance"}
	r.step = max(interval, min(time.Minute, time.Duration(settings.BakeDuration)/30).Truncate(interval))
	r.span = max(4*interval, min(10*interval, 150*time.Second))
	if _, r.versionLabel = scope.SeriesOfAllVersions(r.requests); r.versionLabel != "" {
		r.by = append(r.by, r.versionLabel)
	}
	r.survey = r.surveyExprs()
	return r, nil
}

type rule struct {
	settings     rules.RuleSettings
	scope        promql.SeriesScope
	requests     *promql.Selector
	candidates   [2][]*promql.Selector // for CPU and memory; the first that exists is read
	isNamed      [2]bool               // by the plan
	survey       []string
	versionLabel string
	by           []string      // the labels of an instance
	step         time.Duration // the resolution of the past: a minute, or less for a short bake
	span         time.Duration // of rates
}

// Queries implements rules.Rule. There are none until the past has shown which metrics exist.
func (r *rule) Queries(rules.Deployment) []rules.Query { return nil }

// NewEvidence implements rules.Rule.
func (r *rule) NewEvidence(d rules.Deployment) rules.Evidence {
	e := &evidence{rule: r, deployedAt: d.OccurredAt, missing: "No metrics of CPU or memory were found from before the deployment."}
	e.labelsTell = r.scope.SelectsNewVersionOnly(r.requests) && !d.ShouldWatchAgain && d.Version != d.PreviousVersion
	e.readSurvey(d)
	return e
}

// NewVerificationEvidence implements rules.RuleWithOwnRollbackVerification.
func (r *rule) NewVerificationEvidence(rules.Deployment) rules.Evidence { return skipped{} }

// skipped is for the target of a rollback, which is the old version itself.
type skipped struct{}

func (skipped) AddQueryResultsAndEvaluate(time.Time, []rules.QueryResult) rules.Evaluation {
	return rules.Evaluation{Verdict: rules.VerdictLowTraffic, Sign: rules.SignNotJudged, Reason: "CPU and memory aren't compared after a rollback."}
}
