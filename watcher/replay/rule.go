package replay

import (
	"fmt"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/internal/picture/read"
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
	source := read.NewSource(&setting, promql.SeriesScope{})
	source.Requests, _ = promql.ParseSelector("recorded_total") // a plain name, which is never queried
	c := compare.Config{
		Settings: setting, CountedEventsNoun: setting.Name, TotalEventsNoun: "requests",
		Source: &source, Observe: observe, Distribution: newDistribution(setting), Routes: &compare.RouteSource{},
	}
	if setting.Name == "errors" {
		c.SymptomVerb = "fail"
	} else {
		c.Routes.CountsAs = setting.Name
	}
	return compare.NewRule(c)
}

var errNotRecorded = rules.NewQueryError(rules.QueryResultEmpty, "nothing was recorded at this time")

func observe(c *picture.Counts, _ float64) (threshold.Observation, error) {
	if !c.Answers.HasSeries {
		return threshold.Observation{}, errNotRecorded
	}
	return threshold.Observation{BadEvents: c.Answers.Failed, TotalEvents: c.Answers.All}, nil
}
