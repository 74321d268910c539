package history

import (
	"math"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/bakewatch/bakewatch/internal/pastcache"
	"github.com/bakewatch/bakewatch/rules"
)

// What unpacked results take. A series has a map of labels.
const bytesPerWindow, bytesPerInstant, bytesPerSample, bytesPerSeries = 300, 40, 16, 500

// window is what was read ahead of an instant query.
type window struct {
	mu      sync.Mutex // held while it is read from the server
	from    time.Time
	step    time.Duration
	results []rules.QueryResult

	bytes int // guarded by windows.mu
}

func (w *window) countSeries() (most int) {
	for _, r := range w.results {
		most = max(most, len(r.Samples))
	}
	return most
}

// windows drops the least recently used ones when they take more than maxBytes.
type windows struct {
	mu              sync.Mutex
	byQuery         *simplelru.LRU[pastcache.Key, *window]
	bytes, maxBytes int
}

func newWindows(maxBytes int) *windows {
	all := &windows{maxBytes: maxBytes}
	all.byQuery, _ = simplelru.NewLRU(math.MaxInt, func(_ pastcache.Key, w *window) { all.bytes -= w.bytes }) // fails only for a size below 1
	return all
}

func (all *windows) lock(key pastcache.Key) *window {
	all.mu.Lock()
	w, isKnown := all.byQuery.Get(key)
	if !isKnown {
		w = &window{}
		all.byQuery.Add(key, w)
	}
	all.mu.Unlock()
	w.mu.Lock()
	return w
}

// updateSize takes a locked window with new results.
func (all *windows) updateSize(key pastcache.Key, w *window) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.byQuery.Remove(key)
	w.bytes = bytesPerWindow + len(w.results)*bytesPerInstant + w.countSeries()*(bytesPerSeries+len(w.results)*bytesPerSample)
	all.byQuery.Add(key, w)
	all.bytes += w.bytes
	for all.bytes > all.maxBytes {
		all.byQuery.RemoveOldest()
	}
}
