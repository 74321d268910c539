package read

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// minLostSpan of the recent steps is more than the day's coarser instants miss of a service that comes and goes.
const minLostSpan = 15 * time.Minute

// keepRecentInDay fills the day's last rows from the recent steps, if its answer was empty where theirs wasn't. It may have
// come from a replica with a new disk.
func (h *history) keepRecentInDay() {
	day := &h.past.Minutes
	recent := h.sumRecentRows(day.Duration)
	rows := slices.Concat(make([]picture.Row, max(0, len(recent)-len(day.List))), day.List)
	var lost time.Duration
	for i, known := range recent {
		row := &rows[len(rows)-len(recent)+i]
		lacksAnswers := known.Answers.HasSeries && !row.Answers.HasSeries
		lacksBuckets := !known.Durations.Buckets.IsEmpty() && row.Durations.Buckets.IsEmpty()
		if row.At.IsZero() || lacksAnswers || lacksBuckets {
			row.At, row.Mark, row.Counts = known.At, known.Mark, known.Counts
			lost += day.Duration
		}
	}
	if lost >= minLostSpan && h.past.AnswersErr == nil && h.past.DurationsErr == nil {
		day.List = rows
	}
}

// sumRecentRows returns whole rows that end where the day does.
func (h *history) sumRecentRows(span time.Duration) (rows []picture.Row) {
	recent := h.past.Recent
	for end := floor(h.surelyBefore(), span); len(recent) > 0 && !recent[0].At.After(end.Add(-span)); end = end.Add(-span) {
		row := picture.Row{At: end}
		for _, step := range h.past.Between(end.Add(-span), end) {
			row.Mark = max(row.Mark, step.Mark)
			row.Add(&step.Whole.Counts)
		}
		rows = append(rows, row)
	}
	slices.Reverse(rows)
	return rows
}
