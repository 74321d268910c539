package eprocess

import (
	"math"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// exactAdoptionBaseline returns a baseline without uncertainty for a feature that this share of sessions uses.
func exactAdoptionBaseline(share float64) Baseline {
	return Baseline{UsualShare: share, ShareConfidenceBound: share, NullShare: share / 1.25, Dispersion: 1, StepsPerCluster: 1, FewerIsWorse: true}
}

var adoptionOptions = BaselineOptions{StepsPerMinute: stepsPerMinute, AddRegressionMargin: func(p float64) float64 { return p / 1.25 }, FewerIsWorse: true}

func newAdoptionJudge(baseline Baseline, controls ...Baseline) *Judge {
	return NewJudge(JudgeConfig{TestSettings: halfHourBake, History: baseline, HasHistory: true, FewerIsWorse: true, Baselines: []Baseline{baseline}, ControlBaselines: controls, SmallestRegressionShare: baseline.UsualShare / 1.25})
}

func TestMeanAdoptionEValueIsAtMostOneUnderNull(t *testing.T) {
	const runs = 4000
	baseline := exactAdoptionBaseline(0.05)
	sum, squares := 0.0, 0.0
	for seed := range uint64(runs) {
		s := newSimulatedService(seed, 2, baseline.NullShare, 1, 0) // as little use as the null allows
		test := newBaselineTest(&baseline, &halfHourBake)
		for range 40 {
			test.addStep(s.drawStep(1), 0, Tolerance{})
		}
		sum += test.eValue()
		squares += test.eValue() * test.eValue()
	}
	mean := sum / runs
	standardError := math.Sqrt((squares/runs - mean*mean) / runs)
	if mean > 1+3*standardError || mean < 0.05 {
		t.Errorf("the mean e-value is %.3f ± %.3f", mean, standardError)
	}
}

func TestLowerAdoptionIsBreach(t *testing.T) {
	for share, maxSteps := range map[float64]int{0.05: 25, 0.5: 8, 1: 5} {
		for seed := range uint64(30) {
			s := newSimulatedService(seed, 20, share, 1, 0)
			minutes, _ := s.drawHistory(1)
			baseline, _ := EstimateBaseline(minutes, adoptionOptions)
			f, breachStep := runUntilBreach(newAdoptionJudge(baseline), func() (Counts, Counts) { return s.drawStep(0.4), MissingCounts })
			if breachStep < 3 || breachStep > maxSteps {
				t.Errorf("share %v, seed %d: found after %d steps: %+v", share, seed, breachStep, f)
			}
		}
	}
}

func TestLowerAdoptionIsComparedWithControl(t *testing.T) {
	for seed := range uint64(50) {
		a, b := newSimulatedService(seed, 20, 0.05, 1, 0), newSimulatedService(seed+1000, 20, 0.05, 1, 0)
		baseline := exactAdoptionBaseline(0.05)
		alone, breachStep := runUntilBreach(newAdoptionJudge(baseline, baseline), func() (Counts, Counts) { return a.drawStep(0.3), b.drawStep(1) })
		if breachStep == 0 || breachStep > 25 || alone.HasNoUsableControl || alone.Controls[0].IsAffected {
			t.Errorf("seed %d: found after %d steps: %+v", seed, breachStep, alone)
		}
		shared, breachStep := runUntilBreach(newAdoptionJudge(baseline, baseline), func() (Counts, Counts) { return a.drawStep(0.3), b.drawStep(0.3) })
		if breachStep > 0 || !shared.Controls[0].IsAffected {
			t.Errorf("seed %d: a drop in both arms is a breach after %d steps: %+v", seed, breachStep, shared)
		}
	}
}

func TestMissedAdoptionGoalIsBreach(t *testing.T) {
	runWithFactor := func(factor float64) (Finding, int) {
		s := newSimulatedService(3, 20, 0.05, 1, 0)
		return runUntilBreach(NewJudge(JudgeConfig{TestSettings: halfHourBake, FewerIsWorse: true, Limit: 0.05, HasLimit: true}), func() (Counts, Counts) { return s.drawStep(factor), MissingCounts })
	}
	if f, breachStep := runWithFactor(0.4); breachStep == 0 || breachStep > 25 {
		t.Errorf("goal missed: breached after %d steps: %+v", breachStep, f)
	}
	for _, factor := range []float64{1.2, 3} {
		if f, breachStep := runWithFactor(factor); breachStep > 0 || factor == 3 && !f.IsProvenHealthy || !f.HasEnoughTraffic {
			t.Errorf("%v times the goal: breached after %d steps: %+v", factor, breachStep, f)
		}
	}
}

func TestHalvedOrBorderlineAdoptionIsRarelyProvenHealthy(t *testing.T) {
	const runs = 1000
	goal := exactAdoptionBaseline(0.05)
	goal.NullShare = goal.UsualShare
	for name, test := range map[string]struct {
		newTest func() *healthTest
		factor  float64 // gives the best share that must not pass
	}{
		"half":     {func() *healthTest { return newHealthTest(new(exactAdoptionBaseline(0.05)), 0.04) }, 0.4},
		"the goal": {func() *healthTest { return newHealthTestForLimit(0.05, &goal) }, 1},
	} {
		passed := 0
		for seed := range uint64(runs) {
			s := newSimulatedService(seed, 5, 0.05, 1, 0)
			health := test.newTest()
			for range 120 {
				health.addStep(s.drawStep(test.factor))
				if health.isProven() {
					passed++
					break
				}
			}
		}
		if passed > 20 { // twice wrongPassRate, to allow for chance
			t.Errorf("%s: %d of %d passed", name, passed, runs)
		}
	}
}

func TestAdoptionEValuesStayFinite(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		config := configWithControl(withRandomNoise(t, exactAdoptionBaseline(math.Pow(10, rapid.Float64Range(-12, 0).Draw(t, "usual share")))))
		config.FewerIsWorse, config.Limit, config.HasLimit, config.SmallestRegressionShare = true, 0.1, true, 0.1
		checkEValuesStayFinite(t, NewJudge(config), 300)
	})
}

