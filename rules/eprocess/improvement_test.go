package eprocess

import (
	"fmt"
	"math"
	"testing"

	"pgregory.net/rapid"
)

// improvementGoal is a required improvement.
type improvementGoal struct {
	factor       float64 // how many times better; 0: points applies
	points       float64
	fewerIsWorse bool // the counted events are wanted
}

func (goal improvementGoal) String() string {
	what := "bad events"
	if goal.fewerIsWorse {
		what = "uses"
	}
	if goal.factor > 0 {
		return fmt.Sprintf("%vx better in %s", goal.factor, what)
	}
	return fmt.Sprintf("%v points better in %s", 100*goal.points, what)
}

func (goal improvementGoal) improveShare(p float64) float64 {
	switch {
	case goal.fewerIsWorse && goal.factor > 0:
		return p * goal.factor
	case goal.fewerIsWorse:
		return p + goal.points
	case goal.factor > 0:
		return p / goal.factor
	}
	return max(0, p-goal.points)
}

func (goal improvementGoal) baselineOptions() BaselineOptions {
	if goal.fewerIsWorse {
		return adoptionOptions
	}
	return errorOptions
}

var improvementGoals = []improvementGoal{{factor: 1.1}, {factor: 2}, {factor: 1.1, fewerIsWorse: true}, {factor: 2, fewerIsWorse: true}, {points: 0.01}, {points: 0.01, fewerIsWorse: true}}

// exactBaseline returns a baseline without uncertainty.
func (goal improvementGoal) exactBaseline(share float64) Baseline {
	return Baseline{UsualShare: share, ShareConfidenceBound: share, NullShare: share, WorstUnchangedShare: share, Dispersion: 1, StepsPerCluster: 1, FewerIsWorse: goal.fewerIsWorse}
}

// judgeConfig requires the version to be better than its history and the controls.
func (goal improvementGoal) judgeConfig(baseline Baseline, controls ...Baseline) JudgeConfig {
	return JudgeConfig{
		TestSettings: TestSettings{RequiredEValue: 700, StepsPerBake: 120}, History: baseline, HasHistory: true, FewerIsWorse: goal.fewerIsWorse, ApplyRequiredImprovement: goal.improveShare,
		Baselines: []Baseline{baseline}, ControlBaselines: controls, SmallestRegressionShare: goal.baselineOptions().AddRegressionMargin(baseline.UsualShare),
	}
}

// configWithoutHistory is judgeConfig with one control and no history.
func (goal improvementGoal) configWithoutHistory() JudgeConfig {
	s := goal.judgeConfig(Baseline{}, func() Baseline {
		baseline := NewFixedBaseline(0.01, Baseline{}, false)
		baseline.FewerIsWorse = goal.fewerIsWorse
		return baseline
	}())
	s.HasHistory, s.Baselines = false, nil
	return s
}

// betaBinomialProbability is the probability of so many bad events under a beta-binomial.
func betaBinomialProbability(bad, total, p, precision float64) float64 {
	gamma := func(x float64) float64 { l, _ := math.Lgamma(x); return l }
	choose := gamma(total+1) - gamma(bad+1) - gamma(total-bad+1)
	if math.IsInf(precision, 1) {
		return math.Exp(choose + bad*math.Log(p) + (total-bad)*math.Log1p(-p))
	}
	a, b := p*precision, (1-p)*precision
	return math.Exp(choose + gamma(bad+a) + gamma(total-bad+b) - gamma(total+precision) - gamma(a) - gamma(b) + gamma(precision))
}

func TestMeanBaselineEValueOfStepIsAtMostOneAtRequiredImprovement(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		goal := improvementGoal{factor: 1 + rapid.Float64Range(0.02, 4).Draw(t, "factor"), fewerIsWorse: rapid.Bool().Draw(t, "fewer")}
		baseline := goal.exactBaseline(math.Pow(10, rapid.Float64Range(-3, -0.75).Draw(t, "share")))
		baseline.Dispersion = rapid.SampledFrom([]float64{1, 2, 5}).Draw(t, "dispersion")
		total := float64(rapid.IntRange(1, 400).Draw(t, "total"))
		s := goal.judgeConfig(baseline)
		precision := betaPrecision(total, baseline.Dispersion)
		mean, sum := 0.0, 0.0
		for bad := range int(total) + 1 {
			test := s.newComparisonTest(&baseline)
			test.addStep(Counts{Total: total, Bad: float64(bad)}, 0, Tolerance{})
			p := betaBinomialProbability(float64(bad), total, goal.improveShare(baseline.UsualShare), precision)
			mean, sum = mean+p*test.eValue(), sum+p
		}
		if math.Abs(sum-1) > 1e-6 || mean > 1+1e-6 || mean < 0.1 {
			t.Fatalf("%s than %v: the mean e-value is %v and the probabilities add up to %v", goal, baseline.UsualShare, mean, sum)
		}
	})
}

