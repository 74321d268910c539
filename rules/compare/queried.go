package compare

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// queried is the evidence of a kind that counts its sum with queries of its own: crashes, adoption and feedback.
type queried struct {
	*judge
	queriesPerArm int
	plainLimit    rules.Evidence // nil: there is none
}

var _ interface {
	rules.EvidenceNeedingBaseline
	rules.EvidenceUsingStartups
	rules.EvidenceWithReferenceServices
	rules.AffectedInstanceLocator
	rules.OnsetDetector
} = (*queried)(nil)

func (r *Rule) newQueried(d rules.Deployment) *queried {
	e := &queried{judge: r.newJudge(d), queriesPerArm: len(r.config.evaluationQueries(promql.DeployedVersionArm(d)))}
	if e.PlainLimitRule != nil {
		e.plainLimit = e.PlainLimitRule.NewEvidence(d)
	}
	return e
}

// AddQueryResultsAndEvaluate implements rules.Evidence. Results that aren't later than the last ones change nothing.
func (e *queried) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	if e.atPlanCutoff.judge == nil {
		e.startJudge()
	}
	result := e.evaluate(&picture.Step{At: at}, e.armsOf(got)).Limited()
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
	if e.NewInstanceLocator == nil || !e.Focus().ComparesInstances {
		return rules.AffectedInstanceLocatorFuncs{}
	}
	return e.NewInstanceLocator(e.history.cutoff)
}

// queriedVerification is queried for the target of a rollback.
type queriedVerification struct {
	*verification
	plainLimit rules.Evidence // nil: there is none
	queryCount int
	hasStarted bool
}

func (r *Rule) newQueriedVerification(d rules.Deployment) *queriedVerification {
	v := &queriedVerification{verification: r.newVerification(d), queryCount: len(r.config.evaluationQueries(promql.DeployedVersionArm(d)))}
	if limit := r.config.PlainLimitRule; limit != nil {
		v.plainLimit = limit.NewVerificationEvidence(d)
	}
	return v
}

// NextBaselineRequest implements rules.EvidenceNeedingBaseline.
func (v *queriedVerification) NextBaselineRequest() (rules.BaselineRequest, bool) {
	return v.history.NextBaselineRequest()
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (v *queriedVerification) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	v.history.LearnBaseline(results, excluded)
}

// AddQueryResultsAndEvaluate implements rules.Evidence. It ignores the results of controls.
func (v *queriedVerification) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	got = got[:min(len(got), v.queryCount)]
	if v.plainLimit != nil {
		return v.plainLimit.AddQueryResultsAndEvaluate(at, got)
	}
	if !v.hasStarted {
		v.hasStarted = true
		v.start(&picture.Past{})
	}
	return v.evaluate(&picture.Step{At: at}, events{results: got})
}
