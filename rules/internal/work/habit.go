package work

import (
	"math"
	"slices"
	"time"
)

// collapsedShare of the expected requests, or less, is no work.
const collapsedShare = 0.2

// habit is what the service's past leads to expect. Only that tells a hang from idleness.
type habit struct {
	isKnown bool
	level   float64       // requests a second before the deployment
	pause   time.Duration // it has been quiet for so long again and again
	days    []rates       // earlier days like this one, moved to today
	// lowestUsual is the count below which an evaluation's was seldom; 0: counts hardly varied.
	lowestUsual float64
}

func learnHabit(recent, lastDay, lastWeek rates) habit {
	before := known(recent.values)
	h := habit{lowestUsual: findLowestUsual(before, recent.step)}
	if earlier := lastDay.likeNow(); len(before) < 8 && len(earlier) > 0 { // a bad version was live, or no instance was
		before = earlier
	}
	if len(before) == 0 {
		return habit{}
	}
	blocks := rates{values: before}.inBlocks(max(4, (len(before)+4)/5)).values
	slices.Sort(blocks)
	h.isKnown, h.level = true, blocks[len(blocks)/2]
	if h.level > 0 {
		h.pause = max(recent.usualPause(h.level), lastDay.usualPause(h.level))
	}
	h.addDay(lastDay, day)
	h.addDay(lastWeek, week)
	return h
}

// likeNow returns the last known values of a day. If those are old, night may have fallen, so a quieter start of the day comes first.
func (r rates) likeNow() []float64 {
	const count = 30
	all := known(r.values)
	last, first := all[max(0, len(all)-count):], known(r.values[:min(len(r.values), count)])
	if isOld := len(known(r.values[max(0, len(r.values)-count):])) == 0; isOld && mean(first) < mean(last) {
		return first
	}
	return last
}

func findLowestUsual(perSecond []float64, step time.Duration) float64 {
	sorted, n := slices.Sorted(slices.Values(perSecond)), len(perSecond)
	if n < 2*steadyEvaluations || (sorted[3*n/4]-sorted[n/4])*step.Seconds() <= steadySpread {
		return 0
	}
	return sorted[n/10] * step.Seconds()
}

// usualPause leaves out the longest pause, which may be an outage, and in a long period the next one too, which may be a night.
func (r rates) usualPause(level float64) time.Duration {
	var pauses []time.Duration
	var quiet, longest time.Duration // since it was last busy
	values := known(r.values)
	for _, v := range values {
		if quiet += r.step; v >= collapsedShare*level {
			quiet = 0
		}
		if longest = max(longest, quiet); v >= level/2 && longest > 0 {
			pauses, longest = append(pauses, longest), 0
		}
	}
	exceptions := 1
	if time.Duration(len(values))*r.step > day/2 {
		exceptions = 2
	}
	if len(pauses) <= exceptions {
		return 0
	}
	slices.Sort(pauses)
	return pauses[len(pauses)-1-exceptions]
}

// addDay ignores a day that began far quieter, such as the Sunday before a Monday, and scales down one that began busier.
func (h *habit) addDay(r rates, ago time.Duration) {
	r = r.inBlocks(int(5 * time.Minute / r.step))
	if len(r.values) == 0 || math.IsNaN(r.values[0]) || r.values[0] < collapsedShare*h.level {
		return
	}
	if began := r.values[0]; began > h.level && h.level > 0 {
		for i := range r.values {
			r.values[i] *= h.level / began
		}
	}
	r.from, r.repeats = r.from.Add(ago), ago == day
	h.days = append(h.days, r)
}

// rateAt returns the least that is to be expected, and whether earlier days confirm it.
func (h *habit) rateAt(at time.Time) (rate float64, isConfirmed bool) {
	rate = math.Inf(1)
	for _, d := range h.days {
		for _, shift := range []time.Duration{-d.step, 0, d.step} {
			if v := d.at(at.Add(shift)); !math.IsNaN(v) {
				rate, isConfirmed = min(rate, v), true
			}
		}
	}
	if isConfirmed && h.level == 0 {
		return rate, true
	}
	return min(rate, h.level), isConfirmed
}

func (r rates) at(t time.Time) float64 {
	since := t.Sub(r.from)
	if r.repeats {
		since %= day
	}
	if i := int(since / r.step); since >= 0 && i < len(r.values) {
		return r.values[i]
	}
	return math.NaN()
}
