package clock

import (
	"context"
	"log/slog"
	"time"
)

const (
	clockCheckInterval = time.Second
	// clockStepProbation is how long a step of the machine's clock must last until the daemon follows it.
	clockStepProbation = 3 * time.Minute
	// maxClockSkewAtStart is how far the machine's clock may differ from Prometheus's, and still be started with.
	maxClockSkewAtStart = time.Minute
)

// Follower steps a clock once a step of the machine's has lasted, unless Prometheus contradicts it.
type Follower struct {
	Clock      *Steady
	SkewMeters []func(context.Context) (time.Duration, bool)                        // one for each external Prometheus
	Stores     []func(ctx context.Context, now time.Time, back time.Duration) error // tell each embedded one of a step
	Jump       func(ctx context.Context, by time.Duration, step func())             // calls step when the watches are ready for it
	Log        *slog.Logger
}

// SetIfFarOff is for a machine that has just booted, and whose clock isn't set yet.
func (f *Follower) SetIfFarOff(ctx context.Context) error {
	if skew, _ := f.measureSkew(ctx); skew.Abs() > maxClockSkewAtStart {
		if skew < 0 {
			skew -= time.Second // it is only exact to a second, and rules must not query the future
		}
		f.Clock.step(skew)
		f.measureSkew(ctx) // replaces the skew that the sources remember
	}
	return nil
}

// measureSkew returns how far the external server that agrees best is ahead of the daemon.
func (f *Follower) measureSkew(ctx context.Context) (smallest time.Duration, isKnown bool) {
	ctx, cancel := context.WithTimeout(ctx, clockCheckInterval)
	defer cancel()
	for _, measure := range f.SkewMeters {
		if skew, ok := measure(ctx); ok && (!isKnown || skew.Abs() < smallest.Abs()) {
			smallest, isKnown = skew, true
		}
	}
	return smallest, isKnown
}

// Run runs until ctx ends.
func (f *Follower) Run(ctx context.Context) error {
	var logged time.Duration
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(clockCheckInterval):
		}
		e := f.Clock.currentWallClockError()
		if e.ahead != logged {
			logged = e.ahead
			f.Log.Warn("the difference between this machine's clock and Bakewatch's has changed", "machine_ahead_by", e.ahead.Round(time.Second/10))
		}
		if e.ahead != 0 && e.until.Sub(e.from) >= clockStepProbation {
			f.followClockStep(ctx, e.ahead)
		}
	}
}

func (f *Follower) followClockStep(ctx context.Context, by time.Duration) {
	step := func() {
		f.Clock.followWallClock(by)
		for _, tell := range f.Stores {
			if err := tell(ctx, f.Clock.Now(), -by); err != nil {
				f.Log.Warn("the embedded Prometheus stores nothing until the clock has caught up", "err", err)
			}
		}
	}
	skew, isKnown := f.measureSkew(ctx)
	switch {
	case by.Abs() <= MaxSkew:
		step()
	case isKnown && skew.Abs() < (skew-by).Abs():
		// Prometheus confirms the daemon's time.
	default:
		f.Jump(ctx, by, step)
	}
}
