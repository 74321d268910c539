package counting

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Window is a sliding window with a row of counts for each instant. The zero value is empty.
type Window struct {
	bytes          []byte // for each row, the milliseconds since the one before, and its counts
	oldest, newest int64  // Unix times in milliseconds
	rowCount       int
}

// Add adds the row of a later instant, and drops those that are at least length older. All rows must be equally long.
func (w *Window) Add(at time.Time, length rules.Duration, row ...float64) {
	now, rest := at.UnixMilli(), w.bytes
	for w.rowCount > 0 && now-w.oldest >= time.Duration(length).Milliseconds() {
		for range 1 + len(row) {
			_, rest = cutPacked(rest)
		}
		if w.rowCount--; w.rowCount > 0 {
			gap, _ := cutPacked(rest)
			w.oldest += int64(gap)
		}
	}
	if w.rowCount == 0 {
		w.oldest, w.newest = now, now
	}
	added := appendPacked(make([]byte, 0, 64), float64(now-w.newest))
	for _, count := range row {
		added = appendPacked(added, count)
	}
	if len(rest)+len(added) > cap(w.bytes) {
		w.bytes = slices.Grow([]byte(nil), (len(rest)+len(added))*9/8) // append would double it
	}
	w.bytes, w.newest, w.rowCount = append(append(w.bytes[:0], rest...), added...), now, w.rowCount+1
}

// Duration returns the time that the rows cover, if each is of one interval.
func (w *Window) Duration(interval time.Duration) time.Duration {
	return time.Duration(w.rowCount) * interval
}

// ForEachRow reads each row into row, oldest first, and calls visit.
func (w *Window) ForEachRow(row []float64, visit func()) {
	for rest := w.bytes; len(rest) > 0; visit() {
		_, rest = cutPacked(rest)
		for i := range row {
			row[i], rest = cutPacked(rest)
		}
	}
}
