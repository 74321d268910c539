package shift

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
)

// Gauge follows the mean or the middle.
type Gauge struct {
	// IsSlow says that it is beyond the yardstick, and not only in the warm-up.
	IsSlow bool
	// IsJudged and HasControl are of the last block.
	IsJudged, HasControl bool
	// WarmBlocks counts the last slow blocks in a row after the warm-up. ConfirmedBlocks counts those that a control confirmed.
	WarmBlocks, ConfirmedBlocks int

	meter       *yardstick.Meter
	usualBlocks int // in a row
}

func newGauge(y yardstick.Yardstick) Gauge { return Gauge{meter: y.NewMeter(0)} }

// IsSuspicious reports whether the version must not pass now.
func (g *Gauge) IsSuspicious() bool {
	return g.IsSlow || g.IsJudged && g.meter.Finding().IsInDoubt()
}

// IsRising reports whether the last block would be slow if it lasted.
func (g *Gauge) IsRising() bool { return g.IsJudged && g.usualBlocks == 0 }

// IsSettled reports whether the bake may end early.
func (g *Gauge) IsSettled() bool { return g.usualBlocks >= guard.SlowBlocks }

// Onset is zero unless it is beyond the yardstick.
func (g *Gauge) Onset() time.Time { return g.meter.Finding().Since }

func (g *Gauge) add(b *block, now yardstick.Level, usual float64, hasControl bool) {
	g.meter.Add(b.from, b.to, now, usual)
	found := g.meter.Finding()
	g.IsJudged, g.HasControl = true, hasControl
	switch {
	case found.Raised == 0:
		g.WarmBlocks, g.ConfirmedBlocks = 0, 0
		g.usualBlocks++
	case b.isCold:
		g.usualBlocks = 0
	default:
		g.usualBlocks = 0
		g.WarmBlocks++
		g.ConfirmedBlocks++
	}
	if !hasControl {
		g.ConfirmedBlocks = 0
	}
	switch { // once slow, it stays so for as long as it is beyond the yardstick
	case !found.IsBeyond():
		g.IsSlow = false
	case !g.IsSlow && g.WarmBlocks > 0:
		g.IsSlow = !guard.IsOnHold(guard.Symptom{WarmSlowBlocks: g.WarmBlocks})
	}
}

// skip is for a block that can't be judged.
func (g *Gauge) skip() { *g = Gauge{meter: g.meter} }
