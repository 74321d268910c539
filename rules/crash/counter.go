package crash

import (
	"errors"

	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// restartRuleBuilder counts restarts, and for how many seconds the pods were running.
type restartRuleBuilder struct {
	seriesScope                       promql.SeriesScope
	restartsSelector                  *promql.Selector
	buildRestartsAndPodSecondsQueries promql.ArmQueryBuilder
}

const (
	// crashLoopRestartsPerPodSecond is in restarts per pod-second: in a crash loop, Kubernetes restarts a container
	// at least every 5 minutes.
	crashLoopRestartsPerPodSecond = 1.0 / 300
	minHistoryPodSeconds          = 3600
)

func newRestartRuleBuilder(scope promql.SeriesScope, prometheusName string, selector *promql.Selector) restartRuleBuilder {
	return restartRuleBuilder{scope, selector, scope.NewArmQueryBuilder(prometheusName, func(arm promql.ComparisonArm, step rules.Duration) []promql.Expr {
		restarts := scope.SeriesOfArm(selector, arm)
		return []promql.Expr{restarts.SummedIncrease(step), {Template: restarts.SeriesCountTimesIntervalExpr(step)}}
	})}
}

func readRestartsAndPodSeconds(got []rules.QueryResult) (threshold.Observation, error) {
	restarts, _, errCount := threshold.ReadCount(got[0], "restarts")
	seconds, present, errTime := threshold.ReadCount(got[1], "series of restarts")
	if err := errors.Join(errCount, errTime); err != nil {
		return threshold.Observation{}, err
	}
	if !present {
		return threshold.Observation{}, rules.NewQueryError(rules.QueryResultEmpty, "there is no series of restarts")
	}
	return threshold.Observation{BadEvents: restarts, TotalEvents: seconds}, nil
}

func (c restartRuleBuilder) newLimitRule(setting rules.RuleSettings, limit float64) (*threshold.Rule, error) {
	return threshold.NewRule(threshold.Config{
		RuleSettings:           setting,
		MeasureKind:            threshold.MeasureBadEvents,
		Limits:                 threshold.Limits{Max: &limit},
		DescribeSymptom:        func(e rules.Evaluation) string { return quantity.FormatCountWithNoun(*e.MeasuredValue, "restarts") },
		Graph:                  &read.Graph{Scope: c.seriesScope, Part: c.restartsSelector},
		IgnoresEarlierVersions: true,
		VersionHasOwnSeries:    c.seriesScope.SelectsNewVersionOnly(c.restartsSelector),
		BuildQueries: func(d rules.Deployment) []rules.Query {
			return c.buildRestartsAndPodSecondsQueries(promql.DeployedVersionArm(d), setting.EvaluationInterval)
		},
		ReadResults: func(got []rules.QueryResult) (threshold.Observation, error) {
			observation, err := readRestartsAndPodSeconds(got)
			observation.TotalEvents = 0 // the limit is for all pods together
			return observation, err
		},
	})
}

func (c restartRuleBuilder) controlGroupComparisonConfig(setting rules.RuleSettings) compare.Config {
	return compare.Config{
		Settings: setting, CountedEventsNoun: "restarts", TotalEventsNoun: "pods",
		Graph: &read.Graph{Scope: c.seriesScope, Part: c.restartsSelector},
		Rate:  &compare.RateConfig{Unit: quantity.UnitPerPodSecond, LargeRegressionRate: crashLoopRestartsPerPodSecond, MinHistoryTotal: minHistoryPodSeconds},
		Scope: c.seriesScope, Selectors: []*promql.Selector{c.restartsSelector}, BuildQueries: c.buildRestartsAndPodSecondsQueries,
		ReadResults: func(got []rules.QueryResult, _ float64) (threshold.Observation, error) {
			return readRestartsAndPodSeconds(got)
		},
	}
}

func (c restartRuleBuilder) newComparisonRuleGatedByLimit(setting rules.RuleSettings, limit float64) (rules.Rule, error) {
	compared := c.controlGroupComparisonConfig(setting)
	gate, err := c.newLimitRule(setting, limit)
	if err != nil {
		return nil, err
	}
	compared.PlainLimitRule = gate
	return compare.NewRule(compared)
}
