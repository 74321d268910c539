package month

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/pastcache"
	"github.com/bakewatch/bakewatch/rules"
)

// WrapSampler returns a sampler that simulates the metrics of the month's lanes, also after its end. It passes
// other queries on.
func (m *Month) WrapSampler(others rules.Sampler) rules.Sampler {
	return m.newSampler(others, time.Now)
}

func (m *Month) newSampler(others rules.Sampler, now func() time.Time) sampler {
	findLatest := func(lane rules.LaneID) (Deployed, bool) {
		d := m.findLatest(lane, now())
		if d == nil {
			return Deployed{}, false
		}
		return Deployed{Version: d.event.Version, At: d.event.OccurredAt, Usual: m.usual[lane.Service], Changed: d.Metrics}, true
	}
	return sampler{m, others, &Metrics{FindLatest: findLatest}}
}

type sampler struct {
	month   *Month
	others  rules.Sampler
	metrics *Metrics
}

// PastCache implements pastcache.Owner.
func (s sampler) PastCache() *pastcache.Cache { return s.metrics.PastCache() }

// QueryInstant implements rules.Sampler.
func (s sampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	return routeQueries(s.month, queries,
		func(q rules.Query) rules.QueryResult { return s.metrics.simulateQuery(q, at, at, time.Second)[0] },
		func(rest []rules.Query) []rules.QueryResult { return s.others.QueryInstant(ctx, at, rest) })
}

// QueryRange implements rules.Sampler.
func (s sampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	return routeQueries(s.month, queries,
		func(q rules.Query) []rules.QueryResult { return s.metrics.simulateQuery(q, from, to, step) },
		func(rest []rules.Query) [][]rules.QueryResult { return s.others.QueryRange(ctx, from, to, step, rest) })
}

// routeQueries returns the results in the order of the queries.
func routeQueries[R any](m *Month, queries []rules.Query, simulate func(rules.Query) R, passOn func([]rules.Query) []R) (results []R) {
	if rest := slices.DeleteFunc(slices.Clone(queries), m.isSimulated); len(rest) > 0 {
		results = passOn(rest)
	}
	for i, q := range queries {
		if m.isSimulated(q) {
			results = slices.Insert(results, i, simulate(q))
		}
	}
	return results
}

func (m *Month) isSimulated(q rules.Query) bool {
	environment := q.PlaceholderValues["environment"]
	return slices.ContainsFunc(m.deployments, func(d deployment) bool { return d.event.Environment == environment })
}

// emptySampler is a server without any series.
type emptySampler struct{}

func (emptySampler) QueryInstant(_ context.Context, _ time.Time, queries []rules.Query) []rules.QueryResult {
	return make([]rules.QueryResult, len(queries))
}

func (emptySampler) QueryRange(_ context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	return slices.Repeat([][]rules.QueryResult{make([]rules.QueryResult, to.Sub(from)/step+1)}, len(queries))
}
