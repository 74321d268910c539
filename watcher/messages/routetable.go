package messages

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// RouteTable is a rule's breakdown as plain text, for pages and terminals.
type RouteTable struct {
	Subject string     // the title of the first column
	Rows    []RouteRow // worst first
	Note    string
}

// RouteRow is one route, or one value of a label.
type RouteRow struct {
	Name                string
	OldShare, OldCounts string // such as "0.1%" and "4 of 4,000, before"
	NewShare, NewCounts string
	IsWorse             bool
}

// NewRouteTable returns a table without rows if b is nil.
func NewRouteTable(b *rules.Breakdown) RouteTable {
	if b == nil {
		return RouteTable{}
	}
	t := RouteTable{Subject: "Route", Note: b.Note}
	for _, p := range b.Parts {
		if t.Rows = append(t.Rows, newRouteRow(p)); p.Label != "" {
			t.Subject = "Route or label"
		}
	}
	if b.JudgedCount > len(b.Parts) {
		t.Note = strings.TrimSpace(fmt.Sprintf("Showing %d of %d. %s", len(b.Parts), b.JudgedCount, b.Note))
	}
	return t
}

// HasWorseRow reports whether a route carries the excess.
func (t RouteTable) HasWorseRow() bool {
	return slices.ContainsFunc(t.Rows, func(r RouteRow) bool { return r.IsWorse })
}

var oldCountsSuffixes = map[rules.ControlGroupKind]string{
	rules.ControlPreviousVersion:  ", same minutes",
	rules.ControlToggleOff:        ", feature off",
	rules.ControlBeforeDeployment: ", before",
	rules.ControlLastWeek:         ", last week",
	rules.ControlLoadTest:         ", load test",
}

func newRouteRow(p rules.Part) RouteRow {
	row := RouteRow{Name: p.Name, IsWorse: p.IsWorse, OldShare: "–", OldCounts: "new or rarely called"}
	if p.Label != "" {
		row.Name = p.Label + "=" + p.Name
	}
	row.NewShare, row.NewCounts = formatBadShare(p.BadEvents, p.TotalEvents)
	if p.ComparedWith != "" {
		row.OldShare, row.OldCounts = formatBadShare(p.OldBadEvents, p.OldTotalEvents)
		row.OldCounts += oldCountsSuffixes[p.ComparedWith]
	}
	return row
}

func formatBadShare(bad, total float64) (share, counts string) {
	if total <= 0 {
		return "–", "no requests"
	}
	return quantity.Format(bad/total, quantity.UnitRatio), quantity.FormatNumber(bad) + " of " + quantity.FormatNumber(total)
}
