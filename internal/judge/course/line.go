package course

import (
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	// fallingPart of its start each minute ends trouble within twenty.
	fallingPart = 0.05
	// minAgeVariance is a little less than three steps of 15s have, in square minutes. Any line goes through two.
	minAgeVariance = 0.025
)

// Line is the straight one that fits some points best. The zero value doesn't fall.
type Line struct {
	// Start is how far above the usual mean it begins. Fall is by how much it falls each minute, give or take Deviation.
	Start, Fall, Deviation float64
}

// Falls reports whether it is steep enough for a cold start.
func (l Line) Falls() bool { return l.Start > 0 && l.Fall >= fallingPart*l.Start }

// FallsClearly is false if steady trouble could give it by chance.
func (l Line) FallsClearly() bool { return l.Falls() && l.Fall >= FewDeviations*l.Deviation }

// IsClearlyOverIn reports whether a line through its last minutes is too flat for a cold start, and clearly flatter than l.
func (l Line) IsClearlyOverIn(lately Line) bool {
	isFlatter := lately.Fall+FewDeviations*lately.Deviation < l.Fall
	return lately != Line{} && lately.Fall < fallingPart*l.Start && isFlatter
}

// Fit finds a Line. The zero value has no points.
type Fit struct {
	ofRequests, ofTrouble moments
}

// Add takes a level at an age in minutes. It weighs as much as it has requests.
func (f *Fit) Add(age float64, l picture.Level) {
	if l.Count > 0 {
		f.ofRequests.add(age, l.Count)
		f.ofTrouble.add(age, l.Sum)
	}
}

// Line is zero if all points are of about one age.
func (f *Fit) Line(m picture.Measure, usual float64) Line {
	if f.ofTrouble.weight <= 0 || f.ofRequests.variance() < minAgeVariance {
		return Line{}
	}
	mean, meanAge, ageVariance := f.ofTrouble.weight/f.ofRequests.weight, f.ofRequests.mean(), f.ofRequests.variance()
	fall := mean * (meanAge - f.ofTrouble.mean()) / ageVariance
	spread := mean // durations vary by about their mean
	if m != picture.MeanDuration {
		spread = math.Sqrt(mean * (1 - mean))
	}
	return Line{Start: mean + fall*meanAge - usual, Fall: fall, Deviation: spread / math.Sqrt(f.ofRequests.weight*ageVariance)}
}

// IsLeftAtMost reports whether the last minute has no more than this part of the Life's start, give or take chance.
func (c *Course) IsLeftAtMost(part float64) bool {
	events := c.Latest.Sum
	if c.FadingBy == picture.MeanDuration {
		events = c.Latest.Count
	}
	least := c.Latest.Mean() * (1 - FewDeviations/math.Sqrt(max(1, events)))
	return least-c.FadesTo <= part*c.Life.Start
}

// fitLines takes the periods in which the version has served.
func (v *view) fitLines(c *Course, life periods, by measure, of place) {
	lately := life.last(fadeMinutes * v.minute)
	ofLife, ofLately := v.fitByTime(life, by, of), v.fitByTime(lately, by, of)
	isCounted := by(life.sum(ofInstances(v.fleet.isNew))).Count >= NearlyAll*by(life.sum(of)).Count
	if isCounted && !v.isPart && !v.isOfProxy {
		var lastStart time.Time
		ofLife, lastStart = v.fitByAge(life, by)
		if len(lately) > 0 && lastStart.After(lately[0].from) {
			ofLately = Fit{}
		}
	}
	c.Life, c.Lately = ofLife.Line(c.FadingBy, c.FadesTo), ofLately.Line(c.FadingBy, c.FadesTo)
}

func (v *view) minutesBetween(from time.Time, p *period) float64 {
	return float64(p.from.Sub(from)+p.to.Sub(p.from)/2) / float64(v.minute)
}

func (v *view) fitByTime(ps periods, by measure, of place) (f Fit) {
	for _, p := range ps {
		f.Add(v.minutesBetween(ps[0].from, p), by(of(p)))
	}
	return f
}

// fitByAge counts from each instance's first request. While a rollout adds cold ones, their sum hardly falls.
func (v *view) fitByAge(ps periods, by measure) (f Fit, lastStart time.Time) {
	starts := map[*instance]time.Time{}
	for _, p := range ps {
		for _, c := range p.instances {
			if !v.fleet.isNew(c.key) {
				continue
			}
			if starts[c.key].IsZero() {
				starts[c.key], lastStart = p.from, p.from
			}
			f.Add(v.minutesBetween(starts[c.key], p), by(c.tally))
		}
	}
	return f, lastStart
}
