package judge

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/percentile"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
)

// Rule is the evidence of one rule about one deployment. Callers only read its fields.
type Rule struct {
	Name    string
	Queries []rules.CompactQuery
	// Evidence is nil if the rule didn't start, or judges from a picture. See As.
	Evidence rules.Evidence
	Locator  rules.AffectedInstanceLocator // nil: the rule can't tell instances apart
	Baseline *Baseline                     // what to learn next; nil: nothing
	Last     rules.Evaluation              // the rule's own, before Plan.Combine
	Err      error                         // why Last doesn't come from the evidence
	IsShadow bool
	IsBroken bool // it stays blind, whatever it is given
	// HasPlainLimit means that UseLimitAlone can do without Baseline.
	HasPlainLimit bool
	// Case is what the guards saw at the last Plan.Combine; nil: the rule made no claim. A caller that knows more adds it, and weighs it again.
	Case *guard.Case
	// troubledAt is when the trouble of a breach was last seen, and toleratedAt that of a cold start.
	troubledAt, toleratedAt time.Time

	judge          adapter.Judge  // instead of Evidence
	Group          *Group         // nil: it has queries of its own
	trial          *serving.Trial // nil: it verifies no rollback by the picture
	terms          serving.Terms
	meters         meters
	memory         memory
	counter        picture.OwnCounter
	readsDurations bool
	latency        percentile.Meter // of those
	CanSkipDays    bool             // its own evidence can, as that of a picture does
	pastGap        pastGap

	graph            rules.QueryText // shown instead of one of Queries
	Kind             string
	origin           rules.RuleOrigin
	mayRollBack      bool          // by its mode, severity and origin
	mayPage          bool          // for grave harm
	warmUp           time.Duration // 0: earlier starts tell
	isRaised         bool          // the plan sets its severity, or demands an improvement
	hasOwnClock      bool
	margin           rules.Margin // zero: the plan sets none
	accepted         ceiling.List
	acceptedAt       time.Time // when its figures were last within that
	wantsImprovement bool
	healthyReason    string  // see rememberIfHealthy
	placeholder      string  // see rules.RuleSpec.ForeignPlaceholder
	hasTest          bool    // it takes a share of the plan's false alarms
	lastEValue       float64 // at the last verdict

	doRefusalsRollBack bool
	wasDeniedRollbacks bool
	hasUnsoundCounts   bool // at the last verdict, counters had fallen without a known restart
}

// StartRule starts a rule by itself. That is enough for a plain limit, but only Plan.Combine lets a test prove a breach.
func StartRule(spec rules.RuleSpec, rule rules.Rule, d rules.Deployment) *Rule {
	c := Config{Deployment: d}
	r := c.startRule(spec, rule)
	c.startGroups([]*Rule{r}, d.OccurredAt)
	return r
}

func (c Config) startRule(spec rules.RuleSpec, rule rules.Rule) (r *Rule) {
	defer panics.Recover(func(err error) { r = newBrokenRule(spec, err) })
	if c.VerifiesRollback && spec.Canary.Label != "" && c.Deployment.Strategy == rules.StrategyCanary {
		c.Deployment.Strategy = rules.StrategyRolling // the target serves the requests without the label
	}
	r = newRule(spec)
	r.Evidence = c.newEvidence(rule)
	comparison, isComparison := r.Evidence.(rules.EvidenceUsingStartups)
	if isComparison && c.Startups != nil {
		comparison.LearnStartups(c.Startups(spec.Name))
	}
	if own, isOfPicture := r.Evidence.(*adapter.Evidence); isOfPicture {
		_, r.hasTest = own.Judge.(rules.EvidenceUsingStartups)
		return r
	}
	r.Queries = rules.CompactQueries(rule.Queries(c.Deployment))
	if isQuery(spec) && !c.BadUntil.IsZero() {
		r.memory = findMemory(rule, c.Deployment)
		r.memory.wasBreached = slices.Contains(c.BreachedRules, spec.Name)
	}
	if drawn, is := rule.(drawnRule); is {
		r.graph = drawn.ShowGraph(c.Deployment)
	}
	if r.Locator, _ = r.Evidence.(rules.AffectedInstanceLocator); r.Locator == nil {
		r.Locator, _ = rule.(rules.AffectedInstanceLocator)
	}
	days, readsDays := r.Evidence.(interface{ SkipDays() })
	if readsDays && c.SkipsDays {
		days.SkipDays()
	}
	r.CanSkipDays = readsDays && !c.SkipsDays
	if learner, is := r.Evidence.(rules.EvidenceNeedingBaseline); is {
		r.Baseline = nextBaseline(ownLearner{learner}, 1)
		// A plain limit works without its past. A comparison may begin with an optional request too.
		r.hasTest = !spec.WatchesLife() && (isComparison || r.Baseline == nil || !r.Baseline.Request.IsOptional())
	}
	limit, isLimit := r.Evidence.(plainLimit)
	r.HasPlainLimit = isLimit && limit.LimitAlone() != nil
	return r
}

type drawnRule interface {
	ShowGraph(rules.Deployment) rules.QueryText
}

