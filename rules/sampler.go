package rules

import (
	"context"
	"time"
)

// Sampler queries Prometheus. It returns a result or a *QueryError for each query.
// Implementations insert placeholder values into the parsed query, never into its text.
type Sampler interface {
	// QueryInstant evaluates all queries at one instant, and returns the results in order.
	QueryInstant(ctx context.Context, at time.Time, queries []Query) []QueryResult
	// QueryRange evaluates all queries at from, from+step, … up to and including to:
	// result[i][j] is query i at the j-th instant.
	QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []Query) [][]QueryResult
}

// QueryStream is a request to a StreamingSampler.
type QueryStream struct {
	From, To time.Time
	Step     time.Duration // 0: an instant query at From
	// MaxSpread is how long the sampler may take to send the queries, to spare the server.
	MaxSpread time.Duration
	Queries   []CompactQuery
	// Deliver gets the results of Queries[index] at each instant. It is called once for each query, from any goroutine.
	Deliver func(index int, results []QueryResult)
}

// StreamingSampler is optional for a Sampler. With it, a slow query delays only the watch that needs it.
type StreamingSampler interface {
	// StreamResults returns when all results are delivered.
	StreamResults(ctx context.Context, stream QueryStream)
}
