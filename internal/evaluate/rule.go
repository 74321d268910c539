package evaluate

import (
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
)

// Rule is the evidence of one rule about one deployment. Callers only read its fields.
type Rule struct {
	Name    string
	Queries []rules.CompactQuery
	// Evidence is for its optional interfaces, such as rules.OnsetDetector; nil: the rule didn't start.
	Evidence rules.Evidence
	Locator  rules.AffectedInstanceLocator // nil: the rule can't tell instances apart
	Baseline *Baseline                     // what to learn next; nil: nothing
	Last     rules.Evaluation              // the rule's own, before Plan.Combine
	Err      error                         // why Last doesn't come from the evidence
	IsShadow bool
	IsBroken bool // it stays blind, whatever it is given
	// HasPlainLimit means that UseLimitAlone can do without Baseline.
	HasPlainLimit bool

	kind          string
	origin        rules.RuleOrigin
	mayRollBack   bool    // by its mode, severity and origin
	healthyReason string  // see rememberIfHealthy
	hasTest       bool    // it takes a share of the plan's false alarms
	lastEValue    float64 // at the last verdict
}

// StartRule starts a rule by itself. That is enough for a plain limit, but only Plan.Combine lets a test prove a breach.
func StartRule(spec rules.RuleSpec, rule rules.Rule, d rules.Deployment) *Rule {
	return Config{Deployment: d}.startRule(spec, rule)
}

func (c Config) startRule(spec rules.RuleSpec, rule rules.Rule) (r *Rule) {
	defer func() {
		if p := recover(); p != nil {
			r = newBrokenRule(spec, fmt.Errorf("it panicked: %v", p))
		}
	}()
	if c.VerifiesRollback && spec.Canary.Label != "" && c.Deployment.Strategy == rules.StrategyCanary {
		c.Deployment.Strategy = rules.StrategyRolling // the target serves the requests without the label
	}
	r = newRule(spec)
	r.Queries, r.Evidence = rules.CompactQueries(rule.Queries(c.Deployment)), c.newEvidence(rule)
	if r.Locator, _ = r.Evidence.(rules.AffectedInstanceLocator); r.Locator == nil {
		r.Locator, _ = rule.(rules.AffectedInstanceLocator)
	}
	comparison, isComparison := r.Evidence.(rules.EvidenceUsingStartups)
	if learner, is := r.Evidence.(rules.EvidenceNeedingBaseline); is {
		r.Baseline = nextBaseline(learner, 1)
		// A plain limit works without its past. A comparison may begin with an optional request too.
		r.hasTest = !spec.WatchesLife() && (isComparison || r.Baseline == nil || !r.Baseline.Request.IsOptional())
	}
	limit, isLimit := r.Evidence.(plainLimit)
	r.HasPlainLimit = isLimit && limit.LimitAlone() != nil
	if isComparison && c.Startups != nil {
		comparison.LearnStartups(c.Startups(spec.Name))
	}
	return r
}

func (c Config) newEvidence(rule rules.Rule) rules.Evidence {
	if verifier, is := rule.(rules.RuleWithOwnRollbackVerification); is && c.VerifiesRollback {
		return verifier.NewVerificationEvidence(c.Deployment)
	}
	return rule.NewEvidence(c.Deployment)
}

func newRule(spec rules.RuleSpec) *Rule {
	return &Rule{
		Name: spec.Name, IsShadow: spec.EnforcementMode == rules.ModeShadow, Last: Pending(spec.Name), lastEValue: 1,
		kind: spec.Kind, origin: spec.Origin,
		mayRollBack: min(spec.EnforcementMode.MaxPower(), spec.Severity.MaxPower()) == rules.PowerAuto && spec.Origin != rules.OriginAdded,
	}
}

func newBrokenRule(spec rules.RuleSpec, err error) *Rule {
	r := newRule(spec)
	r.IsBroken = true
	r.makeBlind(err)
	return r
}

// Pending returns the evaluation of a rule that has had no results yet.
func Pending(ruleName string) rules.Evaluation {
	return rules.Evaluation{RuleName: ruleName, MaxPower: rules.PowerAuto, Reason: "Not evaluated yet."}
}

// Add evaluates the results of Queries at one instant, and sets Last and Err. The evidence doesn't see an instant at
// which a required query failed. The caller may reuse results afterwards.
func (r *Rule) Add(at time.Time, results []rules.QueryResult) {
	if r.IsBroken {
		return
	}
	defer r.BlindOnPanic()
	for i, result := range results {
		if result.Err != nil && !r.Queries[i].Expand().IsOptional {
			r.fail(result.Err, rules.DescribeQueryError(result.Err))
			r.Last.EvaluatedInstant = at
			return
		}
	}
	e := r.Evidence.AddQueryResultsAndEvaluate(at, results)
	e.RuleName, e.EvaluatedInstant, e.PromQL = r.Name, at, counting.ShownQueryText(e, r.Queries)
	r.Last, r.Err, r.hasTest = e, nil, r.hasTest || e.SequentialTest != nil
	r.rememberIfHealthy(&r.Last)
}

// MustRetry reports whether the last instant must be queried again. One that can never have a result, for example
// because series don't match while pods change, is skipped, so that it can't block later ones.
func (r *Rule) MustRetry() bool {
	if r.Err == nil {
		return false
	}
	failed, isKnown := errors.AsType[*rules.QueryError](r.Err)
	return !isKnown || failed.Reason.IsTransient()
}

// BlindOnPanic ends a panic and makes the rule blind until its next results. Defer it.
func (r *Rule) BlindOnPanic() {
	if p := recover(); p != nil {
		r.makeBlind(fmt.Errorf("it panicked: %v", p))
	}
}

func (r *Rule) makeBlind(err error) {
	r.fail(err, "The rule can't be evaluated: "+err.Error()+".")
	r.Last.Verdict = rules.VerdictBlind
}

func (r *Rule) fail(err error, reason string) {
	r.Err, r.Last = err, rules.Evaluation{RuleName: r.Name, Verdict: rules.VerdictForError(err), MaxPower: rules.PowerAuto, Reason: reason}
}

// current returns the evaluation to combine. A test without a verdict is on hold, but keeps its share of false alarms.
func (r *Rule) current(whyBehind string) rules.Evaluation {
	e := r.Last
	if whyBehind != "" {
		e = rules.Evaluation{RuleName: r.Name, Verdict: rules.VerdictInconclusive, MaxPower: rules.PowerNone, EvaluatedInstant: e.EvaluatedInstant, Reason: whyBehind}
	}
	if r.hasTest {
		test := e.SequentialTestToCombine(r.lastEValue)
		if whyBehind != "" {
			test.OnHoldReason = whyBehind
		}
		e.SequentialTest, r.lastEValue = &test, test.EValue
	}
	return e
}
