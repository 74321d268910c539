package serving

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// A lasting outage and a late bug give the same series. The target's first minute alone tells them apart.

// aloneResult is what that minute has shown. Nothing changes it afterwards, because an outage may end or begin at any time.
type aloneResult uint8

const (
	notSeenYet aloneResult = iota
	failsToo
	doesNotFailAlike
)

// DoesTargetFailToo reports whether it has had most of the trouble by itself.
func (t *Trial) DoesTargetFailToo() bool { return t.alone == failsToo }

// followDeparture needs a label or start times. One instance that is left can break what both versions use, even without
// requests. Only an idle slot stays for good.
func (x *Experiment) followDeparture(s *step) {
	isAway := !x.labelsTell || s.isBadGone || x.Strategy == rules.StrategyBlueGreen
	if isAway && s.bad.Requests() == 0 {
		x.aloneAt = cmp.Or(x.aloneAt, s.at)
	} else {
		x.aloneAt = time.Time{}
	}
}

// since returns the steps that began at that time or later.
func (x *Experiment) since(from time.Time) steps {
	return slices.DeleteFunc(slices.Clone(x.steps), func(s step) bool { return s.at.Sub(from) < x.Interval })
}

// lookAtTargetAlone gives a quiet service up to steadyMinutes.
func (t *Trial) lookAtTargetAlone() {
	x := t.x
	if t.alone != notSeenYet || x.aloneAt.IsZero() || x.movedAt.IsZero() {
		return
	}
	from := slices.MaxFunc([]time.Time{x.aloneAt, x.movedAt.Add(t.timeToStart())}, time.Time.Compare)
	alone, lasted := x.since(from).sum(), x.latest.at.Sub(from)
	if lasted < x.Minute || alone.target.Requests() == 0 {
		return
	}
	for i := range t.gauges {
		g := &t.gauges[i]
		before, now := t.troubleBefore(g), g.of(&alone.target)
		switch {
		case !g.suffers(before):
			continue
		case g.isAboutAsBad(now, before) && !t.fitSinceStart(g).FallsClearly():
			t.alone = failsToo
		case g.scale(before).IsFine(now), lasted >= steadyMinutes*x.Minute:
			t.alone = doesNotFailAlike
		}
		return
	}
}

// timeToStart is 0 if no instance has started, as beside a canary.
func (t *Trial) timeToStart() time.Duration {
	x := t.x
	switch {
	case x.hasStartTimes && len(x.hasStarted) == 0:
		return 0
	case t.IsWarmUpWritten:
		return t.WarmUp
	case t.usualStart.Duration > 0, t.usualStart.IsClean, x.HadStartedWell:
		return t.usualStart.Duration
	case t.Focus.Measure.IsOfDurations():
		return t.WarmUp
	}
	return nowMinutes * x.Minute
}

// troubleBefore prefers the bad version's own requests, because a canary's are thinned out in the whole service.
func (t *Trial) troubleBefore(g *gauge) picture.Level {
	if own := g.of(&t.x.badBefore); t.x.labelsTell && own.Mean() > g.before.Mean() {
		return own
	}
	return g.before
}

// isAboutAsBad allows for chance, down to halfPart.
func (g *gauge) isAboutAsBad(now, before picture.Level) bool {
	trouble := g.scale(before)
	hasMost := now.Mean() >= trouble.At(mostPart) || now.Mean() >= trouble.At(halfPart) && !isClearlyLess(now, before, g.isMean())
	return g.suffers(now) && hasMost && !g.isWorse(now, before)
}

// fitSinceStart shows a cold start that no earlier one has announced.
func (t *Trial) fitSinceStart(g *gauge) course.Line {
	var f course.Fit
	for _, s := range t.x.since(t.x.movedAt) {
		f.Add(float64(s.at.Sub(t.x.movedAt))/float64(t.x.Minute), g.of(&s.target))
	}
	return f.Line(g.Measure, g.healthy.Mean())
}