func TestMeanSplitEValueOfStepIsAtMostOneAtRequiredImprovement(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		goal := improvementGoal{factor: 1 + rapid.Float64Range(0.02, 4).Draw(t, "factor"), fewerIsWorse: rapid.Bool().Draw(t, "fewer")}
		p := math.Pow(10, rapid.Float64Range(-2, -0.75).Draw(t, "share"))
		baseline := goal.exactBaseline(p)
		version, control := float64(rapid.IntRange(1, 60).Draw(t, "version")), float64(rapid.IntRange(1, 60).Draw(t, "control"))
		mean := 0.0
		for x := range int(version) + 1 {
			for y := range int(control) + 1 {
				v := newControlTest(new(goal.judgeConfig(baseline, baseline)), &baseline)
				v.splitTest.addStep(Counts{version, float64(x)}, Counts{control, float64(y)}, false)
				mean += betaBinomialProbability(float64(x), version, goal.improveShare(p), math.Inf(1)) * betaBinomialProbability(float64(y), control, p, math.Inf(1)) * v.eValue()
			}
		}
		if mean > 1+1e-6 || mean < 0.1 {
			t.Fatalf("%s than %v: the mean e-value is %v", goal, p, mean)
		}
	})
}

// simulateMeanEValue returns the mean after 40 steps of a version with exactly the required improvement.
func simulateMeanEValue(runs int, goal improvementGoal, config JudgeConfig, share float64, hasControl bool) (mean, standardError float64) {
	sum, squares := 0.0, 0.0
	for seed := range uint64(runs) {
		version, control := newSimulatedService(seed, 4, goal.improveShare(share), 1, 0), newSimulatedService(seed+1e6, 4, share, 1, 0)
		j := NewJudge(config)
		for range 40 {
			controls := []Counts{MissingCounts}
			if hasControl {
				controls[0] = control.drawStep(1)
			}
			j.AddStep(version.drawStep(1), controls, 0)
		}
		var test interface{ eValue() float64 } = j.onsetTest // compares with the history
		if hasControl {
			test = j.controlTests[0]
		}
		eValue := test.eValue()
		sum, squares = sum+eValue, squares+eValue*eValue
	}
	mean = sum / float64(runs)
	return mean, math.Sqrt((squares/float64(runs) - mean*mean) / float64(runs))
}

// bakeResult is how a bake went.
type bakeResult struct {
	Finding
	breachStep int // the step of a breach; 0: none
}

// runBake simulates the bake of a version with the given share. The version has the traffic and noise
// of the service. The controls have its share too.
func (goal improvementGoal) runBake(seed uint64, s JudgeConfig, service simulatedService, share float64) (result bakeResult) {
	version, control := newSimulatedService(seed, service.requestsPerSecond, share, service.dispersion, service.drift), newSimulatedService(seed+1e6, service.requestsPerSecond, service.badShare, service.dispersion, service.drift)
	j := NewJudge(s)
	for k := range s.StepsPerBake {
		controls := make([]Counts, len(s.ControlBaselines))
		for i := range controls {
			controls[i] = control.drawStep(1)
		}
		j.AddStep(version.drawStep(1), controls, 0)
		if result.Finding = j.Finding(); result.EValue >= s.RequiredEValue && result.breachStep == 0 {
			result.breachStep = k + 1
		}
	}
	return result
}

func TestUnchangedVersionBreachesAndImprovedVersionDoesNot(t *testing.T) {
	service := simulatedService{requestsPerSecond: 400, badShare: 0.05, dispersion: 1}
	for _, goal := range improvementGoals {
		baseline := goal.exactBaseline(service.badShare)
		for name, s := range map[string]JudgeConfig{"the history": goal.judgeConfig(baseline), "the control": goal.judgeConfig(baseline, baseline), "the control, without a history": goal.configWithoutHistory()} {
			if result := goal.runBake(1, s, service, service.badShare); result.breachStep == 0 || !result.MissesImprovement || result.IsProvenHealthy || !result.HasEnoughTraffic {
				t.Errorf("%s than %s, unchanged version: breach at step %d: %+v", goal, name, result.breachStep, result.Finding)
			}
			if result := goal.runBake(2, s, service, goal.improveShare(goal.improveShare(goal.improveShare(service.badShare)))); result.breachStep != 0 || result.MissesImprovement || !result.HasEnoughTraffic || result.IsOnHold {
				t.Errorf("%s than %s, three times the improvement: breach at step %d: %+v", goal, name, result.breachStep, result.Finding)
			}
		}
	}
}

