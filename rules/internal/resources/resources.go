// Package resources is the rule kind resources: a version's memory and handles must not keep growing, or be far more than those of
// earlier instances. More CPU a request is a breach if the plan lists the rule, and otherwise a remark.
//
// Start reading at verdict.go. past.go learns what is usual, and levels.go and growth.go compare with that.
package resources

import (
	"cmp"
	"errors"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Options are those of a [[rule]] of kind resources.
type Options struct {
	Requests       string `json:"requests,omitempty" toml:"requests" doc:"Counter of all requests, by instance. Default: that of an earlier rule, or of the preset."`
	Targets        string `json:"targets,omitempty" toml:"targets" doc:"Without requests: a series such as up, with the labels of the instances. CPU isn't judged then. Default: up, if nothing counts requests."`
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
	return o.addTo(&read.Source{})
}

// addTo sets the selectors of a source.
func (o *Options) addTo(source *read.Source) (err error) {
	if o.Requests != "" || o.Targets == "" {
		source.Requests, err = promql.ParseRequiredSelectorOption("requests", o.Requests)
	}
	parseOptional := func(key, text string) *promql.Selector {
		if text == "" {
			return nil
		}
		selector, wrong := promql.ParseRequiredSelectorOption(key, text)
		err = errors.Join(err, wrong)
		return selector
	}
	source.Targets = parseOptional("targets", o.Targets)
	source.Usage = &read.Usage{CPU: parseOptional("cpu", o.CPU), Memory: parseOptional("memory", o.Memory), ContainersOnly: o.ContainersOnly}
	return err
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits { return rules.EvaluationTraits{IgnoresWindow: true} }

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(settings rules.RuleSettings) (rules.Rule, error) {
	scope, errScope := promql.NewSeriesScope(settings.SeriesSelection)
	r := newRule(settings)
	r.source = read.NewSource(&settings, scope)
	if err := errors.Join(o.addTo(&r.source), errScope); err != nil {
		return nil, err
	}
	r.source.Usage.Span, r.source.Usage.Step = r.span, r.step
	return r, nil
}

type rule struct {
	settings rules.RuleSettings
	source   read.Source
	bake     time.Duration
	step     time.Duration // the resolution of the past: a minute, or less for a short bake
	span     time.Duration // of rates
}

func newRule(settings rules.RuleSettings) *rule {
	interval := time.Duration(settings.EvaluationInterval)
	return &rule{
		settings: settings,
		bake:     time.Duration(settings.BakeDuration),
		step:     max(interval, min(time.Minute, time.Duration(settings.BakeDuration)/30).Truncate(interval)),
		span:     max(4*interval, min(10*interval, 150*time.Second)),
	}
}

func (r *rule) warmUp() time.Duration {
	return max(time.Duration(r.settings.WarmUpDuration), patientSteps*r.step, r.span)
}

// timingOfLevel allows for rates, in which a short burst or a series that has ended stays for their whole span.
func (r *rule) timingOfLevel() timing {
	return timing{patience: cmp.Or(time.Duration(r.settings.MinBreachDuration), max(patientSteps*r.step, r.span+2*r.step)), afterglow: r.span}
}

// timingOfGrowth allows for noise, which hides the shape now and then.
func (r *rule) timingOfGrowth() timing {
	return timing{patience: cmp.Or(time.Duration(r.settings.MinBreachDuration), steadySteps*r.step), maxPause: steadySteps * r.step, afterglow: r.span}
}

// Queries implements rules.Rule.
func (r *rule) Queries(d rules.Deployment) []rules.Query { return r.source.Queries(d) }

// NewEvidence implements rules.Rule.
func (r *rule) NewEvidence(d rules.Deployment) rules.Evidence {
	return adapter.NewEvidence(r.source, d, &evidence{past: past{rule: r, deployedAt: d.OccurredAt, rollout: course.RolloutOf(d)}})
}

// NewVerificationEvidence implements rules.RuleWithOwnRollbackVerification.
func (r *rule) NewVerificationEvidence(d rules.Deployment) rules.Evidence {
	source := r.source
	source.Usage = nil
	return adapter.NewEvidence(source, d, skipped{})
}

// skipped is for the target of a rollback, which is the old version itself.
type skipped struct{}

func (skipped) Learn(*picture.Past) {}

func (skipped) Focus() picture.Focus { return picture.Focus{} }

func (skipped) Judge(*picture.Step) guard.Finding {
	return guard.Found(rules.Evaluation{Verdict: rules.VerdictLowTraffic, Sign: rules.SignNotJudged, Reason: "CPU and memory aren't compared after a rollback."})
}
