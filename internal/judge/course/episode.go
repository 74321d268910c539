package course

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// TroubledPart of an episode's rise still belongs to it.
	TroubledPart = 0.25
	// ClearDeviations above the usual are more than the strongest stretch of a few minutes has by chance.
	ClearDeviations = 4
	// searchMinutes are where trouble is looked for first.
	searchMinutes = 5
	// lastingMinutes with lastingEvents make trouble count although an earlier one was far worse.
	lastingMinutes, lastingEvents = 3, 20
	// maxEpisodes bound the search. Three make a pattern.
	maxEpisodes = 12
	// minLostInstances and minLostRequests are larger shares than a service loses in ordinary life.
	minLostInstances, minLostRequests = 0.1, 0.5
)

// Series is one measure over time. It finds when trouble began and ended: for a claim, another service, a page's figures and a report.
type Series struct {
	Measure picture.Measure
	Usual   float64
	Minute  time.Duration // that of Release
	Points  Points
}

// Point is a level, and how long it took.
type Point struct {
	picture.Level
	Span time.Duration
}

// Points are in order.
type Points []Point

// Sum adds them up.
func (ps Points) Sum() (sum Point) {
	for _, p := range ps {
		sum = Point{sum.Plus(p.Level), sum.Span + p.Span}
	}
	return sum
}

// last returns the fewest at the end that last so long, or all.
func (ps Points) last(span time.Duration) Points {
	for i, p := range slices.Backward(ps) {
		span -= p.Span
		if span <= 0 {
			return ps[i:]
		}
	}
	return ps
}

// episode is trouble in the points from begin up to, but without, end.
type episode struct {
	begin, end int
	scale      Scale
}

func (s Series) during(e episode) Point { return s.Points[e.begin:e.end].Sum() }

func (s Series) scaleOf(trouble picture.Level) Scale {
	return Scale{s.Measure, s.Usual, trouble.Mean()}
}

// findEpisodes returns the latest first.
func (s Series) findEpisodes() (all []episode) {
	for len(all) < maxEpisodes {
		e, isFound := s.findLatest()
		if !isFound {
			break
		}
		all = append(all, e)
		s.Points = s.Points[:e.begin]
	}
	return all
}

// withoutBlips leaves out those that are slight beside the worst, because services always have them.
func (s Series) withoutBlips(all []episode) []episode {
	worst := Scale{Usual: s.Usual}
	for _, e := range all {
		worst.Trouble = max(worst.Trouble, e.scale.Trouble)
	}
	return slices.DeleteFunc(all, func(e episode) bool {
		return e.scale.Trouble < worst.At(TroubledPart) && (s.during(e).Span < lastingMinutes*s.Minute || s.hasFewEvents(e))
	})
}

func (s Series) hasFewEvents(e episode) bool {
	return s.Measure != picture.MeanDuration && s.during(e).Sum < lastingEvents
}

// findLatest looks further back only while it finds nothing clear.
func (s Series) findLatest() (e episode, isFound bool) {
	for span := searchMinutes * s.Minute; ; span *= 2 {
		from := len(s.Points) - len(s.Points.last(span))
		e, isFound = s.findStrongest(from)
		if isFound {
			return s.skipToLatest(s.extend(e)), true
		}
		if from == 0 {
			return episode{}, false
		}
	}
}

// skipToLatest prefers weaker trouble that follows.
func (s Series) skipToLatest(e episode) episode {
	later, isFound := s.findStrongest(e.end)
	if !isFound {
		return e
	}
	return s.skipToLatest(s.extend(later))
}

// findStrongest returns the clear stretch that is least likely by chance.
func (s Series) findStrongest(from int) (e episode, isFound bool) {
	most := 0.0
	for begin := from; begin < len(s.Points); begin++ {
		if first := s.Points[begin]; first.Count > 0 && first.Mean() <= s.Usual {
			continue
		}
		var sum picture.Level
		for end := begin + 1; end <= len(s.Points); end++ {
			sum = sum.Plus(s.Points[end-1].Level)
			if strength := (sum.Mean() - s.Usual) * math.Sqrt(sum.Count); strength > most && s.isClear(sum) {
				most, e = strength, episode{begin, end, s.scaleOf(sum)}
			}
		}
	}
	return e, most > 0
}

func (s Series) isClear(l picture.Level) bool {
	margin := rules.DefaultRegressionMargin.AddTo(s.Usual)
	switch s.Measure {
	case picture.InstancesDown:
		return l.Mean()-s.Usual >= minLostInstances
	case picture.MissingRequests:
		return l.Mean()-s.Usual >= minLostRequests && l.Count >= EnoughRequests
	case picture.MeanDuration:
		return l.Count > 0 && l.Mean() > margin+ClearDeviations*s.Usual/math.Sqrt(l.Count)
	default:
		return l.Sum > margin*l.Count+ClearDeviations*math.Sqrt(margin*l.Count+1)
	}
}

// extend takes in the points on both sides for as long as they are troubled on balance.
func (s Series) extend(e episode) episode {
	hasFewEvents := s.hasFewEvents(e)
	e.begin = s.reach(e.scale, e.begin, -1)
	whole := s.scaleOf(s.during(e).Level)
	if hasFewEvents && e.scale.Trouble < whole.Trouble { // by its faint last seconds, it would never seem to end
		e.scale = whole
	}
	e.end = s.EndOf(e.scale, e.end)
	return e
}

// EndOf returns the index after the last point of trouble that has lasted up to another index.
func (s Series) EndOf(trouble Scale, from int) int { return s.reach(trouble, from-1, +1) + 1 }

// reach returns the last troubled point in one direction. A pause takes a minute, in which every instance is scraped.
func (s Series) reach(scale Scale, last, direction int) int {
	lesser := scale
	lesser.Trouble = scale.At(2 * TroubledPart)
	var pause Point
	for i := last + direction; i >= 0 && i < len(s.Points); i += direction {
		pause = Points{pause, s.Points[i]}.Sum()
		if pause.Mean() >= scale.At(TroubledPart) || pause.Span <= s.Minute && scale.Suffers(s.Points[i].Level) {
			last, pause = i, Point{}
		} else if pause.Span >= s.Minute && lesser.IsFine(pause.Level) {
			break
		}
	}
	return last
}
