package replay

import (
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// buildRuleForMeasure returns the rule that compares a measure with what was recorded before the deployment.
func buildRuleForMeasure(m RecordedMeasure, setting rules.RuleSettings) (rules.Rule, error) {
	return compare.NewRule(compare.Config{
		Settings: setting, CountedEventsNoun: m.RuleName, TotalEventsNoun: "requests", SymptomVerb: map[string]string{"errors": "fail"}[m.RuleName],
		BuildQueries: func(_ promql.ComparisonArm, step rules.Duration) []rules.Query {
			return []rules.Query{newCountsQuery(m.RuleName, step)}
		},
		ReadResults: func(got []rules.QueryResult, _ float64) (threshold.Observation, error) {
			counts, err := readCountsFromQueryResults(got)
			return threshold.Observation{BadEvents: counts.Bad, TotalEvents: counts.Total}, err
		},
	})
}
