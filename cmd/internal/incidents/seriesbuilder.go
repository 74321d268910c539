package incidents

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/watcher/replay"
)

// seriesBuilder collects the lines of one column.
type seriesBuilder struct{ lines []countsCSVLine }

type countsCSVLine struct {
	lineNumber int
	startsAt   time.Time
	hasCounts  bool // false: a gap
	replay.EventCounts
}

func (t *seriesBuilder) addLine(line int, at time.Time, counts replay.EventCounts, known bool) {
	if !known {
		counts = replay.EventCounts{}
	}
	t.lines = append(t.lines, countsCSVLine{line, at, known, counts})
}

// buildSeries makes rows from the lines. A row lasts until the next one or, before a gap, as long as most rows.
func (t *seriesBuilder) buildSeries(r *problemCollector, name string) replay.CountsSeries {
	lines := t.sortAndDeduplicateLines(r, name)
	step := medianLineInterval(lines)
	if step == 0 {
		if len(r.collectedProblems) == 0 {
			r.addProblem(0, "at least two rows are needed to tell how long one lasts", "%d rows", len(lines))
		}
		return replay.CountsSeries{}
	}
	series := replay.CountsSeries{UsualRowDuration: step, Rows: make([]replay.CountsRow, 0, len(lines))}
	for i, l := range lines {
		if !l.hasCounts {
			continue
		}
		to := l.startsAt.Add(step)
		if i+1 < len(lines) && lines[i+1].startsAt.Sub(l.startsAt) < step+step/2 {
			to = lines[i+1].startsAt
		}
		series.Rows = append(series.Rows, replay.CountsRow{From: l.startsAt, To: to, EventCounts: l.EventCounts})
	}
	return series
}

// sortAndDeduplicateLines sorts the lines by time and removes repeated ones. Lines that contradict
// each other are a problem.
func (t *seriesBuilder) sortAndDeduplicateLines(r *problemCollector, name string) []countsCSVLine {
	lines := t.lines
	slices.SortStableFunc(lines, func(a, b countsCSVLine) int {
		return cmp.Or(a.startsAt.Compare(b.startsAt), cmp.Compare(a.lineNumber, b.lineNumber))
	})
	return slices.CompactFunc(lines, func(a, b countsCSVLine) bool {
		if !a.startsAt.Equal(b.startsAt) {
			return false
		}
		if a.hasCounts != b.hasCounts || a.EventCounts != b.EventCounts {
			r.addProblem(max(a.lineNumber, b.lineNumber), "keep one of them", "%s: line %d has another value for the same time", name, min(a.lineNumber, b.lineNumber))
		}
		return true
	})
}

// medianLineInterval returns 0 if there are less than two lines.
func medianLineInterval(lines []countsCSVLine) time.Duration {
	if len(lines) < 2 {
		return 0
	}
	distances := make([]time.Duration, 0, len(lines)-1)
	for i := 1; i < len(lines); i++ {
		distances = append(distances, lines[i].startsAt.Sub(lines[i-1].startsAt))
	}
	slices.Sort(distances)
	return distances[(len(distances)-1)/2]
}
