package prometheus

import (
	"time"

	"github.com/prometheus/common/model"
)

// timeGrid is the timestamps of a range query: start, start+step, …
type timeGrid struct {
	start time.Time
	step  time.Duration
	count int
}

func newTimeGrid(from, to time.Time, step time.Duration) timeGrid {
	step = max(step, time.Millisecond)
	if to.Before(from) {
		return timeGrid{start: from, step: step}
	}
	return timeGrid{start: from, step: step, count: int(to.Sub(from)/step) + 1}
}

func (g timeGrid) timeAt(i int) time.Time { return g.start.Add(time.Duration(i) * g.step) }

// untilAligned returns how much later the grid would start on a multiple of its step.
func (g timeGrid) untilAligned() time.Duration {
	phase := time.Duration(g.start.Round(time.Millisecond).UnixNano()) % g.step
	return (g.step - phase) % g.step
}

// subGrid returns count timestamps, starting with the i-th.
func (g timeGrid) subGrid(i, count int) timeGrid {
	return timeGrid{start: g.timeAt(i), step: g.step, count: count}
}

func (g timeGrid) indexOf(t model.Time) (int, bool) {
	i := int((t.Time().Sub(g.start) + g.step/2) / g.step)
	i = max(0, min(i, g.count-1))
	return i, isWithinOneMillisecond(t, g.timeAt(i))
}

// isWithinOneMillisecond allows for rounding, because Prometheus stores milliseconds.
func isWithinOneMillisecond(t model.Time, at time.Time) bool {
	return t.Time().Sub(at).Abs() <= time.Millisecond
}
