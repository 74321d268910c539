package instances

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// backends is what a proxy's health checks have shown.
type backends struct {
	healthy                    *float64 // nil: the proxy doesn't tell
	unhealthy, unhealthyBefore int      // if it has a series for each
	wasHealthy                 bool     // at any time; without health checks, the gauge may always be 0
	allDown, someDown          time.Duration
	outages                    []time.Time // when the last healthy one was lost
}

func countZeros(result rules.QueryResult) (n int) {
	for _, s := range result.Samples {
		if s.Value == 0 {
			n++
		}
	}
	return n
}

func (b *backends) learn(before rules.QueryResult, wasBadVersionLive bool) {
	b.wasHealthy, b.unhealthyBefore = sum(before) > 0 || wasBadVersionLive, countZeros(before)
}

func (b *backends) add(at time.Time, step time.Duration, now rules.QueryResult) {
	wasUp, isUp := b.healthy != nil && *b.healthy > 0, sum(now) > 0
	b.healthy, b.unhealthy, b.wasHealthy = nil, countZeros(now), b.wasHealthy || isUp
	if len(now.Samples) > 0 {
		b.healthy = new(sum(now))
	}
	if b.allDown += step; b.healthy == nil || isUp || !b.wasHealthy {
		b.allDown = 0
	}
	if b.someDown += step; b.unhealthy < b.unhealthyBefore+2 {
		b.someDown = 0
	}
	if wasUp && b.allDown > 0 {
		b.outages = append(b.outages, at)
	}
	b.outages = slices.DeleteFunc(b.outages, func(t time.Time) bool { return at.Sub(t) > 2*crashLoopEnd })
}
