package course

import (
	"math"

	"gonum.org/v1/gonum/mathext"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	// Alike is the part of a claim's rise that counts as about as much. Half would miss a like trouble by chance.
	Alike = 0.4
	// TouchedPart of the trouble is what a few seconds of it leave in a minute.
	TouchedPart = 0.05
	// NearlyAll requests are bad in a total failure. No start, retry storm or time of day explains that.
	NearlyAll = 0.8
	// TroubledShare of the requests begins and ends a run of failures. A grave share hardly ever falls below it by chance.
	TroubledShare = 0.1
	// FewDeviations are enough where a mistake only moves a ruling by an evaluation or two.
	FewDeviations = 2
	// byChance is how often a level may look troubled or fine although it isn't.
	byChance = 0.01
	// EventsPerBurst come together, as from retries.
	EventsPerBurst = 2
	// MinBadEvents are more than one client's bad luck.
	MinBadEvents = 3
	// MinRequests are the fewest that show anything.
	MinRequests = 10
	// EnoughRequests give a rough share or mean.
	EnoughRequests = 20
)

// Scale tells trouble of some size from a usual mean. A level with too few events is neither.
type Scale struct {
	Measure        picture.Measure
	Usual, Trouble float64
}

// Scale returns that of the claim.
func (c *Claim) Scale() Scale { return c.ScaleOf(c.Now) }

// ScaleOf returns that of like trouble of another size.
func (c *Claim) ScaleOf(trouble picture.Level) Scale {
	return Scale{Measure: c.Measure, Usual: c.Usual, Trouble: trouble.Mean()}
}

// At returns the mean that has this part of the trouble.
func (s Scale) At(part float64) float64 { return s.Usual + part*(s.Trouble-s.Usual) }

// Suffers reports whether a level is about as bad as the trouble, or worse.
func (s Scale) Suffers(l picture.Level) bool {
	if s.Trouble <= s.Usual || l.Mean() < s.At(Alike) {
		return false
	}
	switch {
	case s.Measure.IsExact():
		return true
	case s.Measure == picture.MeanDuration:
		return l.Count >= MinRequests
	}
	return l.Sum >= MinBadEvents && mathext.GammaIncReg(l.Sum, s.Usual*l.Count) <= byChance
}

// IsFine reports whether a level is clearly without the trouble.
func (s Scale) IsFine(l picture.Level) bool {
	if s.Trouble <= s.Usual || l.Count <= 0 || l.Mean() >= s.At(Alike) {
		return false
	}
	switch {
	case s.Measure.IsExact():
		return true
	case s.Measure == picture.MeanDuration:
		return l.Count >= MinRequests
	}
	// This is Poisson's distribution function. That of gonum's distuv would add linear algebra to the binary.
	return mathext.GammaIncRegComp(math.Floor(max(0, l.Sum)/EventsPerBurst)+1, s.Trouble*l.Count/EventsPerBurst) <= byChance
}
