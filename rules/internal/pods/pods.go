// Package pods is the rule kind pods: a version's pods must start, and keep running. The daemon answers its queries from
// what the API server tells, so it needs no Prometheus.
//
// Start reading at verdict.go. trouble.go judges one pod, read.go follows them all, and case.go tells the guards.
package pods

import (
	"cmp"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Options are those of a [[rule]] of kind pods.
type Options struct{}

// NewRuleKind returns the kind of rule "pods".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{Name: rules.KindPods, NewDefaultOptions: func() rules.ComponentOptions { return &Options{} }}
}

// Check implements rules.ComponentOptions.
func (*Options) Check() error { return nil }

// Traits implements rules.RuleOptions.
func (*Options) Traits() rules.EvaluationTraits { return rules.EvaluationTraits{IgnoresWindow: true} }

// BuildRule implements rules.RuleOptions.
func (*Options) BuildRule(s rules.RuleSettings) (rules.Rule, error) {
	return &rule{s.PrometheusName, s.Patience(), time.Duration(s.WarmUpDuration)}, nil
}

type rule struct {
	prometheus       string
	patience, warmUp time.Duration
}

const (
	readyResult = iota
	waitingResult
	crashesResult
	secondsResult
	neighborsResult
	problemResult
)

func (r *rule) Queries(d rules.Deployment) (queries []rules.Query) {
	for _, name := range []string{"ready", "waiting", "crashes", "seconds", "neighbors", "problem"} {
		queries = append(queries, rules.Query{
			PrometheusName: r.prometheus, PlaceholderValues: d.PlaceholderValues(),
			PromQLTemplate: "bakewatch_pod_" + name + `{environment="$environment",service="$service"}`,
		})
	}
	return queries
}

func (r *rule) NewEvidence(d rules.Deployment) rules.Evidence { return r.newEvidence(d) }

// NewVerificationEvidence implements rules.RuleWithOwnRollbackVerification. The target has run before, so its exits with 0 aren't new.
func (r *rule) NewVerificationEvidence(d rules.Deployment) rules.Evidence {
	e := r.newEvidence(d)
	e.exits = usualExits{areSeen: true, shortestRun: r.patience}
	return e
}

func (r *rule) newEvidence(d rules.Deployment) *evidence {
	return &evidence{
		rule: r, version: cmp.Or(d.Revision, d.Version), previous: cmp.Or(d.PreviousRevision, d.PreviousVersion),
		deployedAt: d.OccurredAt, rollout: rules.RolloutOf(d), earlierByName: map[string]earlierPod{},
	}
}

type evidence struct {
	*rule
	version, previous string
	deployedAt        time.Time
	rollout           rules.Rollout

	at           time.Time
	pods         map[podID]*pod
	own, earlier []*pod // of the version and of the previous one, by name
	evicted      []*pod // of the version
	claim        claim

	earlierByName map[string]earlierPod
	neighbors     map[string]neighbor
	exits         usualExits

	firstStartAt                       time.Time     // of any pod of the version; zero: it never had one
	longestStart, longestCrashingStart time.Duration // of the previous version
	downSince                          time.Time     // zero: a pod of some version is ready, or none is wanted
	servedAt                           time.Time     // the last such instant
	downAt                             time.Time     // the last other one
	problem                            string
	problemSince                       time.Time
}

// FollowRollout tells how far the deployment has come.
func (e *evidence) FollowRollout(r rules.Rollout) { e.rollout = r }

// Onset implements rules.OnsetDetector.
func (e *evidence) Onset() (time.Time, bool) { return e.claim.since, !e.claim.since.IsZero() }