func TestDetectingMissedImprovementNeedsEnoughTraffic(t *testing.T) {
	for rate, hasEnoughTraffic := range map[float64]bool{0.02: false, 50: true} {
		for _, goal := range []improvementGoal{{factor: 1.5}, {factor: 1.5, fewerIsWorse: true}} {
			baseline := goal.exactBaseline(0.05)
			for name, s := range map[string]JudgeConfig{"the history": goal.judgeConfig(baseline), "the control": goal.judgeConfig(baseline, baseline), "the control, without a history": goal.configWithoutHistory()} {
				if result := goal.runBake(3, s, simulatedService{requestsPerSecond: rate, badShare: 0.05, dispersion: 1}, 0.05); result.HasEnoughTraffic != hasEnoughTraffic || (result.breachStep > 0) != hasEnoughTraffic {
					t.Errorf("%s than %s at %v a second: found at step %d, %+v", goal, name, rate, result.breachStep, result.Finding)
				}
			}
		}
	}
}

// With a control, a change of the share since yesterday neither causes nor hides a breach.
func TestControlOverridesHistoryForImprovement(t *testing.T) {
	goal := improvementGoal{factor: 1.5, fewerIsWorse: true}
	baseline := goal.exactBaseline(0.2)
	service := simulatedService{requestsPerSecond: 50, badShare: 0.1, dispersion: 1} // half the share of the history
	baseline.Dispersion = 1
	s := goal.judgeConfig(baseline, goal.exactBaseline(0.1))
	if result := goal.runBake(4, s, service, 0.18); result.breachStep > 0 || result.IsProvenHealthy || !result.MissesImprovement || result.HasNoUsableControl {
		t.Errorf("better than the control only: found at step %d, %+v", result.breachStep, result.Finding)
	}
	rising := goal.judgeConfig(goal.exactBaseline(0.05), goal.exactBaseline(0.1))
	if result := goal.runBake(4, rising, service, 0.1); result.breachStep == 0 || result.IsProvenHealthy {
		t.Errorf("better than the history only: found at step %d, %+v", result.breachStep, result.Finding)
	}
}

func TestEveryUsableControlMustConfirmMissedImprovement(t *testing.T) {
	goal := improvementGoal{factor: 1.5, fewerIsWorse: true}
	baseline := goal.exactBaseline(0.1)
	j := NewJudge(goal.judgeConfig(baseline, baseline, goal.exactBaseline(0.05)))
	version, one, other := newSimulatedService(1, 50, 0.1, 1, 0), newSimulatedService(2, 50, 0.1, 1, 0), newSimulatedService(3, 50, 0.05, 1, 0)
	for range 120 {
		j.AddStep(version.drawStep(1), []Counts{one.drawStep(1), other.drawStep(1)}, 0)
	}
	if f := j.Finding(); f.EValue >= 700 || f.Controls[0].EValue < 700 || f.Controls[1].IsAffected || f.IsProvenHealthy || !f.MissesImprovement {
		t.Errorf("%+v", f)
	}
}

// An outage adds the same share to both arms, which hides an improvement.
func TestSharedOutagePutsMissedImprovementOnHold(t *testing.T) {
	goal := improvementGoal{factor: 2}
	baseline := goal.exactBaseline(0.01)
	j := NewJudge(goal.judgeConfig(baseline, baseline))
	version, control := newSimulatedService(1, 50, 0.205, 1, 0), newSimulatedService(2, 50, 0.21, 1, 0)
	for range 60 {
		j.AddStep(version.drawStep(1), []Counts{control.drawStep(1)}, 0)
		if f := j.Finding(); f.EValue >= 700 {
			t.Fatalf("%+v", f)
		}
	}
	if f := j.Finding(); !f.IsOnHold || !f.Controls[0].IsAffected {
		t.Errorf("%+v", f)
	}
}

