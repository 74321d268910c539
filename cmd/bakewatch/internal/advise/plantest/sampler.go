package plantest

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/internal/pastcache"
	"github.com/bakewatch/bakewatch/rules"
)

// patientSampler ignores the loop's deadlines. They are in real time, so a busy machine would change verdicts.
type patientSampler struct {
	ctx     context.Context //nolint:containedctx // it replaces that of each call
	sampler *prometheus.Sampler
	past    *pastcache.Cache
}

// PastCache implements pastcache.Owner, because load can change the past.
func (s patientSampler) PastCache() *pastcache.Cache { return s.past }

// newArchiveSampler lets the archive stand for every Prometheus of the plans.
func newArchiveSampler(ctx context.Context, archive *embedded.Archive, plans []rules.Plan) (patientSampler, error) {
	var names []string
	for _, p := range plans {
		names = append(names, p.PrometheusName)
	}
	sampler, err := archive.NewSampler(names...)
	return patientSampler{ctx: ctx, sampler: sampler, past: pastcache.For(sampler)}, err
}

func (s patientSampler) QueryInstant(_ context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	return s.sampler.QueryInstant(s.ctx, at, queries) //nolint:contextcheck // see the type
}

func (s patientSampler) QueryRange(_ context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	return s.sampler.QueryRange(s.ctx, from, to, step, queries) //nolint:contextcheck // see the type
}
