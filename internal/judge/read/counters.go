package read

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// maxGap is how long a series may be away and still count with what it gained meanwhile. It is Prometheus' lookback.
	maxGap = 5 * time.Minute
	// seriesMemory is how long a series that comes back is told from a new one.
	seriesMemory = time.Hour
	// restartRoom is how many of its largest steps a process may have counted by its first scrape.
	restartRoom = 3
)

// quantity is what a counter counts. Those of answers can be combined.
type quantity uint8

const (
	requests quantity = 1 << iota
	failed
	rejected
	unavailable
	failedAtCallers
	timed   // a histogram's count
	seconds // its sum
	bucket
)

// field tells the counters of a track apart.
type field struct {
	quantity quantity
	// isRange is for a bucket that counts only within its bound. Others count up to its upper end.
	isRange bool
	bound   picture.Bound
}

// isTotal reports whether the counter has all requests of its track. Only such a one tells a reset: others may be higher again already.
func (f field) isTotal() bool {
	return f.quantity&(requests|timed) != 0 || f.isCumulative() && math.IsInf(f.bound.High, 1)
}

func (f field) isCumulative() bool { return f.quantity == bucket && !f.isRange }

// counter is one series.
type counter struct {
	field
	value, last      float64
	increase         float64 // of this step
	largestIncrease  float64
	isPresent, isNew bool
	wasAway          bool    // while the others of its track were there
	overlap          float64 // see discountOverlap
}

// track is the counters that one process has for the same requests, such as the buckets of a route.
type track struct {
	counters  []counter // sorted by their bounds
	owner     *owner
	class     *class
	readAt    time.Time // zero: it is new
	isPresent bool
	isSum     bool            // of the server, which series can enter and leave
	skipped   float64         // see picture.Step
	isRenamed bool            // another track goes on for it
	bounds    []picture.Bound // of the last step
	// mayBeOfOld says that it didn't fall when its owner was reset. The step may have had the last sample of the old process.
	mayBeOfOld bool
}

// follow is count, and returns what the movement says about the owner.
func (t *track) follow(gap time.Duration) movement {
	moved := t.count(gap)
	isKnownReset := t.mayBeOfOld
	t.mayBeOfOld = moved == grew && !t.readAt.IsZero() // until the owner's movement is known
	if isKnownReset {
		return grew
	}
	return moved
}

// set notes a counter's value at this step.
func (t *track) set(f field, value float64) {
	t.isPresent = true
	place := len(t.counters)
	for i := range t.counters {
		c := &t.counters[i]
		if c.field == f {
			c.value, c.isPresent = value, true
			return
		}
		if c.bound.High > f.bound.High {
			place = min(place, i)
		}
	}
	t.counters = slices.Insert(t.counters, place, counter{field: f, value: value, isPresent: true, isNew: true})
}

// movement is how a counter has changed.
type movement uint8

const (
	grew movement = iota
	// shrank is a fall to more than a new process could have counted, as when series leave a sum. Nothing is counted.
	shrank
	wasReset
)

func (c *counter) movement(followsGap bool) movement {
	switch {
	case c.value >= c.last:
		return grew
	case followsGap, c.value <= c.last/2, c.value <= restartRoom*cmp.Or(c.largestIncrease, min(c.last, maxFirstIncrease)):
		return wasReset
	}
	return shrank
}

// maxFirstIncrease stands for the largest step of a counter that hasn't moved yet.
const maxFirstIncrease = 100

// all returns a counter of all its requests. A histogram with ranges has none of its own.
func (t *track) all() (sum counter) {
	for i := range t.counters {
		switch c := &t.counters[i]; {
		case !c.isPresent:
		case c.isTotal():
			return *c
		case c.isRange:
			sum.value += c.value
			sum.last += c.last
			sum.largestIncrease += c.largestIncrease
			sum.overlap += c.overlap
		}
	}
	return sum
}

