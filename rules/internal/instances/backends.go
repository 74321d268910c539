package instances

import (
	"slices"
	"time"
)

// backends is what a proxy's health checks have shown.
type backends struct {
	healthy                    *float64 // nil: the proxy doesn't tell
	unhealthy, unhealthyBefore int      // if it has a series for each
	wasHealthy                 bool     // at any time; without health checks, the gauge may always be 0
	allDown, someDown          time.Duration
	outages                    []time.Time // when the last healthy one was lost
}

func countZeros(gauges []float64) (n int) {
	for _, value := range gauges {
		if value == 0 {
			n++
		}
	}
	return n
}

// sum leaves out values that aren't usable.
func sum(gauges []float64) (total float64) {
	for _, value := range gauges {
		if value > 0 {
			total += value
		}
	}
	return total
}

func (b *backends) learn(before []float64, wasBadVersionLive bool) {
	b.wasHealthy, b.unhealthyBefore = sum(before) > 0 || wasBadVersionLive, countZeros(before)
}

func (b *backends) add(at time.Time, step time.Duration, now []float64) {
	wasUp, isUp := b.healthy != nil && *b.healthy > 0, sum(now) > 0
	b.healthy, b.unhealthy, b.wasHealthy = nil, countZeros(now), b.wasHealthy || isUp
	if len(now) > 0 {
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
