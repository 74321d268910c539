package compare_test

import (
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

func newRuleWithTwoCutoffs(t *testing.T) rules.Rule {
	t.Helper()
	c := newTestConfig()
	c.AdditionalLearnedCutoff.BuildQueries = func(arm promql.ComparisonArm) []rules.Query {
		return c.Scope.BuildQueriesFromTemplates("main", arm.Deployment, "usual")
	}
	c.ReadResults = func([]rules.QueryResult, float64) (threshold.Observation, error) {
		return threshold.Observation{TotalEvents: 1}, nil
	}
	return mustBuild(t, c)
}

func TestBothCutoffsLearnFromOneReadingOfTheHistory(t *testing.T) {
	rule := newRuleWithTwoCutoffs(t)
	learner := rule.NewEvidence(rules.Deployment{Version: "2", OccurredAt: deployedAt}).(rules.EvidenceNeedingBaseline)
	var asked []rules.BaselineRequest
	for request, more := learner.NextBaselineRequest(); more; request, more = learner.NextBaselineRequest() {
		if slices.ContainsFunc(asked, request.HasSameResultsAs) {
			t.Fatalf("asked again for %v to %v", request.From, request.To)
		}
		asked = append(asked, request)
		answer := rules.QueryResult{Samples: []rules.Sample{{Value: 0.2}}} // the usual quantile, and something at every instant
		learner.LearnBaseline(slices.Repeat([][]rules.QueryResult{slices.Repeat([]rules.QueryResult{answer}, request.InstantCount())}, len(request.Queries)), nil)
	}
	if len(asked) != 4 {
		t.Errorf("%d requests instead of the quantile, half an hour, a day and a week", len(asked))
	}
}

// The owner gives up an optional request after a few failures, but waits for a required one.
func TestTheUsualCutoffIsLearnedDespiteAnOutageAtTheStart(t *testing.T) {
	for _, failures := range []int{1, 99} {
		rule := newRuleWithTwoCutoffs(t)
		learner := rule.NewEvidence(rules.Deployment{Version: "2", OccurredAt: deployedAt}).(rules.EvidenceNeedingBaseline)
		ofCutoff, _ := learner.NextBaselineRequest()
		attempts, requiredBeforeRetry := 0, 0
		for request, more := learner.NextBaselineRequest(); more; request, more = learner.NextBaselineRequest() {
			answer := rules.QueryResult{Samples: []rules.Sample{{Value: 0.2}}}
			if request.HasSameResultsAs(ofCutoff) {
				if attempts++; attempts <= failures {
					answer = rules.QueryResult{Err: rules.NewQueryError(rules.QueryServerUnreachable, "connection refused")}
				}
			} else if attempts == 1 && !request.IsOptional() {
				requiredBeforeRetry++
			}
			learner.LearnBaseline(slices.Repeat([][]rules.QueryResult{slices.Repeat([]rules.QueryResult{answer}, request.InstantCount())}, len(request.Queries)), nil)
		}
		if attempts != 2 || requiredBeforeRetry == 0 {
			t.Errorf("%d attempts, and %d required requests after the first", attempts, requiredBeforeRetry)
		}
	}
}
