package course

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// StepsPerMinute is how often a Track has a point.
const StepsPerMinute = 4

// Track is one measure of another service. It knows no claim, so all breaches of an environment can share what it finds.
type Track struct {
	Service string
	Measure picture.Measure
	Edge    float64
	Step    time.Duration

	points Points
	ends   []time.Time
}

// Trouble is an episode of a Track.
type Trouble struct {
	// Level is its last minutes, and Usual the mean before it.
	Level picture.Level
	Usual float64
	// Since is when it showed, up to Blur after it began. EndedAt is zero while it goes on.
	Since, EndedAt time.Time
	Blur           time.Duration
}

// Add takes the step that ends at a time. For MissingRequests, Count has the requests that came.
func (t *Track) Add(at time.Time, l picture.Level) {
	if len(t.points) > 0 || l.Count > 0 { // the service's series have begun
		t.points, t.ends = append(t.points, Point{l, t.Step}), append(t.ends, at)
	}
}

// Keep forgets the steps between the first and the last so many.
func (t *Track) Keep(first, last int) {
	if end := len(t.points) - last; end > first {
		t.points, t.ends = slices.Delete(t.points, first, end), slices.Delete(t.ends, first, end)
	}
}

// IsKnown reports whether the track would show trouble.
func (t *Track) IsKnown() bool {
	if t.Measure == picture.MissingRequests {
		return t.usualRequests()*nowMinutes*StepsPerMinute >= EnoughRequests
	}
	return len(t.points) > 0
}

func (t *Track) usualRequests() float64 {
	first := t.points[:min(len(t.points), searchMinutes*StepsPerMinute)]
	return first.Sum().Count / float64(max(1, len(first)))
}

func (t *Track) series() Series {
	s := Series{Measure: t.Measure, Minute: StepsPerMinute * t.Step, Points: t.points}
	if t.Measure == picture.MissingRequests {
		expected := t.usualRequests()
		s.Points = slices.Clone(t.points)
		for i, p := range s.Points {
			s.Points[i].Level = picture.Level{Sum: max(0, expected-p.Count), Count: expected}
		}
	}
	return s
}

// Troubles returns each clear rise. Only events that are fine end one, and missing ones don't.
func (t *Track) Troubles() (all []Trouble) {
	if !t.IsKnown() {
		return nil
	}
	s := t.series()
	for _, e := range s.findRises(0, len(s.Points)) {
		e.end = s.EndOf(e.scale, e.end) // it goes on through a worse one
		if t.Measure == picture.Rejections && !s.replacesGoodAnswers(e) {
			continue
		}
		found := Trouble{Usual: e.scale.Usual, Since: t.ends[e.begin].Add(-t.Step)}
		after := s.Points[e.end:]
		soon := after[:min(len(after), nowMinutes*StepsPerMinute)]
		if e.scale.IsFine(soon.Sum().Level) || e.scale.IsFine(after.Sum().Level) {
			found.EndedAt = t.ends[e.end].Add(-t.Step)
		}
		found.Level, found.Blur = s.measureEnd(e)
		all = append(all, found)
	}
	return all
}

// FallAt returns by how much the mean was higher in the minutes before an instant than in those after it.
func (t *Track) FallAt(at time.Time) float64 {
	const steps = nowMinutes * StepsPerMinute
	i, _ := slices.BinarySearchFunc(t.ends, at.Add(t.Step), time.Time.Compare)
	return t.points[max(0, i-steps):i].Sum().Mean() - t.points[i:min(len(t.points), i+steps)].Sum().Mean()
}

// replacesGoodAnswers is false for a few refusals, and for those that come on top of the users' requests, such as a scanner's.
func (s Series) replacesGoodAnswers(e episode) bool {
	before, during := s.Points[:e.begin].last(searchMinutes*s.Minute).Sum(), s.during(e)
	if before.Span == 0 || e.scale.Trouble-e.scale.Usual < TroubledShare {
		return false
	}
	perSecond := func(count float64, of Point) float64 { return count / of.Span.Seconds() }
	good := perSecond(before.Count-before.Sum, before)
	lost := good - perSecond(during.Count-during.Sum, during)
	added := perSecond(during.Sum, during) - perSecond(before.Sum, before)
	return 2*lost >= min(added, good)
}

// measureEnd takes the worse of a short and a long time, so that neither a lull nor a slow beginning hides the trouble.
func (s Series) measureEnd(e episode) (l picture.Level, blur time.Duration) {
	trouble := s.Points[e.begin:e.end]
	now := trouble.last(nowMinutes * s.Minute)
	if longer := trouble.last(searchMinutes * s.Minute); longer.Sum().Mean() > now.Sum().Mean() {
		now = longer
	}
	sum := now.Sum()
	steps, events := float64(len(now)), sum.Sum
	if s.Measure == picture.InstancesDown { // a crash loop only shows with its second restart
		return picture.Level{Sum: sum.Sum / steps, Count: sum.Count / steps}, s.Minute
	}
	if s.Measure == picture.MeanDuration {
		events = sum.Count
	}
	return sum.Level, time.Duration(min(float64(nowMinutes*s.Minute), (MinBadEvents+1)*float64(sum.Span)/events))
}

// Ends returns the last minutes, and the mean of the first ones.
func (t *Track) Ends() (now picture.Level, usual float64) {
	first := t.points[:min(len(t.points), 2*searchMinutes*StepsPerMinute)]
	return t.points.last(nowMinutes * StepsPerMinute * t.Step).Sum().Level, first.Sum().Mean()
}
