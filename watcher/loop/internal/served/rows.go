package served

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
)

// rows are a measure over some time, oldest first.
type rows struct {
	levels []picture.Level
	step   time.Duration
	gaps   int // rows without a series
}

func (rs rows) sum() (sum picture.Level) {
	for _, l := range rs.levels {
		sum = sum.Plus(l)
	}
	return sum
}

// sumAsAtEnd doesn't let the minutes before it dilute trouble that has just begun.
func (rs rows) sumAsAtEnd() picture.Level {
	sum := rs.sum()
	if n := len(rs.levels); n > 0 {
		sum.Sum = max(sum.Sum, rs.levels[n-1].Mean()*sum.Count)
	}
	return sum
}

func (rs rows) rateOf(row picture.Level) float64 { return row.Count / rs.step.Seconds() }

func (rs rows) rate() float64 { return rs.rateOf(rs.sum()) / float64(max(1, len(rs.levels)-rs.gaps)) }

func (rs rows) isQuiet(row picture.Level) bool {
	return row.Count == 0 || rs.rateOf(row) < serving.BusyShare*rs.rate()
}

// findMiddleAndWorst needs a row.
func (rs rows) findMiddleAndWorst() (middle, worst picture.Level) {
	sorted := slices.SortedFunc(slices.Values(rs.levels), func(a, b picture.Level) int { return cmp.Compare(a.Mean(), b.Mean()) })
	return sorted[len(sorted)/2], sorted[len(sorted)-1]
}

func (rs rows) toHistory(s serving.Symptom) serving.History {
	h := serving.History{Symptom: s, Step: rs.step}
	for _, l := range rs.levels {
		h.Day = append(h.Day, serving.Row{Level: l})
	}
	return h
}

// usualRate is that of the busy hours.
func usualRate(h serving.History) float64 { return h.MostOfDay().Count / h.Step.Seconds() }

// sumLast passes over quiet rows that look well, because a night shows no recovery.
func (rs rows) sumLast(c serving.Course, span time.Duration) (last picture.Level) {
	countsRequests := c.Symptom != serving.Downtime
	counted := 0
	for _, row := range slices.Backward(rs.levels) {
		if rs.isQuiet(row) && !c.IsHarm(row) {
			continue
		}
		last = last.Plus(row)
		span -= rs.step
		counted++
		if countsRequests && span <= 0 && last.Count >= lastRequests || !countsRequests && counted == lastRows {
			break
		}
	}
	if countsRequests && last.Count < minRequests {
		return picture.Level{}
	}
	return last
}

// findOnset returns when the harm of the last rows began. Rows that are too quiet to show it don't end it.
func (rs rows) findOnset(c serving.Course, until time.Time) time.Time {
	onset := until
	for i, row := range slices.Backward(rs.levels) {
		if c.IsHigh(row) {
			onset = until.Add(-time.Duration(len(rs.levels)-i) * rs.step)
		} else if !rs.isQuiet(row) && c.IsOver(c.Last, row) {
			break
		}
	}
	return onset
}
