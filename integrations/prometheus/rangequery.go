package prometheus

import (
	"context"
	"errors"

	"github.com/bakewatch/bakewatch/rules"
)

const maxPointsPerRequest = 10_000 // Prometheus refuses more than 11,000

// evaluateRange returns a result for each timestamp. If PromQL fails at one timestamp, the whole
// range query fails. Then splittingRangeQuery finds the timestamps that fail.
func (q boundQuery) evaluateRange(ctx context.Context, grid timeGrid) []rules.QueryResult {
	results := make([]rules.QueryResult, grid.count)
	if q.bindError != nil {
		fillWithError(results, q.bindError)
		return results
	}
	s := splittingRangeQuery{boundQuery: q.alignedTo(grid), maxTimestampsPerRequest: min(maxPointsPerRequest, q.source.maxTimestampsOf(grid))}
	s.queryInChunks(ctx, grid, results)
	return results
}

// queryWithExactTimestamps sends a range query. If the server rounds its timestamps, it sends an instant query
// for each instead. It fills the results, even with an error.
func (s *splittingRangeQuery) queryWithExactTimestamps(ctx context.Context, grid timeGrid, results []rules.QueryResult) *rules.QueryError {
	if s.serverRoundsTimestamps {
		return s.sendInstantQueryForEachTimestamp(ctx, grid, results)
	}
	response, failed := s.request(ctx, grid, false, nil)
	s.fillResults(results, response, failed)
	response.release()
	if failed != nil && errors.Is(failed, errTimestampsRounded) {
		s.serverRoundsTimestamps = true
		return s.sendInstantQueryForEachTimestamp(ctx, grid, results)
	}
	return failed
}

// sendInstantQueryForEachTimestamp sends an instant query for each timestamp. Mimir, Thanos and caches may round
// the timestamps of range queries, but not those of instant queries.
func (s *splittingRangeQuery) sendInstantQueryForEachTimestamp(ctx context.Context, grid timeGrid, results []rules.QueryResult) *rules.QueryError {
	for i := range results {
		results[i], _ = s.evaluateAt(ctx, grid.timeAt(i), nil)
		if failed, ok := errors.AsType[*rules.QueryError](results[i].Err); ok && affectsAllTimestamps(failed) {
			s.stopAndFillWithError(failed, results[i:])
			return nil
		}
	}
	return nil
}

var errTimestampsRounded = errors.New("the server changed the timestamps")
