package backtest

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"gonum.org/v1/gonum/stat/distuv"

	"github.com/bakewatch/bakewatch/rules"
)

var firstMinute = time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)

func minuteAt(n int) time.Time { return firstMinute.Add(time.Duration(n) * time.Minute) }

// drawMinutes also returns how many requests the extra share has failed.
func drawMinutes(source rand.Source, count int, requests, usual float64, extra func(minute int) float64) (s minuteSeries, failed float64) {
	poisson := func(mean float64) float64 {
		if mean == 0 {
			return 0
		}
		return distuv.Poisson{Lambda: mean, Src: source}.Rand()
	}
	s.From = firstMinute
	for i := range count {
		more := poisson(requests * extra(i))
		s.Minutes = append(s.Minutes, minuteTotals{Sum: poisson(requests*usual) + more, Count: requests, Known: 1})
		failed += more
	}
	return s, failed
}

func TestFailuresAboveTheUsualAreThoseOfTheTroubleAndNoneWithoutIt(t *testing.T) {
	for seed := range uint64(200) {
		source := rand.NewPCG(seed, 1)
		random := rand.New(source)
		requests, usual, length := math.Pow(10, 2+3*random.Float64()), 0.01*random.Float64(), 10+random.IntN(300)
		for _, share := range []float64{0, 0.2} {
			s, failed := drawMinutes(source, 60+length+30, requests, usual, func(i int) float64 {
				if i >= 60 && i < 60+length {
					return share
				}
				return 0
			})
			before, during := s.Between(firstMinute, minuteAt(60)), s.Between(minuteAt(60), minuteAt(60+length))
			if got := during.FailuresAbove(before); math.Abs(got-failed) > 0.05*failed {
				t.Errorf("seed %d: %g failed, but it counts %g", seed, failed, got)
			}
			if end := s.EndOfTrouble(minuteAt(55+length), minuteAt(90+length), during.Level(), before.Level()); share > 0 && !end.Equal(minuteAt(60+length)) {
				t.Errorf("seed %d: the trouble of %d minutes ends at %s", seed, length, end)
			}
		}
	}
}

func TestTroubleThatOutlastsTheLimitIsNotCountedFurther(t *testing.T) {
	s, _ := drawMinutes(rand.NewPCG(1, 1), 60, 1000, 0, func(int) float64 { return 0.2 })
	if end := s.EndOfTrouble(minuteAt(10), minuteAt(40), 0.2, 0); !end.Equal(minuteAt(10)) {
		t.Error(end)
	}
}

func TestCurveOfAWeekHasFewPointsAndShowsAGap(t *testing.T) {
	const week = 7 * 24 * 60
	s, _ := drawMinutes(rand.NewPCG(1, 1), week, 100, 0.01, func(int) float64 { return 0 })
	clear(s.Minutes[:1000])
	points := s.Curve(rules.TimeRange{From: firstMinute, To: minuteAt(week)}).Points.Unpack()
	if last := points[len(points)-1].Value; len(points) > rules.MaxCurvePoints || !math.IsNaN(float64(points[0].Value)) || last < 0.005 || last > 0.015 {
		t.Error(points)
	}
}
