package course

import (
	"math/rand/v2"
	"testing"
	"time"
)

// findSteady looks after each step, as a watch does. It returns 0 if the errors never seem steady.
func findSteady(random *rand.Rand, requests int, shareAt func(minute float64) float64) time.Duration {
	var ps Points
	for step := range 19 {
		p := Point{Span: 15 * time.Second}
		for range requests {
			p.Count++
			if random.Float64() < shareAt((float64(step)+0.5)/4) {
				p.Sum++
			}
		}
		ps = append(ps, p)
		if ps.IsSteady(5*time.Minute, 1) {
			return ps.Sum().Span
		}
	}
	return 0
}

func TestErrorsThatFadeWithinTheWarmUpAreNotSteady(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 1))
		requests, first, minutes := 15<<random.IntN(7), 0.7*random.Float64(), 2+3*random.Float64()
		if at := findSteady(random, requests, func(minute float64) float64 { return first * (1 - minute/minutes) }); at != 0 {
			t.Errorf("seed %d: steady after %s", seed, at)
		}
	}
}

func TestErrorsThatSwingOrHaveBegunToFallAreNotSteady(t *testing.T) {
	for name, percents := range map[string][]float64{
		"a hump":                   {7, 12, 17, 22, 27, 27, 22, 17, 12, 7, 2},
		"a late hump":              {10, 14, 18, 22, 26, 30, 30, 30, 20, 10},
		"two bursts":               {30, 30, 30, 0, 0, 0, 30, 30, 30, 30},
		"two minutes off the grid": {10, 20, 20, 20, 20, 20, 20, 20, 10},
	} {
		percents = append(percents, make([]float64, 20)...)
		if at := findSteady(rand.New(rand.NewPCG(1, 3)), 1500, func(minute float64) float64 { return percents[int(4*minute)] / 100 }); at != 0 {
			t.Errorf("%s: steady after %s", name, at)
		}
	}
}

func TestSteadyErrorsAreFoundSoon(t *testing.T) {
	for seed := range uint64(50) {
		at := findSteady(rand.New(rand.NewPCG(seed, 2)), 1500, func(float64) float64 { return 0.2 })
		if at < SteadyTime || at > 3*time.Minute {
			t.Errorf("seed %d: steady after %s", seed, at)
		}
	}
}
