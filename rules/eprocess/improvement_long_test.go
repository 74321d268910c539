//go:build long

package eprocess

import (
	"testing"
)

func TestMeanEValueStaysAtMostOneAtRequiredImprovement(t *testing.T) {
	const share = 0.05
	for _, goal := range improvementGoals {
		baseline := goal.exactBaseline(share)
		for name, test := range map[string]struct {
			config     JudgeConfig
			hasControl bool
		}{"the history": {goal.judgeConfig(baseline), false}, "the control": {goal.judgeConfig(baseline, baseline), true}, "the control, without a history": {goal.configWithoutHistory(), true}} {
			mean, standardError := simulateMeanEValue(500, goal, test.config, share, test.hasControl)
			if mean > 1+3*standardError || mean < 0.05 {
				t.Errorf("%s than %s: the mean e-value is %.3f ± %.3f", goal, name, mean, standardError)
			}
		}
	}
}

func TestVersionsWithRequiredImprovementRarelyBreach(t *testing.T) {
	const runs = 250
	for _, goal := range []improvementGoal{{factor: 1.1}, {factor: 1.1, fewerIsWorse: true}, {factor: 2}, {factor: 2, fewerIsWorse: true}} {
		breaches, judged := 0, 0
		for _, service := range []simulatedService{{requestsPerSecond: 20, badShare: 0.05, dispersion: 4}, {requestsPerSecond: 200, badShare: 0.05, dispersion: 4}, {requestsPerSecond: 20, badShare: 0.05, dispersion: 1, drift: 0.1}} {
			var baseline Baseline
			for seed := range uint64(runs) {
				if seed%50 == 0 {
					minutes, _ := newSimulatedService(seed+1e7, service.requestsPerSecond, service.badShare, service.dispersion, service.drift).drawHistory(1)
					baseline, _ = EstimateBaseline(minutes, goal.baselineOptions())
				}
				s := goal.judgeConfig(baseline)
				if _, testability := baseline.WithRequiredImprovement(goal.improveShare); testability != ImprovementTestable || service.drift == 0 && seed%2 == 0 {
					s = goal.judgeConfig(baseline, baseline)
					s.Baselines = nil
				}
				if service.drift > 0 && len(s.ControlBaselines) > 0 {
					continue // two simulated services don't drift together
				}
				judged++
				if goal.runBake(seed, s, service, goal.improveShare(service.badShare)).breachStep > 0 {
					breaches++
				}
			}
		}
		if judged < runs || breaches > 4 { // at a rate of 0.1%, more than 4 of 750 have a probability of 0.1%
			t.Errorf("%s: %d of %d breached", goal, breaches, judged)
		}
	}
}

// An hour of history is less certain than half an hour of a watch with more traffic.
func TestSamplingErrorOfShortHistoryRarelyCausesBreach(t *testing.T) {
	for _, goal := range []improvementGoal{{factor: 1.1}, {factor: 1.1, fewerIsWorse: true}} {
		breaches, untestable := 0, 0
		for seed := range uint64(300) {
			s := newSimulatedService(seed+1e7, 20, 0.05, 1, 0)
			minutes, _ := s.drawHistory(1)
			baseline, _ := EstimateBaseline(minutes[:60], goal.baselineOptions())
			if _, testability := baseline.WithRequiredImprovement(goal.improveShare); testability != ImprovementTestable {
				untestable++
				continue
			}
			if goal.runBake(seed, goal.judgeConfig(baseline), simulatedService{requestsPerSecond: 1000, badShare: 0.05, dispersion: 1}, goal.improveShare(0.05)).breachStep > 0 {
				breaches++
			}
		}
		if breaches > 3 || untestable > 250 {
			t.Errorf("%s: %d breached, %d were untestable", goal, breaches, untestable)
		}
	}
}
