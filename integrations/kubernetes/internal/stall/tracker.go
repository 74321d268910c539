package stall

import (
	"cmp"
	"time"
)

// Tracker remembers since when each cause has been seen without a break. Its zero value is ready.
type Tracker struct{ since map[string]time.Time }

// Observe takes all causes that show now, and skips zero ones. It returns one that has lasted, or else the first.
func (t *Tracker) Observe(causes []Cause, now time.Time) (_ Cause, hasLasted bool) {
	var lasting Cause
	since := map[string]time.Time{}
	for _, c := range causes {
		since[c.id] = cmp.Or(t.since[c.id], now)
		if now.Sub(since[c.id]) >= c.patience {
			lasting = cmp.Or(lasting, c)
		}
	}
	t.since = since
	return cmp.Or(lasting, cmp.Or(causes...)), lasting != Cause{}
}
