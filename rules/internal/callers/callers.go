// Package callers is the rule kind callers: no service that depends on this one may get worse with its release.
// Its twin is about the service's own counters of failures. Neither has queries: the daemon reads both beside the rules, and
// these turn what was noted into a claim.
package callers

import (
	"slices"
	"strings"
	"time"

	judged "github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
	"github.com/bakewatch/bakewatch/rules"
)

// Options are those of a [[rule]] of kind callers.
type Options struct{}

// NewRuleKind returns the kind of rule "callers".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{Name: judged.Kind, NewDefaultOptions: func() rules.ComponentOptions { return &Options{} }}
}

// Check implements rules.ComponentOptions.
func (*Options) Check() error { return nil }

// Traits implements rules.RuleOptions.
func (*Options) Traits() rules.EvaluationTraits { return rules.EvaluationTraits{IgnoresWindow: true} }

// BuildRule implements rules.RuleOptions.
func (*Options) BuildRule(rules.RuleSettings) (rules.Rule, error) { return rule{}, nil }

// NewRuleOfCounters returns the rule of ownsigns.Kind.
func NewRuleOfCounters() rules.Rule { return rule{isOfCounters: true} }

type rule struct{ isOfCounters bool }

func (rule) Queries(rules.Deployment) []rules.Query        { return nil }
func (r rule) NewEvidence(rules.Deployment) rules.Evidence { return &evidence{rule: r} }

// NewVerificationEvidence implements rules.RuleWithOwnRollbackVerification.
func (r rule) NewVerificationEvidence(rules.Deployment) rules.Evidence {
	return &evidence{rule: r, verifiesRollback: true}
}

// timeForOwnRules is their longest wait for a start. They know more about trouble that the service has itself.
const timeForOwnRules = 15 * time.Minute

type evidence struct {
	rule
	verifiesRollback bool
	callers          []judged.Finding
	counters         []ownsigns.Sign
}

// FollowReports makes it a judge.ReportReader, which Prometheus can't hold up.
func (*evidence) FollowReports(rules.Reports) {}

// FollowFindings takes all that the watch has noted.
func (e *evidence) FollowFindings(worse []judged.Finding, raised []ownsigns.Sign) {
	if e.isOfCounters {
		e.counters = ownsigns.ListClaims(raised)
	} else {
		e.callers = judged.ListOpen(worse)
	}
}

// Onset implements rules.OnsetDetector.
func (e *evidence) Onset() (time.Time, bool) {
	if len(e.callers) == 0 {
		return time.Time{}, false
	}
	return e.callers[0].Since, true
}

// Testify implements guard.Witness.
func (e *evidence) Testify(c *guard.Case) { c.Loss.IsOfCallers = !e.isOfCounters }

func (e *evidence) AddQueryResultsAndEvaluate(at time.Time, _ []rules.QueryResult) rules.Evaluation {
	if e.verifiesRollback {
		return rules.Evaluation{Verdict: rules.VerdictLowTraffic, Sign: rules.SignNotJudged, Reason: "That isn't read after a rollback."}
	}
	result := guard.Found(rules.Evaluation{
		Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, MeasuredValue: new(float64(len(e.callers) + len(e.counters))), Limit: new(0.0),
	})
	isDue := func(f judged.Finding) bool { return !f.IsOwnToo || at.Sub(f.Since) >= timeForOwnRules }
	switch {
	case len(e.callers) > 0 && !slices.ContainsFunc(e.callers, isDue):
		result.Verdict, result.Sign, result.Reason = rules.VerdictInconclusive, rules.SignDoubt, judged.Describe(e.callers)
	case len(e.callers) > 0:
		result.Reason = judged.Describe(e.callers)
		result.Note(guard.WeakSign, "A caller's regression alone rolls nothing back.")
	case len(e.counters) > 0:
		result.Reason = describeCounters(e.counters)
		result.Note(guard.WeakSign, "No rule sees the service's errors, and what this counter means is a guess.")
	case e.isOfCounters:
		result.Verdict, result.Reason = rules.VerdictHealthy, "No counter of failures is raised."
	default:
		result.Verdict, result.Reason = rules.VerdictHealthy, "No caller is known to be worse."
	}
	return result.Limited()
}

func describeCounters(all []ownsigns.Sign) string {
	var sentences []string
	for _, s := range all {
		sentences = append(sentences, s.Text)
	}
	return strings.Join(sentences, " ") + " " + all[0].Ordinary
}
