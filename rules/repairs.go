package rules

import (
	"maps"
	"slices"
	"strings"
)

// Repair is what became of an optional field that an event stated wrongly.
type Repair string

// The repairs, from the mildest.
const (
	RepairCleaned   Repair = "cleaned" // it means the same
	RepairShortened Repair = "shortened"
	RepairDropped   Repair = "dropped" // the value, or some of its entries
)

// Repairs are those of one deployment, by the field's name in the event.
type Repairs map[string]Repair

// With returns the repairs of both, and the graver one for each field. It changes neither.
func (r Repairs) With(other Repairs) Repairs {
	if len(other) == 0 {
		return r
	}
	both := maps.Clone(other)
	for field, repair := range r {
		if both[field] == "" || both[field] == RepairCleaned || repair == RepairDropped {
			both[field] = repair
		}
	}
	return both
}

// AppendTo adds a sentence about the repairs, if there are any.
func (r Repairs) AppendTo(text string) string {
	if len(r) == 0 {
		return text
	}
	var parts []string
	for _, field := range slices.Sorted(maps.Keys(r)) {
		if field == "reversible" && r[field] == RepairDropped {
			parts = append(parts, "reversible (counts as false)")
		} else {
			parts = append(parts, field+" ("+string(r[field])+")")
		}
	}
	return strings.TrimSpace(text + " The event had invalid values in " + JoinAnd(parts) + ".")
}
