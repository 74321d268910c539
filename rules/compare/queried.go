package compare

import (
	"errors"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// queried is the evidence of a kind that counts its sum with queries of its own: crashes, adoption, feedback, and those of
// other programs.
type queried struct {
	*judge
	parts         partsReader
	queriesPerArm int
	plainLimit    rules.Evidence // nil: there is none
	// isCutoffPostponed is set if the server was away. An optional request is soon given up, so the required ones
	// wait for the server, and then the cutoff is asked for once more.
	isCutoffPostponed bool
}

var _ interface {
	rules.EvidenceNeedingBaseline
	rules.EvidenceUsingStartups
	rules.EvidenceWithReferenceServices
	rules.AffectedInstanceLocator
	rules.OnsetDetector
} = (*queried)(nil)

func (r *Rule) newQueried(d rules.Deployment) *queried {
	e := &queried{judge: r.newJudge(d), parts: r.newPartsReader(d), queriesPerArm: len(r.config.evaluationQueries(promql.DeployedVersionArm(d)))}
	if e.PlainLimitRule != nil {
		e.plainLimit = e.PlainLimitRule.NewEvidence(d)
	}
	return e
}

// NextBaselineRequest implements rules.EvidenceNeedingBaseline. The usual cutoff comes first, so that both tests can learn from
// the same results.
func (e *queried) NextBaselineRequest() (rules.BaselineRequest, bool) {
	if r, ok := e.parts.nextRequest(); ok {
		return r, true
	}
	if r, ok := e.atPlanCutoff.NextBaselineRequest(); e.atLearnedCutoff == nil || ok && !e.isFirstAttemptAtCutoff() {
		return r, ok
	}
	r, ok := e.atLearnedCutoff.NextBaselineRequest()
	markOptional(r.Queries) // the plan's cutoff works without them
	return r, ok
}

func (e *queried) isFirstAttemptAtCutoff() bool {
	return e.atLearnedCutoff != nil && e.atLearnedCutoff.history.nextPart == historyCutoff && !e.isCutoffPostponed
}

func hasTransientError(results []rules.QueryResult) bool {
	return slices.ContainsFunc(results, func(r rules.QueryResult) bool {
		failed, ok := errors.AsType[*rules.QueryError](r.Err)
		return ok && failed.Reason.IsTransient()
	})
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (e *queried) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	if _, ok := e.parts.nextRequest(); ok {
		e.parts.learn(results, excluded, e.learnDistribution)
		return
	}
	if e.isFirstAttemptAtCutoff() && slices.ContainsFunc(results, hasTransientError) {
		e.isCutoffPostponed = true
		return
	}
	answered, _ := e.NextBaselineRequest()
	for _, t := range e.tests() {
		if request, ok := t.NextBaselineRequest(); ok && request.HasSameResultsAs(answered) {
			t.LearnBaseline(results, excluded)
		}
	}
	if t := e.atLearnedCutoff; t != nil && t.history.isComplete() && t.history.isCutoffUnknown() {
		e.atLearnedCutoff = nil
	}
}

// FurtherQueries returns what to ask after the rule's own queries.
func (e *queried) FurtherQueries() []rules.Query { return e.parts.furtherQueries() }

// AddQueryResultsAndEvaluate implements rules.Evidence. Results that aren't later than the last ones change nothing.
func (e *queried) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	if e.atPlanCutoff.judge == nil {
		e.learnParts(e.parts.takePast())
	}
	step, got := e.parts.read(at, got)
	result := e.evaluate(step, e.armsOf(got)).Limited()
	if e.plainLimit != nil {
		return combineWithPlainLimit(result, e.plainLimit.AddQueryResultsAndEvaluate(at, got[:min(len(got), e.queriesPerArm)]))
	}
	return result
}

// armsOf takes the results of Rule.Queries.
func (e *queried) armsOf(got []rules.QueryResult) (arms []events) {
	sizes := slices.Repeat([]int{e.queriesPerArm}, firstControlArmIndex+len(e.controls))
	want := e.queriesPerArm * len(sizes)
	for _, s := range e.referenceServices {
		sizes = append(sizes, len(s.queries))
		want += len(s.queries)
	}
	if len(got) != want {
		return slices.Repeat([]events{{err: rules.NewQueryError(rules.QueryResultWrongType, "%d results for %d queries", len(got), want)}}, len(sizes))
	}
	for _, size := range sizes {
		arms = append(arms, events{results: got[:size]})
		got = got[size:]
	}
	return arms
}

// InstanceEventCountQueries implements rules.AffectedInstanceLocator.
func (e *queried) InstanceEventCountQueries(d rules.Deployment, span rules.Duration) []rules.Query {
	return e.locator().InstanceEventCountQueries(d, span)
}

// ReadInstanceEventCounts implements rules.AffectedInstanceLocator.
func (e *queried) ReadInstanceEventCounts(got []rules.QueryResult) (rules.InstanceEventCountsByVersion, error) {
	return e.locator().ReadInstanceEventCounts(got)
}

func (e *queried) locator() rules.AffectedInstanceLocatorFuncs {
	switch {
	case e.leader != nil:
		return e.parts.reader.Locator(e.Focus)
	case e.NewInstanceLocator == nil, !e.Focus().ComparesInstances:
		return rules.AffectedInstanceLocatorFuncs{}
	}
	return e.NewInstanceLocator(e.history.cutoff)
}

// queriedVerification is queried for the target of a rollback.
type queriedVerification struct {
	*verification
	parts      partsReader
	plainLimit rules.Evidence // nil: there is none
	queryCount int
	hasStarted bool
}

func (r *Rule) newQueriedVerification(d rules.Deployment) *queriedVerification {
	v := &queriedVerification{verification: r.newVerification(d), parts: r.newPartsReader(d), queryCount: len(r.config.evaluationQueries(promql.DeployedVersionArm(d)))}
	if limit := r.config.PlainLimitRule; limit != nil {
		v.plainLimit = limit.NewVerificationEvidence(d)
	}
	return v
}

// NextBaselineRequest implements rules.EvidenceNeedingBaseline.
func (v *queriedVerification) NextBaselineRequest() (rules.BaselineRequest, bool) {
	if r, ok := v.parts.nextRequest(); ok {
		return r, true
	}
	return v.history.NextBaselineRequest()
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (v *queriedVerification) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	if _, ok := v.parts.nextRequest(); ok {
		v.parts.learn(results, excluded, v.pinEdge)
	} else {
		v.history.LearnBaseline(results, excluded)
	}
}

// FurtherQueries returns what to ask after the rule's own queries.
func (v *queriedVerification) FurtherQueries() []rules.Query { return v.parts.furtherQueries() }

// AddQueryResultsAndEvaluate implements rules.Evidence. It ignores the results of controls.
func (v *queriedVerification) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	step, got := v.parts.read(at, got)
	got = got[:min(len(got), v.queryCount)]
	if v.plainLimit != nil {
		return v.plainLimit.AddQueryResultsAndEvaluate(at, got)
	}
	if !v.hasStarted {
		v.hasStarted = true
		v.start(v.parts.takePast())
	}
	return v.evaluate(step, events{results: got})
}
