package compare

import (
	"errors"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// CounterPair is a counter of some events, and the counter of all of them.
type CounterPair struct {
	Scope          promql.SeriesScope
	PrometheusName string // [prometheus.NAME] of the daemon's file
	Part, Whole    *promql.Selector
}

// BuildQueries returns the queries about one arm, whose counts are over step: the part, the
// whole, and how many series the whole has. threshold.ReadPartAndTotal reads their results.
func (c CounterPair) BuildQueries(arm promql.ComparisonArm, step rules.Duration) []rules.Query {
	whole := c.Scope.SeriesOfArm(c.Whole, arm)
	return c.Scope.BuildQueries(c.PrometheusName, arm.Deployment, c.Scope.SeriesOfArm(c.Part, arm).SummedIncrease(step), whole.SummedIncrease(step), promql.Expr{Template: whole.SeriesCountExpr()})
}

// Selectors returns both.
func (c CounterPair) Selectors() []*promql.Selector { return []*promql.Selector{c.Part, c.Whole} }

// NewInstanceLocator counts both by instance, of the version and of all others.
func (c CounterPair) NewInstanceLocator(float64) rules.AffectedInstanceLocatorFuncs {
	return rules.AffectedInstanceLocatorFuncs{
		BuildQueries: func(d rules.Deployment, span rules.Duration) []rules.Query {
			rest, ok := c.Scope.OtherVersionsArm(d, c.Selectors()...)
			if !ok {
				return nil
			}
			by := func(selector *promql.Selector, arm promql.ComparisonArm) string {
				return c.Scope.SeriesOfArm(selector, arm).IncreaseByInstanceExpr(span)
			}
			version := promql.DeployedVersionArm(d)
			return c.Scope.BuildQueriesFromTemplates(c.PrometheusName, d, by(c.Part, version), by(c.Whole, version), by(c.Part, rest), by(c.Whole, rest))
		},
		ReadResults: readCountsByInstance,
	}
}

func readCountsByInstance(got []rules.QueryResult) (rules.InstanceEventCountsByVersion, error) {
	if len(got) != 4 {
		return rules.InstanceEventCountsByVersion{}, rules.NewQueryError(rules.QueryResultWrongType, "%d results for 4 queries", len(got))
	}
	version, errNew := joinCountsByInstance(got[0], got[1])
	rest, errRest := joinCountsByInstance(got[2], got[3])
	return rules.InstanceEventCountsByVersion{NewVersion: version, OtherVersions: rest}, errors.Join(errNew, errRest)
}

func joinCountsByInstance(bad, all rules.QueryResult) ([]rules.InstanceEventCounts, error) {
	badByInstance, errBad := promql.SumSamplesByInstance(bad)
	total, errAll := promql.SumSamplesByInstance(all)
	return promql.BuildInstanceEventCounts(badByInstance, total), errors.Join(errBad, errAll)
}

// NewBadAndTotalReader returns the Config.ReadResults for a CounterPair whose part is bad.
func NewBadAndTotalReader(subject, of string) func(got []rules.QueryResult, mark float64) (threshold.Observation, error) {
	return func(got []rules.QueryResult, _ float64) (threshold.Observation, error) {
		bad, total, _, err := threshold.ReadPartAndTotal(got, subject, of)
		return threshold.Observation{BadEvents: bad, TotalEvents: total}, err
	}
}
