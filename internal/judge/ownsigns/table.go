package ownsigns

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
)

// grid is rows of time that follow each other.
type grid struct {
	end  time.Time
	step time.Duration
	rows int
}

func (g grid) endOf(row int) time.Time { return g.end.Add(-time.Duration(g.rows-1-row) * g.step) }

// table has what each counter gained in each row.
type table struct {
	grid
	counts map[counter][]float64
	// hasData tells a counter that didn't exist yet from a service that wasn't scraped.
	hasData []bool
}

func newTable(rows grid) table {
	return table{grid: rows, counts: map[counter][]float64{}, hasData: make([]bool, rows.rows)}
}

func (t table) add(c counter, row int, count float64) {
	if !(yardstick.Level{Sum: count, Count: 1}).IsKnown() {
		return
	}
	if t.counts[c] == nil {
		t.counts[c] = make([]float64, t.rows)
	}
	t.counts[c][row] += count
	t.hasData[row] = true
}

// level is in events and minutes.
func (t table) level(c counter, row int) (l yardstick.Level) {
	if t.hasData[row] {
		l.Count = t.step.Minutes()
	}
	if counts := t.counts[c]; counts != nil {
		l.Sum = counts[row]
	}
	return l
}

// total begins with the first row that has an event.
func (t table) total(c counter) (sum yardstick.Level) {
	for row := range t.rows {
		if l := t.level(c, row); sum.Sum+l.Sum > 0 {
			sum = sum.Plus(l)
		}
	}
	return sum
}

func (t table) series(c counter, periods picture.Periods) yardstick.Series {
	s := yardstick.Series{End: t.end, Step: t.step, Points: make([]yardstick.Point, t.rows)}
	for row := range s.Points {
		s.Points[row] = yardstick.Point{Level: t.level(c, row), Mark: periods.Mark(t.endOf(row), t.step)}
	}
	return s
}

// listFailures returns them sorted.
func (t table) listFailures() (failures []counter) {
	for c := range t.counts {
		if c.isFailure {
			failures = append(failures, c)
		}
	}
	slices.SortFunc(failures, counter.compare)
	return failures
}
