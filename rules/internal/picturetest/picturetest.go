// Package picturetest lets a rule's test write its picture by hand.
//
// Start reading at Scene.
package picturetest

import (
	"cmp"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// Interval is the length of a step.
const Interval = 15 * time.Second

// DeployedAt is the time at age 0.
var DeployedAt = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// Traffic returns the requests of the span that ends at an age of the version. Ages before the deployment are negative.
type Traffic func(age, span time.Duration) picture.Traffic

// Scene is a service around the deployment of version 2. Each field is optional.
type Scene struct {
	// Before is the service until the deployment. Version and Control follow it.
	Before, Version, Control Traffic
	// Amend adds anything else to a step.
	Amend func(step *picture.Step, age time.Duration)

	History  time.Duration // default: 3h
	Periods  picture.Periods
	Fleet    picture.FleetPast
	Division map[picture.Division]error
	Others   map[string]Scene // by service
}

// Between returns one period, by ages.
func Between(from, to time.Duration) []rules.TimeRange {
	return []rules.TimeRange{{From: DeployedAt.Add(from), To: DeployedAt.Add(to)}}
}

// Then returns traffic that changes after an age.
func (t Traffic) Then(after time.Duration, next Traffic) Traffic {
	return func(age, span time.Duration) picture.Traffic {
		if age > after {
			return next.at(age, span)
		}
		return t.at(age, span)
	}
}

func (t Traffic) at(age, span time.Duration) picture.Traffic {
	if t == nil {
		return picture.Traffic{}
	}
	return t(age, span)
}

// Step returns the one that ends at an age.
func (s Scene) Step(age, span time.Duration) *picture.Step {
	step := &picture.Step{At: DeployedAt.Add(age)}
	if age <= 0 {
		step.Mark, step.Whole = s.Periods.Mark(step.At, span), s.Before.at(age, span)
		step.Previous = step.Whole
	} else {
		step.Version, step.Previous = s.Version.at(age, span), s.Control.at(age, span)
		step.Whole.Add(&step.Version.Counts)
		step.Whole.Add(&step.Previous.Counts)
	}
	step.Others = step.Previous
	step.Related = map[picture.Relation]*picture.Step{}
	for name, other := range s.Others {
		step.Related[picture.Relation{Service: name}] = other.Step(age, span)
	}
	if s.Amend != nil {
		s.Amend(step, age)
	}
	return step
}

func (s Scene) steps(from, to, span time.Duration) (steps []*picture.Step) {
	for age := max(from, -cmp.Or(s.History, 3*time.Hour)) + span; age <= to; age += span {
		steps = append(steps, s.Step(age, span))
	}
	return steps
}

// Past returns what the reader would.
func (s Scene) Past() *picture.Past {
	const before, halfHour = -rules.MaxDeployAnnouncementDelay, 30 * time.Minute
	p := &picture.Past{
		Recent: s.steps(before-halfHour, 0, Interval), Before: s.Step(before, Interval), LastMinutes: s.steps(before, 0, time.Minute),
		Minutes: picture.Rows{Duration: time.Minute}, Splits: s.steps(before-picture.Day, before, picture.CoarseRow),
		AnswersBy: s.Division, DurationsBy: s.Division, Fleet: s.Fleet, WasBadVersionLive: s.Periods.Mark(DeployedAt, -before) == picture.Bad,
		Incident: s.Periods.Incident, HasUntoldDoubt: s.Periods.HasUntoldDoubt,
	}
	if !p.Before.Mark.IsHealthy() && !p.Recent[0].Mark.IsHealthy() {
		end := s.Periods.Bad[0].From.Sub(DeployedAt)
		p.LastHealthy = s.steps(end-halfHour, end, Interval)
	}
	for _, step := range s.steps(-picture.Week, before, time.Minute) {
		row := picture.Row{At: step.At, Mark: step.Mark, Counts: step.Whole.Counts, HasInstances: len(step.Fleet.Instances) > 0}
		for _, i := range step.Fleet.Instances {
			row.Restarts += len(i.Process.Restarts)
		}
		p.Minutes.List = append(p.Minutes.List, row)
	}
	p.Week = p.Minutes.Coarsen(picture.CoarseRow)
	p.Related = map[picture.Relation]*picture.Past{}
	for name, other := range s.Others {
		p.Related[picture.Relation{Service: name}] = other.Past()
	}
	return p
}
