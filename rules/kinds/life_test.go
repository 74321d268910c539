package kinds_test

import (
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Every plan has these rules, so one query that is sent alone would be thousands.
func TestQueriesOfLifeRulesCanBeMerged(t *testing.T) {
	var shapes promql.ShapeCache
	d := rules.Deployment{Service: "checkout", Version: "2", OccurredAt: time.Unix(1_700_000_000, 0)}
	plan := newPlan(
		rules.RuleSpec{Kind: rules.KindResources, Options: []byte(`{"requests":"r"}`)},
		rules.RuleSpec{Kind: rules.KindResources, Options: []byte(`{"requests":"r","containers_only":true}`)},
		rules.RuleSpec{Kind: rules.KindWork, Options: []byte(`{"requests":"r"}`)},
		rules.RuleSpec{Kind: rules.KindWork, Options: []byte(`{"histogram":"h"}`)},
		rules.RuleSpec{Kind: rules.KindInstances, Options: []byte(`{"targets":"up","requests":"r"}`)},
		rules.RuleSpec{Kind: rules.KindInstances, Options: []byte(`{"healthy":"h","unavailable":"u","requests":"r"}`)})
	aPod := rules.QueryResult{Samples: []rules.Sample{{Labels: map[string]string{"namespace": "n", "pod": "p"}, Value: 1}}}
	join := &rules.VersionJoin{MetricName: "target_info", SharedLabels: []string{"job", "instance"}, VersionLabel: "v"}
	for _, plan.SeriesSelection = range []rules.SeriesSelection{{}, {VersionLabel: "v"}, {VersionJoin: join}} {
		plan.SeriesSelection.LabelMatchers = map[string]string{"job": "$service"}
		built, err := kinds.BuildRules(plan)
		if err != nil {
			t.Fatal(err)
		}
		for _, rule := range built {
			queries, learner := rule.Queries(d), rule.NewEvidence(d).(rules.EvidenceNeedingBaseline)
			for past, more := learner.NextBaselineRequest(); more; past, more = learner.NextBaselineRequest() {
				var results [][]rules.QueryResult
				for _, q := range past.Queries {
					queries, results = append(queries, q), append(results, slices.Repeat([]rules.QueryResult{aPod}, past.InstantCount()))
				}
				learner.LearnBaseline(results, nil)
			}
			if more, is := learner.(interface{ FurtherQueries() []rules.Query }); is {
				queries = append(queries, more.FurtherQueries()...)
			}
			for _, q := range queries {
				if reason := shapes.ExplainWhySentAlone(q.PromQLTemplate); reason != "" {
					t.Errorf("%s: %.200s", reason, q.PromQLTemplate)
				}
			}
		}
	}
}
