package shift

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/picture"
)

// Test judges blocks of at least a minute and minRequests. It bets that a block is beyond its margin, which for a healthy
// version happens in at most 1 of 8 blocks. It happens far less often, but slow minutes come together.
type Test struct {
	*Survey
	// BlockDuration is a minute, unless the bake is very short.
	BlockDuration time.Duration
	// NeedsControl is for plans that don't compare with the time before.
	NeedsControl bool
	Mean, Middle Bet
	// ClearBlocks counts the last blocks in a row that were clearly slower, also in the warm-up.
	ClearBlocks int

	open, last block
	lastNote   string
	middleEdge int // of the last block
	blocks     int
}

type block struct {
	version, control tally
	from, to         time.Time
	isCold           bool
}

// Bet is the evidence about the mean or the middle.
type Bet struct {
	// EValue is 0 until a block was judged.
	EValue float64
	Onset  time.Time
	// IsSlow and HasControl are of the last block.
	IsSlow, HasControl bool
	// WarmBlocks counts the last slow blocks in a row after the warm-up. ConfirmedBlocks counts those that a control confirmed.
	WarmBlocks, ConfirmedBlocks int
	usualBlocks                 int  // in a row
	isFarBeyond                 bool // the last block was beyond twice the margin
}

const (
	gain      = 8
	spikeGain = 4  // too little for one row to prove anything
	largeGain = 32 // beyond twice the margin
	// suspiciousEValue takes two slow blocks. It is all that the warm-up can give.
	suspiciousEValue = gain * gain
	maxEValue        = 1e12
	minControlCount  = 10
)

// IsSuspicious reports whether the version must not pass now.
func (b *Bet) IsSuspicious() bool { return b.EValue >= suspiciousEValue }

// IsSettled reports whether the bake may end early.
func (b *Bet) IsSettled() bool { return b.usualBlocks >= 5 }

// gainOf returns what a rise by so many margins multiplies the evidence with; 0: the block isn't slow.
func gainOf(margins float64) float64 {
	switch {
	case margins > 2:
		return largeGain
	case margins > 1:
		return gain
	}
	return 0
}

func (b *Bet) add(factor float64, of *block, hasControl bool) {
	if b.EValue <= 1 {
		b.EValue, b.Onset = 1, of.from
	}
	b.isFarBeyond = factor == largeGain
	if b.IsSlow, b.HasControl = factor > 0, hasControl; !b.IsSlow {
		b.EValue, b.WarmBlocks, b.ConfirmedBlocks = max(1, min(b.EValue/gain, gain*suspiciousEValue)), 0, 0
		b.usualBlocks++
		return
	}
	b.usualBlocks = 0
	if of.isCold {
		b.EValue = max(b.EValue, min(b.EValue*factor, suspiciousEValue))
		return
	}
	b.EValue, b.WarmBlocks = min(b.EValue*factor, maxEValue), b.WarmBlocks+1
	if b.ConfirmedBlocks++; !hasControl {
		b.ConfirmedBlocks = 0
	}
}

// HasPast reports whether there is anything to compare with.
func (t *Test) HasPast() bool { return !t.isForTailOnly && (t.hasMean() || t.hasMiddle()) }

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
	if b.version.count+b.version.total == 0 {
		*b = block{from: s.From}
	}
	t.lastNote, b.isCold = b.version.add(t.Survey, s.Version), b.isCold || s.IsCold
	b.control.add(t.Survey, s.Control)
	if b.to = s.To; s.To.Sub(b.from) < t.BlockDuration || max(b.version.count, b.version.total) < minRequests {
		return
	}
	judge := func(bet *Bet, count, controlCount float64, findGain func(control *tally) float64) {
		switch hasControl := controlCount >= minControlCount; {
		case count < minRequests/2, t.NeedsControl && !hasControl:
			*bet = Bet{}
		case hasControl:
			bet.add(findGain(&b.control), b, true)
		case s.IsShared:
			bet.add(0, b, false)
		default:
			bet.add(findGain(nil), b, false)
		}
	}
	minShare := minMiddleShare
	if s.HasNoTail {
		minShare = 0
	}
	judge(&t.Mean, b.version.count, b.control.count, func(control *tally) float64 { return t.meanGain(&b.version, control) })
	judge(&t.Middle, b.version.total, b.control.total, func(control *tally) (factor float64) {
		factor, t.middleEdge = t.middleGain(&b.version, control, minShare)
		return factor
	})
	if t.isClear(b) {
		t.ClearBlocks++
	} else {
		t.ClearBlocks = 0
	}
	t.last, t.open, t.blocks = *b, block{}, t.blocks+1
}

// Leader returns the bet with more evidence.
func (t *Test) Leader() *Bet {
	if t.Middle.EValue > t.Mean.EValue {
		return &t.Middle
	}
	return &t.Mean
}

// IsMixUnknown reports whether a changed mix of routes may look like a slowdown.
func (t *Test) IsMixUnknown() bool { return t.isMixUnknown || t.last.version.hasNewRoutes }

// CanJudgeMean reports whether the mean has a past, and the last step a valid sum.
func (t *Test) CanJudgeMean() bool { return t.hasMean() && t.lastNote == "" }

// HasServed reports whether the version has had a request.
func (t *Test) HasServed() bool { return t.blocks > 0 || t.open.version.count+t.open.version.total > 0 }

// HasEnoughTraffic reports whether a large slowdown would have been noticed.
func (t *Test) HasEnoughTraffic() bool {
	return t.blocks >= 2 && t.Mean.EValue > 0 || t.Mean.usualBlocks > 0
}

// ForecastBlocks returns when so many more blocks will be full.
func (t *Test) ForecastBlocks(n int) time.Time {
	return t.last.to.Add(time.Duration(n) * t.last.to.Sub(t.last.from))
}