func (c Config) newEvidence(rule rules.Rule) rules.Evidence {
	if verifier, is := rule.(rules.RuleWithOwnRollbackVerification); is && c.VerifiesRollback {
		return verifier.NewVerificationEvidence(c.Deployment)
	}
	return rule.NewEvidence(c.Deployment)
}

func newRule(spec rules.RuleSpec) *Rule {
	terms := termsOf(spec)
	if spec.WarmUpSource == rules.WarmUpFromStarts {
		spec.WarmUpDuration = 0
	}
	return &Rule{
		Name: spec.Name, IsShadow: spec.EnforcementMode == rules.ModeShadow, Last: Pending(spec.Name), lastEValue: 1,
		Kind: spec.Kind, origin: spec.Origin, placeholder: spec.ForeignPlaceholder, terms: terms,
		wantsImprovement: !spec.RequiredImprovement.IsZero(),
		isRaised:         spec.IsRaised || !spec.RequiredImprovement.IsZero(),
		hasOwnClock:      spec.HasOwnClock(),
		margin:           spec.RegressionMargin,
		mayRollBack:      min(spec.EnforcementMode.MaxPower(), spec.Severity.MaxPower()) == rules.PowerAuto && !spec.WasDeniedRollbacks(),
		mayPage:          spec.EnforcementMode != rules.ModeShadow && spec.Severity != rules.SeverityInfo,
		warmUp:           time.Duration(spec.WarmUpDuration),

		doRefusalsRollBack: spec.RefusalsRollBack,
		wasDeniedRollbacks: spec.WasDeniedRollbacks(),
	}
}

func newBrokenRule(spec rules.RuleSpec, err error) *Rule {
	r := newRule(spec)
	r.IsBroken = true
	r.MakeBlind(err)
	return r
}

// Pending returns the evaluation of a rule that has had no results yet.
func Pending(ruleName string) rules.Evaluation {
	return rules.Evaluation{RuleName: ruleName, MaxPower: rules.PowerAuto, Reason: "Not evaluated yet."}
}

// Add evaluates the results of Queries at one instant, and sets Last and Err. The evidence doesn't see an instant at
// which a required query failed. The caller may reuse results afterwards. A rule that leads others evaluates them too, and its
// Queries may change.
func (r *Rule) Add(at time.Time, results []rules.QueryResult) {
	if r.IsBroken || r.Follows() {
		return
	}
	defer panics.Recover(r.MakeBlind)
	if r.Group != nil {
		r.Group.add(at, results)
		return
	}
	for i, result := range results {
		if result.Err != nil && !r.Queries[i].Expand().IsOptional {
			r.failAt(at, result.Err)
			return
		}
	}
	e := r.Evidence.AddQueryResultsAndEvaluate(at, results)
	e.PromQL = cmp.Or(r.graph, counting.ShownQueryText(e, r.Queries))
	r.setLast(at, e)
}

func (r *Rule) setLast(at time.Time, e rules.Evaluation) {
	e.RuleName, e.EvaluatedInstant = r.Name, at
	r.distrustEmptyAnswer(&e)
	r.Last, r.Err, r.hasTest = e, nil, r.hasTest || e.SequentialTest != nil
	r.rememberIfHealthy(&r.Last)
}

// distrustEmptyAnswer keeps a selector that can't match from passing for one that finds nothing wrong.
func (r *Rule) distrustEmptyAnswer(e *rules.Evaluation) {
	isZero := e.MeasuredValue != nil && *e.MeasuredValue == 0
	hasFoundMore := e.Verdict == rules.VerdictBreached && !isZero // by its other selectors
	if r.placeholder != "" && !hasFoundMore {
		e.Verdict, e.MeasuredValue, e.IsProvenHealthy = rules.VerdictNoData, nil, false
		e.Reason = "A selector has another tool's placeholder, and so matches no series: " + r.placeholder + "."
	}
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

// MakeBlind lasts until the rule's next results.
func (r *Rule) MakeBlind(err error) {
	r.fail(err, rules.Evaluation{Verdict: rules.VerdictBlind, Reason: "The rule can't be evaluated: " + err.Error() + "."})
}

func (r *Rule) failAt(at time.Time, err error) {
	r.fail(err, rules.Evaluation{Verdict: rules.VerdictForError(err), Reason: rules.DescribeQueryError(err), EvaluatedInstant: at})
}

func (r *Rule) fail(err error, e rules.Evaluation) {
	for _, one := range r.withFollowers() {
		e.RuleName, e.MaxPower = one.Name, rules.PowerAuto
		one.Err, one.Last = err, e
	}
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

// IsRefusal reports whether the query is at fault, and not the server.
func IsRefusal(err error) bool {
	failed, ok := errors.AsType[*rules.QueryError](err)
	return ok && !failed.Reason.IsTransient()
}

// ReportReader is evidence that comes from the journal. It is never scheduled, so Prometheus can't hold it up.
type ReportReader interface{ FollowReports(rules.Reports) }

// ReadsReports reports whether its evidence is a ReportReader.
func (r *Rule) ReadsReports() bool {
	_, is := r.Evidence.(ReportReader)
	return is
}
