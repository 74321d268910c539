package course

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
)

var idle = Points{{Span: interval}}

// ofHundred returns steps of 100 events, with so many bad ones.
func ofHundred(bad ...float64) (steps Points) {
	for _, count := range bad {
		steps = append(steps, Point{picture.Level{Sum: count, Count: 100}, interval})
	}
	return steps
}

func TestOnsetIsTheLastClearRise(t *testing.T) {
	for name, c := range map[string]struct {
		steps Points
		want  int
	}{
		"no steps":                         {nil, 0},
		"steady trouble":                   {ofHundred(30, 33, 28, 35), 0},
		"a late onset":                     {ofHundred(0, 1, 0, 0, 100, 100), 4},
		"a first step that is partly good": {ofHundred(0, 0, 0, 0, 0, 0, 70, 100, 100), 7},
		"fading trouble":                   {ofHundred(90, 60, 30, 10), 0},
		"a single error":                   {ofHundred(0, 0, 0, 0, 1), 0},
		"trouble after a cold start":       {ofHundred(40, 0, 0, 0, 0, 0, 0, 30, 30), 7},
		"one bad instance of three":        {ofHundred(100, 0, 0, 100, 0, 0, 100, 0, 0, 100), 0},
		"steps without events":             {slices.Concat(ofHundred(0), idle, ofHundred(0), idle, ofHundred(100), idle), 4},
	} {
		if got := FindOnset(c.steps); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestShareSinceTheOnsetIsNearTheTrueOne(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		share, begin, steps := 0.2+0.8*r.Float64(), r.IntN(17), slices.Repeat(idle, 20)
		for i := range steps {
			chance := 0.005
			if i >= begin {
				chance = share
			}
			for range 200 {
				if steps[i].Count++; r.Float64() < chance {
					steps[i].Sum++
				}
			}
		}
		if got := steps[FindOnset(steps):].Sum(); math.Abs(got.Sum/got.Count-share) > 0.06 {
			t.Errorf("seed %d: got %v for a share of %.2f", seed, got, share)
		}
	}
}

func TestControlIsCountedInTheSameStepsAndMayHaveGaps(t *testing.T) {
	var window counting.Window
	noon := time.Date(2026, 1, 12, 12, 0, 0, 0, time.UTC)
	for i, row := range [][]float64{{100, 0, 50, 9}, {100, 0, 50, 9}, {100, 100, 50, 1}, {100, 100, math.NaN(), 0}} {
		window.Add(noon.Add(time.Duration(i)*time.Minute), rules.Duration(time.Hour), row...)
	}
	got, hasOnset := InWindow(&window, 2, time.Minute)
	if !hasOnset || !slices.Equal(got.Arms, []picture.Level{{Sum: 200, Count: 200}, {Sum: 1, Count: 50}}) {
		t.Errorf("got %v, %v", got, hasOnset)
	}
	if text := DescribeOnset(noon.Add(3*time.Minute - got.Span)); text != "Counted since 12:01 UTC." {
		t.Error(text)
	}
}
