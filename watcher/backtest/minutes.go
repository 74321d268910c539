package backtest

import (
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// This file holds what a whole service did in each minute of the past, and measures trouble in it.

// minuteTotals are the failed ones, or the seconds, of Count requests.
type minuteTotals struct {
	Sum, Count float64
	// Known counts the minutes that have data, and Missing the others.
	Known, Missing int
}

// Level is the failed share or the mean duration. Without requests, it is NaN.
func (t minuteTotals) Level() float64 {
	if t.Count <= 0 {
		return math.NaN()
	}
	return t.Sum / t.Count
}

// minuteSeries has the minutes that follow From, which is a full minute.
type minuteSeries struct {
	From    time.Time
	Minutes []minuteTotals
}

// Between sums up the minutes that begin in a period.
func (s minuteSeries) Between(from, to time.Time) (all minuteTotals) {
	for i := s.indexFrom(from); i < s.indexFrom(to); i++ {
		m := s.Minutes[i]
		all = minuteTotals{all.Sum + m.Sum, all.Count + m.Count, all.Known + m.Known, all.Missing + m.Missing}
	}
	return all
}

func (s minuteSeries) indexFrom(t time.Time) int {
	return max(0, min(len(s.Minutes), int(math.Ceil(t.Sub(s.From).Minutes()))))
}

// deviationsOfExcess is so far that chance hardly ever passes for trouble.
const deviationsOfExcess = 4

// FailuresAbove returns how many more requests failed than at the usual share, or 0 if chance explains them. The usual share is
// itself only a sample.
func (t minuteTotals) FailuresAbove(usual minuteTotals) float64 {
	expected := t.Count * usual.Level()
	variance := t.Count * (t.Sum + usual.Sum) / (t.Count + usual.Count) * (1 + t.Count/usual.Count)
	if excess := t.Sum - expected; excess > deviationsOfExcess*math.Sqrt(variance) {
		return math.Round(excess)
	}
	return 0
}

// EndOfTrouble returns when the level had left that of the trouble for the usual one, from an instant on. If it hasn't by the
// limit, the instant didn't end the trouble, and is returned itself.
func (s minuteSeries) EndOfTrouble(from, limit time.Time, trouble, usual float64) time.Time {
	first := s.indexFrom(from)
	after := course.Series{Minute: time.Minute}
	for _, m := range s.Minutes[first:max(first, s.indexFrom(limit))] {
		after.Points = append(after.Points, course.Point{Level: picture.Level{Sum: m.Sum, Count: m.Count}, Span: time.Minute})
	}
	end := after.EndOf(course.Scale{Usual: usual, Trouble: trouble}, 0)
	if end == len(after.Points) {
		return from
	}
	return s.From.Add(time.Duration(first+end) * time.Minute)
}

// Curve has the levels of a period. Each point stands in the middle of its minutes.
func (s minuteSeries) Curve(period rules.TimeRange) rules.Curve {
	width := period.To.Sub(period.From).Truncate(rules.MaxCurvePoints*time.Minute)/rules.MaxCurvePoints + time.Minute
	from := period.From.Truncate(time.Minute)
	var points []rules.CurvePoint
	for at := from; at.Before(period.To); at = at.Add(width) {
		none := float32(math.NaN())
		points = append(points, rules.CurvePoint{
			Seconds: float32((at.Sub(from) + width/2).Seconds()), Value: float32(s.Between(at, at.Add(width)).Level()), ControlLevel: none, EValue: none,
		})
	}
	return rules.Curve{From: from, Points: rules.PackCurvePoints(points)}
}
