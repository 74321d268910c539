package daemon

import (
	"context"
	"time"
)

const (
	clockCheckInterval = time.Second
	// clockStepProbation is how long a step of the machine's clock must last until the daemon follows it.
	clockStepProbation = 3 * time.Minute
	// maxClockSkewAtStart is how far the machine's clock may differ from Prometheus's, and still be started with.
	maxClockSkewAtStart = time.Minute
)

// startClockAtPrometheusTimeIfFarOff is for a machine that has just booted, and whose clock isn't set yet.
func (d *Daemon) startClockAtPrometheusTimeIfFarOff(ctx context.Context) error {
	if skew, _ := d.measureSmallestPrometheusClockSkew(ctx); skew.Abs() > maxClockSkewAtStart {
		if skew < 0 {
			skew -= time.Second // it is only exact to a second, and rules must not query the future
		}
		d.clock.step(skew)
		d.measureSmallestPrometheusClockSkew(ctx) // replaces the skew that the sources remember
	}
	return nil
}

// measureSmallestPrometheusClockSkew returns how far the external server that agrees best is ahead of the daemon.
func (d *Daemon) measureSmallestPrometheusClockSkew(ctx context.Context) (smallest time.Duration, isKnown bool) {
	ctx, cancel := context.WithTimeout(ctx, clockCheckInterval)
	defer cancel()
	for _, source := range d.externalPrometheusSources {
		if skew, ok := source.MeasureClockSkew(ctx); ok && (!isKnown || skew.Abs() < smallest.Abs()) {
			smallest, isKnown = skew, true
		}
	}
	return smallest, isKnown
}

// followLastingClockSteps runs until ctx ends.
func (d *Daemon) followLastingClockSteps(ctx context.Context) error {
	var logged time.Duration
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(clockCheckInterval):
		}
		e := d.clock.currentWallClockError()
		if e.ahead != logged {
			logged = e.ahead
			d.cfg.Log.Warn("the difference between this machine's clock and Bakewatch's has changed", "machine_ahead_by", e.ahead.Round(time.Second/10))
		}
		if e.ahead != 0 && e.until.Sub(e.from) >= clockStepProbation {
			d.followClockStep(ctx, e.ahead)
		}
	}
}

func (d *Daemon) followClockStep(ctx context.Context, by time.Duration) {
	step := func() {
		d.clock.followWallClock(by)
		for _, server := range d.embeddedPrometheusServers {
			if err := server.FollowClockStepBack(ctx, d.clock.now(), -by); err != nil {
				d.cfg.Log.Warn("the embedded Prometheus stores nothing until the clock has caught up", "err", err)
			}
		}
	}
	skew, isKnown := d.measureSmallestPrometheusClockSkew(ctx)
	switch owner := d.ownerOfAllLanesIfActive.Load(); {
	case by.Abs() <= maxClockSkew:
		step()
	case isKnown && skew.Abs() < (skew-by).Abs():
		// Prometheus confirms the daemon's time.
	case owner == nil:
		step()
	default:
		_ = owner.StepClock(ctx, by, step) // after an error, the next check tries again
	}
}