func TestSmallAdoptionControlNeedsEnoughTraffic(t *testing.T) {
	for rate, hasTooLittleTraffic := range map[float64]bool{0.3: true, 60: false} {
		version, control := newSimulatedService(9, 2000, 0.05, 1, 0), newSimulatedService(10, rate, 0.05, 1, 0)
		j := newAdoptionJudge(exactAdoptionBaseline(0.05), exactAdoptionBaseline(0.05))
		for range 30 {
			j.AddStep(version.drawStep(0.3), []Counts{control.drawStep(1)}, 0)
		}
		if f := j.Finding(); f.Controls[0].HasTooLittleTraffic != hasTooLittleTraffic || f.EValue < halfHourBake.RequiredEValue {
			t.Errorf("control with %v sessions a second, version with 2,000: %+v", rate, f)
		}
	}
}

func TestSplitTestFindsLowerAdoptionWithoutHistory(t *testing.T) {
	eValueFor := func(factor float64) float64 {
		a, b := newSimulatedService(5, 20, 0.05, 1, 0), newSimulatedService(6, 20, 0.05, 1, 0)
		j := NewJudge(JudgeConfig{TestSettings: halfHourBake, FewerIsWorse: true, ControlBaselines: []Baseline{exactAdoptionBaseline(0.05)}})
		f, _ := runUntilBreach(j, func() (Counts, Counts) { return a.drawStep(factor), b.drawStep(1) })
		return f.EValue
	}
	if less, more := eValueFor(0.2), eValueFor(3); less < halfHourBake.RequiredEValue || more > 2 {
		t.Errorf("the e-value is %v for a fifth of the adoption, and %v for three times as much", less, more)
	}
}

func TestShortAdoptionHistoryGivesWideConfidenceBound(t *testing.T) {
	minutes := make([]Counts, 60)
	for i := range minutes {
		minutes[i] = Counts{Total: 10}
		if i%6 == 0 {
			minutes[i].Bad = 1
		}
	}
	baseline, ok := EstimateBaseline(minutes, adoptionOptions)
	if !ok || baseline.NullShare > baseline.ShareConfidenceBound || baseline.ShareConfidenceBound <= 0 || baseline.ShareConfidenceBound > 0.7*baseline.UsualShare {
		t.Errorf("%+v", baseline)
	}
}
