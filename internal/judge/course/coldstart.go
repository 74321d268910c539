package course

import (
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// ColdStart is how bad a measure is while a service's instances warm up. The zero value is unknown.
type ColdStart struct {
	// Share of the events may be bad for Duration. Both have room for a start that is worse than any before.
	Share    float64
	Duration time.Duration
	IsClean  bool
}

const (
	// A start is followed for so many minutes.
	minMinutes, maxMinutes = 8, 25
	// settledMinutes at the end of a start show how the instance does when it is warm, and firstMinutes whether it was cold.
	settledMinutes, firstMinutes = 4, 3
	// coldFactor is how many times worse than a warm instance a cold one is at least.
	coldFactor = 1.25
	// It takes so many clean starts, on two occasions, and so many events in their first minutes, to expect another.
	minCleanStarts, minCleanEvents = 3, 500
)

// occasion is the sum of instances that started together, by their age.
type occasion struct {
	starts  int
	minutes [maxMinutes]picture.Level
	settled picture.Level
}

// sumStarts leaves out instances that stayed far above the usual share. They were of a bad version, whether or not Bakewatch knows it.
func sumStarts(starts []*picture.Start, counter Counter, usualShare float64) (o occasion) {
	for _, s := range starts {
		minutes := trim(s.Minutes, counter)
		if len(minutes) < minMinutes || !s.Mark.IsHealthy() {
			continue
		}
		settled := sumOf(minutes[len(minutes)-settledMinutes:])
		if settled.Count == 0 || isAbove(settled, 2*usualShare) {
			continue
		}
		o.starts++
		o.settled = o.settled.Plus(settled)
		for i, l := range minutes {
			o.minutes[i] = o.minutes[i].Plus(l)
		}
	}
	return o
}

// findColdStart takes the worst share of any occasion, but only the second longest time: the longest may have been an outage.
func findColdStart(fleet *picture.FleetPast, counter Counter, usualShare float64) ColdStart {
	var lengths []time.Duration
	var first picture.Level
	starts, worst := 0, 0.0
	for _, together := range fleet.Starts {
		o := sumStarts(together, counter, usualShare)
		if o.starts == 0 {
			continue
		}
		cold := o.coldMinutes()
		lengths = append(lengths, time.Duration(len(cold))*time.Minute)
		for _, l := range cold {
			worst = max(worst, l.Mean())
		}
		first = first.Plus(sumOf(o.minutes[:firstMinutes]))
		starts += o.starts
	}
	if worst == 0 {
		areEnough := len(lengths) > 1 && starts >= minCleanStarts && first.Count >= minCleanEvents
		return ColdStart{IsClean: fleet.StartsErr == nil && areEnough && !isAbove(first, usualShare)}
	}
	length := reachedBy(min(2, len(lengths)), lengths)
	return ColdStart{Share: min(1, 2*worst), Duration: min(maxMinutes*time.Minute, length*3/2+time.Minute)}
}

// coldMinutes returns the first minutes, for as long as they were worse on balance than a warm instance. A clean start has none.
func (o *occasion) coldMinutes() (cold []picture.Level) {
	warm := coldFactor * (o.settled.Sum + 2*math.Sqrt(o.settled.Sum) + 1) / o.settled.Count
	first := sumOf(o.minutes[:firstMinutes])
	if !isAbove(first, warm) && !isAbove(o.minutes[0], warm) {
		return nil
	}
	warm = max(warm, first.Mean()/50) // or stray errors would draw it out
	var excess, most float64
	for i, l := range o.minutes {
		excess += l.Sum - warm*l.Count
		if excess > most {
			cold, most = o.minutes[:i+1], excess
		}
		if showsWarm(o.minutes[len(cold):i+1], warm, first.Mean()) { // what comes later, such as a backend's restart, is no part of it
			break
		}
	}
	return cold
}

// showsWarm needs so many minutes and events that the start's trouble would have shown in them.
func showsWarm(minutes []picture.Level, warm, cold float64) bool {
	sum := sumOf(minutes)
	return len(minutes) >= settledMinutes && sum.Mean() <= warm && cold*sum.Count >= MinRequests
}

func sumOf(levels []picture.Level) (sum picture.Level) {
	for _, l := range levels {
		sum = sum.Plus(l)
	}
	return sum
}

// trim drops a trickle before the real traffic. It drops all of an old counter that Prometheus only began to see.
func trim(all []picture.Counts, counter Counter) (minutes []picture.Level) {
	const factor = 10
	if len(all) < minMinutes {
		return nil
	}
	usual := all[len(all)-2].Requests()
	if all[0].Requests() > factor*usual {
		return nil
	}
	for i := range all {
		if minutes != nil || factor*all[i].Requests() >= usual {
			minutes = append(minutes, counter(&all[i]))
		}
	}
	return minutes[:min(len(minutes), maxMinutes)]
}
