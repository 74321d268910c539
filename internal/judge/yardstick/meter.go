package yardstick

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Meter holds a version's last minutes to a Yardstick. It leaves out minutes without events.
type Meter struct {
	Yardstick
	minute  time.Duration
	begin   time.Time
	open    reading
	minutes []reading
	finding Finding
}

// reading is a level, and the sum that it would have if nothing had changed.
type reading struct {
	Level
	expected float64
	from     time.Time
}

func (r reading) usual() float64 { return r.expected / r.Count }

func sum(readings ...reading) (all reading) {
	for _, r := range readings {
		all = reading{all.Plus(r.Level), all.expected + r.expected, cmp.Or(all.from, r.from)}
	}
	return all
}

// Finding is about the last whole minute, and those before it.
type Finding struct {
	// Excess is the rise as a multiple of its limit, in the window where that is largest.
	Excess float64
	// Now is the last block of that window, and Usual what its mean would be if nothing had changed.
	Now   Level
	Usual float64
	// Since is when the rise began, if it is beyond the limit.
	Since time.Time
	// Minutes counts those with events. The last Raised of them would be beyond a limit if they lasted.
	Minutes, Raised int
	// IsSharp says that the last minute is beyond even the limit for short rises.
	IsSharp bool

	window int
}

// IsBeyond reports whether the measure is worse than ordinary.
func (f Finding) IsBeyond() bool { return f.Excess > 1 }

// IsInDoubt reports whether a pass should wait: the rise is sharp, or has filled most of the time. A drift does neither.
func (f Finding) IsInDoubt() bool { return f.Raised > 1 && (f.IsSharp || 2*f.Raised > f.Minutes) }

// NewMeter takes a shorter minute for a very short bake.
func (y *Yardstick) NewMeter(minute time.Duration) *Meter {
	return &Meter{Yardstick: *y, minute: minute}
}

// Add takes the steps in order. usual is Yardstick.Usual, unless a control or a mix of routes leads to expect another mean.
func (m *Meter) Add(from, to time.Time, now Level, usual float64) {
	if now.IsKnown() && (Level{Sum: usual, Count: 1}).IsKnown() {
		m.open = sum(m.open, reading{now, usual * now.Count, from})
	}
	if !m.open.IsKnown() || to.Sub(m.open.from) < m.minute {
		return
	}
	if len(m.minutes) == windows[len(windows)-1].liveMinutes() {
		m.minutes = slices.Delete(m.minutes, 0, 1)
	}
	m.minutes = append(m.minutes, m.open)
	m.begin = cmp.Or(m.begin, m.open.from)
	m.open = reading{}
	if !m.finding.IsBeyond() {
		m.allowForDrift(to.Sub(m.begin))
	}
	m.finding = m.judge()
}

// allowForDrift widens the limits once a watch outlasts the pretended bakes, because the time of day keeps moving a measure.
func (m *Meter) allowForDrift(age time.Duration) {
	const maxBakes = 3 // the longest watch by default
	bakes := min(maxBakes, float64(age)/float64(m.bake))
	for k, mark := range m.marks {
		m.marks[k].limit = max(mark.limit, bakes*float64(mark.ofPast))
	}
}

// liveMinutes has one block more than the past needed, because a burst that filled one row there may touch two blocks here.
func (w window) liveMinutes() int { return w.minutes * (w.blocks + 1) }

// Finding is zero before the first whole minute.
func (m *Meter) Finding() Finding { return m.finding }

// Describe returns a sentence such as "In the last week, nothing rose by more than 40%.", or "" with too little past.
func (m *Meter) Describe() string { return m.describe(m.finding.window) }

func (m *Meter) judge() Finding {
	last := m.minutes[len(m.minutes)-1]
	f := Finding{Now: last.Level, Usual: last.usual(), Minutes: m.finding.Minutes + 1}
	f.IsSharp = m.excess(0, last.Level, last.usual()) > 1
	var since time.Time
	for k, w := range windows {
		if m.excess(k, last.Level, last.usual()) > 1 {
			f.Raised = m.finding.Raised + 1
		}
		// The oldest block may be a part of one, so that a rise from the start shows sooner.
		if len(m.minutes) <= w.liveMinutes()-w.minutes {
			continue
		}
		its := m.minutes[max(0, len(m.minutes)-w.liveMinutes()):]
		if excess := m.findLeastExcess(k, its); excess > f.Excess {
			block := sum(its[len(its)-w.minutes:]...)
			f.Excess, f.Now, f.Usual, f.window = excess, block.Level, block.usual(), k
			since = its[0].from
		}
	}
	if f.IsBeyond() {
		f.Since = cmp.Or(m.finding.Since, since)
	}
	return f
}

func (m *Meter) findLeastExcess(window int, minutes []reading) float64 {
	least, size := math.Inf(1), windows[window].minutes
	for end := len(minutes); end > 0; end -= size {
		block := sum(minutes[max(0, end-size):end]...)
		least = min(least, m.excess(window, block.Level, block.usual()))
	}
	return least
}
