package history

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/serving"
)

// Only the last incident is counted on. The journal has the totals of all.

// WithOpenTotals gives them to the row of a watch that has ended, or removes them if they are complete.
func (rs Rows) WithOpenTotals(watch uint64, totals *serving.Totals) Rows {
	if !totals.IsOpen() {
		totals = nil
	}
	return rs.withTotalsAt(rs.lastIndex(func(r Row) bool { return r.Watch == watch }), totals)
}

// WithRunningTotals gives them to the row of the open watch, which is about this version.
func (rs Rows) WithRunningTotals(version string, totals *serving.Totals) Rows {
	return rs.withTotalsAt(rs.indexOfDeployment(version), totals)
}

func (rs Rows) withTotalsAt(index int, totals *serving.Totals) Rows {
	rs = slices.Clone(rs)
	for i := range rs {
		rs[i].OpenTotals = nil
	}
	return rs.change(index, func(r *Row) { r.OpenTotals = totals })
}

// TotalsOf returns those of the version's last deployment, or nil.
func (rs Rows) TotalsOf(version string) *serving.Totals {
	return rs.at(rs.indexOfDeployment(version)).OpenTotals
}

// FindOpenTotals returns the row of the last watch if its trouble hadn't ended, or zero.
func (rs Rows) FindOpenTotals() Row {
	if last := rs.Last(func(r Row) bool { return r.Watch != 0 }); last.OpenTotals.IsOpen() {
		return last
	}
	return Row{}
}
