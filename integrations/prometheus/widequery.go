package prometheus

import (
	"context"
	"errors"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// mergedQuery is the query of a batch. Its methods return the results of each member.
type mergedQuery struct {
	boundQuery
	wide       *promql.WideQuery
	mostSeries int // in one response
}

func (q *mergedQuery) queryOnce(ctx context.Context, grid timeGrid, isInstant bool, giveUp giveUpFunc) ([][]rules.QueryResult, *rules.QueryError) {
	response, failed := q.request(ctx, grid, isInstant, giveUp)
	defer response.release()
	if failed != nil {
		return nil, failed
	}
	q.mostSeries = max(q.mostSeries, len(response.series))
	results, failed := q.wide.Split(response.series, grid.count)
	if failed != nil {
		return nil, q.source.redactAndClassifyError(failed)
	}
	return results, nil
}

// queryRange has few slots, so that catching up after an outage leaves room for evaluations. The past has its own.
func (q *mergedQuery) queryRange(ctx context.Context, grid timeGrid) ([][]rules.QueryResult, *rules.QueryError) {
	s := q.source
	if q.priority == priorityPresent {
		if !s.wideRangeSlots.acquire(ctx) {
			return nil, newQueryNotSentError(ctx)
		}
		defer s.wideRangeSlots.release()
	}
	q.boundQuery = q.alignedTo(grid)
	results, failed := q.queryInChunks(ctx, grid, s.maxTimestampsOf(grid), false)
	if failed != nil && errors.Is(failed, errTimestampsRounded) {
		return q.queryInChunks(ctx, grid, 1, true)
	}
	return results, failed
}

// queryInChunks is for servers that limit ranges, or round their timestamps.
func (q *mergedQuery) queryInChunks(ctx context.Context, grid timeGrid, size int, isInstant bool) (all [][]rules.QueryResult, _ *rules.QueryError) {
	for i := 0; i < grid.count; {
		chunk := q.nextChunk(grid, i, size)
		results, failed := q.queryOnce(ctx, chunk, isInstant, nil)
		if failed != nil || chunk.count == grid.count {
			return results, failed
		}
		if i == 0 {
			all = make([][]rules.QueryResult, len(results))
		}
		for member := range results {
			all[member] = append(all[member], results[member]...)
		}
		i += chunk.count
	}
	return all, nil
}
