package losses

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/rules"
)

// total is the good answers of all versions. It tells those that are lost from those that moved.
type total struct {
	*bake
	// before is their rate before the version, and drift the part by which that may change within minutes.
	before, drift float64
	noise         noise
	// edge is the time on each side of a sudden fall that shows it best.
	edge time.Duration
	// recent remembers some minutes, and latest only an edge.
	recent, latest average
	// sum is from the deployment up to an age.
	sum         float64
	summedUntil time.Duration
}

const (
	// driftsOfMedian make two standard deviations of the median change.
	driftsOfMedian = 3
	// clearDrifts are hardly ever exceeded during a bake.
	clearDrifts = 2
	// recentHours have enough changes and about the same demand, and are more than twice as long as most surges.
	recentHours = 3 * time.Hour
	// unknownDrift is that of a usual service.
	unknownDrift = 0.1
)

func (t *total) learn(past *picture.Past) {
	t.noise = learnNoise(t.lastRates(past.Minutes))
	t.edge = t.noise.bestSpan(t.Minute, memoryMinutes)
	steps := past.HealthySteps()
	for _, step := range steps[min(1, len(steps)):] { // the first count of a series may be its whole past
		t.remember(t.count(&step.Whole.Counts).good)
	}
	t.before, t.drift = t.recent.rate(), unknownDrift

	if changes := sortChanges(meansOf(t.lastRates(past.Week)), 1); len(changes) > 2 {
		t.drift = driftsOfMedian * changes[len(changes)/2]
	}
}

func (t *total) lastRates(rows picture.Rows) yardstick.Series {
	return t.ratesOf(picture.Rows{Duration: rows.Duration, List: rows.Last(recentHours)})
}

func (t *total) remember(good float64) {
	t.recent.add(good, t.Interval, memoryMinutes*t.Minute)
	t.latest.add(good, t.Interval, t.edge/2)
}

func (t *total) add(step *picture.Step) {
	good := t.count(&step.Whole.Counts).good
	t.remember(good)
	t.sum += good
	t.summedUntil += t.Interval
}

// onset is the total when a loss began.
type onset struct {
	rate, sum float64
	// gap is how much earlier the rate was taken.
	age, gap time.Duration
	// These are the rates on both sides of the very moment.
	justBefore, justAfter float64
}

// mark is for a loss that begins with the next step. One of the first minutes may have begun before the version was announced.
func (t *total) mark() onset {
	o := onset{rate: t.recent.rate(), sum: t.sum, age: t.summedUntil, justBefore: t.latest.rate()}
	if o.age < rules.MaxDeployAnnouncementDelay && t.before > o.rate {
		return t.backdate(o)
	}
	return o
}

// backdate compares with the time before the version.
func (t *total) backdate(o onset) onset {
	o.rate, o.gap = t.before, o.age
	return o
}

// follow is called at each step of a loss.
func (t *total) follow(o *onset) {
	if t.summedUntil-o.age <= max(t.edge, t.Interval) {
		o.justAfter = o.rate - t.fallSince(*o)
	}
}

// fallSince is in answers a second.
func (t *total) fallSince(o onset) float64 {
	return o.rate - ratio(t.sum-o.sum, (t.summedUntil-o.age).Seconds())
}

// weigh takes what a part lacks, in answers a second. A fall must last, but its edge may show it best, because drift needs time.
func (t *total) weigh(lacking float64, o onset) odds {
	// A fading average is as exact as a plain one of twice its memory.
	since := weigh(t.fallSince(o), lacking, o.rate*t.noise.deviation(2*memoryMinutes*t.Minute, o.gap, t.summedUntil-o.age))
	atEdge := weigh(1-ratio(o.justAfter, o.justBefore), ratio(lacking, o.rate), t.noise.deviation(t.edge, 0, t.edge))
	switch {
	case since <= -clearOdds, o.justBefore == 0:
		return since
	case since > 0 && t.lacksGravely(lacking, o):
		return max(since, clearOdds)
	case since > 0 && lacking >= graveShare*o.rate:
		return max(since, atEdge+graveOdds)
	}
	return max(since, atEdge)
}

// clearFall returns the part of the total that drift doesn't take.
func (t *total) clearFall(least float64) float64 {
	return max(least, min(partShare, clearDrifts*t.drift))
}

// lacksGravely needs a clear fall, because people are then told before an ordinary dip would end.
func (t *total) lacksGravely(lost float64, o onset) bool {
	return lost >= graveShare*o.rate && t.fallSince(o) >= t.clearFall(graveShare)*o.rate
}
