package draw

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	canaryStage  = 10 * minute // the tool goes on after it, unless the version was rolled back
	blueStandby  = 10 * minute
	drainTime    = 10
	batches      = 4 // as in Kubernetes
	toggledShare = 0.5
)

type rollout struct {
	fresh []*instance // they run the new code
	// Both are 0 if no new instance ever serves.
	firstWorkAt, endsAt int
}

// deploy adds all instances of the watched service, and the events of its release.
func (w *world) deploy() {
	s := w.service
	var old []*instance
	for range s.instances {
		old = append(old, w.addInstance(watched, oldVersion, -2*s.past(), tick))
	}
	if s.hasEarlierRelease {
		for _, i := range old {
			i.version = earlierVersion
		}
		for n := s.moreReleases; n > 0; n-- {
			old = w.replace(old, fmt.Sprint(earlierVersion, ".", n), -(2+n)*hour, s.usualDelay).fresh
		}
		old = w.replace(old, oldVersion, -2*hour, s.usualDelay).fresh
	}
	w.announce(watched, rules.DeploymentStarted, 0)
	switch {
	case !starts(s):
		w.rollout = rollout{fresh: old}
	case w.fault.neverStarts:
		w.replace(old, newVersion, tick, forever)
		return
	default:
		w.rollout = w.replace(old, newVersion, tick, w.drawMigration())
	}
	if canary(s) {
		w.announce(watched, rules.DeploymentStageReached, w.rollout.firstWorkAt)
	}
	w.announce(watched, rules.DeploymentFinished, w.rollout.endsAt)
}

// drawMigration stays within what is promised: 10m while the old version serves, and otherwise 5m.
func (w *world) drawMigration() int {
	d := newDice(w.seed, "migration")
	switch {
	case !w.distraction.delaysStart:
		return 0
	case w.service.isInPlace && w.service.instances == 1:
		return d.seconds(minute, 4*minute)
	}
	return d.seconds(2*minute, 9*minute)
}

// replace rolls a version out from t on. Its first instances take longer by delay.
func (w *world) replace(old []*instance, version string, t, delay int) rollout {
	s := w.service
	r := rollout{firstWorkAt: t + delay + s.startTime}
	size, standby := (len(old)+batches-1)/batches, drainTime
	if s.strategy == rules.StrategyBlueGreen {
		size, standby = len(old), blueStandby
	}
	for batch := range slices.Chunk(old, size) {
		r.endsAt = t + delay + s.startTime
		if canary(s) && len(r.fresh) == 0 {
			r.endsAt += canaryStage
		}
		for _, previous := range batch {
			next := w.addInstance(watched, version, t, delay+s.startTime)
			r.fresh = append(r.fresh, next)
			previous.routed.until, previous.listed.until = r.endsAt, r.endsAt+standby
			if s.isInPlace {
				next.name = previous.name
				previous.listed.until = t
			}
		}
		t, delay = r.endsAt+tick, 0
	}
	return r
}

// deployNeighbor releases another service, which then has a watch of its own.
func (w *world) deployNeighbor(job string, t int) {
	for _, old := range w.serving(job, t) {
		w.addInstance(job, newVersion, t, tick)
		old.listed.until = t + tick
	}
	w.announce(job, rules.DeploymentFinished, t)
}

func (w *world) announce(job string, step rules.DeploymentStep, t int) {
	d := rules.Deployment{
		EventID: job, Service: job, Environment: "production", Version: newVersion, DeployedBy: "eve",
		Step: step, Strategy: rules.StrategyRolling, OccurredAt: harness.TimeOf(t),
	}
	if job == watched {
		d.Strategy = w.service.strategy
	}
	if d.Strategy == rules.StrategyFeatureToggle {
		d.FeatureFlag, d.Version, d.Cohort = "one-click", "on", "on"
	}
	if step == rules.DeploymentStageReached {
		d.StageName = "canary"
	}
	w.events = append(w.events, d)
	slices.SortStableFunc(w.events, func(a, b rules.Deployment) int { return a.OccurredAt.Compare(b.OccurredAt) })
}
