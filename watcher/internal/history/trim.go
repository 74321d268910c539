package history

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	// maxMarked limits the versions with each mark. A team that deploys every 20 minutes can go back to any healthy version of the last day.
	maxMarked = 100
	// maxUnwatched limits the whole rows that no watch was about. Those of watches go with them.
	maxUnwatched = 30
	// longestBaseline is how far back rules look.
	longestBaseline = 8 * 24 * time.Hour
)

// remembered returns what is kept of an old row.
func (r Row) remembered() Row {
	old := Row{Version: r.Version, Role: Remembered, Marks: r.Marks}
	if slices.Contains(r.Marks, Bad) {
		old.From, old.Until = r.From, r.Until
	}
	return old
}

func (r Row) isEmpty() bool { return r.Role == Remembered && len(r.Marks) == 0 }

// bounded changes its receiver.
func (rs Rows) bounded() Rows {
	marked, unwatched, expected := map[Mark]int{}, 0, rs.expectedIndex()
	for i, r := range slices.Backward(rs) {
		for _, m := range r.Marks {
			marked[m]++
			if marked[m] > maxMarked {
				rs[i].Marks = rs[i].marksWithout(m)
			}
		}
		if r.Watch == 0 && r.Role != Remembered && i != expected {
			unwatched++
			if unwatched > maxUnwatched {
				rs[i] = rs[i].remembered()
			}
		}
	}
	return slices.DeleteFunc(rs, Row.isEmpty)
}

// WithoutWatch trims the rows up to that of a watch which the lane forgets. It keeps those of the rollback's target whole, and the
// bad time of the watch, which may be zero.
func (rs Rows) WithoutWatch(watch uint64, bad rules.TimeRange, target string) Rows {
	rs = slices.Clone(rs)
	last := min(rs.lastIndex(func(r Row) bool { return r.Watch == watch }), rs.expectedIndex()-1)
	for i, r := range rs[:max(0, last+1)] {
		if r.Watch == watch && !bad.From.IsZero() {
			r.From, r.Until, r.Marks = bad.From, bad.To, append(slices.Clip(r.Marks), Bad)
		}
		if rs.Expected().From.Sub(r.Until) > longestBaseline {
			r.Marks = r.marksWithout(Bad)
		}
		if r.Version != target || r.Watch == watch || r.Role == Remembered {
			rs[i] = r.remembered()
		}
	}
	return rs.bounded()
}

// ListForgottenBadTimes returns those that WithoutWatch has kept.
func (rs Rows) ListForgottenBadTimes() (times []rules.TimeRange) {
	for _, r := range rs {
		if slices.Contains(r.Marks, Bad) {
			times = append(times, rules.TimeRange{From: r.From, To: r.Until})
		}
	}
	return times
}

// WithoutTrust is for a past that may lack a floor or a quarantine. Only the name of the predecessor is left of it.
func (rs Rows) WithoutTrust() Rows {
	predecessor, expected := rs.Predecessor(), rs.expectedIndex()
	rs = slices.Clone(rs)
	for i, r := range rs {
		r.Marks = r.marksWithout(Healthy)
		if i < expected {
			r = r.remembered()
		}
		rs[i] = r
	}
	if predecessor.Version != "" {
		rs = slices.Insert(rs, expected, Row{Version: predecessor.Version, KnownBy: NextOne})
	}
	return rs.bounded()
}
