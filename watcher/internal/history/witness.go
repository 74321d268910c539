package history

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// With adds what a witness says about now. It ends the rows that this one replaces, and any dispute.
func (rs Rows) With(next Row) Rows {
	rs = slices.Clone(rs)
	if next.Role != Beside || next.isDisputed() {
		for i := range rs {
			rs[i].Dispute = Dispute{}
		}
	}
	if !next.HasServed() {
		return append(rs, next).bounded()
	}
	if i := rs.lastIndex(Row.HasServed); i >= 0 {
		rs[i].Until = next.From
		isLateEvent := rs[i].Role == Seen && next.Role == Expected && versionname.IsSameDeployment(rs[i].Version, next.Version)
		if isLateEvent {
			rs[i].Role = Beside
		}
	}
	return append(rs, next).bounded()
}

// WithAgreement is for a witness that names the expected version again. What it had named was beside that.
func (rs Rows) WithAgreement() Rows {
	rs = slices.Clone(rs)
	expected := rs.expectedIndex()
	for i := expected + 1; i < len(rs); i++ {
		rs[i].Role, rs[i].Dispute = Beside, Dispute{}
	}
	if expected >= 0 {
		rs[expected].Until = time.Time{}
	}
	return rs.bounded()
}

// WithExecutorAgreeing is WithAgreement, unless labels have shown a replacement. The executor may never have learned of that.
func (rs Rows) WithExecutorAgreeing() Rows {
	disputed := rs.lastIndex(Row.isDisputed)
	if row := rs.at(disputed); row.Role == Seen && row.KnownBy == Label {
		return rs.change(disputed, func(r *Row) { r.Dispute = Dispute{} })
	}
	return rs.WithAgreement()
}

// WithReturn makes a version live again that was to be replaced, unless it is expected anyway.
func (rs Rows) WithReturn(version string, at time.Time) Rows {
	if rs.Expected().Version == version {
		return rs.WithAgreement()
	}
	return rs.With(Row{Version: version, From: at, KnownBy: Return})
}

// WithCancellation is for an expected version that hasn't replaced the one before it. So that one's time goes on.
func (rs Rows) WithCancellation(previous string) Rows {
	rs = rs.WithAgreement()
	var calledOffAt time.Time
	if i := rs.expectedIndex(); i >= 0 {
		rs[i].Role, calledOffAt = Beside, rs[i].From
	}
	back := Row{Version: previous, From: calledOffAt, KnownBy: Return}
	if stayed := rs.Current(); stayed.Version == previous {
		back.From = stayed.From
	}
	return append(rs, back).bounded()
}

// WithPredecessor adds what was found to have served right before the expected version.
func (rs Rows) WithPredecessor(found Row) Rows {
	expected := rs.expectedIndex()
	if expected < 0 || rs.Predecessor().Version == found.Version {
		return rs
	}
	found.Role, found.Until = Seen, rs[expected].From
	return slices.Insert(slices.Clone(rs), expected, found).bounded()
}

// WithUnwatched says that the next event about the expected version opens a watch.
func (rs Rows) WithUnwatched() Rows {
	if rs.expectedIndex() < 0 {
		return slices.Insert(slices.Clone(rs), 0, Row{IsUnwatched: true})
	}
	return rs.change(rs.expectedIndex(), func(r *Row) { r.IsUnwatched = true })
}

// WithWatchEnded ties the watch to the row that it was about. What rollbacks and cancellations bring back has none of its own.
func (rs Rows) WithWatchEnded(watch uint64, version string, record *target.Record) Rows {
	return rs.change(rs.indexOfDeployment(version), func(r *Row) { r.Watch, r.Record = watch, record })
}

func (rs Rows) indexOfDeployment(version string) int {
	if i := rs.lastIndex(func(r Row) bool { return r.Version == version && r.isOfDeployment() }); i >= 0 {
		return i
	}
	return rs.lastIndex(func(r Row) bool { return r.Version == version && r.Role != Remembered })
}

func (r Row) isOfDeployment() bool { return r.KnownBy == Event || r.IsSighting() && r.Role == Expected }

// WithRecord replaces the record of the last row that matches.
func (rs Rows) WithRecord(matches func(Row) bool, record *target.Record) Rows {
	return rs.change(rs.lastIndex(matches), func(r *Row) { r.Record = record })
}

// WithClockStep moves the expected row with the clock.
func (rs Rows) WithClockStep(by time.Duration) Rows {
	if rs.Expected().From.IsZero() {
		return rs
	}
	return rs.change(rs.expectedIndex(), func(r *Row) { r.From = r.From.Add(by) })
}

// WithMark gives it to the version's last row. It ignores an empty version.
func (rs Rows) WithMark(m Mark, version string) Rows {
	if version == "" {
		return rs
	}
	rs = rs.WithoutMark(m, version)
	i := rs.lastIndex(func(r Row) bool { return r.Version == version && r.Role != Remembered })
	last := rs.lastIndex(func(r Row) bool { return slices.Contains(r.Marks, m) })
	if i < last || i < 0 { // marks keep their order
		return slices.Insert(rs, last+1, Row{Version: version, Role: Remembered, Marks: []Mark{m}}).bounded()
	}
	return rs.change(i, func(r *Row) { r.Marks = append(slices.Clip(r.Marks), m) }).bounded()
}

// WithoutMark removes it from the version.
func (rs Rows) WithoutMark(m Mark, version string) Rows {
	rs = slices.Clone(rs)
	for i, r := range rs {
		if r.Version == version {
			rs[i].Marks = r.marksWithout(m)
		}
	}
	return slices.DeleteFunc(rs, Row.isEmpty)
}

func (r Row) marksWithout(m Mark) (rest []Mark) {
	for _, other := range r.Marks {
		if other != m {
			rest = append(rest, other)
		}
	}
	return rest
}

// change does nothing for -1.
func (rs Rows) change(i int, change func(*Row)) Rows {
	if i < 0 {
		return rs
	}
	rs = slices.Clone(rs)
	change(&rs[i])
	return rs
}

// Is reports whether both are the same time of the same version.
func (r Row) Is(other Row) bool {
	return r.Version == other.Version && r.Watch == other.Watch && r.KnownBy == other.KnownBy && r.Role == other.Role && r.From.Equal(other.From)
}

// WithLater adds what has served since under another name of the service. The watches stay with that name.
func (rs Rows) WithLater(other Rows) Rows {
	since := rs.Current().From
	for _, r := range other {
		r.Watch, r.OpenTotals, r.Dispute = 0, nil, Dispute{}
		switch {
		case since.IsZero():
			rs = append(slices.Clip(rs), r)
		case r.HasServed() && r.From.After(since):
			for _, m := range r.Marks {
				rs = rs.WithoutMark(m, r.Version)
			}
			rs = rs.With(r)
		}
	}
	return slices.Clone(rs).bounded()
}

// WithBadTime keeps baselines from a time whose watch the lane doesn't have.
func (rs Rows) WithBadTime(version string, bad rules.TimeRange) Rows {
	return slices.Insert(slices.Clone(rs), 0, Row{Version: version, From: bad.From, Until: bad.To, Role: Remembered, Marks: []Mark{Bad}}).bounded()
}
