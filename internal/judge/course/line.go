package course

import (
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	// fallingPart of its start each minute ends trouble within twenty.
	fallingPart = 0.05
	// minLinePoints are more than any line goes through.
	minLinePoints = 3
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

// StaysClearly is false if it could be that of a cold start, flattened by chance.
func (l Line) StaysClearly() bool { return l.Fall+FewDeviations*l.Deviation < fallingPart*l.Start }

// FitLine weighs each point by its requests.
func (s Series) FitLine() Line {
	var ofRequests, ofTrouble moments
	var from time.Duration
	count := 0
	for _, p := range s.Points {
		age := float64(from+p.Span/2) / float64(s.Minute)
		from += p.Span
		if p.Count > 0 {
			ofRequests.add(age, p.Count)
			ofTrouble.add(age, p.Sum)
			count++
		}
	}
	if count < minLinePoints || ofTrouble.weight <= 0 {
		return Line{}
	}
	mean := ofTrouble.weight / ofRequests.weight
	fall := mean * (ofRequests.mean() - ofTrouble.mean()) / ofRequests.variance()
	spread := mean // durations vary by about their mean
	if s.Measure != picture.MeanDuration {
		spread = math.Sqrt(mean * (1 - mean))
	}
	return Line{Start: mean + fall*ofRequests.mean() - s.Usual, Fall: fall, Deviation: spread / math.Sqrt(ofRequests.weight*ofRequests.variance())}
}
