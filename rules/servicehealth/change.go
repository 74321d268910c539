package servicehealth

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// HealthChange says how a service is now, compared with before the trouble.
type HealthChange struct {
	Service string
	change  picture.Change
}

// ReadChanges reads the results of Queries. Services of a server that didn't answer are unknown.
func (c Comparison) ReadChanges(results []rules.QueryResult) (changes []HealthChange) {
	for _, n := range c.reader.Read(results) {
		for _, change := range n.Changes {
			changes = append(changes, HealthChange{n.Name, change})
		}
	}
	return changes
}

// IsKnown reports whether the service had requests both now and before the trouble, or has lost instances.
func (c HealthChange) IsKnown() bool { return c.change.IsKnown() }

// GotWorse reports whether the service got clearly worse. errorShare is the share of bad requests of the
// service that was deployed, from 0 to 1.
func (c HealthChange) GotWorse(errorShare float64) bool { return c.change.GotWorse(errorShare) }

// LostMostInstances reports whether half of the service's instances, or more, went down or keep restarting.
//
// Deprecated: The daemon no longer uses it.
func (c HealthChange) LostMostInstances() bool { return c.change.LostMostInstances() }

// LostTraffic reports whether the service was busy before the trouble, and whether it has lost most of those requests.
//
// Deprecated: The daemon no longer uses it.
func (c HealthChange) LostTraffic() (wasBusy, hasLost bool) { return c.change.LostTraffic() }

// ServicesThatGotWorse returns their names, sorted, without those to leave out.
//
// Deprecated: The guards compare other services.
func ServicesThatGotWorse(changes []HealthChange, errorShare float64, isExcluded func(service string) bool) (names []string) {
	for _, c := range changes {
		if c.GotWorse(errorShare) && !isExcluded(c.Service) {
			names = append(names, c.Service)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
