package picture

import "time"

// Neighbor is another service of the environment, now and before some trouble began.
type Neighbor struct {
	Name string

	// Changes has one for each measure that its plan names.
	Changes []Change
}

// Change compares two times by Errors, MeanDuration or InstancesUp.
type Change struct {
	Measure     Measure
	Now, Before Totals
	// Err says why it couldn't be read. Then nothing is counted.
	Err error
}

// Totals has the failures or the seconds of Count requests, or how many of Count instances are in trouble.
type Totals struct {
	Sum, Count float64
	Span       time.Duration
}

// Mean is 0 if nothing was counted.
func (t Totals) Mean() float64 {
	if t.Count <= 0 {
		return 0
	}
	return t.Sum / t.Count
}

const (
	minFailedRequests = 10   // fewer may be chance
	minRequests       = 20   // for a mean duration
	minErrorRise      = 0.01 // smaller rises aren't an outage
	minFactor         = 3    // of the usual share of errors
	minSlowdown       = 2    // of the usual duration
	// minShareOfInstances is more than a large service loses in ordinary life.
	minShareOfInstances = 0.1
	// minPartOfOwnRise is how large a rise must be, as a part of that of the deployed service: a hiccup
	// elsewhere doesn't explain a total failure.
	minPartOfOwnRise = 0.1
)

// IsKnown reports whether the service had requests both now and before the trouble, or has lost instances.
func (c Change) IsKnown() bool {
	return c.Now.Count > 0 && c.Before.Count > 0 && (c.Measure != InstancesUp || c.GotWorse(0))
}

// GotWorse reports whether the service got clearly worse. errorShare is the share of bad requests of the
// service that was deployed, from 0 to 1.
func (c Change) GotWorse(errorShare float64) bool {
	now, before := c.Now.Mean(), c.Before.Mean()
	switch {
	case c.Before.Count <= 0:
		return false // nothing is known to be usual
	case c.Measure == InstancesUp:
		return c.Now.Sum > c.Before.Sum && now >= minShareOfInstances
	case c.Measure == MeanDuration:
		return c.Now.Count >= minRequests && before > 0 && now >= minSlowdown*before
	}
	rise := minErrorRise
	if errorShare > 0 { // an outage that breaks one small route here may do the same elsewhere
		rise = min(rise, max(rise/10, errorShare/2))
	}
	return c.Now.Sum >= minFailedRequests && now-before >= max(rise, minPartOfOwnRise*errorShare) && now >= minFactor*before
}
