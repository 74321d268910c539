package servicehealth

import (
	"slices"
	"strconv"

	"github.com/bakewatch/bakewatch/rules"
)

// HealthChange says how a service is now, compared with before the trouble.
type HealthChange struct {
	Service         string
	current, before measuredTotals
	isDuration      bool
	countsInstances bool
	windowRatio     float64 // the length of the current period, by that of the one before
}

// measuredTotals is a sum over requests: of failed ones, or of seconds.
type measuredTotals struct{ sum, requests float64 }

func (l measuredTotals) mean() float64 {
	if l.requests <= 0 {
		return 0
	}
	return l.sum / l.requests
}

// ReadChanges reads the results of Queries. Services of a server that didn't answer are missing.
func (c Comparison) ReadChanges(results []rules.QueryResult) []HealthChange {
	values := make([]float64, len(c.measures)*exprsPerMeasure)
	for _, result := range results {
		if result.Err != nil {
			continue
		}
		for _, sample := range result.Samples {
			if i, err := strconv.Atoi(sample.Labels[indexLabel]); err == nil && i >= 0 && i < len(values) {
				values[i] = sample.Value
			}
		}
	}
	changes := make([]HealthChange, 0, len(c.measures))
	for i, m := range c.measures {
		v := values[i*exprsPerMeasure:]
		recent, usual := m.windows(c.periods)
		changes = append(changes, HealthChange{
			Service: m.service, current: measuredTotals{v[0], v[1]}, before: measuredTotals{v[2], v[3]},
			isDuration: m.isDuration, countsInstances: m.countsInstances, windowRatio: float64(recent) / float64(usual),
		})
	}
	return changes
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
func (c HealthChange) IsKnown() bool {
	return c.current.requests > 0 && c.before.requests > 0 && (!c.countsInstances || c.GotWorse(0))
}

// GotWorse reports whether the service got clearly worse. errorShare is the share of bad requests of the
// service that was deployed, from 0 to 1.
func (c HealthChange) GotWorse(errorShare float64) bool {
	now, before := c.current.mean(), c.before.mean()
	switch {
	case c.before.requests <= 0:
		return false // nothing is known to be usual
	case c.countsInstances:
		return c.current.sum > c.before.sum && now >= minShareOfInstances
	case c.isDuration:
		return c.current.requests >= minRequests && before > 0 && now >= minSlowdown*before
	}
	rise := minErrorRise
	if errorShare > 0 { // an outage that breaks one small route here may do the same elsewhere
		rise = min(rise, max(rise/10, errorShare/2))
	}
	return c.current.sum >= minFailedRequests && now-before >= max(rise, minPartOfOwnRise*errorShare) && now >= minFactor*before
}

// ServicesThatGotWorse returns their names, sorted, without those to leave out.
func ServicesThatGotWorse(changes []HealthChange, errorShare float64, isExcluded func(service string) bool) (names []string) {
	for _, c := range changes {
		if c.GotWorse(errorShare) && !isExcluded(c.Service) {
			names = append(names, c.Service)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
