package eprocess

import (
	"math"
	"testing"
)

// newJudgeWithControl returns a judge with a history and one control.
func newJudgeWithControl(share float64) *Judge {
	baseline := exactBaseline(share)
	return NewJudge(JudgeConfig{TestSettings: halfHourBake, History: baseline, HasHistory: true, Baselines: []Baseline{baseline}, ControlBaselines: []Baseline{baseline}})
}

// An idle slot is scraped but has no events, so it can't show whether trouble is shared.
func TestIdleControlIsIgnored(t *testing.T) {
	s := newSimulatedService(1, 20, 0.002, 1, 0)
	f, breachStep := runUntilBreach(newJudgeWithControl(0.002), func() (Counts, Counts) { return s.drawStep(50), Counts{} })
	if breachStep == 0 || breachStep > 5 || !f.HasNoUsableControl || f.IsOnHold {
		t.Errorf("found after %d steps: %+v", breachStep, f)
	}
}

// Prometheus keeps the last values of series that are gone for five minutes.
func TestControlThatStopsServingDoesNotDelayBreach(t *testing.T) {
	version, control := newSimulatedService(1, 20, 0.002, 1, 0), newSimulatedService(2, 20, 0.002, 1, 0)
	steps := 0
	f, breachStep := runUntilBreach(newJudgeWithControl(0.002), func() (Counts, Counts) {
		steps++
		switch {
		case steps <= 20:
			return version.drawStep(1), control.drawStep(1)
		case steps <= 40:
			return version.drawStep(50), Counts{}
		}
		return version.drawStep(50), MissingCounts
	})
	if breachStep == 0 || breachStep > 25 || !f.HasNoUsableControl {
		t.Errorf("found after %d steps: %+v", breachStep, f)
	}
}

func TestQuietControlStaysUsable(t *testing.T) {
	version, control := newSimulatedService(1, 0.1, 0.01, 1, 0), newSimulatedService(2, 0.02, 0.01, 1, 0)
	j := newJudgeWithControl(0.01)
	for range 120 {
		j.AddStep(version.drawStep(1), []Counts{control.drawStep(1)}, 0)
	}
	if f := j.Finding(); f.HasNoUsableControl || !f.Controls[0].IsUsable {
		t.Errorf("%+v", f)
	}
}

// A drained slot still gets health checks.
func TestControlWithOnlyHealthChecksDoesNotDelayBreach(t *testing.T) {
	s := newSimulatedService(1, 50, 0.001, 1, 0)
	f, breachStep := runUntilBreach(newJudgeWithControl(0.001), func() (Counts, Counts) { return s.drawStep(8), Counts{Total: 2} })
	if breachStep == 0 || breachStep > 20 || !f.Controls[0].HasTooLittleTraffic {
		t.Errorf("found after %d steps: %+v", breachStep, f)
	}
}

func TestSmallAffectedControlPreventsBreach(t *testing.T) {
	version, control := newSimulatedService(1, 50, 0.001, 1, 0), newSimulatedService(2, 2, 0.001, 1, 0)
	steps := 0
	f, breachStep := runUntilBreach(newJudgeWithControl(0.001), func() (Counts, Counts) {
		if steps++; steps <= 20 {
			return version.drawStep(1), control.drawStep(1)
		}
		return version.drawStep(200), control.drawStep(200)
	})
	if breachStep != 0 || !f.Controls[0].IsAffected || f.Controls[0].HasTooLittleTraffic {
		t.Errorf("found after %d steps: %+v", breachStep, f)
	}
}

// A rollout in stages takes hours, and a regression may begin at its end.
func TestRegressionLongAfterBakeDurationIsFoundQuickly(t *testing.T) {
	for _, healthySteps := range []int{130, 400, 1500} {
		version, control := newSimulatedService(1, 20, 0.002, 1, 0), newSimulatedService(2, 20, 0.002, 1, 0)
		j := newJudgeWithControl(0.002)
		for range healthySteps {
			j.AddStep(version.drawStep(1), []Counts{control.drawStep(1)}, 0)
		}
		if eValue := j.Finding().EValue; eValue > 10 {
			t.Fatalf("after %d healthy steps the e-value is %v", healthySteps, eValue)
		}
		steps := 0
		for ; steps < 60 && j.Finding().EValue < halfHourBake.RequiredEValue; steps++ {
			j.AddStep(version.drawStep(30), []Counts{control.drawStep(1)}, 0)
		}
		if steps > 8 {
			t.Errorf("after %d healthy steps it took %d steps", healthySteps, steps)
		}
	}
}

