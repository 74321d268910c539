package eprocess

import (
	"fmt"
	"math"
	"testing"
)

// BenchmarkTrafficToSeeNoImprovement prints how many events a version and its control
// need in a bake of 120 looks for four of five versions that change nothing to be found.
func BenchmarkTrafficToSeeNoImprovement(b *testing.B) {
	for b.Loop() {
		fmt.Printf("\n%8s %6s %12s %12s\n", "share", "asked", "before", "beside 1:1")
		for _, share := range []float64{0.001, 0.01, 0.05, 0.3} {
			for _, times := range []float64{1.1, 1.5, 2} {
				a := improvementGoal{factor: times, fewerIsWorse: true}
				m := a.exactBaseline(share)
				split := a.judgeConfig(m, m)
				split.Baselines = nil
				before, beside := findRequiredEventCount(a, a.judgeConfig(m), share), findRequiredEventCount(a, split, share)
				fmt.Printf("%7v%% %5vx %12.0f %12.0f\n", 100*share, times, before, beside)
			}
		}
	}
}

// findRequiredEventCount bisects how many events of the version are needed.
func findRequiredEventCount(a improvementGoal, s JudgeConfig, share float64) float64 {
	low, high := math.Log(1/share), math.Log(1e5/share)
	for range 9 {
		middle := (low + high) / 2
		if isMostlyDetected(a, s, share, math.Exp(middle)) {
			high = middle
		} else {
			low = middle
		}
	}
	return math.Exp(high)
}

// isMostlyDetected says whether four of five versions that change nothing are found in so many events.
func isMostlyDetected(a improvementGoal, s JudgeConfig, share, events float64) bool {
	const runs = 100
	rate := events / float64(s.StepsPerBake) / 15
	missed := 0
	for seed := range uint64(runs) {
		if a.runBake(seed, s, simulatedService{requestsPerSecond: rate, badShare: share, dispersion: 1}, share).breachStep == 0 {
			if missed++; missed > runs/5 {
				return false
			}
		}
	}
	return true
}
