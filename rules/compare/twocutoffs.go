package compare

import (
	"errors"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// twoCutoffEvidence judges the same events by the plan's cutoff and by the one that is usual for the service. With the first
// alone, requests could get many times slower unnoticed.
type twoCutoffEvidence struct {
	*evidence       // the one of the two that gave the last evaluation, for its onset
	atPlanCutoff    *evidence
	atLearnedCutoff *evidence // nil once it is certain that there is no usual cutoff
	// isCutoffPostponed is set if the server was away. An optional request is soon given up, so the required ones
	// wait for the server, and then the cutoff is asked for once more.
	isCutoffPostponed bool
}

// newLearnedCutoffConfig returns the config of the second judgement, or nil if there is none.
func newLearnedCutoffConfig(c Config) *Config {
	kinds := slices.DeleteFunc(slices.Clone(c.Settings.ControlGroups), func(c rules.ControlGroupKind) bool { return c == rules.ControlLoadTest })
	if hasNoControls := kinds != nil && len(kinds) == 0; hasNoControls || c.AdditionalLearnedCutoff.BuildQueries == nil {
		return nil
	}
	c.Settings.ControlGroups, c.LearnedCutoff = kinds, c.AdditionalLearnedCutoff
	c.Limit, c.PlainLimitRule, c.ReadLoadTestCounts = nil, nil, nil
	return &c
}

// NextBaselineRequest implements rules.EvidenceNeedingBaseline. The usual cutoff comes first, so that both can learn from
// the same results.
func (e *twoCutoffEvidence) NextBaselineRequest() (rules.BaselineRequest, bool) {
	if r, ok := e.atPlanCutoff.NextBaselineRequest(); e.atLearnedCutoff == nil || ok && !e.isFirstAttemptAtCutoff() {
		return r, ok
	}
	r, ok := e.atLearnedCutoff.NextBaselineRequest()
	markOptional(r.Queries) // the plan's cutoff works without them
	return r, ok
}

func (e *twoCutoffEvidence) isFirstAttemptAtCutoff() bool {
	return e.atLearnedCutoff.history.nextPart == historyCutoff && !e.isCutoffPostponed
}

func hasTransientError(results []rules.QueryResult) bool {
	return slices.ContainsFunc(results, func(r rules.QueryResult) bool {
		failed, ok := errors.AsType[*rules.QueryError](r.Err)
		return ok && failed.Reason.IsTransient()
	})
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (e *twoCutoffEvidence) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	if e.atLearnedCutoff == nil {
		e.atPlanCutoff.LearnBaseline(results, excluded)
		return
	}
	if e.isFirstAttemptAtCutoff() && slices.ContainsFunc(results, hasTransientError) {
		e.isCutoffPostponed = true
		return
	}
	answered, _ := e.NextBaselineRequest()
	for _, learner := range []*evidence{e.atPlanCutoff, e.atLearnedCutoff} {
		if request, ok := learner.NextBaselineRequest(); ok && request.HasSameResultsAs(answered) {
			learner.LearnBaseline(results, excluded)
		}
	}
	if h := &e.atLearnedCutoff.history; h.isComplete() && h.isCutoffUnknown() {
		e.atLearnedCutoff = nil
	}
}

// SetUnusableReferencePeriods implements rules.EvidenceWithReferenceServices.
func (e *twoCutoffEvidence) SetUnusableReferencePeriods(service string, periods rules.UnusableReferencePeriods) {
	e.atPlanCutoff.SetUnusableReferencePeriods(service, periods)
	if e.atLearnedCutoff != nil {
		e.atLearnedCutoff.SetUnusableReferencePeriods(service, periods)
	}
}

// AddQueryResultsAndEvaluate returns the graver of the two evaluations, with the mean of their e-values.
func (e *twoCutoffEvidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	e.evidence = e.atPlanCutoff
	result := e.atPlanCutoff.AddQueryResultsAndEvaluate(at, got)
	if e.atLearnedCutoff == nil {
		return result
	}
	other := e.atLearnedCutoff.AddQueryResultsAndEvaluate(at, got)
	if result.SequentialTest == nil || other.SequentialTest == nil {
		return result
	}
	other.Startup = result.Startup // only the plan's cutoff is the same for all versions
	if e.isGraverThan(other, result) {
		result, other, e.evidence = other, result, e.atLearnedCutoff
	}
	result.SequentialTest = &rules.SequentialTest{EValue: (result.SequentialTest.EValue + other.SequentialTest.EValue) / 2}
	if result.IsProvenHealthy && !other.IsProvenHealthy {
		result.Verdict, result.IsProvenHealthy = rules.VerdictInconclusive, false
	}
	if other.BakeEndVerdictIfInconclusive == rules.VerdictInconclusive {
		result.BakeEndVerdictIfInconclusive = rules.VerdictInconclusive
	}
	return result
}

// isGraverThan compares what the evaluations justify, and then their evidence.
func (e *twoCutoffEvidence) isGraverThan(a, b rules.Evaluation) bool {
	justified := func(x rules.Evaluation) rules.Power {
		if x.Verdict == rules.VerdictBreached || x.SequentialTest.EValue >= e.requiredEValue() {
			return x.MaxPower
		}
		return rules.PowerNone
	}
	if justified(a) != justified(b) {
		return justified(a) > justified(b)
	}
	return a.SequentialTest.EValue > b.SequentialTest.EValue
}
