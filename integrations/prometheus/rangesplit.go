package prometheus

import (
	"context"
	"errors"

	"github.com/bakewatch/bakewatch/rules"
)

// maxFailingTimestampsToFind limits the search. Finding one of n timestamps takes about 2·log₂(n) requests.
const maxFailingTimestampsToFind = 20

// splittingRangeQuery evaluates one query over a range. It halves a failed range until it has found
// the timestamps that fail, so that all others have a result.
type splittingRangeQuery struct {
	boundQuery
	maxTimestampsPerRequest   int
	serverRoundsTimestamps    bool
	hasTestedSingleTimestamps bool              // doTestQueriesAllFail was called
	failingTimestampCount     int               // found so far
	stopReason                *rules.QueryError // if set, no more queries are sent
}

func (s *splittingRangeQuery) queryInChunks(ctx context.Context, grid timeGrid, results []rules.QueryResult) {
	for i := 0; i < grid.count; {
		chunk := s.nextChunk(grid, i, s.maxTimestampsPerRequest)
		s.queryAndHalveRangeOnFailure(ctx, chunk, results[i:i+chunk.count])
		i += chunk.count
	}
}

func (s *splittingRangeQuery) queryAndHalveRangeOnFailure(ctx context.Context, grid timeGrid, results []rules.QueryResult) {
	if s.stopReason != nil {
		fillWithError(results, s.stopReason)
		return
	}
	failed := s.queryWithExactTimestamps(ctx, grid, results)
	switch {
	case failed == nil:
	case grid.count > 1 && failed.Reason == rules.QueryTimedOut && ctx.Err() == nil:
		s.maxTimestampsPerRequest = (grid.count + 1) / 2 // also for the next chunks, to avoid more timeouts
		s.queryInChunks(ctx, grid, results)
	case affectsAllTimestamps(failed):
		s.stopAndFillWithError(failed, results)
	case grid.count == 1:
		s.failingTimestampCount++
	case s.failingTimestampCount >= maxFailingTimestampsToFind || s.doTestQueriesAllFail(ctx, grid, failed):
	default:
		half, failingBefore := grid.count/2, s.failingTimestampCount
		s.queryInChunks(ctx, grid.subGrid(0, half), results[:half])
		s.queryInChunks(ctx, grid.subGrid(half, grid.count-half), results[half:])
		if failed.Reason == rules.QueryResultTooLarge && s.failingTimestampCount == failingBefore { // only the length was at fault
			s.maxTimestampsPerRequest = min(s.maxTimestampsPerRequest, grid.count-half)
		}
	}
}

// doTestQueriesAllFail reports whether the query itself is invalid, so that a search is useless. It
// tests three timestamps, once for each query.
func (s *splittingRangeQuery) doTestQueriesAllFail(ctx context.Context, grid timeGrid, failed *rules.QueryError) bool {
	if s.hasTestedSingleTimestamps || grid.count <= 4 || errors.Is(failed, errBodyTooLarge) {
		return false
	}
	s.hasTestedSingleTimestamps = true
	for _, i := range []int{grid.count - 1, 0, grid.count / 2} {
		single := s.queryWithExactTimestamps(ctx, grid.subGrid(i, 1), make([]rules.QueryResult, 1))
		if single == nil || single.Reason != failed.Reason {
			return false
		}
	}
	return true
}

// stopAndFillWithError sets the error for the remaining timestamps.
func (s *splittingRangeQuery) stopAndFillWithError(failed *rules.QueryError, remaining []rules.QueryResult) {
	s.stopReason = failed
	fillWithError(remaining, failed)
}

// affectsAllTimestamps reports whether the server failed, and not the query.
func affectsAllTimestamps(failed *rules.QueryError) bool {
	return isServerFault(failed.Reason) || failed.Reason == rules.QueryServerClockSkewed
}

func fillWithError(results []rules.QueryResult, failed *rules.QueryError) {
	for i := range results {
		results[i] = rules.QueryResult{Err: failed}
	}
}
