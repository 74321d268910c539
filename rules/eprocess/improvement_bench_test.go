package eprocess

import (
	"fmt"
	"math"
	"testing"
)

// BenchmarkTrafficToDetectMissedImprovement prints how many events a bake of 120 steps needs
// to detect four of five unchanged versions.
func BenchmarkTrafficToDetectMissedImprovement(b *testing.B) {
	for b.Loop() {
		fmt.Printf("\n%8s %6s %12s %12s\n", "share", "factor", "history", "control 1:1")
		for _, share := range []float64{0.001, 0.01, 0.05, 0.3} {
			for _, factor := range []float64{1.1, 1.5, 2} {
				goal := improvementGoal{factor: factor, fewerIsWorse: true}
				baseline := goal.exactBaseline(share)
				split := goal.judgeConfig(baseline, baseline)
				split.Baselines = nil
				withHistory, withControl := findRequiredEventCount(goal, goal.judgeConfig(baseline), share), findRequiredEventCount(goal, split, share)
				fmt.Printf("%7v%% %5vx %12.0f %12.0f\n", 100*share, factor, withHistory, withControl)
			}
		}
	}
}

// findRequiredEventCount bisects how many events of the version are needed.
func findRequiredEventCount(goal improvementGoal, s JudgeConfig, share float64) float64 {
	low, high := math.Log(1/share), math.Log(1e5/share)
	for range 9 {
		middle := (low + high) / 2
		if isMostlyDetected(goal, s, share, math.Exp(middle)) {
			high = middle
		} else {
			low = middle
		}
	}
	return math.Exp(high)
}

// isMostlyDetected reports whether this many events are enough to detect four of five unchanged versions.
func isMostlyDetected(goal improvementGoal, s JudgeConfig, share, events float64) bool {
	const runs = 100
	rate := events / float64(s.StepsPerBake) / 15
	missed := 0
	for seed := range uint64(runs) {
		if goal.runBake(seed, s, simulatedService{requestsPerSecond: rate, badShare: share, dispersion: 1}, share).breachStep == 0 {
			if missed++; missed > runs/5 {
				return false
			}
		}
	}
	return true
}
