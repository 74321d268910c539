package instances

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

// backends is what a proxy's health checks have shown.
type backends struct {
	healthy                    *float64 // nil: the proxy doesn't tell
	unhealthy, unhealthyBefore int      // if it has a series for each
	wasHealthy                 bool     // at any time; without health checks, the gauge may always be 0
	allDown, someDown, anyDown time.Duration
	upSince                    time.Time   // the last time that the first one became healthy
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
	b.unhealthy = countZeros(now)
	b.wasHealthy = b.wasHealthy || isUp
	b.healthy = nil
	if len(now) > 0 {
		b.healthy = new(sum(now))
	}
	b.allDown = prolong(b.allDown, step, b.healthy != nil && !isUp && b.wasHealthy)
	b.someDown = prolong(b.someDown, step, b.unhealthy >= b.unhealthyBefore+manyInstances)
	b.anyDown = prolong(b.anyDown, step, b.unhealthy > b.unhealthyBefore || b.allDown > 0)
	if isUp && !wasUp {
		b.upSince = at
	}
	if wasUp && b.allDown > 0 {
		b.outages = append(b.outages, at)
	}
	b.outages = slices.DeleteFunc(b.outages, func(t time.Time) bool { return at.Sub(t) > 2*guard.CrashLoopEnd })
}

// prolong returns for how long something has been so without a break.
func prolong(lasted, step time.Duration, isSo bool) time.Duration {
	if !isSo {
		return 0
	}
	return lasted + step
}
