package loop_test

import (
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// scriptedRule is a rule with evidence that a test defines. Optional functions are nil if the rule
// doesn't implement the interface.
type scriptedRule struct {
	name string
	// baselineRequestsFunc are answered one after the other.
	baselineRequestsFunc func(d rules.Deployment) []rules.BaselineRequest
	// evaluate returns the evaluation of one instant.
	evaluate func(at time.Time, value float64) rules.Evaluation
	// evaluateVerification is for rules.RuleWithOwnRollbackVerification, optional.
	evaluateVerification func(at time.Time, value float64) rules.Evaluation
	callLog              *evidenceCallLog
}

// evidenceCallLog records the calls of a scriptedRule's evidence. Baselines are learned in the
// background.
type evidenceCallLog struct {
	sync.Mutex
	evidenceCalls
}

type evidenceCalls struct {
	learnedResultsByCall             [][][]rules.QueryResult
	lastBadVersionPeriods            []rules.TimeRange
	observedInstants                 []time.Time
	versionsWithEvidence             []string
	versionsWithVerificationEvidence []string
}

func (b *evidenceCallLog) snapshot() evidenceCalls {
	b.Lock()
	defer b.Unlock()
	return b.evidenceCalls
}

func (b scriptedRule) Queries(d rules.Deployment) []rules.Query {
	return []rules.Query{{PrometheusName: "main", PromQLTemplate: b.name, PlaceholderValues: d.PlaceholderValues()}}
}

func (b scriptedRule) NewEvidence(d rules.Deployment) rules.Evidence {
	b.callLog.Lock()
	defer b.callLog.Unlock()
	b.callLog.versionsWithEvidence = append(b.callLog.versionsWithEvidence, d.Version)
	bets := &scriptedEvidence{scriptedRule: b}
	if b.baselineRequestsFunc == nil {
		return bets
	}
	bets.remainingBaselineRequests = b.baselineRequestsFunc(d)
	return learningEvidence{bets}
}

type scriptedRuleWithVerifier struct{ scriptedRule }

func (v scriptedRuleWithVerifier) NewVerificationEvidence(d rules.Deployment) rules.Evidence {
	v.callLog.Lock()
	v.callLog.versionsWithVerificationEvidence = append(v.callLog.versionsWithVerificationEvidence, d.Version)
	v.callLog.Unlock()
	v.evaluate = v.evaluateVerification
	if v.baselineRequestsFunc != nil {
		return learningEvidence{&scriptedEvidence{scriptedRule: v.scriptedRule, remainingBaselineRequests: v.baselineRequestsFunc(d)}}
	}
	return &scriptedEvidence{scriptedRule: v.scriptedRule}
}

type scriptedEvidence struct {
	scriptedRule
	remainingBaselineRequests []rules.BaselineRequest
}

func (b *scriptedEvidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	b.callLog.Lock()
	b.callLog.observedInstants = append(b.callLog.observedInstants, at)
	b.callLog.Unlock()
	if len(got[0].Samples) == 0 {
		return rules.Evaluation{Verdict: rules.VerdictNoData, MaxPower: rules.PowerAuto, Reason: "No data."}
	}
	return b.evaluate(at, got[0].Samples[0].Value)
}

type learningEvidence struct{ *scriptedEvidence }

func (l learningEvidence) NextBaselineRequest() (rules.BaselineRequest, bool) {
	if len(l.remainingBaselineRequests) == 0 {
		return rules.BaselineRequest{}, false
	}
	return l.remainingBaselineRequests[0], true
}

func (l learningEvidence) LearnBaseline(results [][]rules.QueryResult, bad []rules.TimeRange) {
	l.callLog.Lock()
	defer l.callLog.Unlock()
	l.callLog.learnedResultsByCall, l.callLog.lastBadVersionPeriods = append(l.callLog.learnedResultsByCall, results), bad
	l.remainingBaselineRequests = l.remainingBaselineRequests[1:]
}

// newEvaluationWithEValueRatio returns an evaluation whose e-value is a multiple of what a single rule
// needs.
func newEvaluationWithEValueRatio(times float64) rules.Evaluation {
	wealth := times * rules.RequiredMeanEValue(0)
	return rules.Evaluation{MaxPower: rules.PowerAuto, Reason: "1% of requests fail.", SequentialTest: &rules.SequentialTest{EValue: wealth}, BakeEndVerdictIfInconclusive: rules.VerdictHealthy}
}

func newConstantEvaluator(a rules.Evaluation) func(time.Time, float64) rules.Evaluation {
	return func(time.Time, float64) rules.Evaluation {
		if a.SequentialTest != nil {
			test := *a.SequentialTest
			a.SequentialTest = &test
		}
		return a
	}
}

// withRulesInsteadOfPlan uses these rules instead of the plan's.
func withRulesInsteadOfPlan(built ...rules.Rule) func(*loop.Config) {
	return func(c *loop.Config) {
		c.BuildRules = func(rules.Plan) ([]rules.Rule, error) { return built, nil }
	}
}

// newPrecedingWeekRequestFunc requests a week, by the minute, up to the last full hour before the
// deployment.
func newPrecedingWeekRequestFunc(template string) func(rules.Deployment) []rules.BaselineRequest {
	return func(d rules.Deployment) []rules.BaselineRequest {
		to := d.OccurredAt.Truncate(time.Hour)
		return []rules.BaselineRequest{{
			Queries: []rules.Query{{PrometheusName: "main", PromQLTemplate: template, PlaceholderValues: d.PlaceholderValues()}},
			From:    to.Add(-7 * 24 * time.Hour), To: to, Step: time.Minute,
		}}
	}
}

func withRuleMode(name string, m rules.EnforcementMode) func(*rules.Plan) {
	return func(p *rules.Plan) {
		i := slices.IndexFunc(p.Rules, func(s rules.RuleSpec) bool { return s.Name == name })
		p.Rules[i].EnforcementMode = m
	}
}
