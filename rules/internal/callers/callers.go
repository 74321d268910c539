// Package callers is the rule kind callers: no service that depends on this one may get worse with its release.
// It has no queries. The daemon reads the callers beside the rules, and this rule only turns what was noted into a question.
package callers

import (
	"slices"
	"time"

	judged "github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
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

type rule struct{}

func (rule) Queries(rules.Deployment) []rules.Query      { return nil }
func (rule) NewEvidence(rules.Deployment) rules.Evidence { return &evidence{} }

// NewVerificationEvidence implements rules.RuleWithOwnRollbackVerification. Callers aren't read after a rollback.
func (rule) NewVerificationEvidence(rules.Deployment) rules.Evidence {
	return &evidence{verifiesRollback: true}
}

type evidence struct {
	verifiesRollback bool
	open             []judged.Finding
}

// FollowReports makes it a judge.ReportReader, which Prometheus can't hold up.
func (*evidence) FollowReports(rules.Reports) {}

// FollowCallers takes all that the watch has noted.
func (e *evidence) FollowCallers(all []judged.Finding) {
	e.open = slices.DeleteFunc(slices.Clone(all), func(f judged.Finding) bool { return !f.EndedAt.IsZero() || f.Outage != "" })
}

// Onset implements rules.OnsetDetector.
func (e *evidence) Onset() (time.Time, bool) {
	if len(e.open) == 0 {
		return time.Time{}, false
	}
	return e.open[0].Since, true
}

// Testify implements guard.Witness.
func (*evidence) Testify(c *guard.Case) { c.Loss.IsOfCallers = true }

func (e *evidence) AddQueryResultsAndEvaluate(time.Time, []rules.QueryResult) rules.Evaluation {
	if e.verifiesRollback {
		return rules.Evaluation{Verdict: rules.VerdictLowTraffic, Sign: rules.SignNotJudged, Reason: "Callers aren't read after a rollback."}
	}
	result := guard.Found(rules.Evaluation{
		Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: "No caller is known to be worse.",
		MeasuredValue: new(float64(len(e.open))), Limit: new(0.0),
	})
	if len(e.open) > 0 {
		result.Verdict, result.Reason = rules.VerdictBreached, judged.Describe(e.open)
		result.Note(guard.WeakSign, "A caller's regression alone rolls nothing back.")
	}
	return result.Limited()
}