// count sets the increases. gap is for how long the track was missing from answers.
func (t *track) count(gap time.Duration) movement {
	if t.isSum {
		t.discountOverlap(gap)
	}
	all := t.all()
	total := all.movement(gap > 0)
	t.isRenamed = t.isRenamed && all.value == all.last
	for i := range t.counters {
		if c := &t.counters[i]; c.isPresent && c.isCumulative() && c.value < c.last-0.5 { // a cut through a native histogram has rounding errors
			total = max(total, shrank)
		}
	}
	hasBegun := t.readAt.IsZero() || total == wasReset
	for i := range t.counters {
		c := &t.counters[i]
		if !c.isPresent {
			if hasBegun {
				c.last = 0
			}
			c.wasAway = true
			continue
		}
		// A part of a sum that falls while the total grows has only lost series.
		canResetAlone := c.quantity != seconds && !c.isCumulative() && (!t.isSum || c.wasAway || all.value == 0)
		c.increase = c.findIncrease(hasBegun || canResetAlone && total == grew && c.movement(gap > 0) == wasReset, total, gap)
		if !c.isNew {
			c.largestIncrease = max(c.largestIncrease, c.increase)
		}
		if c.isTotal() && gap >= maxGap && total == grew {
			t.skipped = c.value - c.last
		}
		c.last, c.wasAway = c.value, false
		if c.isNew && !hasBegun && c.isCumulative() && !c.isTotal() {
			c.increase = math.NaN() // what it had one step ago is unknown
		}
	}
	return total
}

func (c *counter) findIncrease(hasBegun bool, total movement, gap time.Duration) float64 {
	switch {
	case hasBegun:
		return c.value
	case total == shrank, gap >= maxGap:
		return 0
	case c.quantity == seconds:
		return c.value - c.last // a negative duration must show
	}
	return max(0, c.value-c.last)
}

// endStep forgets buckets that have gone, so that no two of them count over different times.
func (t *track) endStep() {
	if t.isPresent {
		t.counters = slices.DeleteFunc(t.counters, func(c counter) bool { return !c.isPresent && c.isCumulative() && !c.isTotal() })
	}
	t.isPresent, t.skipped = false, 0
	for i := range t.counters {
		c := &t.counters[i]
		c.isPresent, c.isNew, c.increase = false, false, 0
	}
}

// total returns the requests since its process started.
func (t *track) total() float64 {
	for i := range t.counters {
		if t.counters[i].isTotal() {
			return t.counters[i].last
		}
	}
	return 0
}

var errNoLastBucket = rules.NewQueryError(rules.QueryResultWrongType, `the histogram has no bucket le="+Inf"`)

// fill sets counts to the increases of this step. It reuses their memory.
func (t *track) fill(counts *picture.Counts, unitsPerSecond float64) error {
	*counts = picture.Counts{Durations: picture.Durations{Buckets: picture.Buckets{Counts: counts.Durations.Buckets.Counts[:0]}}}
	d, sum := &counts.Durations, math.NaN()
	var answered quantity
	for i := range t.counters {
		switch c := &t.counters[i]; {
		case !c.isPresent, c.quantity == bucket:
		case c.quantity == timed:
			d.Count, d.HasSeries = c.increase, true
		case c.quantity == seconds:
			sum = c.increase / unitsPerSecond
		default: // two counters may tell of the same failures, such as requests with status 500 and errors. They count once.
			told := t.class.widen(c.quantity)
			setAnswers(&counts.Answers, told&^answered, c.increase)
			answered |= told
		}
	}
	if isAmount(sum) {
		d.Seconds = sum
	} else if d.Count > 0 {
		d.Seconds = math.NaN()
	}
	return t.fillBuckets(d)
}

func setAnswers(a *picture.Answers, q quantity, n float64) {
	if q&requests != 0 {
		a.All, a.HasSeries = n, true
	}
	if q&failed != 0 {
		a.Failed = n
	}
	if q&rejected != 0 {
		a.Rejected = n
	}
	if q&unavailable != 0 {
		a.Unavailable = n
	}
	if q&failedAtCallers != 0 {
		a.FailedAtCallers = n
	}
}

func (t *track) fillBuckets(d *picture.Durations) error {
	bounds := make([]picture.Bound, 0, 32)
	var low, below float64
	for i := range t.counters {
		switch c := &t.counters[i]; {
		case !c.isPresent, c.quantity != bucket, math.IsNaN(c.increase):
		case c.isRange:
			bounds = append(bounds, c.bound)
			d.Buckets.Counts = append(d.Buckets.Counts, c.increase)
		default:
			bounds = append(bounds, picture.Bound{Low: low, High: c.bound.High})
			d.Buckets.Counts = append(d.Buckets.Counts, c.increase-below)
			low, below = c.bound.High, c.increase
		}
	}
	if !slices.Equal(bounds, t.bounds) {
		t.bounds = append([]picture.Bound(nil), bounds...)
	}
	d.Buckets.Bounds = t.bounds
	d.HasSeries = d.HasSeries || len(bounds) > 0
	if low != 0 && !math.IsInf(low, 1) {
		return errNoLastBucket
	}
	return nil
}