func TestBrokenControlPutsImprovementOnHold(t *testing.T) {
	goal := improvementGoal{factor: 2}
	baseline := goal.exactBaseline(0.01)
	for factor, onHold := range map[float64]bool{1: false, 20: true} {
		j := NewJudge(goal.judgeConfig(baseline, baseline))
		version, control := newSimulatedService(1, 50, 0.002, 1, 0), newSimulatedService(2, 50, 0.01, 1, 0)
		for range 60 {
			j.AddStep(version.drawStep(1), []Counts{control.drawStep(factor)}, 0)
		}
		if f := j.Finding(); f.IsOnHold != onHold {
			t.Errorf("%v times the errors in the control: %+v", factor, f)
		}
	}
}

func TestHistoryDecidesImprovementWithoutUsableControl(t *testing.T) {
	goal := improvementGoal{factor: 2, fewerIsWorse: true}
	baseline := goal.exactBaseline(0.1)
	for name, control := range map[string]Counts{"gone": MissingCounts, "idle": {}, "only health checks": {Total: 2}} {
		j := NewJudge(goal.judgeConfig(baseline, baseline))
		s := newSimulatedService(1, 50, 0.1, 1, 0)
		for range 40 {
			j.AddStep(s.drawStep(1), []Counts{control}, 0)
		}
		if f := j.Finding(); f.EValue < 700 || !f.HasNoUsableControl {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

func TestImprovementTestability(t *testing.T) {
	more, fewer := improvementGoal{factor: 1.5, fewerIsWorse: true}, improvementGoal{factor: 1.5}
	drifting := func(goal improvementGoal) Baseline {
		baseline := goal.exactBaseline(0.1)
		baseline.WorstUnchangedShare = goal.worsenShare(0.1)
		return baseline
	}
	for name, test := range map[string]struct {
		goal     improvementGoal
		baseline Baseline
		want     ImprovementTestability
	}{
		"uses":                      {more, more.exactBaseline(0.1), ImprovementTestable},
		"bad events":                {fewer, fewer.exactBaseline(0.1), ImprovementTestable},
		"used by nearly all":        {more, more.exactBaseline(0.7), ImprovementImpossible},
		"points lead below 0%":      {improvementGoal{points: 0.005}, fewer.exactBaseline(0.004), ImprovementImpossible},
		"points lead to 100%":       {improvementGoal{points: 0.2, fewerIsWorse: true}, more.exactBaseline(0.8), ImprovementImpossible},
		"uses that drift":           {more, drifting(more), ImprovementHiddenByNoise},
		"bad events that drift":     {fewer, drifting(fewer), ImprovementHiddenByNoise},
		"hardly any bad events yet": {fewer, Baseline{UsualShare: 1e-4, WorstUnchangedShare: 1e-3, NullShare: 1e-3, Dispersion: 2, StepsPerCluster: 1, SampleCounts: Counts{5000, 0}}, ImprovementHiddenByNoise},
	} {
		if baseline, got := test.baseline.WithRequiredImprovement(test.goal.improveShare); got != test.want || got == ImprovementTestable && baseline.NullShare != test.goal.improveShare(0.1) {
			t.Errorf("%s: %v, null %v", name, got, baseline.NullShare)
		}
	}
}

// worsenShare returns the share that is 1.5 times worse.
func (goal improvementGoal) worsenShare(p float64) float64 {
	if goal.fewerIsWorse {
		return p / 1.5
	}
	return p * 1.5
}

func TestControlThatIsImpossibleToImproveOnIsUnusable(t *testing.T) {
	goal := improvementGoal{factor: 1.5, fewerIsWorse: true}
	j := NewJudge(goal.configWithoutHistory())
	version, control := newSimulatedService(1, 20, 0.8, 1, 0), newSimulatedService(2, 20, 0.8, 1, 0)
	for range 60 {
		j.AddStep(version.drawStep(1), []Counts{control.drawStep(1)}, 0)
	}
	if f := j.Finding(); !f.HasNoUsableControl || !f.Controls[0].IsImpossibleToImproveOn || f.EValue > 0 || f.IsProvenHealthy {
		t.Errorf("%+v", f)
	}
}

func TestLimitAlsoAppliesWithRequiredImprovement(t *testing.T) {
	goal := improvementGoal{factor: 2}
	baseline := goal.exactBaseline(0.01)
	s := goal.judgeConfig(baseline)
	s.Limit, s.HasLimit = 0.004, true
	// The version reaches the required improvement, but is above the limit.
	if result := goal.runBake(5, s, simulatedService{requestsPerSecond: 400, badShare: 0.01, dispersion: 1}, 0.0048); result.LimitEValue < 700 || result.BaselineEValue > 2 || result.IsProvenHealthy {
		t.Errorf("%+v", result)
	}
	s.Baselines = nil
	if result := goal.runBake(5, s, simulatedService{requestsPerSecond: 400, badShare: 0.01, dispersion: 1}, 0.0001); result.IsProvenHealthy || result.HasEnoughTraffic {
		t.Errorf("without a baseline: %+v", result)
	}
}

func TestOnsetOfMissedImprovementIsAtDeployment(t *testing.T) {
	goal := improvementGoal{factor: 2, fewerIsWorse: true}
	for name, s := range map[string]JudgeConfig{"the history": goal.judgeConfig(goal.exactBaseline(0.1)), "the control, without a history": goal.configWithoutHistory()} {
		j := NewJudge(s)
		version, control := newSimulatedService(1, 50, 0.1, 1, 0), newSimulatedService(2, 50, 0.1, 1, 0)
		if _, ok := j.OnsetStep(); ok {
			t.Errorf("%s: got an onset before the first step", name)
		}
		for range 40 {
			j.AddStep(version.drawStep(1), []Counts{control.drawStep(1)}, 0)
		}
		if step, ok := j.OnsetStep(); !ok || step > 2 {
			t.Errorf("%s: onset at step %d, %v", name, step, ok)
		}
	}
}

func TestImprovementEValuesStayFinite(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		goal := improvementGoal{fewerIsWorse: rapid.Bool().Draw(t, "fewer"), factor: math.Pow(10, rapid.Float64Range(0.001, 3).Draw(t, "log factor"))}
		if rapid.Bool().Draw(t, "points") {
			goal.factor, goal.points = 0, math.Pow(10, rapid.Float64Range(-6, -0.01).Draw(t, "log points"))
		}
		baseline := withRandomNoise(t, goal.exactBaseline(math.Pow(10, rapid.Float64Range(-12, 0).Draw(t, "usual share"))))
		s := goal.judgeConfig(baseline, baseline)
		s.Limit, s.HasLimit = 0.1, true
		checkEValuesStayFinite(t, NewJudge(s), 300)
		alone := goal.configWithoutHistory()
		checkEValuesStayFinite(t, NewJudge(alone), 100)
	})
}

func TestBetterStepsNeverAddEvidenceOfMissedImprovement(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		goal := improvementGoal{fewerIsWorse: rapid.Bool().Draw(t, "fewer"), factor: rapid.Float64Range(1.02, 5).Draw(t, "factor")}
		baseline := goal.exactBaseline(math.Pow(10, rapid.Float64Range(-4, -0.5).Draw(t, "usual share")))
		one, better := NewJudge(goal.judgeConfig(baseline, baseline)), NewJudge(goal.judgeConfig(baseline, baseline))
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			version, control := countsGenerator.Draw(t, "version"), countsGenerator.Draw(t, "control")
			one.AddStep(version, []Counts{control}, 0)
			more := rapid.Float64Range(0, 1).Draw(t, "better")
			if goal.fewerIsWorse {
				version.Bad += math.Floor(more * (version.Total - version.Bad))
			} else {
				version.Bad -= math.Floor(more * version.Bad)
			}
			better.AddStep(version, []Counts{control}, 0)
		}
		for i, pair := range [][2]float64{{one.baselineTests[0].eValue(), better.baselineTests[0].eValue()}, {one.controlTests[0].eValue(), better.controlTests[0].eValue()}} {
			if pair[1] > pair[0]*(1+1e-9) {
				t.Fatalf("test %d has an e-value of %v, but %v with better steps", i, pair[0], pair[1])
			}
		}
	})
}

// A plan that allows a false alarm in ten needs less evidence than it takes for a control to count otherwise.
func TestSmallControlThatWouldShowAMissedImprovementIsUsable(t *testing.T) {
	goal := improvementGoal{factor: 2}
	for _, requiredEValue := range []float64{3, 30, 700} {
		config := goal.judgeConfig(goal.exactBaseline(0.05), goal.exactBaseline(0.05))
		config.RequiredEValue = requiredEValue
		j := NewJudge(config)
		for range 120 {
			j.AddStep(Counts{Total: 100_000, Bad: 1000}, []Counts{{Total: 1000, Bad: 50}}, 0)
		}
		if f := j.Finding(); !f.Controls[0].IsUsable || !f.HasEnoughTraffic {
			t.Errorf("with %v required: %+v", requiredEValue, f)
		}
	}
}
