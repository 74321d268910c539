package history

import (
	"slices"
	"time"
)

// Instances is the witness of a rollout that no label shows: most of them were replaced.
const Instances Witness = "instances"

// Arrival says whether the instances of a watched version have appeared.
type Arrival string

// The arrivals. The empty one means that no witness has spoken, so the event's time stands.
const (
	Awaited Arrival = "awaited" // the witnesses would have seen them
	Unseen  Arrival = "unseen"  // none was replaced, but some deployments replace none
	Overdue Arrival = "overdue" // awaited for longer than roll_out
	Arrived Arrival = "arrived"
	Unclear Arrival = "unclear" // the event's time stands, and people were told
)

// IsPending reports whether the version may not have served at all.
func (a Arrival) IsPending() bool { return a == Awaited || a == Unseen || a == Overdue }

// Start is what one note says about the start of a watch. It is stored.
type Start struct {
	Arrival Arrival `json:"arrival,omitempty"`
	KnownBy Witness `json:"by,omitempty"`
	// MovesTo is the new start; zero: it stays.
	MovesTo time.Time `json:"moves_to,omitzero"`
	// RolledOutAt begins a bake that has waited for the instances.
	RolledOutAt time.Time `json:"rolled_out,omitzero"`
	// Constant is a version label that tells no versions apart. The watch goes on without labels.
	Constant string `json:"constant,omitempty"`
	// IsGuess says that only a restart long before the event speaks for MovesTo.
	IsGuess bool `json:"guess,omitempty"`
}

// Habits are what earlier rollouts have shown about a lane's witnesses. They are stored.
type Habits struct {
	// Constant is the last label that has outlived a rollout.
	Constant string `json:"constant,omitempty"`
	// At most one of these is set, by the last rollout without labels.
	ReplacesInstances bool `json:"replaces,omitempty"`
	KeepsInstances    bool `json:"keeps,omitempty"`
}

// After returns them with what a note shows. before is the watch's arrival without it.
func (h Habits) After(before Arrival, s Start) Habits {
	switch {
	case s.Constant != "":
		h.Constant = s.Constant
	case s.Arrival == Arrived && s.KnownBy == Instances:
		h.ReplacesInstances, h.KeepsInstances = true, false
	case s.Arrival == Unclear && before == Unseen:
		h.KeepsInstances = true
	case s.Arrival == Overdue: // the way of deploying may have changed
		h.ReplacesInstances = false
	}
	return h
}

// WithStart moves the beginning of the expected row, and the end of the row that it has replaced.
func (rs Rows) WithStart(at time.Time) Rows {
	expected := rs.expectedIndex()
	if expected < 0 {
		return rs
	}
	rs = rs.change(rs[:expected].lastIndex(Row.HasServed), func(r *Row) { r.Until = at })
	return rs.change(expected, func(r *Row) { r.From = at })
}

// WithoutSightings forgets what only the metrics have said about a label.
func (rs Rows) WithoutSightings(label string) Rows {
	return slices.DeleteFunc(slices.Clone(rs), func(r Row) bool {
		return r.Version == label && r.Watch == 0 && r.Role != Expected && (r.KnownBy == Label || r.Role == Remembered)
	})
}

// WithRowsAsBefore restores rows from earlier copies of them.
func (rs Rows) WithRowsAsBefore(copies []Row) Rows {
	for _, before := range slices.Backward(copies) {
		rs = rs.change(rs.lastIndex(before.Is), func(r *Row) { *r = before })
	}
	return rs
}
