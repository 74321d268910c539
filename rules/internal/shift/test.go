package shift

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
)

const (
	minPastRequests = 100
)

// Test measures blocks of at least a minute and yardstick.ManyRequests. It judges nothing unless LearnPast was called.
type Test struct {
	*Survey
	// BlockDuration is a minute, unless the bake is very short.
	BlockDuration time.Duration
	// NeedsControl is for plans that don't compare with the time before.
	NeedsControl bool

	Mean, Middle Gauge
	// Slight is the mean with no regard for chance or worse_by, so it needs a second witness.
	Slight Gauge
	// ClearBlocks counts the last blocks in a row that were clearly slower, also in the warm-up.
	ClearBlocks int

	routes     routes
	rate       float64 // of requests a second, in the last healthy row
	open, last block
	note       string
	middleEdge int // of the last block
	blocks     int
}

type block struct {
	version, control tally
	from, to         time.Time
	isCold           bool
}

// LearnPast finds what is usual, and how far it ordinarily rises within a bake.
func (t *Test) LearnPast(past *picture.Past, deployedAt time.Time, bake time.Duration) {
	c := yardstick.Config{DeployedAt: deployedAt, Bake: bake, NeedsTwoDays: true}
	t.Mean, t.Middle = newGauge(t.learnMean(c, past)), newGauge(t.learnMiddle(c, past))
	t.Slight = newGauge(t.Mean.meter.WithoutFloors())
	t.routes.whole.mean = t.Mean.meter.Usual
	if t.Middle.meter.HasUsual {
		t.routes.whole.above = t.above
	}
	t.routes.learn(past, t.edges)
	for _, r := range past.Week.Last(day) {
		if r.Mark.IsHealthy() {
			t.rate = r.Durations.Requests() / past.Week.Duration.Seconds()
		}
	}
}

// HasPast reports whether there is anything to compare with.
func (t *Test) HasPast() bool { return t.UsualMean() > 0 || t.routes.whole.above != nil }

// UsualMean is in seconds; 0: unknown.
func (t *Test) UsualMean() float64 { return t.routes.whole.mean }

// Step is one evaluation.
type Step struct {
	From, To         time.Time
	Version, Control *picture.Traffic
	IsCold           bool
	// IsShared says that other services are slow too.
	IsShared bool
	// HasNoTail lets the middle stand in for a tail that can't be compared.
	HasNoTail bool
}

// Add counts a step, and judges its block if that is full.
func (t *Test) Add(s Step) {
	b := &t.open
	if b.version.requests() == 0 {
		*b = block{from: s.From}
	}
	b.to, b.isCold = s.To, b.isCold || s.IsCold
	t.note = b.version.add(&t.routes, t.edges, s.Version)
	b.control.add(&t.routes, t.edges, s.Control)
	if b.to.Sub(b.from) < t.BlockDuration || b.version.requests() < yardstick.ManyRequests {
		return
	}

	measureMean := func(control *tally) (yardstick.Level, float64) {
		return b.version.Level, expectMean(&b.version, control)
	}
	t.judge(&t.Mean, s, b.version.Count, b.control.Count, measureMean)
	t.judge(&t.Slight, s, b.version.Count, b.control.Count, measureMean)
	t.judge(&t.Middle, s, b.version.total, b.control.total, func(control *tally) (now yardstick.Level, usual float64) {
		minShare := minMiddleShare
		if s.HasNoTail {
			minShare = 0
		}
		now, t.middleEdge = t.measureMiddle(&b.version, control, minShare)
		return now, t.Middle.meter.Usual
	})
	t.ClearBlocks++
	if !t.isClear(b) {
		t.ClearBlocks = 0
	}
	t.last, t.open = *b, block{}
	t.blocks++
}

func (t *Test) judge(g *Gauge, s Step, count, controlCount float64, measure func(control *tally) (now yardstick.Level, usual float64)) {
	var control *tally
	if controlCount >= course.MinRequests { // it only has to show that it isn't as slow
		control = &t.open.control
	}
	if !g.meter.HasUsual || count < yardstick.ManyRequests/2 || t.NeedsControl && control == nil {
		g.skip()
		return
	}
	now, usual := measure(control)
	if s.IsShared && control == nil {
		usual = now.Mean()
	}
	g.add(&t.open, now, usual, control != nil)
}

// Leader returns the mean, unless the middle shows more.
func (t *Test) Leader() *Gauge {
	mean, middle := &t.Mean, &t.Middle
	if !mean.IsSlow && (middle.IsSlow || middle.IsRising() && !mean.IsSuspicious()) || !mean.IsJudged && middle.IsJudged {
		return middle
	}
	return mean
}

// IsMixUnknown reports whether a changed mix of routes may look like a slowdown.
func (t *Test) IsMixUnknown() bool { return t.routes.areTooMany || t.last.version.hasNewRoutes }

// CanJudgeMean reports whether the mean has a past, and the last step a valid sum.
func (t *Test) CanJudgeMean() bool { return t.UsualMean() > 0 && t.note == "" }

// HasServed reports whether the version has had a request.
func (t *Test) HasServed() bool { return t.blocks > 0 || t.open.version.requests() > 0 }

// HasEnoughTraffic reports whether a large slowdown would have been noticed.
func (t *Test) HasEnoughTraffic() bool {
	return t.blocks >= guard.SlowBlocksToClaim && t.Mean.IsJudged || t.Mean.usualBlocks > 0
}

// ForecastBlocks returns when so many more blocks will be full.
func (t *Test) ForecastBlocks(n int) time.Time {
	return t.last.to.Add(time.Duration(n) * t.last.to.Sub(t.last.from))
}
