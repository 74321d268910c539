// Package pastcache keeps the results of range queries, so that a service's next release reads only what is new.
// Losing it costs only time. It never keeps errors, or instants for which samples may still arrive.
//
// Start reading at Cache.Read. A block is a stretch of one query's results, and points.go packs its values.
package pastcache

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	// MaxBytes bounds the cache of a daemon.
	MaxBytes = 64 << 20
	// MaxAge covers the week that rules read.
	MaxAge = 8 * 24 * time.Hour
	// MinAge leaves time for late samples.
	MinAge = 10 * time.Minute
	// emptyLifetime is short, because a replica that lacks data answers with nothing, and asking for nothing is cheap.
	emptyLifetime = 10 * time.Minute
	// sweepInterval is how often the blocks of queries that aren't asked any more are checked for their age.
	sweepInterval = time.Hour
)

// Cache drops the least recently used queries when it is full. It is safe for concurrent use.
type Cache struct {
	maxBytes int
	maxAge   time.Duration

	mu      sync.Mutex
	entries *simplelru.LRU[entryKey, *entry]
	bytes   int
	sweptAt time.Time
}

type entry struct {
	blocks []*block // oldest first, without overlap
}

// New returns an empty cache.
func New(maxBytes int, maxAge time.Duration) *Cache {
	c := &Cache{maxBytes: maxBytes, maxAge: maxAge}
	c.entries, _ = simplelru.NewLRU(math.MaxInt, func(_ entryKey, e *entry) { // fails only for a size below 1
		c.dropBlocks(e, func(*block) bool { return true })
	})
	return c
}

// Owner is a sampler whose past can change, as in a plan test. It brings its own cache, and clears it then.
type Owner interface {
	PastCache() *Cache
}

// For returns a cache for the life of a sampler, in which each name must stay with its server.
func For(sampler rules.Sampler) *Cache {
	if owner, isOwner := sampler.(Owner); isOwner {
		return owner.PastCache()
	}
	return New(MaxBytes, MaxAge)
}

// Clear drops everything.
func (c *Cache) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries.Purge()
}

// Bytes returns about how much memory the cache holds.
func (c *Cache) Bytes() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}

// find returns the blocks that have any of the wanted instants, oldest first.
func (c *Cache) find(key entryKey, wanted span, now time.Time) (found []*block) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, isKnown := c.entries.Get(key)
	if !isKnown {
		return nil
	}
	c.dropExpired(key, e, now)
	for _, b := range e.blocks {
		if b.overlaps(wanted) {
			found = append(found, b)
		}
	}
	return found
}

func (c *Cache) keep(key entryKey, b *block, now time.Time) {
	b.expiresAt = key.timeAt(b.end - 1).Add(c.maxAge)
	if len(b.series) == 0 {
		b.expiresAt = now.Add(emptyLifetime)
	}
	if now.After(b.expiresAt) || b.bytes > c.maxBytes {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e, isKnown := c.entries.Get(key)
	if !isKnown {
		e = &entry{}
		c.entries.Add(key, e)
	}
	c.dropBlocks(e, func(other *block) bool { return other.overlaps(b.span) }) // of a read at the same time
	i, _ := slices.BinarySearchFunc(e.blocks, b, func(x, y *block) int { return cmp.Compare(x.first, y.first) })
	e.blocks = slices.Insert(e.blocks, i, b)
	c.bytes += b.bytes
	for c.bytes > c.maxBytes {
		c.entries.RemoveOldest()
	}
}

func (c *Cache) sweepIfDue(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Sub(c.sweptAt).Abs() < sweepInterval {
		return
	}
	c.sweptAt = now
	for _, key := range c.entries.Keys() {
		e, _ := c.entries.Peek(key)
		c.dropExpired(key, e, now)
	}
}

func (c *Cache) dropExpired(key entryKey, e *entry, now time.Time) {
	c.dropBlocks(e, func(b *block) bool { return now.After(b.expiresAt) })
	if len(e.blocks) == 0 {
		c.entries.Remove(key)
	}
}

func (c *Cache) dropBlocks(e *entry, shouldDrop func(*block) bool) {
	for _, b := range e.blocks {
		if shouldDrop(b) {
			c.bytes -= b.bytes
		}
	}
	e.blocks = slices.DeleteFunc(e.blocks, shouldDrop)
}
