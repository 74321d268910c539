package eprocess

import "math"

// ReferenceService is another service whose recent counts show what all services suffer from.
type ReferenceService struct {
	RecentCounts []Counts // oldest first
	Baseline     Baseline
}

// ReferenceWindowLength is how many of the last counts are recent.
const ReferenceWindowLength = 4

// Reference services with fewer recent events than both of these would excuse almost anything.
const (
	minReferenceEvents       = 30
	minReferenceTrafficRatio = 1.0 / 4 // of the version's
)

// EstimateSharedIncrease returns by which share the services are worse than usual, plus one standard error. It is a
// difference and not a factor, because usual rates differ. ok is false if they have too little traffic to tell.
func EstimateSharedIncrease(version []Counts, services ...ReferenceService) (increase float64, ok bool) {
	var events, excess, variance float64
	for _, s := range services {
		if recent := SumLast(s.RecentCounts, ReferenceWindowLength); recent.IsKnown() {
			itsExcess, itsVariance := s.Baseline.ExcessBadEvents(recent)
			events, excess, variance = events+recent.Total, excess+itsExcess, variance+itsVariance
		}
	}
	if events == 0 || events < minReferenceEvents && events < minReferenceTrafficRatio*SumLast(version, ReferenceWindowLength).Total {
		return 0, false
	}
	return naturalArmRatio * max(0, (excess+math.Sqrt(variance))/events), true
}

// ExcessBadEvents returns how many more of the events are bad than usual, and the variance of that number.
func (b Baseline) ExcessBadEvents(c Counts) (excess, variance float64) {
	share := c.smoothedShare()
	return c.Bad - c.Total*b.UsualShare, c.Total * b.Dispersion * share * (1 - share)
}
