package latency

import (
	"errors"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const queriesPerVersionGroup = 4

func newAffectedInstanceLocator(scope promql.SeriesScope, selector *promql.Selector, source string, limit, unitsPerSecond float64) rules.AffectedInstanceLocatorFuncs {
	return rules.AffectedInstanceLocatorFuncs{
		BuildQueries: func(d rules.Deployment, span rules.Duration) []rules.Query {
			rest, found := scope.OtherVersionsArm(d, selector)
			if !found {
				return nil
			}
			var templates []string
			for _, arm := range []promql.ComparisonArm{promql.DeployedVersionArm(d), rest} {
				h := scope.HistogramOfArm(selector, arm)
				templates = append(templates, h.BucketIncreaseByInstanceExpr(span), h.SeriesPerBucketExpr(), h.NativeIncreaseByInstanceExpr(span), h.WithinLimitIncreaseByInstanceExpr(limit*unitsPerSecond, span))
			}
			return scope.BuildQueriesFromTemplates(source, d, templates...)
		},
		ReadResults: func(got []rules.QueryResult) (rules.InstanceEventCountsByVersion, error) {
			if len(got) != 2*queriesPerVersionGroup {
				return rules.InstanceEventCountsByVersion{}, rules.NewQueryError(rules.QueryResultWrongType, "%d results for %d queries", len(got), 2*queriesPerVersionGroup)
			}
			fresh, errNew := readInstanceEventCounts(got[:queriesPerVersionGroup], limit, unitsPerSecond)
			rest, errRest := readInstanceEventCounts(got[queriesPerVersionGroup:], limit, unitsPerSecond)
			return rules.InstanceEventCountsByVersion{NewVersion: fresh, OtherVersions: rest}, errors.Join(errNew, errRest)
		},
	}
}

// readInstanceEventCounts adds the counts of classic and native histograms.
func readInstanceEventCounts(got []rules.QueryResult, limit, unitsPerSecond float64) ([]rules.InstanceEventCounts, error) {
	total, errTotal := promql.SumSamplesByInstance(got[2])
	fast, errFast := promql.SumSamplesByInstance(got[3])
	if err := errors.Join(errTotal, errFast); err != nil {
		return nil, err
	}
	bad := map[string]float64{}
	for name, count := range total {
		bad[name] = countSlowRequests(count, fast[name])
	}
	if len(got[1].Samples) > 0 {
		if err := addClassicSlowAndTotalByInstance(bad, total, got[0], got[1], limit, unitsPerSecond); err != nil {
			return nil, err
		}
	}
	return promql.BuildInstanceEventCounts(bad, total), nil
}

func addClassicSlowAndTotalByInstance(bad, total map[string]float64, counts, series rules.QueryResult, limit, unitsPerSecond float64) error {
	of := map[string][]rules.Sample{}
	for _, sample := range counts.Samples {
		name := promql.InstanceNameOfSample(sample)
		of[name] = append(of[name], sample)
	}
	for name, samples := range of {
		o, err := readClassicSlowRequests(rules.QueryResult{Samples: samples}, series, limit, unitsPerSecond)
		if err != nil {
			return err
		}
		bad[name] += o.BadEvents
		total[name] += o.TotalEvents
	}
	return nil
}
