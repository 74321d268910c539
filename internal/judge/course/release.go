package course

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/pace"
	"github.com/bakewatch/bakewatch/rules"
)

// These are in Release.Minute.
const (
	shortBakeMinutes = 5

	// defaultWaitMinutes outlast most failovers, and are Kubernetes' own deadline for a rollout.
	defaultWaitMinutes = 10
	// quickLateMinutes outlast three of four outages in recorded request rates. Hardly any more end within ten.
	quickLateMinutes = 5
	// fadeWaitMinutes leave half of the default bake to judge in.
	fadeWaitMinutes = 15
)

// Release is the deployment that a claim is about.
type Release struct {
	Service           string
	Version, Previous string
	DeployedAt        time.Time
	Rollout           rules.Rollout
	// FollowsBadVersion says that the one before failed its own watch. To be as bad as that is no excuse.
	FollowsBadVersion bool
	// FollowsLastingHarm says that the trouble before it had settled, unlike a new outage that may still grow.
	FollowsLastingHarm bool
	// Controls are those that Bakewatch has started.
	Controls control.Runs
	// Wait is for a start, LateWait for trouble that began late, and FadeWait for trouble that falls. wait_if_unsure sets all three.
	Wait, LateWait, FadeWait time.Duration
	Pace                     pace.Pace
	// Minute is shorter in a bake of less than five, and all the guards' times with it.
	Minute time.Duration
}

// ReleaseOf returns what the plan and the event tell.
func ReleaseOf(plan *rules.Plan, d rules.Deployment) Release {
	r := Release{Service: d.Service, Version: d.Version, Previous: d.PreviousVersion, DeployedAt: d.OccurredAt, Rollout: rules.RolloutOf(d), Minute: time.Minute}
	if plan.BakeDuration > 0 {
		r.Minute = min(time.Minute, time.Duration(plan.BakeDuration)/shortBakeMinutes)
	}
	r.Pace = plan.Pace
	r.Wait, r.LateWait, r.FadeWait = defaultWaitMinutes*r.Minute, defaultWaitMinutes*r.Minute, fadeWaitMinutes*r.Minute
	if plan.Pace == pace.Quick {
		r.LateWait = quickLateMinutes * r.Minute
	}
	if plan.WaitIfUnsure != nil {
		written := time.Duration(*plan.WaitIfUnsure)
		r.Wait, r.LateWait, r.FadeWait = written, written, written
	}
	return r
}

// TimeClean returns Course.Clean for a version that did well from one instant, which may be zero, until an onset.
// Each step of a rollout in stages gives it more work, so the time begins anew.
func TimeClean(r rules.Rollout, from, onset time.Time) time.Duration {
	if from.IsZero() {
		return 0
	}
	clean := onset.Sub(from)
	for _, step := range []time.Time{r.StageStartedAt, r.EndedAt} {
		// A step may be announced a little after its effect.
		if r.Stage != "" && !r.HasFailed && step.Before(onset.Add(time.Minute)) {
			clean = min(clean, onset.Sub(step))
		}
	}
	return max(0, clean)
}
