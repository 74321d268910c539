package serving

import (
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// Course is one symptom at several times. A level without a count is unknown.
type Course struct {
	Symptom Symptom
	Usual   picture.Level
	// Accepted is the worst mean that people have accepted; 0: none.
	Accepted float64
	// Margin is the plan's; zero: it sets none.
	Margin rules.Margin
	// Before is just before the version's deployment, and Then when Bakewatch last judged it.
	Before, Then picture.Level
	// Last is its last busy minutes, and End its very last ones, if they were busy.
	Last, End picture.Level
	// HarmFrom is when the harm of Last began.
	HarmFrom time.Time
}

// IsHarm reports whether the level is plainly worse than usual.
func (c Course) IsHarm(l picture.Level) bool {
	return l.Sum >= limits[c.Symptom].events && c.IsHigh(l)
}

// IsHigh is IsHarm for a level that may have few events.
func (c Course) IsHigh(l picture.Level) bool {
	limit, usual := limits[c.Symptom], c.Usual.Mean()
	if c.Usual.Count == 0 {
		return limit.withoutUsual > 0 && l.Mean() > max(limit.withoutUsual, c.Accepted)
	}
	return l.Mean() > max(usual+limit.rise, WorseningFactor*usual, c.Margin.AddTo(usual), c.Accepted)
}

// IsRaised sees less than harm. It is for trouble that a rule has proven.
func (c Course) IsRaised(l picture.Level) bool {
	return l.Sum >= limits[c.Symptom].events && c.Usual.Count > 0 && isClearlyLess(c.Usual, l, c.Symptom == Slowness)
}

// IsOver reports whether a later level is measured, and is without the trouble.
func (c Course) IsOver(trouble, later picture.Level) bool {
	scale := course.Scale{Usual: c.Usual.Mean(), Trouble: trouble.Mean()}
	return later.Count*trouble.Mean() >= limits[c.Symptom].events && later.Count > 0 && !c.IsHigh(later) && later.Mean() < scale.At(course.TroubledPart)
}

// eventsToSeeEnd hardly ever stay away by chance, even if a service is read for days.
const eventsToSeeEnd = 12

// CanShowEnd reports whether the last minutes had enough requests to have shown the trouble of Then.
func (c Course) CanShowEnd() bool {
	return c.Symptom == Slowness || c.Symptom == Downtime || c.Last.Count*c.Then.Mean() >= eventsToSeeEnd
}

// HasRecovered holds the last minutes to the limits of a rollback's result.
func (c Course) HasRecovered() bool {
	measure, hasLimit := measures[c.Symptom]
	isWithin := !hasLimit || c.Usual.Count == 0 || c.Last.Mean() <= max(c.Accepted, c.Margin.AddTo(c.Usual.Mean()), addDrift(measure, c.Usual.Mean()))
	return isWithin && c.CanShowEnd() && c.IsOver(c.Then, c.Last)
}

// GoesOn reports whether there was harm up to the end.
func (c Course) GoesOn() bool { return c.IsHarm(c.Last) && !c.IsOver(c.Last, c.End) }

// LastMean doesn't let the minutes before it dilute harm that has only just begun.
func (c Course) LastMean() float64 {
	if isClearlyLess(c.Last, c.End, c.Symptom == Slowness) {
		return c.End.Mean()
	}
	return c.Last.Mean()
}

// IsGrave is about the last minutes.
func (c Course) IsGrave() bool {
	return c.Symptom == Errors && c.Last.Mean()-c.Usual.Mean() >= guard.GraveShare
}

// The trouble of one cause drifts by likeFactor.
const likeFactor = 1.15

// IsUnchangedFrom reports whether the last minutes had about as much as an earlier level.
func (c Course) IsUnchangedFrom(earlier picture.Level) bool {
	isMean := c.Symptom == Slowness
	isAlike := func(l picture.Level) bool {
		return !isClearlyLess(l, earlier, isMean) && !isClearlyLess(earlier, l, isMean)
	}
	hasJustBegun := isClearlyLess(c.Last, c.End, isMean)
	return isAlike(c.Last) || hasJustBegun && isAlike(c.End)
}

func isClearlyLess(l, than picture.Level, isMean bool) bool {
	spread := l.Plus(than).Mean() // durations vary by about their mean
	if !isMean {
		spread = math.Sqrt(spread * max(0, 1-spread))
	}
	return than.Mean()-likeFactor*l.Mean() > course.FewDeviations*spread*math.Sqrt(1/l.Count+1/than.Count)
}
