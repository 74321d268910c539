// Package history reads the past from a Prometheus for a replay. The past doesn't change, so it reads ahead, asks
// nothing twice, and waits for a server that is away.
//
// Start reading at Sampler. server.go has the retries, and folder.go what lets a replay resume.
package history

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	// MaxInstantsPerRequest bounds every range query. It is a day of minutes.
	MaxInstantsPerRequest = 1440
	// readAheadDuration covers a default bake with its rollout.
	readAheadDuration = 40 * time.Minute
	// maxReadAheadStep tells a rule's next evaluation from the same query in a later watch.
	maxReadAheadStep = 10 * time.Minute
	// maxRangesInMemory take about 150 MB if they are all of the largest size.
	maxRangesInMemory = 2000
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
	rangesMu        sync.Mutex // makes looking up and adding one step
	ranges          *lru.Cache[rangeKey, *cachedRange]
	stepsByTemplate sync.Map // time.Duration by string
	hasGivenUp      atomic.Bool
}

// NewSampler returns a sampler whose queries end with ctx.
func NewSampler(ctx context.Context, c Config) *Sampler {
	ranges, _ := lru.New[rangeKey, *cachedRange](maxRangesInMemory) // fails only for a size below 1
	return &Sampler{Config: c, ctx: ctx, ranges: ranges}
}

// HasGivenUpOnInstants reports whether another run may get answers that this one didn't.
func (s *Sampler) HasGivenUpOnInstants() bool { return s.hasGivenUp.Load() }

// queryKey leaves out placeholders that the query doesn't use, so deployments of a service share their baselines.
type queryKey struct{ prometheus, template, values string }

func keyOfQuery(q rules.Query) queryKey {
	key := queryKey{prometheus: q.PrometheusName, template: q.PromQLTemplate}
	for _, name := range promql.MatcherPlaceholderNames() {
		if strings.Contains(q.PromQLTemplate, "$"+name) {
			key.values += q.PlaceholderValues[name] + "\x00"
		}
	}
	return key
}

// rangeKey has only the query for what was read ahead of instant queries.
type rangeKey struct {
	queryKey
	fromUnixNanos int64
	step          time.Duration
}

type cachedRange struct {
	mu      sync.Mutex // held while it is read from the server
	from    time.Time
	step    time.Duration
	results []rules.QueryResult
}

func (s *Sampler) lockRange(key rangeKey) *cachedRange {
	s.rangesMu.Lock()
	r, isKnown := s.ranges.Get(key)
	if !isKnown {
		r = &cachedRange{}
		s.ranges.Add(key, r)
	}
	s.rangesMu.Unlock()
	r.mu.Lock()
	return r
}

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
	r := s.lockRange(rangeKey{queryKey: keyOfQuery(q)})
	defer r.mu.Unlock()
	last := r.from.Add(time.Duration(len(r.results)-1) * r.step)
	readAhead := func(step time.Duration) {
		count := s.countInstantsUntilNow(at, step, min(int(readAheadDuration/step), MaxInstantsPerRequest))
		r.from, r.step, r.results = at, step, s.readFolderOrServer(q, at, step, count)
	}
	switch step := at.Sub(last); {
	case r.results == nil, at.Before(r.from), step > maxReadAheadStep, q.PlaceholderValues == nil:
		if usualStep, isKnown := s.stepsByTemplate.Load(q.PromQLTemplate); isKnown && q.PlaceholderValues != nil {
			readAhead(usualStep.(time.Duration))
		} else {
			r.from, r.step, r.results = at, time.Second, s.readFolderOrServer(q, at, time.Second, 1)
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

// readRange reads long ranges in slices with fixed borders, which later ranges and later runs can use again.
func (s *Sampler) readRange(q rules.Query, from time.Time, step time.Duration, count int) []rules.QueryResult {
	if count <= MaxInstantsPerRequest/4 {
		return s.readFolderOrServer(q, from, step, count)
	}
	results := make([]rules.QueryResult, 0, count)
	for len(results) < count {
		next := from.Add(time.Duration(len(results)) * step)
		offset := int(next.UnixNano() / int64(step) % MaxInstantsPerRequest)
		end := min(offset+count-len(results), MaxInstantsPerRequest)
		results = append(results, s.readSlice(q, next.Add(-time.Duration(offset)*step), step, end)[offset:end]...)
	}
	return slices.Clip(results)
}

func (s *Sampler) readSlice(q rules.Query, from time.Time, step time.Duration, minCount int) []rules.QueryResult {
	r := s.lockRange(rangeKey{keyOfQuery(q), from.UnixNano(), step})
	defer r.mu.Unlock()
	if len(r.results) < minCount {
		r.results = s.readFolderOrServer(q, from, step, max(minCount, s.countInstantsUntilNow(from, step, MaxInstantsPerRequest)))
	}
	return r.results
}

// countInstantsUntilNow returns a number from 1 to limit.
func (s *Sampler) countInstantsUntilNow(from time.Time, step time.Duration, limit int) int {
	return min(max(0, int(s.Now.Sub(from)/step))+1, limit)
}
