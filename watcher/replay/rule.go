package replay

import (
	"fmt"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// buildRules builds the rules of Config.buildPlan, which are named after their measures.
func buildRules(plan rules.Plan) (built []rules.Rule, _ error) {
	for _, spec := range plan.Rules {
		rule, err := buildRuleForMeasure(newRuleSettings(plan, spec))
		if err != nil {
			return nil, fmt.Errorf("rule %s: %w", spec.Name, err)
		}
		built = append(built, rule)
	}
	return built, nil
}

// buildRuleForMeasure returns the rule that compares a measure with what was recorded before the deployment.
func buildRuleForMeasure(setting rules.RuleSettings) (rules.Rule, error) {
	if setting.Kind == "latency" {
		return buildDurationsRule(setting)
	}
	return compare.NewRule(compare.Config{
		Settings: setting, CountedEventsNoun: setting.Name, TotalEventsNoun: "requests", SymptomVerb: map[string]string{"errors": "fail"}[setting.Name],
		Distribution: newDistribution(setting), Routes: newRouteSource(setting.Name),
		BuildQueries: func(_ promql.ComparisonArm, step rules.Duration) []rules.Query {
			return []rules.Query{newCountsQuery(setting.Name, step)}
		},
		ReadResults: func(got []rules.QueryResult, _ float64) (threshold.Observation, error) {
			counts, err := readCountsFromQueryResults(got)
			return threshold.Observation{BadEvents: counts.Bad, TotalEvents: counts.Total}, err
		},
	})
}
