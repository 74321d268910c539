package target

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/serving"
)

// Question asks how a version served after its record was written.
type Question struct {
	Version string
	// Label is what the metrics call it; empty: it shares that with other settings.
	Label  string
	Record Record
	// From and Until are when it was live last. UsualFrom and UsualUntil are a time before it without unaccepted harm.
	From, Until, UsualFrom, UsualUntil time.Time
	// ReplacedAt is the event of its successor, which may have run since Until.
	ReplacedAt time.Time
	// IsAnswered means that the metrics can add nothing. Only the journal lacks the record.
	IsAnswered bool
	// NeedsOnlyGlance means that nothing is known against it, so that its last minutes are enough if they are fine.
	NeedsOnlyGlance bool
	// Accepted has the service's ceilings. Nothing within them is harm.
	Accepted serving.Levels
}

// Reading is what the metrics say about a Question.
type Reading struct {
	At      time.Time
	Courses []serving.Course
	// LacksWork means that the version got next to no requests in hours that were always busy.
	LacksWork bool
}

// standing says what harm that goes on means for a version. The gravest is last.
type standing uint8

const (
	tolerated standing = iota // people have kept or accepted it, or its other cause lasts
	late                      // it began after the watch, so it needn't be the version's
	unexcused                 // it may have hidden behind another cause
	own
)

// A watch has seen a version do well if it had leastJudgedRequests, and no less than one part in likeTraffic of its later ones.
const leastJudgedRequests, likeTraffic = 100, 2

func (r Record) weigh(c serving.Course) standing {
	isAsJudged := c.Last.Mean() <= serving.WorseningFactor*c.Then.Mean()
	wasInherited := c.IsHarm(c.Before) && c.IsHarm(c.Then)
	wasJudgedWell := c.Then.Count >= max(leastJudgedRequests, c.Last.Count/likeTraffic) && !c.IsHarm(c.Then) && r.At.Sub(r.DeployedAt) >= StartTime
	switch {
	case r.Harm == "" && !r.HadPassed && wasJudgedWell && c.HarmFrom.Sub(r.At) > StartTime:
		return late
	case r.Harm != "", !r.IsExcused && !r.HadPassed:
		return own
	case r.IsKept && isAsJudged && !c.IsGrave():
		return tolerated
	case r.IsKept:
		return own
	case wasInherited && !c.IsUnchangedFrom(c.Before) && c.HarmFrom.Before(r.At):
		return unexcused
	case r.HadPassed && isAsJudged && !c.IsGrave():
		return tolerated
	case r.HadPassed:
		return late
	case c.IsUnchangedFrom(c.Then) && (wasInherited || c.Then.Count > 0):
		return tolerated
	case isAsJudged:
		return unexcused
	}
	return own
}

// WithReading returns the record of how the version served last.
func (r Record) WithReading(reading Reading) Record {
	var worst serving.Course
	var last serving.Levels
	gravest := tolerated
	for _, c := range reading.Courses {
		if !c.GoesOn() || r.weigh(c) == tolerated {
			continue
		}
		last = last.With(c.Symptom, c.LastMean())
		if r.weigh(c) > gravest {
			worst, gravest = c, r.weigh(c)
		}
	}
	read := r
	switch gravest {
	case tolerated:
		i := slices.IndexFunc(reading.Courses, r.isMeantByFix)
		if i < 0 {
			return r.withoutHarm(reading)
		}
		worst = reading.Courses[i]
		last = last.With(worst.Symptom, worst.LastMean())
	case own:
		read = r.withHarm(reading.At, worst.Symptom.Describe(worst.Last.Mean()), worst.IsGrave())
		if worst.IsHarm(worst.Then) { // it is still what the rule found
			read.Rule, read.Since, read.WaitsUntil = r.Rule, r.Since, r.WaitsUntil
		}
	case late, unexcused:
	}
	read.Last = Trouble{Levels: last, From: worst.HarmFrom, Until: reading.At, HasLostExcuse: gravest == unexcused}
	return read
}

// isMeantByFix is for a version without other harm. A fix says that its level isn't healthy, but may be about anything if it has passed with that.
func (r Record) isMeantByFix(c serving.Course) bool {
	isHarmAnywhere := serving.Course{Symptom: c.Symptom}.IsHigh(c.Last)
	return r.IsFixed && c.GoesOn() && (!r.HadPassed || isHarmAnywhere)
}

// withoutHarm ends only trouble that the reading sees itself at the time of the record, because it sees less than the rules did.
func (r Record) withoutHarm(reading Reading) Record {
	var hasServed, hasEnded, isUnclear bool
	for _, c := range reading.Courses {
		hasServed = hasServed || c.Symptom != serving.Downtime && c.Last.Count > 0
		hasEnded = hasEnded || c.IsHarm(c.Then)
		isUnclear = isUnclear || c.IsHarm(c.Last) || c.IsHarm(c.Then) && !c.IsOver(c.Then, c.Last)
	}
	switch {
	case r.HadPassed:
		if hasServed {
			r.Last = Trouble{}
		}
	case reading.LacksWork && !r.IsKept:
		return r.withHarm(reading.At, "It got next to no requests in hours that are usually busy.", true)
	case !hasServed, isUnclear, r.NeverStarted && !reading.hasResumedWork(): // the old version may have done that work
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
		if c.Symptom == serving.Errors {
			return c.Then.Count < IdleShare*c.Last.Count
		}
	}
	return false
}

func (r Record) withHarm(at time.Time, harm string, isGrave bool) Record {
	return Record{
		DeployedAt: r.DeployedAt, Replaced: r.Replaced, HiddenHarm: r.HiddenHarm, IsOfShadow: r.IsOfShadow,
		At: at, Harm: harm, IsGrave: isGrave, NeverStarted: r.NeverStarted && harm != "",
	}
}
