// Package history is what served in one lane: a row for each time that a version did. Events, the executor and the metrics are
// its witnesses. It is pure, and chooses no target.
//
// Start reading at Row. witness.go turns what is heard into rows, and trim.go bounds them.
package history

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// Row is one time in which a version served. It is stored.
type Row struct {
	// Version is empty if it is unknown what served.
	Version string `json:"version,omitempty"`
	// From and Until are zero if they are unknown, and Until also while it serves.
	From    time.Time `json:"from,omitzero"`
	Until   time.Time `json:"until,omitzero"`
	KnownBy Witness   `json:"by,omitempty"`
	Role    Role      `json:"role,omitempty"`
	// Dispute is set while this row contradicts the expected one.
	Dispute Dispute `json:"dispute,omitzero"`

	// Watch is the last that has ended about it; 0: none has.
	Watch uint64 `json:"watch,omitempty"`
	// IsUnwatched means that it had no plan, or that it is unclear whether it is live.
	IsUnwatched bool `json:"unwatched,omitempty"`
	// Record says how it did in this time. It is nil if nothing is known, or if it passed without later trouble.
	Record *target.Record `json:"record,omitempty"`
	Marks  []Mark         `json:"marks,omitempty"`
	// ReplacesLeft means that the version before it had the mark Left already, so that calling this one off doesn't lift it.
	ReplacesLeft bool `json:"replaces_left,omitempty"`
	// OpenTotals are what it has cost so far, while that is still being counted.
	OpenTotals *serving.Totals `json:"totals,omitempty"`
}

// Witness says how a row is known.
type Witness string

// The witnesses.
const (
	Event    Witness = "event"
	NextOne  Witness = "previous" // only the next deployment's event names it
	Executor Witness = "live"
	Label    Witness = "label"
	Rollback Witness = "rollback" // by Bakewatch
	Return   Witness = "return"   // what was to replace it was called off or undone
)

// Role says how a row stands to those around it.
type Role string

// The roles.
const (
	// Expected was announced, watched or restored. It replaced the rows before it.
	Expected Role = ""
	// Seen served in the place of the expected row, without an event.
	Seen Role = "seen"
	// Beside isn't known to have replaced anything: a stray instance, a rollout that was called off, or another name of the same.
	Beside Role = "beside"
	// Remembered is what is left of an old row.
	Remembered Role = "old"
)

// Dispute is what people were told.
type Dispute struct {
	Text            string `json:"text"`
	AnnounceCommand string `json:"command"`
}

// Mark holds for a version from the row that has it on, until it is removed.
type Mark string

// The marks.
const (
	Healthy     Mark = "healthy"     // it passed, or served without harm until its watch ended
	ServedWell  Mark = "served"      // it was found to be healthy without a watch
	Left        Mark = "left"        // people went back from it
	Unannounced Mark = "unannounced" // it was discovered, and no event has named it since
	Bad         Mark = "bad"         // of a remembered row, whose time a baseline leaves out
)

// Rows are oldest first. They are a value.
type Rows []Row

func (rs Rows) lastIndex(matches func(Row) bool) int {
	for i, r := range slices.Backward(rs) {
		if matches(r) {
			return i
		}
	}
	return -1
}

// at returns the zero row for -1.
func (rs Rows) at(i int) Row {
	if i < 0 {
		return Row{}
	}
	return rs[i]
}

// Last returns the latest row that matches, or zero.
func (rs Rows) Last(matches func(Row) bool) Row { return rs.at(rs.lastIndex(matches)) }

func (rs Rows) expectedIndex() int {
	return rs.lastIndex(func(r Row) bool { return r.Role == Expected })
}

// HasServed is true for the rows that follow each other.
func (r Row) HasServed() bool { return r.Role == Expected || r.Role == Seen }

// IsAnnounced is true for a row that its own event has told of.
func (r Row) IsAnnounced() bool { return r.KnownBy == Event }

// IsSighting is true for a row that no event has told of.
func (r Row) IsSighting() bool { return r.KnownBy == Label || r.KnownBy == Executor }

func (r Row) isDisputed() bool { return r.Dispute != Dispute{} }

// Expected returns what should be live.
func (rs Rows) Expected() Row { return rs.at(rs.expectedIndex()) }

// Disputed returns what a witness calls live instead, or zero.
func (rs Rows) Disputed() Row { return rs.Last(Row.isDisputed) }

// Current returns what the next deployment replaces.
func (rs Rows) Current() Row { return rs.Last(Row.HasServed) }

// Predecessor returns what served before the expected version. It is zero if that is unknown, and after a rollback or a
// cancellation, because the version that has gone is no way back.
func (rs Rows) Predecessor() Row {
	expected := rs.expectedIndex()
	for _, r := range slices.Backward(rs[:expected+1]) {
		switch {
		case !r.HasServed():
		case r.Version != rs[expected].Version:
			return r
		case r.KnownBy == Rollback, r.KnownBy == Return:
			return Row{}
		}
	}
	return Row{}
}

// OfWatch returns the row of a watch that has ended, or zero.
func (rs Rows) OfWatch(watch uint64, version string) Row {
	return rs.Last(func(r Row) bool { return r.Watch == watch && r.Version == version && r.Role != Remembered })
}

// Successor returns the next row that has served after a watch's, or zero.
func (rs Rows) Successor(watch uint64) Row {
	i := rs.lastIndex(func(r Row) bool { return r.Watch == watch })
	later := rs[i+1:]
	if i < 0 {
		return Row{}
	}
	return later.at(slices.IndexFunc(later, Row.HasServed))
}

// Has reports whether the mark holds for the version.
func (rs Rows) Has(m Mark, version string) bool {
	return slices.ContainsFunc(rs, func(r Row) bool { return r.Version == version && slices.Contains(r.Marks, m) })
}

// List returns the versions with the mark, oldest first.
func (rs Rows) List(m Mark) (versions []string) {
	for _, r := range rs {
		if slices.Contains(r.Marks, m) {
			versions = append(versions, r.Version)
		}
	}
	return versions
}

// IsHealthy is Has for that mark.
func (rs Rows) IsHealthy(version string) bool { return rs.Has(Healthy, version) }

// Earlier returns the latest row of each version that a rollback may go back to or skip, the latest first. A version that
// was only named counts while it is the predecessor.
func (rs Rows) Earlier() (all Rows) {
	counts := map[string]bool{rs.Predecessor().Version: true}
	for _, r := range rs {
		isMeasured := r.HasServed() && (r.Watch != 0 || r.Record != nil)
		counts[r.Version] = counts[r.Version] || isMeasured || r.isVouchedFor() || r.KnownBy == Rollback
	}
	for _, r := range slices.Backward(rs) {
		if r.Version != "" && counts[r.Version] && (r.HasServed() || r.isVouchedFor()) {
			all = append(all, r)
			counts[r.Version] = false
		}
	}
	return all
}

func (r Row) isVouchedFor() bool {
	return slices.Contains(r.Marks, Healthy) || slices.Contains(r.Marks, ServedWell)
}
