package picture

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Mark says what a time of the past is good for.
type Mark uint8

// The marks, the worst last.
const (
	Usual     Mark = iota
	Starting       // a good version was being deployed
	Lingering      // a bad version stayed live after its watch, or there was an Outage. That isn't usual, but may show that trouble began earlier
	Missing        // it couldn't be read
	Bad            // a version was live that failed or was rolled back
)

// IsHealthy reports whether only good versions are known to have served.
func (m Mark) IsHealthy() bool { return m <= Starting }

// Periods is what the journal knows about the past.
type Periods struct {
	Starting, Lingering, Bad []rules.TimeRange
	// PreviousUntil is up to when instances that start belong to the deployment or rollback before.
	PreviousUntil time.Time
	// RestoredAt is set if the version before this deployment is the target of a rollback. Only that has served since.
	RestoredAt time.Time
	Incident   Incident
	// HasUntoldDoubt says that this deployment has cut a watch short, whose suspicion no one has heard of.
	HasUntoldDoubt bool
	// WasPreviousExcused says that the version before had only inherited harm that a reading has found.
	WasPreviousExcused bool
}

// PeriodsOf sorts those that rules.EvidenceNeedingBaseline gets.
func PeriodsOf(excluded []rules.TimeRange) Periods {
	bad := rules.PeriodsOfBadVersions(excluded)
	return Periods{Starting: slices.DeleteFunc(slices.Clone(excluded), func(p rules.TimeRange) bool { return slices.Contains(bad, p) }), Bad: bad}
}

// Mark returns that of the span which ends at an instant.
func (p Periods) Mark(end time.Time, span time.Duration) Mark {
	switch period := (rules.TimeRange{From: end.Add(-span), To: end}); {
	case period.OverlapsAny(p.Bad):
		return Bad
	case period.OverlapsAny(p.Lingering):
		return Lingering
	case period.OverlapsAny(p.Starting):
		return Starting
	}
	return Usual
}