func TestEValueStaysAtOneWithoutEvents(t *testing.T) {
	test := newBaselineTest(new(exactBaseline(0.001)), &halfHourBake)
	for range 5 * halfHourBake.StepsPerBake {
		test.addStep(Counts{}, 0, Tolerance{})
	}
	if eValue := test.eValue(); math.Abs(eValue-1) > 1e-9 {
		t.Errorf("the e-value is %v, want 1", eValue)
	}
}

func TestShareAQuarterAboveLimitIsBreach(t *testing.T) {
	s := newSimulatedService(5, 300, 0.013, 1, 0)
	j := NewJudge(JudgeConfig{TestSettings: halfHourBake, Limit: 0.01, HasLimit: true})
	if f, breachStep := runUntilBreach(j, func() (Counts, Counts) { return s.drawStep(1), MissingCounts }); breachStep == 0 || breachStep > 40 {
		t.Errorf("breached after %d steps: %+v", breachStep, f)
	}
	s = newSimulatedService(5, 300, 0.01, 1, 0)
	j = NewJudge(JudgeConfig{TestSettings: halfHourBake, Limit: 0.01, HasLimit: true})
	if f, breachStep := runUntilBreach(j, func() (Counts, Counts) { return s.drawStep(1), MissingCounts }); breachStep != 0 {
		t.Errorf("at the limit it is breached after %d steps: %+v", breachStep, f)
	}
}

// A busy service has some bad events in every step.
func TestStepsAtUsualShareDoNotCountAsBad(t *testing.T) {
	j := NewJudge(JudgeConfig{TestSettings: halfHourBake, History: exactBaseline(0.01), HasHistory: true, Baselines: []Baseline{exactBaseline(0.01)}})
	for range 50 {
		j.AddStep(Counts{Total: 1000, Bad: 10}, nil, 0)
	}
	j.AddStep(Counts{Total: 1000, Bad: 300}, nil, 0)
	if f := j.Finding(); f.BadSteps != 1 {
		t.Errorf("%d steps were bad", f.BadSteps)
	}
}

// The split depends on how two arms of one service differ, not on what a load test says.
func TestLoadTestDoesNotAffectComparisonWithControl(t *testing.T) {
	history, load := exactBaseline(0.0005), exactBaseline(0.01)
	j := NewJudge(JudgeConfig{TestSettings: halfHourBake, History: history, HasHistory: true, Baselines: []Baseline{load}, ControlBaselines: []Baseline{history}})
	version, control := newSimulatedService(1, 50, 0.001, 1, 0), newSimulatedService(2, 50, 0.0005, 1, 0)
	for range 20 {
		j.AddStep(version.drawStep(40), []Counts{control.drawStep(4)}, 0)
	}
	if f := j.Finding(); f.Controls[0].EValue < minControlEValue {
		t.Errorf("twenty times worse than the control gives an e-value of only %v", f.Controls[0].EValue)
	}
}

func TestEnoughTrafficDependsOnControlWithoutHistory(t *testing.T) {
	baseline := NewFixedBaseline(0.01, Baseline{}, false)
	for rate, hasEnoughTraffic := range map[float64]bool{0.05: false, 20: true} {
		j := NewJudge(JudgeConfig{TestSettings: halfHourBake, ControlBaselines: []Baseline{baseline}})
		version, control := newSimulatedService(1, 0.5, 0.001, 1, 0), newSimulatedService(2, rate, 0.001, 1, 0)
		if f, _ := runUntilBreach(j, func() (Counts, Counts) { return version.drawStep(1), control.drawStep(1) }); f.HasEnoughTraffic != hasEnoughTraffic {
			t.Errorf("control with %v requests a second: %+v", rate, f)
		}
	}
}

