package prometheus

import (
	"maps"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/rules/promql"
)

// learnedLimitMemory is how long it takes until larger requests are tried again.
const learnedLimitMemory = 10 * time.Minute

// learnedLimits are what the server has turned out to cope with.
type learnedLimits struct {
	mu          sync.Mutex
	limitsByKey map[limitKey]learnedLimit
}

// limitKey stands for the members times the instants in batches of a shape. The zero value stands for the length
// of queries.
type limitKey struct {
	shape     *promql.Shape
	isInstant bool
	isFill    bool // the limit is on the percent of a response that a batch fills instead
}

type learnedLimit struct {
	value     int
	expiresAt time.Time
}

func (c *call) sizeLimitKey(shape *promql.Shape) limitKey {
	return limitKey{shape: shape, isInstant: c.isInstant}
}

func (c *call) fillLimitKey(shape *promql.Shape) limitKey {
	return limitKey{shape: shape, isInstant: c.isInstant, isFill: true}
}

func (l *learnedLimits) find(key limitKey, configured int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if limit := l.limitsByKey[key]; time.Now().Before(limit.expiresAt) {
		return min(limit.value, configured)
	}
	return configured
}

func (l *learnedLimits) lower(key limitKey, value int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(l.limitsByKey, func(_ limitKey, limit learnedLimit) bool { return !now.Before(limit.expiresAt) })
	if limit, known := l.limitsByKey[key]; !known || value < limit.value {
		l.limitsByKey[key] = learnedLimit{value, now.Add(learnedLimitMemory)}
	}
}
