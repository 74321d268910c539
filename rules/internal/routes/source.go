package routes

import (
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// Source is where a rule counts: failed requests in counters, or slow ones in a histogram.
type Source struct {
	UnitsPerSecond float64 // of a histogram
	FixedCutoff    float64 // in seconds; 0: it is learned
}

func (s *Source) isHistogram() bool { return s.UnitsPerSecond > 0 }

func (s *Source) measure() picture.Measure {
	if s.isHistogram() {
		return picture.SlowRequests
	}
	return picture.Errors
}
