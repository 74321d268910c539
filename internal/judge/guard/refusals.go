package guard

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/pace"
)

// briefRefusals lets those that count like errors wait as errors do. They have no test that would ask for that.
func briefRefusals(c *Case) *Limit {
	if c.Measure != picture.Rejections || c.Now.Mean() <= c.Usual {
		return nil
	}
	warmAt := c.Release.DeployedAt.Add(c.WarmUp.Allowed)
	if c.Release.Pace == pace.Quick && !c.Course.Life.FallsClearly() {
		warmAt = c.Release.DeployedAt.Add(c.WarmUp.Usual)
	}
	step := c.Release.Minute / course.StepsPerMinute
	run := c.describeRun(step, warmAt)
	end := c.At.Add(time.Duration(max(tooBrief(run).Steps, smallHarm(run).Steps)) * step)
	if inWarmUp(run).IsForWarmUp && warmAt.After(end) {
		end = warmAt
	}
	return limit(Ask, "It may still end by itself, as a short run of errors would.").until(end)
}

// describeRun takes the trouble to have been as bad as now since its onset.
func (c *Case) describeRun(step time.Duration, warmAt time.Time) Run {
	lasted := c.At.Sub(c.Since)
	r := Run{Pace: Pace{StepsPerBake: int(picture.Day / step)}, BadSteps: int(lasted / step), IsFromStart: c.CameWithVersion(), GoesOn: true, MayBeWarmUp: c.At.Before(warmAt)}
	if c.Now.Mean() >= course.NearlyAll {
		r.TotalFailureSteps = r.BadSteps
	}
	if c.AreOldFine() {
		return r
	}
	requests := c.Load.Now.Rate() * lasted.Seconds()
	all := Stretch{Steps: r.BadSteps, Requests: requests, Bad: c.Now.Mean() * requests, Excess: (c.Now.Mean() - c.Usual) * requests}
	r.IsUnconfirmed, r.Harm = true, &Harm{SinceOnsets: []Stretch{all}}
	if r.IsFromStart {
		r.Harm.SinceStart, r.Harm.FailedEarly = all, true
	}
	return r
}
