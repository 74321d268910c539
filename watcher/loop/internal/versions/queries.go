package versions

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

const (
	// maxServicesPerVersionQuery keeps the answer within the default limit of series, at three versions a service.
	maxServicesPerVersionQuery = 1000
	// maxVersionQuerySplits is enough to single out two services of a query.
	maxVersionQuerySplits = 20
)

// queryVersions returns a list for each source, which is empty if its query failed, and the first error. A server in
// trouble is asked only once. It runs outside the loop.
func (f *Follower) queryVersions(sources []servicehealth.VersionSource, at time.Time, lookback, step time.Duration) (versions [][]rules.SeenVersion, firstErr error) {
	for some := range slices.Chunk(sources, maxServicesPerVersionQuery) {
		found, err := f.queryVersionsAndSplitIfRefused(some, at, lookback, step, new(maxVersionQuerySplits))
		versions, firstErr = append(versions, found...), cmp.Or(firstErr, err)
		if err != nil && !judge.IsRefusal(err) {
			break
		}
	}
	return append(versions, make([][]rules.SeenVersion, len(sources)-len(versions))...), firstErr
}

// queryVersionsAndSplitIfRefused halves a query that is too large or fails because of one service's series, so that
// the others are still seen.
func (f *Follower) queryVersionsAndSplitIfRefused(sources []servicehealth.VersionSource, at time.Time, lookback, step time.Duration, splitsLeft *int) ([][]rules.SeenVersion, error) {
	list := servicehealth.NewVersionListQuery(sources, lookback, step)
	result := f.Queries.Run(evaluate.Batch{From: at, Timeout: 30 * time.Second}, []rules.Query{list.Query}, nil)[0][0]
	half := len(sources) / 2
	if !judge.IsRefusal(result.Err) || half == 0 || *splitsLeft == 0 {
		return list.ReadVersions(result.Samples, at), result.Err
	}
	*splitsLeft--
	first, firstErr := f.queryVersionsAndSplitIfRefused(sources[:half], at, lookback, step, splitsLeft)
	second, secondErr := f.queryVersionsAndSplitIfRefused(sources[half:], at, lookback, step, splitsLeft)
	return append(first, second...), cmp.Or(firstErr, secondErr)
}

// queryCurrentVersions returns nil if the metrics don't tell. It runs outside the loop.
func (f *Follower) queryCurrentVersions(plan *rules.Plan, environment string) []rules.SeenVersion {
	source, ok := servicehealth.NewVersionSource(*plan, environment)
	if !ok {
		return nil
	}
	at, interval := f.Loop.Now().Add(-time.Duration(plan.IngestionDelay)).Truncate(time.Second), max(time.Second, time.Duration(plan.EvaluationInterval))
	versions, _ := f.queryVersions([]servicehealth.VersionSource{source}, at, interval, interval) // the rules report errors
	return versions[0]
}
