// Package serving says who serves and how well, beside the healthy level. The journal says what was decided, and only this says
// what is true now. It is pure.
//
//	symptom.go     what counts as harm
//	course.go      a symptom at several times, for a stretch without a watch
//	healthy.go     the level before the trouble began
//	past.go        that level, from the picture of a watch
//	log.go         the last minutes of a watch
//	returns.go     whether an older version has taken its place
//	modes.go       which rules count for that
//	experiment.go  who serves after a rollback
//	crashes.go     whether its processes stay up
//	trial.go       how well, and whether the rollback has helped
//	alone.go       whether the target has the trouble too
//	refusals.go    the same for answers that are neither good nor errors
//	gauge.go       one measure of that
//	pauses.go      trouble that comes and goes
//	totals.go      what an incident has cost
//	meter.go       how that is counted
//	meterstart.go  where the count begins, or goes on
//	edges.go       when it began and ended between two scrapes
package serving

import (
	"fmt"
	"strings"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Symptom is a kind of harm that shows in the sums of a whole service.
type Symptom uint8

// The symptoms.
const (
	Errors Symptom = iota
	Refusals
	Slowness
	Downtime
	// Usage is of CPU, memory or handles. It has a History, but is no harm by itself.
	Usage
)

var symptoms = []Symptom{Errors, Refusals, Slowness, Downtime}

// measures are those by which a rollback's result is judged.
var measures = map[Symptom]picture.Measure{Errors: picture.Errors, Refusals: picture.Rejections, Slowness: picture.MeanDuration}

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

// Format returns a mean with its unit.
func (s Symptom) Format(mean float64) string { return quantity.Format(mean, limits[s].unit) }

// Describe returns a sentence.
func (s Symptom) Describe(mean float64) string { return fmt.Sprintf(limits[s].format, s.Format(mean)) }

// LeastHarm is the smallest rise that counts.
func (s Symptom) LeastHarm() float64 { return limits[s].rise }

// Of returns zero for what requests don't show.
func (s Symptom) Of(c *picture.Counts) picture.Level {
	a := c.Answers
	failed := picture.Level{Sum: a.Failed + a.FailedAtCallers, Count: max(a.All, a.Failed) + a.FailedAtCallers}
	switch {
	case s == Errors:
		return failed
	case s == Refusals:
		return picture.Level{Sum: failed.Sum + a.Rejected, Count: failed.Count}
	case s == Slowness && c.Durations.Seconds > 0:
		return picture.Level{Sum: c.Durations.Seconds, Count: c.Durations.Count}
	}
	return picture.Level{}
}

// Levels has the mean of each symptom; 0: there is none, or it is unknown. It is stored.
type Levels struct {
	Errors   float64 `json:"errors,omitempty"`
	Refusals float64 `json:"refusals,omitempty"`
	Slowness float64 `json:"seconds,omitempty"`
	Downtime float64 `json:"down,omitempty"`
}

func levelsOf(c *picture.Counts) (l Levels) {
	for _, s := range symptoms {
		l = l.With(s, s.Of(c).Mean())
	}
	return l
}

// Of returns one mean.
func (l Levels) Of(s Symptom) float64 {
	return [...]float64{Errors: l.Errors, Refusals: l.Refusals, Slowness: l.Slowness, Downtime: l.Downtime}[s]
}

// With sets one mean.
func (l Levels) With(s Symptom, mean float64) Levels {
	fields := [...]*float64{Errors: &l.Errors, Refusals: &l.Refusals, Slowness: &l.Slowness, Downtime: &l.Downtime}
	*fields[s] = mean
	return l
}

// List returns the symptoms that have a mean. Errors are refusals too, and stand for them unless those are far more.
func (l Levels) List() (all []Symptom) {
	for _, s := range symptoms {
		isMostlyErrors := s == Refusals && l.Refusals < WorseningFactor*l.Errors
		if l.Of(s) > 0 && !isMostlyErrors {
			all = append(all, s)
		}
	}
	return all
}

// String returns a sentence for each of those.
func (l Levels) String() string {
	var sentences []string
	for _, s := range l.List() {
		sentences = append(sentences, s.Describe(l.Of(s)))
	}
	return strings.Join(sentences, " ")
}
