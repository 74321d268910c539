// Package callers finds a service that gets worse when one that it depends on is released. It is pure, and has no statistics of its own:
// a course.Track finds the rise, the yardstick says whether the caller has such rises anyway, and the guards look for another cause.
//
// Start reading at Release.FindRise, then finding.go.
package callers

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/rules"
)

// Max is how many callers of one service are read.
const Max = 200

// Times, in course.Release.Minute.
const (
	// Trouble comes with a release if it begins from earlyMinutes before a step of its rollout until lateMinutes after that.
	earlyMinutes, lateMinutes = 1, 2.5
	// lastingMinutes outlast a cutover, and the caller's new connections.
	lastingMinutes = 4
	// lookMinutes after the last step leave time for trouble that is first taken for ordinary.
	lookMinutes = 15
)

const (
	// leastFailures are more than one client's burst.
	leastFailures = 10
	// durationSpread is the standard deviation of a request's duration, in means.
	durationSpread = 1.5
)

// Release is a deployment whose callers are judged.
type Release struct {
	course.Release
	// Steps are the times in which the version got more users, oldest first.
	Steps []rules.TimeRange
}

func (r *Release) minutes(n float64) time.Duration { return time.Duration(n * float64(r.Minute)) }

// Follow takes the rollout as it is at an instant. firstStartAt is zero unless the version's instances started before its event.
func (r *Release) Follow(rollout rules.Rollout, firstStartAt, at time.Time) {
	r.Rollout = rollout
	if r.Steps == nil {
		r.Steps = []rules.TimeRange{{From: r.DeployedAt, To: r.DeployedAt}}
	}
	if first := &r.Steps[0]; !firstStartAt.IsZero() && firstStartAt.Before(first.From) {
		first.From = firstStartAt
	}
	stepAt := rollout.StageStartedAt
	if rollout.HasEndedBy(at) {
		stepAt = rollout.EndedAt
	}
	switch last := &r.Steps[len(r.Steps)-1]; {
	case rollout.Stage == "" && stepAt.IsZero(): // its instances come one after another
		last.To = at
	case !stepAt.After(last.To):
	case rollout.Stage == "":
		last.To = stepAt
	default:
		r.Steps = append(r.Steps, rules.TimeRange{From: stepAt, To: stepAt})
	}
}

// IsLookDue is false while no new trouble can come with the release.
func (r *Release) IsLookDue(at time.Time) bool {
	return at.Sub(r.Steps[0].From) >= r.minutes(lastingMinutes) && at.Sub(r.Steps[len(r.Steps)-1].To) <= r.minutes(lookMinutes)
}

// FindRise returns a caller's trouble that came with the release, has lasted, and goes on.
func (r *Release) FindRise(t *course.Track, at time.Time) (rise guard.Neighbor, isFound bool) {
	all := guard.NeighborsOf(t)
	for _, n := range all {
		hasLasted := n.EndedAt.IsZero() && at.Sub(n.Since) >= r.minutes(lastingMinutes)
		hadItBefore := slices.ContainsFunc(all, func(earlier guard.Neighbor) bool {
			return earlier.Since.Before(r.Steps[0].From.Add(-r.minutes(earlyMinutes))) && earlier.Level.Mean() >= course.Alike*n.Level.Mean()
		})
		if hasLasted && r.cameWithStep(n) && isHarm(n) && !hadItBefore {
			return n, true
		}
	}
	return guard.Neighbor{}, false
}

func (r *Release) cameWithStep(n guard.Neighbor) bool {
	return slices.ContainsFunc(r.Steps, func(step rules.TimeRange) bool {
		return n.Since.Sub(step.From) >= -r.minutes(earlyMinutes) && n.Since.Sub(step.To) <= r.minutes(lateMinutes)+n.Blur
	})
}

// isHarm takes what would make the service degraded in any other reading.
func isHarm(n guard.Neighbor) bool {
	symptom := serving.Slowness
	if n.Measure == picture.Errors {
		symptom = serving.Errors
	}
	isFew := n.Measure == picture.Errors && n.Level.Sum < leastFailures
	return !isFew && n.Level.Mean() >= max(serving.WorseningFactor*n.Usual, n.Usual+symptom.LeastHarm())
}

// IsOrdinary reports whether the caller's week has had such rises without this release.
func (r *Release) IsOrdinary(rise guard.Neighbor, week yardstick.Series, at time.Time) bool {
	scale := yardstick.Mean(durationSpread)
	if rise.Measure == picture.Errors {
		scale = yardstick.ProvenShare()
	}
	y := yardstick.Learn(yardstick.Config{Scale: scale, DeployedAt: r.DeployedAt, Bake: r.minutes(lookMinutes), NeedsTwoDays: true}, yardstick.Past{Week: week})
	rise.Usual = max(rise.Usual, y.Usual)
	return !isHarm(rise) || y.ExplainOrdinary(rise.Level, rise.Usual, float64(at.Sub(rise.Since))/float64(r.Minute)) != ""
}

// FindEnd returns when a finding's trouble ended; zero: it goes on, or the track doesn't show that.
func FindEnd(t *course.Track, f Finding) (endedAt time.Time) {
	if t.Service != f.Caller || t.Measure != f.Measure() {
		return time.Time{}
	}
	for _, n := range guard.NeighborsOf(t) {
		switch {
		case n.Since.Before(f.Since.Add(-time.Minute)), !isHarm(n):
		case n.EndedAt.IsZero():
			return time.Time{}
		default:
			endedAt = n.EndedAt
		}
	}
	return endedAt
}
