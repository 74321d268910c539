// Package disarm has the orders that forbid rollbacks: for a service, for a team or for all. It is pure.
//
// Each is stored under its own key, so that ending one ends no other.
package disarm

import (
	"strings"
	"time"
)

// AllKey is that of the order for all services. The key of a service's order is its name.
const AllKey = "*"

// teamPrefix has a space, which no service's name has.
const teamPrefix = "team "

// TeamKey returns the key of a team's order.
func TeamKey(owner string) string { return teamPrefix + owner }

// FindTeam returns "" for the key of any other order.
func FindTeam(key string) string {
	if owner, isOfTeam := strings.CutPrefix(key, teamPrefix); isOfTeam {
		return owner
	}
	return ""
}

// Order is a stored disarm.
type Order struct {
	DisarmedBy string    `json:"by"`
	Reason     string    `json:"reason"`
	DisarmedAt time.Time `json:"at"`
	ExpiresAt  time.Time `json:"until,omitzero"` // zero: never, as older versions of Bakewatch promised
}

// timeLayout is in journals, and is read from there.
const timeLayout = "2006-01-02 15:04 MST"

// IsExpiredAt is false for an order without an end.
func (o Order) IsExpiredAt(at time.Time) bool {
	return !o.ExpiresAt.IsZero() && !at.Before(o.ExpiresAt)
}

// Outlasts reports whether storing the other would shorten this one.
func (o Order) Outlasts(other Order) bool {
	endsLater := !other.ExpiresAt.IsZero() && o.ExpiresAt.After(other.ExpiresAt)
	return o.ExpiresAt.IsZero() || endsLater
}

func (o Order) String() string {
	details := o.DisarmedBy
	if !o.ExpiresAt.IsZero() {
		details += ", until " + o.ExpiresAt.Format(timeLayout)
	}
	return strings.TrimSpace(o.Reason + " (" + details + ")")
}
