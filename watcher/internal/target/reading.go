package target

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Question asks how a version served after its record was written.
type Question struct {
	Version string
	Record  Record
	// From and Until are when it was live last. UsualFrom and UsualUntil are a time before it without unaccepted harm.
	From, Until, UsualFrom, UsualUntil time.Time
	// IsAnswered means that the metrics can add nothing. Only the journal lacks the record.
	IsAnswered bool
}

// Symptom is a kind of harm that shows in the sums of a whole service.
type Symptom uint8

// The symptoms.
const (
	Errors Symptom = iota
	Refusals
	Slowness
	Downtime
)

// WorseningFactor makes trouble clearly worse than it was, and so than what people have kept.
const WorseningFactor = 2

// limits are coarse, because a reading has no control and meets no guard.
var limits = map[Symptom]struct {
	// rise is the least that counts as harm, and withoutUsual the least if nothing is known to be usual; 0: nothing counts.
	rise, withoutUsual float64
	// events are more than one client's bad luck.
	events float64
	format string
	unit   quantity.Unit
}{
	Errors:   {0.01, 0.05, 5, "%s of requests fail.", quantity.UnitRatio},
	Refusals: {guard.GraveShare, 0, 20, "%s of requests get no good answer.", quantity.UnitRatio},
	Slowness: {guard.FeltDelay.Seconds(), 0, 0, "Requests take %s on average.", quantity.UnitSeconds},
	Downtime: {guard.GraveShare, 0.5, 1, "%s of the instances are down or keep restarting.", quantity.UnitRatio},
}

// Reading is what the metrics say about a Question.
type Reading struct {
	At      time.Time
	Courses []Course
	// LacksWork means that the version got next to no requests in hours that were always busy.
	LacksWork bool
}

// Course is one symptom at several times. A level without a count is unknown.
type Course struct {
	Symptom Symptom
	// Then is at the time of the record. Last is the version's last busy minutes, and End its very last ones, if they were busy.
	Usual, Then, Last, End picture.Level
}

// IsHarm reports whether the level is plainly worse than usual.
func (c Course) IsHarm(l picture.Level) bool {
	return l.Sum >= limits[c.Symptom].events && c.isHigh(l)
}

func (c Course) isHigh(l picture.Level) bool {
	limit, usual := limits[c.Symptom], c.Usual.Mean()
	if c.Usual.Count == 0 {
		return limit.withoutUsual > 0 && l.Mean() > limit.withoutUsual
	}
	return l.Mean() > max(usual+limit.rise, WorseningFactor*usual)
}

// endedPart of its rise is what trouble may keep, and still be over.
const endedPart = 0.25

// isOver reports whether a later level is measured, and is without the trouble.
func (c Course) isOver(trouble, later picture.Level) bool {
	scale := course.Scale{Usual: c.Usual.Mean(), Trouble: trouble.Mean()}
	return later.Count*trouble.Mean() >= limits[c.Symptom].events && later.Count > 0 && !c.isHigh(later) && later.Mean() < scale.At(endedPart)
}

func (c Course) goesOn() bool { return c.IsHarm(c.Last) && !c.isOver(c.Last, c.End) }

func (c Course) isGrave() bool {
	return c.Symptom == Errors && c.Last.Mean()-c.Usual.Mean() >= guard.GraveShare
}

// covers reports whether the trouble is the one that the record excuses.
func (r Record) covers(c Course) bool {
	isAsBefore := c.Last.Mean() <= WorseningFactor*c.Then.Mean()
	return r.IsExcused && r.Harm == "" && isAsBefore && (!r.IsKept || !c.isGrave())
}

// WithReading returns the record of how the version served last. A reading sees less than the rules did, so it ends
// only trouble that it sees itself at the time of the record.
func (r Record) WithReading(reading Reading) Record {
	var hasServed, hasEnded, isUnclear bool
	for _, c := range reading.Courses {
		if c.goesOn() && !r.covers(c) {
			limit := limits[c.Symptom]
			read := r.withHarm(reading.At, fmt.Sprintf(limit.format, quantity.Format(c.Last.Mean(), limit.unit)), c.isGrave())
			if c.IsHarm(c.Then) { // it is still what the rule found
				read.Rule, read.Since, read.WaitsUntil = r.Rule, r.Since, r.WaitsUntil
			}
			return read
		}
		hasServed = hasServed || c.Symptom != Downtime && c.Last.Count > 0
		hasEnded = hasEnded || c.IsHarm(c.Then)
		isUnclear = isUnclear || c.IsHarm(c.Last) || c.IsHarm(c.Then) && !c.isOver(c.Then, c.Last)
	}
	switch {
	case reading.LacksWork && !r.IsKept:
		return r.withHarm(reading.At, "It got next to no requests in hours that are usually busy.", true)
	case !hasServed, isUnclear, r.NeverStarted && !reading.hasResumedWork(): // the old version may have done that work
		return r
	case hasEnded, r.IsGuess, r.At.IsZero(), reading.hasResumedWork():
		return r.withHarm(reading.At, "", false)
	}
	return r
}

// IdleShare of the requests are left if only health checks come.
const IdleShare = 0.05

// hasResumedWork is true if there were next to no requests at the time of the record, and there were at last.
func (r Reading) hasResumedWork() bool {
	for _, c := range r.Courses {
		if c.Symptom == Errors {
			return c.Then.Count < IdleShare*c.Last.Count
		}
	}
	return false
}

func (r Record) withHarm(at time.Time, harm string, isGrave bool) Record {
	return Record{DeployedAt: r.DeployedAt, Replaced: r.Replaced, At: at, Harm: harm, IsGrave: isGrave, NeverStarted: r.NeverStarted && harm != ""}
}
