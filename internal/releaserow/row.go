// Package releaserow has the rows that lists and reports read instead of the journal: one for each release, and one for
// each lane. They are folded from the journal, can be folded again at any time, and never decide anything.
//
// The packages report and record each own a part of a row. The daemon stores rows and hands them to commands.
package releaserow

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/version"
	"github.com/bakewatch/bakewatch/rules"
)

// Format names the fold that rows come from. Each build folds them again, so that reports equal its own from the journal.
func Format() string {
	build := version.Current()
	return build.Version + " " + build.Revision
}

// Key names a row.
type Key struct {
	Lane  rules.LaneID `json:"lane"`
	Watch uint64       `json:"watch,omitempty"` // 0: the row of the lane itself
}

// Compare puts a lane's own row before those of its releases.
func (k Key) Compare(other Key) int {
	a, b := k.Lane, other.Lane
	return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.Environment, b.Environment), cmp.Compare(a.FeatureFlag, b.FeatureFlag), cmp.Compare(k.Watch, other.Watch))
}

// Row may lack either part.
type Row struct {
	Key
	Report json.RawMessage `json:"report,omitempty"`
	Record json.RawMessage `json:"record,omitempty"`
}

// Parts has what one package knows about a lane, by Key.Watch.
type Parts map[uint64]json.RawMessage

// Join returns a lane's rows, in order.
func Join(lane rules.LaneID, report, record Parts) (rows []Row) {
	watches := slices.AppendSeq(slices.Collect(maps.Keys(report)), maps.Keys(record))
	slices.Sort(watches)
	for _, watch := range slices.Compact(watches) {
		rows = append(rows, Row{Key{lane, watch}, report[watch], record[watch]})
	}
	return rows
}

// Split is the inverse of Join.
func Split(rows []Row) (report, record Parts) {
	report, record = Parts{}, Parts{}
	for _, row := range rows {
		if row.Report != nil {
			report[row.Watch] = row.Report
		}
		if row.Record != nil {
			record[row.Watch] = row.Record
		}
	}
	return report, record
}

// Beginning is the oldest entry that the journal keeps.
type Beginning struct {
	Seq uint64    `json:"seq"`
	At  time.Time `json:"at,omitzero"`
}

// Query says which rows a command needs. It may get some more.
type Query struct {
	// Format is that of the command. Rows of another are of no use to it.
	Format  string    `json:"format"`
	Release string    `json:"release,omitempty"` // a watch's number or an event's ID; it replaces the rest
	Service string    `json:"service,omitempty"`
	Since   time.Time `json:"since,omitzero"`
	// OfRules asks for the parts of record instead of those of report.
	OfRules bool `json:"rules,omitempty"`
	After   Key  `json:"after,omitzero"` // the last row of the previous page
}

// Page is a run of rows, in order.
type Page struct {
	Beginning Beginning `json:"beginning"`
	Rows      []Row     `json:"rows"`
	HasMore   bool      `json:"more,omitempty"`
}

// Lister is the daemon, or a client of it.
type Lister interface {
	ListReleaseRows(context.Context, Query) (Page, error)
}
