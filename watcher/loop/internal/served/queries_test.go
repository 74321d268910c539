package served

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestProbesShowThatTheLiveVersionWasHealthy(t *testing.T) {
	at := time.Date(2026, 1, 12, 12, 0, 0, 0, time.UTC)
	plan := &rules.Plan{EvaluationInterval: rules.Duration(15 * time.Second), BakeDuration: rules.Duration(10 * time.Minute)}
	plan.Rules = []rules.RuleSpec{{Kind: "blackbox", EnforcementMode: rules.ModeEnforce, Options: []byte(`{"probes": "probe_success{service=\"shop\"}"}`)}}
	s := Search{
		Watch:     &watcher.Watch{Plan: plan, Deployment: rules.Deployment{Service: "shop", Version: "1.1", OccurredAt: at}},
		Sightings: Sightings{}.With("1.0", at.Add(-time.Minute)),
	}
	for failures, isTarget := range map[float64]bool{0: true, 2: false} {
		found, err := s.findVersions(func(from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
			results := make([][]rules.QueryResult, len(queries))
			for i, q := range queries {
				value := 4.0 // results of the probe in each window
				if strings.Contains(q.PromQLTemplate, "sum_over_time") {
					value = failures
				}
				for range to.Sub(from)/step + 1 {
					results[i] = append(results[i], rules.QueryResult{Samples: []rules.Sample{{Value: value}}})
				}
			}
			return results
		})
		isSure := len(found) == 1 && found[0].Name == "1.0" && found[0].DoubtReason == ""
		if err != nil || isSure != isTarget {
			t.Errorf("with %v failures of 4: %+v, %v", failures, found, err)
		}
	}
}

func TestErrorsAtTheProxyAreReadWithoutTheJobsSelection(t *testing.T) {
	plan := &rules.Plan{EvaluationInterval: rules.Duration(15 * time.Second), SeriesSelection: rules.SeriesSelection{LabelMatchers: map[string]string{"job": "$service"}}}
	s := Search{Watch: &watcher.Watch{Plan: plan, Deployment: rules.Deployment{Service: "shop", Version: "1.1"}}}
	for name, isRead := range map[string]bool{proxyRuleName: true, "of the database": false} {
		plan.Rules = []rules.RuleSpec{{
			Name: name, Kind: "error-rate", PlanSeriesSelectionUse: rules.IgnorePlanSeriesSelection,
			Options: []byte(`{"errors": "answers{proxy=\"$service\",code=\"5xx\"}", "requests": "answers{proxy=\"$service\"}"}`),
		}}
		queries, _ := s.buildQueries(findErrorRule(plan), time.Minute)
		if isRead != (len(queries) == 2) || isRead && strings.Contains(queries[0].PromQLTemplate, "job") {
			t.Errorf("%s: %+v", name, queries)
		}
	}
}
