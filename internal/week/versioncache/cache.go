// Package versioncache asks Prometheus which versions run, for pages about services that have no release yet.
// It sends one query at a time, and asks about a service at most once a minute. No verdict depends on it.
//
// Start reading at Cache.Open.
package versioncache

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/internal/week"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

const (
	// minReadInterval also follows a read that failed.
	minReadInterval = time.Minute
	// maxAge keeps a page from showing an old answer while a slow read runs.
	maxAge      = 5 * time.Minute
	readTimeout = 10 * time.Second
	// maxPageDelay is enough for a healthy Prometheus.
	maxPageDelay = 300 * time.Millisecond
	// lookback is short, because only the present counts.
	lookback = 15 * time.Second
	// maxLabelLength bounds the memory. It has room for an image with its digest.
	maxLabelLength = 256
)

// QueryFunc runs a query at one instant, which is a whole second.
type QueryFunc func(context.Context, time.Time, rules.Query) rules.QueryResult

// Subject is a lane with its plan.
type Subject struct {
	Lane rules.LaneID
	Plan *rules.Plan
}

// Cache is safe for concurrent use. It reads only while Run runs.
type Cache struct {
	query QueryFunc
	now   func() time.Time
	queue chan job
	reads atomic.Uint64

	mu        sync.Mutex
	entries   map[rules.LaneID]entry
	isReading bool
}

type entry struct {
	versions []week.SeenVersion // empty after a failed read
	readAt   time.Time
}

type job struct {
	subjects []Subject
	done     chan struct{}
}

// New returns an empty cache.
func New(query QueryFunc, now func() time.Time) *Cache {
	return &Cache{query: query, now: now, queue: make(chan job, 1), entries: map[rules.LaneID]entry{}}
}

// Open starts a read of the subjects that are due, and waits a moment for it.
func (c *Cache) Open(subjects []Subject) {
	done := c.enqueue(subjects)
	if done == nil {
		return
	}
	select {
	case <-done:
	case <-time.After(maxPageDelay):
	}
}

// View returns what is known. It never reads or waits.
func (c *Cache) View(id rules.LaneID) week.SeenVersions {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[id]
	if c.isOlder(e, maxAge) {
		return week.SeenVersions{}
	}
	return week.SeenVersions{Environment: id.Environment, Versions: e.versions}
}

// CountReads returns how many reads have ended.
func (c *Cache) CountReads() uint64 { return c.reads.Load() }

// Run reads until the context ends.
func (c *Cache) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case j := <-c.queue:
			c.finish(j, c.read(ctx, j.subjects))
		}
	}
}

func (c *Cache) isOlder(e entry, age time.Duration) bool { return c.now().Sub(e.readAt).Abs() >= age }

// enqueue returns nil if no read is due, or if one is running.
func (c *Cache) enqueue(subjects []Subject) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	due := slices.DeleteFunc(slices.Clone(subjects), func(s Subject) bool { return !c.isOlder(c.entries[s.Lane], minReadInterval) })
	if c.isReading || len(due) == 0 {
		return nil
	}
	c.isReading = true
	done := make(chan struct{})
	c.queue <- job{due, done}
	return done
}

// batch is what one Prometheus is asked about.
type batch struct {
	lanes          []rules.LaneID
	sources        []servicehealth.VersionSource
	ingestionDelay time.Duration
}

// groupByPrometheus leaves out the plans that have no version label.
func groupByPrometheus(subjects []Subject) map[string]batch {
	batches := map[string]batch{}
	for _, s := range subjects {
		source, hasLabel := servicehealth.NewVersionSource(*s.Plan, s.Lane.Environment)
		if !hasLabel {
			continue
		}
		b := batches[s.Plan.PrometheusName]
		b.lanes = append(b.lanes, s.Lane)
		b.sources = append(b.sources, source)
		b.ingestionDelay = max(b.ingestionDelay, time.Duration(s.Plan.IngestionDelay))
		batches[s.Plan.PrometheusName] = b
	}
	return batches
}

func (c *Cache) read(ctx context.Context, subjects []Subject) map[rules.LaneID][]week.SeenVersion {
	found := map[rules.LaneID][]week.SeenVersion{}
	for _, b := range groupByPrometheus(subjects) {
		for i, versions := range c.readBatch(ctx, b) {
			found[b.lanes[i]] = listRunning(versions)
		}
	}
	return found
}

// readBatch returns nil if the query fails.
func (c *Cache) readBatch(ctx context.Context, b batch) [][]rules.SeenVersion {
	defer panics.Recover(nil) // a page must not end the daemon
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	list := servicehealth.NewVersionListQuery(b.sources, lookback, lookback)
	at := c.now().Add(-b.ingestionDelay).Truncate(time.Second)
	result := c.query(ctx, at, list.Query)
	if result.Err != nil {
		return nil
	}
	return list.ReadVersions(result.Samples, at)
}

func listRunning(versions []rules.SeenVersion) (running []week.SeenVersion) {
	for _, v := range versions {
		if v.Label != "" && v.Instances > 0 {
			letters := []rune(v.Label)
			running = append(running, week.SeenVersion{Label: string(letters[:min(len(letters), maxLabelLength)]), Instances: v.Instances})
		}
	}
	slices.SortFunc(running, func(a, b week.SeenVersion) int {
		return cmp.Or(cmp.Compare(b.Instances, a.Instances), cmp.Compare(a.Label, b.Label))
	})
	return running
}

func (c *Cache) finish(j job, found map[rules.LaneID][]week.SeenVersion) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.entries, func(_ rules.LaneID, e entry) bool { return c.isOlder(e, maxAge) })
	for _, s := range j.subjects {
		c.entries[s.Lane] = entry{found[s.Lane], c.now()}
	}
	c.isReading = false
	c.reads.Add(1)
	close(j.done)
}
