// Package history reads the past from a Prometheus for a replay. The past doesn't change, so it reads ahead, asks
// nothing twice, and waits for a server that is away.
//
// Start reading at Sampler. server.go has the retries, and folder.go what lets a replay resume.
package history

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/internal/pastcache"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// MaxInstantsPerRequest bounds every range query. It is a day of minutes.
	MaxInstantsPerRequest = 1440
	// readAheadDuration covers a default bake with its rollout.
	readAheadDuration = 40 * time.Minute
	// maxReadAheadStep tells a rule's next evaluation from the same query in a later watch.
	maxReadAheadStep = 10 * time.Minute
	// maxReadAheadSamples keeps what is read ahead for a large service within one response.
	maxReadAheadSamples = 200_000
	// maxPackedBytes is more than a daemon has, because a replay goes through the releases of weeks in minutes.
	maxPackedBytes = 2 * pastcache.MaxBytes
	// maxUnpackedBytes bounds the results that are read ahead. Those that are dropped can be unpacked again.
	maxUnpackedBytes = 128 << 20
)

// Config configures a Sampler.
type Config struct {
	Server rules.Sampler
	Now    time.Time // nothing later is read ahead
	// Folder keeps answers for the next run; empty: they aren't kept.
	Folder string
	// MaxOutage is how long to wait for a server. After that, Stop is called with the reason.
	MaxOutage time.Duration
	Stop      func(error)
}

// Sampler implements rules.Sampler. It ignores the deadlines of its callers, because those are meant for simulated time.
// It returns no error that a retry could mend. It is safe for concurrent use.
type Sampler struct {
	Config
	ctx             context.Context
	past            *pastcache.Cache
	windows         *windows
	stepsByTemplate sync.Map // time.Duration by string
	hasGivenUp      atomic.Bool
}

// NewSampler returns a sampler whose queries end with ctx.
func NewSampler(ctx context.Context, c Config) *Sampler {
	const anyAge = math.MaxInt64
	return &Sampler{Config: c, ctx: ctx, past: pastcache.New(maxPackedBytes, anyAge), windows: newWindows(maxUnpackedBytes)}
}

// HasGivenUpOnInstants reports whether another run may get answers that this one didn't.
func (s *Sampler) HasGivenUpOnInstants() bool { return s.hasGivenUp.Load() }

// QueryInstant implements rules.Sampler.
func (s *Sampler) QueryInstant(_ context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	results := make([]rules.QueryResult, len(queries))
	var reading sync.WaitGroup
	for i, q := range queries {
		reading.Go(func() { results[i] = s.readInstant(q, at) })
	}
	reading.Wait()
	return results
}

// readInstant learns from two calls with a rule's query how often it is evaluated, and then reads ahead at that pace.
func (s *Sampler) readInstant(q rules.Query, at time.Time) rules.QueryResult {
	key := pastcache.KeyOf(q)
	r := s.windows.lock(key)
	defer r.mu.Unlock()
	last := r.from.Add(time.Duration(len(r.results)-1) * r.step)
	read := func(step time.Duration, count int) {
		r.from, r.step, r.results = at, step, s.readRange(q, at, step, count)
		s.windows.updateSize(key, r)
	}
	readAhead := func(step time.Duration) {
		most := min(int(readAheadDuration/step), MaxInstantsPerRequest, max(1, maxReadAheadSamples/max(1, r.countSeries())))
		read(step, s.countInstantsUntilNow(at, step, most))
	}
	switch step := at.Sub(last); {
	case r.results == nil, at.Before(r.from), step > maxReadAheadStep, q.PlaceholderValues == nil:
		if usualStep, isKnown := s.stepsByTemplate.Load(q.PromQLTemplate); isKnown && q.PlaceholderValues != nil {
			readAhead(usualStep.(time.Duration))
		} else {
			read(time.Second, 1)
		}
	case step > 0:
		s.stepsByTemplate.Store(q.PromQLTemplate, step)
		readAhead(step)
	case at.Sub(r.from)%r.step != 0: // another watch asks at other instants, or the pace was wrong
		s.stepsByTemplate.Delete(q.PromQLTemplate)
		return s.readFolderOrServer(q, at, time.Second, 1)[0]
	}
	return r.results[at.Sub(r.from)/r.step]
}

// QueryRange implements rules.Sampler.
func (s *Sampler) QueryRange(_ context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	results := make([][]rules.QueryResult, len(queries))
	var reading sync.WaitGroup
	for i, q := range queries {
		reading.Go(func() { results[i] = s.readRange(q, from, step, int(to.Sub(from)/step)+1) })
	}
	reading.Wait()
	return results
}

func (s *Sampler) readRange(q rules.Query, from time.Time, step time.Duration, count int) []rules.QueryResult {
	if count <= 1 { // an instant query may sort its result, and the cache has an order of its own
		return s.readFolderOrServer(q, from, step, count)
	}
	request := rules.BaselineRequest{Queries: []rules.Query{q}, From: from, To: from.Add(time.Duration(count-1) * step), Step: step}
	return s.past.Read(s.Now, request, s.readMissing)[0]
}

// readMissing gets a single query, once for each of its gaps.
func (s *Sampler) readMissing(r rules.BaselineRequest) [][]rules.QueryResult {
	count := r.InstantCount()
	results := make([]rules.QueryResult, 0, count)
	for len(results) < count {
		next := r.From.Add(time.Duration(len(results)) * r.Step)
		results = append(results, s.readFolderOrServer(r.Queries[0], next, r.Step, min(count-len(results), MaxInstantsPerRequest))...)
	}
	return slices.Repeat([][]rules.QueryResult{results}, len(r.Queries))
}

// countInstantsUntilNow returns a number from 1 to limit.
func (s *Sampler) countInstantsUntilNow(from time.Time, step time.Duration, limit int) int {
	return min(max(0, int(s.Now.Sub(from)/step))+1, limit)
}
