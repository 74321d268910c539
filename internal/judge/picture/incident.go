package picture

import "time"

// Incident is harm that the releases just before this one brought, and that hadn't ended. The zero value is none.
type Incident struct {
	// Rule found it.
	Rule string
	// Releases have had it, the first since DeployedAt.
	Releases   int
	DeployedAt time.Time
	// Age is how long after the last of them it began; 0: at once, or unknown.
	Age time.Duration
	// WaitsUntil is set if it began like an outage.
	WaitsUntil time.Time
}

// Of returns the incident if this rule found it. Trouble of another kind is none of its own.
func (i Incident) Of(rule string) Incident {
	if i.Rule != rule {
		return Incident{}
	}
	return i
}

// IsOpen is false for the zero value.
func (i Incident) IsOpen() bool { return i.Releases > 0 }
