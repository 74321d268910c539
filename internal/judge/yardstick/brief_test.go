package yardstick_test

import (
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
)

func TestBriefPastOnlyDelaysALastingRise(t *testing.T) {
	t.Parallel()
	calm := slices.Repeat([]float64{10}, 10)
	for name, c := range map[string]struct {
		past    []float64
		minutes int
	}{
		"none":      {nil, 3},
		"calm":      {calm, 3},
		"dips to 0": {slices.Repeat([]float64{10, 10, 10, 0}, 7), 3},
		"a spike":   {slices.Concat(calm, []float64{900, 900}, calm), 7},
		"an outage": {slices.Concat(calm, slices.Repeat([]float64{900}, 10), calm), 21},
	} {
		var readings []yardstick.Point
		for _, value := range c.past {
			readings = append(readings, yardstick.Point{Level: yardstick.Level{Sum: value, Count: 1}})
		}
		y := yardstick.LearnBrief(yardstick.Gauge(), readings, 10)
		meter := y.NewMeter(time.Minute)
		for at := time.Unix(0, 0); !meter.Finding().IsBeyond() && meter.Finding().Minutes < 60; at = at.Add(time.Minute) {
			meter.Add(at, at.Add(time.Minute), yardstick.Level{Sum: 20, Count: 1}, 10)
		}
		if got := meter.Finding().Minutes; got != c.minutes {
			t.Errorf("%s: found after %d minutes, want %d", name, got, c.minutes)
		}
	}
}
