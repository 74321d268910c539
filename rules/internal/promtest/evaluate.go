package promtest

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// EvaluationInterval is that of NewRuleSettings and EvaluateRuleRepeatedly.
const EvaluationInterval = 15 * time.Second

// NewRuleSettings returns the settings of a plan without [select], with a window of 5m.
func NewRuleSettings(name string) rules.RuleSettings {
	return rules.RuleSettings{
		RuleSpec:           rules.RuleSpec{Name: name, Window: rules.Duration(5 * time.Minute)},
		EvaluationInterval: rules.Duration(EvaluationInterval), PrometheusName: "main",
	}
}

// BuildRule checks the options and builds the rule.
func BuildRule(t testing.TB, options rules.RuleOptions, setting rules.RuleSettings) rules.Rule {
	t.Helper()
	if err := options.Check(); err != nil {
		t.Fatal(err)
	}
	rule, err := options.BuildRule(setting)
	if err != nil {
		t.Fatal(err)
	}
	return rule
}

// EvaluateRuleRepeatedly evaluates a deployment of version 2 at DeploymentTime some times, and returns all
// evaluations.
func (s *InProcessServer) EvaluateRuleRepeatedly(t testing.TB, rule rules.Rule, count int) []rules.Evaluation {
	t.Helper()
	d := rules.Deployment{Service: "checkout", Environment: "production", Version: "2", OccurredAt: DeploymentTime}
	evidence := rule.NewEvidence(d)
	evaluations := make([]rules.Evaluation, count)
	for i := range evaluations {
		at := DeploymentTime.Add(time.Duration(i+1) * EvaluationInterval)
		evaluations[i] = evidence.AddQueryResultsAndEvaluate(at, s.RunQueries(t, at, rule.Queries(d)))
	}
	return evaluations
}

// AddGauge stores the same value at DeploymentTime and at each of count evaluations.
func (s *InProcessServer) AddGauge(t testing.TB, series string, count int, value float64) {
	t.Helper()
	for i := range count + 1 {
		s.AddSamples(t, series, Sample{SecondsAfterDeployment: float64(i) * EvaluationInterval.Seconds(), Value: value})
	}
}

// AnswerBaselineRequests lets evidence learn its baseline from the stored samples, if it needs one. There are none before
// oldest.
func (s *InProcessServer) AnswerBaselineRequests(t testing.TB, evidence rules.Evidence, oldest time.Time, excluded ...rules.TimeRange) {
	t.Helper()
	learner, needsBaseline := evidence.(rules.EvidenceNeedingBaseline)
	for needsBaseline {
		request, more := learner.NextBaselineRequest()
		if !more {
			return
		}
		results := make([][]rules.QueryResult, len(request.Queries))
		for i := range request.InstantCount() {
			at, answers := request.From.Add(time.Duration(i)*request.Step), make([]rules.QueryResult, len(request.Queries))
			if !at.Before(oldest) {
				answers = s.RunQueries(t, at, request.Queries)
			}
			for query, answer := range answers {
				results[query] = append(results[query], answer)
			}
		}
		learner.LearnBaseline(results, excluded)
	}
}
