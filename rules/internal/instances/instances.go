// Package instances is the rule kind instances: a version's instances must start, and keep running. It reads what ordinary
// targets and proxies export, and needs neither a restart counter nor a version label.
//
// Start reading at verdict.go. instance.go follows one instance, and proxy.go what a proxy sees of them all.
// testify.go has the facts for the guards, which say what may follow.
package instances

import (
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Options are those of a [[rule]] of kind instances.
type Options struct {
	Targets     string `json:"targets,omitempty" toml:"targets" doc:"Series that is 1 for instances that are up, and 0 for others. process_start_time_seconds is read with the same labels. If you set targets, healthy or unavailable, none of the other keys here has a default. Default: up, unless the preset is a proxy's."`
	Requests    string `json:"requests,omitempty" toml:"requests" doc:"Counter of all requests. Default: that of an earlier rule, or of the preset."`
	Healthy     string `json:"healthy,omitempty" toml:"healthy" doc:"Instead of targets: gauge of the backends that a proxy holds healthy. Default: the preset's."`
	Unavailable string `json:"unavailable,omitempty" toml:"unavailable" doc:"Instead of targets: counter of a proxy's answers when it reaches no backend. Default: the preset's."`

	ProxyRequests []string `json:"proxy_requests,omitzero" toml:"proxy_requests" doc:"Up to 16 counters of the requests that proxies or callers send to the service, without [select]. The busiest one is a second witness. Default: those of the presets of proxies."`
	ProxyErrors   []string `json:"proxy_errors,omitzero" toml:"proxy_errors" doc:"For each of proxy_requests, the counter of those that fail."`
}

const maxProxies = 16

// NewRuleKind returns the kind of rule "instances".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{Name: rules.KindInstances, NewDefaultOptions: func() rules.ComponentOptions { return &Options{} }}
}

// selectors are the parsed options. Each may be nil.
type selectors struct {
	targets, requests, healthy, unavailable *promql.Selector
	proxies                                 []read.ProxyCounters
}

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	_, err := o.parse()
	return err
}

func (o *Options) parse() (selectors, error) {
	var wrong []error
	parse := func(key, text string, isRequired bool) *promql.Selector {
		if text == "" && !isRequired {
			return nil
		}
		s, err := promql.ParseRequiredSelectorOption(key, text)
		wrong = append(wrong, err)
		return s
	}
	s := selectors{
		targets: parse("targets", o.Targets, o.Requests == "" && !o.readsProxy()), requests: parse("requests", o.Requests, o.Unavailable != ""),
		healthy: parse("healthy", o.Healthy, false), unavailable: parse("unavailable", o.Unavailable, false),
	}
	switch n := len(o.ProxyRequests); {
	case o.Targets != "" && o.readsProxy():
		return s, &rules.ConfigKeyError{Key: "targets", Hint: "write a rule for each", Err: errors.New("can't be set beside healthy or unavailable")}
	case n > maxProxies || n != len(o.ProxyErrors):
		return s, &rules.ConfigKeyError{Key: "proxy_requests", Hint: fmt.Sprintf("give both the same number, at most %d", maxProxies), Err: fmt.Errorf("has %d counters, and proxy_errors has %d", n, len(o.ProxyErrors))}
	}
	for i, requests := range o.ProxyRequests {
		s.proxies = append(s.proxies, read.ProxyCounters{Requests: parse("proxy_requests", requests, true), Errors: parse("proxy_errors", o.ProxyErrors[i], true)})
	}
	return s, errors.Join(wrong...)
}

func (o *Options) readsProxy() bool { return o.Healthy != "" || o.Unavailable != "" }

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits { return rules.EvaluationTraits{IgnoresWindow: true} }

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(settings rules.RuleSettings) (rules.Rule, error) {
	parsed, err := o.parse()
	scope, errScope := promql.NewSeriesScope(settings.SeriesSelection)
	if err := errors.Join(err, errScope); err != nil {
		return nil, err
	}
	source := read.NewSource(&settings, scope)
	source.Requests, source.Unavailable = parsed.requests, parsed.unavailable
	source.Targets, source.Healthy, source.Proxies = parsed.targets, parsed.healthy, parsed.proxies
	source.FollowsInstances, source.MaxSampleAge = true, time.Duration(settings.MaxSampleAge())
	return &rule{source, newConfig(settings), o.readsProxy()}, nil
}

type rule struct {
	read.Source
	config     config
	readsProxy bool
}

// NewEvidence implements rules.Rule.
func (r *rule) NewEvidence(d rules.Deployment) rules.Evidence {
	if r.readsProxy {
		return adapter.NewEvidence(r.Source, d, &proxyEvidence{config: &r.config, deployedAt: d.OccurredAt, rollout: rules.RolloutOf(d), countsAnswers: r.Unavailable != nil})
	}
	return adapter.NewEvidence(r.Source, d, r.config.newTargetEvidence(d))
}

type config struct {
	settings           rules.RuleSettings
	interval, patience time.Duration
}

func newConfig(settings rules.RuleSettings) config {
	return config{settings, time.Duration(settings.EvaluationInterval), settings.Patience()}
}

// hasWrittenTime reports whether the plan says for how long instances may be down.
func (c *config) hasWrittenTime() bool { return c.settings.MinBreachDuration > 0 }
