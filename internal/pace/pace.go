// Package pace names a plan's trade between a soon rollback and a sure one.
package pace

// Pace says what ends the waits for a cold start and for an outage; empty: Patient.
type Pace string

// The paces.
const (
	Patient Pace = "patient" // the clock
	Quick   Pace = "quick"   // the evidence
)

// ValidValues lists them as they are written in a plan.
func (Pace) ValidValues() []string { return []string{string(Patient), string(Quick)} }
