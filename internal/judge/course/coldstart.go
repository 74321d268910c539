package course

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// ColdStart is how a service's instances start. The zero value is unknown.
type ColdStart struct {
	// Share of the events may be bad for Duration. Both have room for a start that is worse than any before.
	Share    float64
	Duration time.Duration
	IsClean  bool
}

const (
	maxDuration = 25 * time.Minute
	// A start is followed for so many minutes.
	minMinutes, maxMinutes = 8, 25
	// settledMinutes at the end of a start show how the instance does when it is warm, and firstMinutes whether it was cold.
	settledMinutes, firstMinutes = 4, 3
	// coldFactor is how many times worse than a warm instance a cold one is at least.
	coldFactor = 1.25
	// It takes so many clean starts, on two occasions, and so many events in their first minutes, to expect another.
	minCleanStarts, minCleanEvents = 3, 500
)

// LearnColdStart takes the worst share that is usual for a measure. One occasion among several lengthens no warm-up: it may have been an outage.
func LearnColdStart(p *picture.FleetPast, counter Counter, null float64) (h ColdStart) {
	var lengths []int
	var first eprocess.Counts
	count := 0
	for _, starts := range p.Starts {
		o := sumStarts(starts, counter, null)
		if o.starts == 0 {
			continue
		}
		length, share := o.coldMinutes()
		lengths, h.Share = append(lengths, length), max(h.Share, min(1, 2*share))
		first, count = first.Plus(eprocess.Sum(o.minutes[:firstMinutes])), count+o.starts
	}
	if h.Share == 0 {
		return ColdStart{IsClean: p.StartsErr == nil && len(lengths) >= 2 && count >= minCleanStarts && first.Total >= minCleanEvents && !isAbove(first, null)}
	}
	slices.Sort(lengths)
	h.Duration = min(maxDuration, time.Duration(lengths[max(0, len(lengths)-2)])*time.Minute*3/2+time.Minute)
	return h
}

// occasion is the sum of starts, by their age.
type occasion struct {
	starts  int
	minutes [maxMinutes]eprocess.Counts
	settled eprocess.Counts
}

// sumStarts leaves out instances that stayed bad. They were of a bad version, whether or not Bakewatch knows it.
func sumStarts(starts []*picture.Start, counter Counter, null float64) (o occasion) {
	for _, s := range starts {
		minutes := trim(s.Minutes, counter)
		if len(minutes) < minMinutes || !s.Mark.IsHealthy() {
			continue
		}
		settled := eprocess.SumLast(minutes, settledMinutes)
		if settled.Total == 0 || isAbove(settled, 2*null) {
			continue
		}
		o.starts, o.settled = o.starts+1, o.settled.Plus(settled)
		for i, c := range minutes {
			o.minutes[i] = o.minutes[i].Plus(c)
		}
	}
	return o
}

// coldMinutes returns the most likely end of the cold start, and its worst share. Both are 0 for a clean one.
func (o *occasion) coldMinutes() (length int, worst float64) {
	warm := coldFactor * (o.settled.Bad + 2*math.Sqrt(o.settled.Bad) + 1) / o.settled.Total
	first := eprocess.Sum(o.minutes[:firstMinutes])
	if !isAbove(first, warm) && !isAbove(o.minutes[0], warm) {
		return 0, 0
	}
	warm = max(warm, first.BadShare()/50) // or stray errors would draw it out
	var excess, most float64
	for i, c := range o.minutes {
		if excess += c.Bad - warm*c.Total; excess > most {
			length, most = i+1, excess
		}
	}
	for _, c := range o.minutes[:length] {
		worst = max(worst, c.BadShare())
	}
	return length, worst
}

// trim drops a trickle before the real traffic. It drops all of an old counter that Prometheus only began to see.
func trim(all []picture.Counts, counter Counter) (minutes []eprocess.Counts) {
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