func TestControlMustConfirmEvenWithLowRequiredEValue(t *testing.T) {
	baseline := exactBaseline(0.01)
	settings := TestSettings{RequiredEValue: 4, StepsPerBake: 120}
	j := NewJudge(JudgeConfig{TestSettings: settings, History: baseline, HasHistory: true, Baselines: []Baseline{baseline}, ControlBaselines: []Baseline{baseline}})
	for range 4 {
		j.AddStep(Counts{Total: 100, Bad: 5}, []Counts{{Total: 100, Bad: 5}}, 0)
		if f := j.Finding(); f.EValue >= settings.RequiredEValue {
			t.Fatalf("%+v", f)
		}
	}
	if !j.Finding().IsOnHold {
		t.Errorf("the evidence is not on hold: %+v", j.Finding())
	}
}

func TestJudgeDoesNotGrowWithTime(t *testing.T) {
	countAllocations := func() float64 {
		j, controls := newJudgeWithControl(0.001), []Counts{{Total: 100}}
		return testing.AllocsPerRun(1, func() {
			for range 5000 {
				j.AddStep(Counts{Total: 100, Bad: 1}, controls, 0)
			}
		})
	}
	// The runtime's own allocations count too, now and then. The judge's would be the same each time.
	if allocations := min(countAllocations(), countAllocations(), countAllocations()); allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func TestShareAboveLimitIsNeverProvenHealthy(t *testing.T) {
	for name, hasHistory := range map[string]bool{"with a history": true, "without": false} {
		s := newSimulatedService(5, 300, 0.012, 1, 0)
		j := NewJudge(JudgeConfig{TestSettings: halfHourBake, History: exactBaseline(0.002), HasHistory: hasHistory, Limit: 0.01, HasLimit: true})
		for range 120 {
			if j.AddStep(s.drawStep(1), nil, 0); j.Finding().IsProvenHealthy {
				t.Fatalf("%s: %+v", name, j.Finding())
			}
		}
		s = newSimulatedService(6, 300, 0.002, 1, 0)
		j = NewJudge(JudgeConfig{TestSettings: halfHourBake, History: exactBaseline(0.002), HasHistory: hasHistory, Limit: 0.01, HasLimit: true})
		for range 20 {
			j.AddStep(s.drawStep(1), nil, 0)
		}
		if !j.Finding().IsProvenHealthy {
			t.Errorf("%s: a share far below the limit is not proven healthy", name)
		}
	}
}

func TestRegressionQuicklyEndsProofOfHealth(t *testing.T) {
	s := newSimulatedService(6, 2, 0.01, 1, 0)
	health := newHealthTest(new(exactBaseline(0.01)), 0.0125)
	for range 2000 {
		health.addStep(s.drawStep(1))
	}
	for range 20 {
		health.addStep(s.drawStep(5))
	}
	if health.isProven() {
		t.Error("still proven healthy after five minutes with five times the errors")
	}
}

// Pods fail some requests while they shut down.
func TestControlThatFailedWhileDrainingDoesNotDelayBreach(t *testing.T) {
	version, control := newSimulatedService(1, 20, 0.002, 1, 0), newSimulatedService(2, 20, 0.002, 1, 0)
	steps := 0
	f, breachStep := runUntilBreach(newJudgeWithControl(0.002), func() (Counts, Counts) {
		steps++
		switch {
		case steps <= 16:
			return version.drawStep(1), control.drawStep(1)
		case steps <= 20:
			return version.drawStep(1), control.drawStep(50)
		}
		return version.drawStep(50), Counts{}
	})
	if breachStep == 0 || breachStep > 25 || !f.HasNoUsableControl {
		t.Errorf("found after %d steps: %+v", breachStep, f)
	}
}

func TestQuietControlStaysUsableWhenBrieflyIdle(t *testing.T) {
	j := newJudgeWithControl(0.001)
	for k := range 80 {
		j.AddStep(Counts{Total: 1}, []Counts{{Total: float64((k / 2) % 2)}}, 0)
	}
	j.AddStep(Counts{Total: 1, Bad: 1}, []Counts{{Total: 1}}, 0)
	for range 5 {
		j.AddStep(Counts{Total: 1, Bad: 1}, []Counts{{}}, 0)
	}
	if step, ok := j.OnsetStep(); step != 80 || !ok {
		t.Fatalf("the onset is at step %d", step)
	}
	if f := j.Finding(); !f.Controls[0].IsUsable {
		t.Errorf("%+v", f.Controls[0])
	}
}
