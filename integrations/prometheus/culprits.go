package prometheus

import (
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	// culpritMemory is how long a query is sent alone after it last failed or was slow.
	culpritMemory = 5 * time.Minute
	maxCulprits   = 1000
)

// culpritList has the queries that would spoil a batch.
type culpritList struct {
	mu            sync.Mutex
	culpritsByKey map[culpritKey]culprit
}

type culpritKey struct {
	shape  *promql.Shape
	values string
}

type culprit struct {
	isSlow    bool
	expiresAt time.Time
}

func newCulpritKey(shape *promql.Shape, q distinctQuery) culpritKey {
	return culpritKey{shape, strings.Join(q.values, "\xff")}
}

func (l *culpritList) remember(shape *promql.Shape, q distinctQuery, isSlow bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := newCulpritKey(shape, q)
	if _, known := l.culpritsByKey[key]; known || len(l.culpritsByKey) < maxCulprits {
		l.culpritsByKey[key] = culprit{isSlow, time.Now().Add(culpritMemory)}
	}
}

// markFast lets a culprit use all slots again. It stays alone, in case it is only slow now and then.
func (l *culpritList) markFast(shape *promql.Shape, q distinctQuery) {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := newCulpritKey(shape, q)
	if found := l.culpritsByKey[key]; found.isSlow {
		l.culpritsByKey[key] = culprit{expiresAt: found.expiresAt}
	}
}

func (l *culpritList) isSlow(shape *promql.Shape, q distinctQuery) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.culpritsByKey[newCulpritKey(shape, q)].isSlow
}

func (l *culpritList) has(shape *promql.Shape, q distinctQuery) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, known := l.culpritsByKey[newCulpritKey(shape, q)]
	return known
}

// forgetExpired returns how many culprits are left.
func (l *culpritList) forgetExpired() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(l.culpritsByKey, func(_ culpritKey, c culprit) bool { return now.After(c.expiresAt) })
	return len(l.culpritsByKey)
}

// separate takes the culprits out of the queries.
func (l *culpritList) separate(shape *promql.Shape, queries []distinctQuery) (innocent, culprits []distinctQuery) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.culpritsByKey) == 0 {
		return queries, nil
	}
	innocent = queries[:0]
	for _, q := range queries {
		if _, known := l.culpritsByKey[newCulpritKey(shape, q)]; known {
			culprits = append(culprits, q)
		} else {
			innocent = append(innocent, q)
		}
	}
	return innocent, culprits
}

const (
	maxHalvings       = 256
	halvingsPerSecond = 5
)

// halvingBudget keeps a server on which everything fails from getting each query alone. A part that succeeds
// gives a halving back, so that a search costs about one for each culprit.
type halvingBudget struct {
	mu        sync.Mutex
	spent     float64
	updatedAt time.Time
}

func (b *halvingBudget) take() bool { return b.spend(1) }
func (b *halvingBudget) giveBack()  { b.spend(-1) }

func (b *halvingBudget) spend(halvings float64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	b.spent, b.updatedAt = max(0, b.spent-now.Sub(b.updatedAt).Seconds()*halvingsPerSecond), now
	if b.spent+halvings > maxHalvings {
		return false
	}
	b.spent = max(0, b.spent+halvings)
	return true
}
