package servicehealth

import (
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
