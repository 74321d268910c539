package eprocess

import (
	"math"
	"testing"
)

// configWithReferenceServices is configWithoutControl with reference services.
func configWithReferenceServices(baseline Baseline) JudgeConfig {
	s := configWithoutControl(baseline)
	s.HasReferenceServices = true
	return s
}

// referenceRecorder collects the steps of a reference service.
type referenceRecorder struct{ ReferenceService }

func (s *referenceRecorder) addAndEstimateIncrease(step Counts) float64 {
	s.RecentCounts = append(s.RecentCounts, step)
	increase, _ := EstimateSharedIncrease(nil, s.ReferenceService)
	return increase
}

// busyVersionCounts are the steps of a version with plenty of traffic.
var busyVersionCounts = []Counts{{1e6, 0}}

func TestTroubleOfReferenceServicesRaisesNull(t *testing.T) {
	others := ReferenceService{RecentCounts: []Counts{{100, 0}, {100, 5}, {100, 5}, {100, 5}, {100, 5}}, Baseline: exactBaseline(0.001)}
	if increase, ok := EstimateSharedIncrease(busyVersionCounts, others); !ok || increase < 0.05 || increase > 0.1 {
		t.Errorf("raised by %v", increase)
	}
	healthy := ReferenceService{RecentCounts: []Counts{{1e6, 1000}, {1e6, 1000}, {1e6, 1000}, {1e6, 1000}}, Baseline: exactBaseline(0.001)}
	if increase, ok := EstimateSharedIncrease(busyVersionCounts, healthy); !ok || increase > 0.0001 {
		t.Errorf("a healthy service raises the null by %v", increase)
	}
}

func TestReferenceServicesWithTooFewEventsDoNotRaiseNull(t *testing.T) {
	for name, services := range map[string][]ReferenceService{
		"none at all":         nil,
		"no data":             {{RecentCounts: []Counts{MissingCounts, {0, 0}}, Baseline: exactBaseline(0.001)}},
		"a few, all bad":      {{RecentCounts: []Counts{{5, 5}, {5, 5}, {5, 5}, {5, 5}}, Baseline: exactBaseline(0.001)}},
		"many, but long ago":  {{RecentCounts: []Counts{{1000, 900}, MissingCounts, MissingCounts, MissingCounts, MissingCounts}, Baseline: exactBaseline(0.001)}},
		"two with few events": {{RecentCounts: []Counts{{10, 10}}, Baseline: exactBaseline(0.001)}, {RecentCounts: []Counts{{10, 10}}, Baseline: exactBaseline(0.001)}},
	} {
		if increase, ok := EstimateSharedIncrease(busyVersionCounts, services...); ok || increase != 0 {
			t.Errorf("%s: raised by %v", name, increase)
		}
	}
}

func TestQuietReferenceServiceCountsOnlyForQuietVersion(t *testing.T) {
	other := ReferenceService{RecentCounts: []Counts{{2, 1}, {1, 0}, {2, 1}, {1, 0}}, Baseline: exactBaseline(0.001)}
	for name, test := range map[string]struct {
		version []Counts
		want    bool
	}{
		"as few":             {[]Counts{{2, 0}, {2, 0}, MissingCounts, {2, 0}}, true},
		"many":               {[]Counts{{20, 0}, {20, 0}, {20, 0}, {20, 0}}, false},
		"many, but long ago": {[]Counts{{1e6, 0}, {2, 0}, {2, 0}, {2, 0}, {2, 0}}, true},
	} {
		if _, ok := EstimateSharedIncrease(test.version, other); ok != test.want {
			t.Errorf("%s: %v", name, ok)
		}
	}
}

// Usual shares differ. If one service has no data, the higher share of another must not count as an increase.
func TestEachReferenceServiceIsComparedWithItsOwnBaseline(t *testing.T) {
	quiet := ReferenceService{RecentCounts: []Counts{{1e6, 1000}}, Baseline: exactBaseline(0.001)}
	noisy := ReferenceService{RecentCounts: []Counts{{1e6, 50000}}, Baseline: exactBaseline(0.05)}
	for name, services := range map[string][]ReferenceService{"both": {quiet, noisy}, "one has no data": {{Baseline: quiet.Baseline}, noisy}} {
		if increase, _ := EstimateSharedIncrease(busyVersionCounts, services...); increase > 0.001 {
			t.Errorf("%s: raised by %v", name, increase)
		}
	}
	quiet.RecentCounts[0].Bad += 10000
	if increase, _ := EstimateSharedIncrease(busyVersionCounts, quiet, noisy); math.Abs(increase-1.25*0.005) > 0.0005 {
		t.Errorf("1%% more errors in half of the events raise the null by %v", increase)
	}
}

func TestOutageSharedWithReferenceServiceIsNoBreach(t *testing.T) {
	const runs = 200
	countBreaches := func(config JudgeConfig) (n, explained int) {
		for seed := range uint64(runs) {
			version, recorder := newSimulatedService(seed, 20, 0.001, 1, 0), &referenceRecorder{ReferenceService{Baseline: exactBaseline(0.001)}}
			reference := newSimulatedService(seed+1000, 20, 0.001, 1, 0)
			j, breached := NewJudge(config), false
			for k := range halfHourBake.StepsPerBake {
				factor := 1.0
				if k >= 40 && k < 60 {
					factor = 20
				}
				j.AddStep(version.drawStep(factor), nil, recorder.addAndEstimateIncrease(reference.drawStep(factor)))
				f := j.Finding()
				breached = breached || f.EValue >= halfHourBake.RequiredEValue
				if k == 50 && f.IsExplainedByReferenceServices && f.IsOnHold && f.IsSuspicious(halfHourBake.RequiredEValue) {
					explained++
				}
			}
			if breached {
				n++
			}
		}
		return n, explained
	}
	if n, _ := countBreaches(configWithoutControl(exactBaseline(0.001))); n < runs*9/10 {
		t.Errorf("the outage is too small: only %d of %d breached without reference services", n, runs)
	}
	if n, explained := countBreaches(configWithReferenceServices(exactBaseline(0.001))); n > 0 || explained < runs*9/10 {
		t.Errorf("%d of %d breached, %d were explained by reference services", n, runs, explained)
	}
}

func TestVersionWorseThanReferenceServicesIsBreach(t *testing.T) {
	for seed := range uint64(50) {
		version, recorder := newSimulatedService(seed, 20, 0.001, 1, 0), &referenceRecorder{ReferenceService{Baseline: exactBaseline(0.001)}}
		reference := newSimulatedService(seed+1000, 20, 0.001, 1, 0)
		j, breachStep := NewJudge(configWithReferenceServices(exactBaseline(0.001))), 0
		for k := 0; k < halfHourBake.StepsPerBake && breachStep == 0; k++ {
			j.AddStep(version.drawStep(100), nil, recorder.addAndEstimateIncrease(reference.drawStep(10)))
			if j.Finding().EValue >= halfHourBake.RequiredEValue {
				breachStep = k + 1
			}
		}
		if breachStep == 0 || breachStep > 10 {
			t.Errorf("seed %d: found after %d steps", seed, breachStep)
		}
	}
}

// A control in the same minutes is a better comparison than another service.
func TestControlOverridesReferenceServices(t *testing.T) {
	config := configWithReferenceServices(exactBaseline(0.001))
	config.ControlBaselines = []Baseline{exactBaseline(0.001)}
	version, control := newSimulatedService(1, 20, 0.001, 1, 0), newSimulatedService(2, 20, 0.001, 1, 0)
	j, breachStep := NewJudge(config), 0
	for k := 0; k < 20 && breachStep == 0; k++ {
		j.AddStep(version.drawStep(30), []Counts{control.drawStep(1)}, 0.5)
		if f := j.Finding(); f.EValue >= halfHourBake.RequiredEValue && !f.UsesReferenceServices {
			breachStep = k + 1
		}
	}
	if breachStep == 0 || breachStep > 5 {
		t.Errorf("found after %d steps", breachStep)
	}
}

// The old version serves while the new one is rolled out, and is gone in the middle of an outage.
func TestReferenceServicesExplainOutageAfterControlDisappears(t *testing.T) {
	for _, hasReferenceServices := range []bool{false, true} {
		config := configWithControl(exactBaseline(0.001))
		config.HasReferenceServices = hasReferenceServices
		version, control := newSimulatedService(1, 20, 0.001, 1, 0), newSimulatedService(2, 20, 0.001, 1, 0)
		reference, recorder := newSimulatedService(3, 20, 0.001, 1, 0), &referenceRecorder{ReferenceService{Baseline: exactBaseline(0.001)}}
		j, breached := NewJudge(config), false
		for k := range 60 {
			factor, controlCounts := 1.0, MissingCounts
			if k >= 10 {
				factor = 20
			}
			if k < 15 {
				controlCounts = control.drawStep(factor)
			}
			j.AddStep(version.drawStep(factor), []Counts{controlCounts}, recorder.addAndEstimateIncrease(reference.drawStep(factor)))
			breached = breached || j.Finding().EValue >= halfHourBake.RequiredEValue
		}
		if breached == hasReferenceServices {
			t.Errorf("reference services: %v, breached: %v", hasReferenceServices, breached)
		}
	}
}

// Last week can't show an outage of today.
func TestControlFromThePastDoesNotOverrideReferenceServices(t *testing.T) {
	for _, isFromThePast := range []bool{false, true} {
		config := configWithControl(exactBaseline(0.001))
		config.HasReferenceServices, config.IsControlFromThePast = true, []bool{isFromThePast}
		version, control := newSimulatedService(1, 20, 0.001, 1, 0), newSimulatedService(2, 20, 0.001, 1, 0)
		reference, recorder := newSimulatedService(3, 20, 0.001, 1, 0), &referenceRecorder{ReferenceService{Baseline: exactBaseline(0.001)}}
		j, breached := NewJudge(config), false
		for range 60 {
			j.AddStep(version.drawStep(20), []Counts{control.drawStep(1)}, recorder.addAndEstimateIncrease(reference.drawStep(20)))
			breached = breached || j.Finding().EValue >= halfHourBake.RequiredEValue
		}
		if breached == isFromThePast {
			t.Errorf("control from the past: %v, breached: %v", isFromThePast, breached)
		}
	}
}

func TestReferenceServicesDoNotRaiseLimit(t *testing.T) {
	config := configWithReferenceServices(exactBaseline(0.001))
	config.Limit, config.HasLimit = 0.005, true
	s, j := newSimulatedService(1, 100, 0.02, 1, 0), NewJudge(config)
	for range 20 {
		j.AddStep(s.drawStep(1), nil, 0.5)
	}
	if f := j.Finding(); f.LimitEValue < halfHourBake.RequiredEValue || f.BaselineEValue >= halfHourBake.RequiredEValue || !f.IsExplainedByReferenceServices {
		t.Errorf("%+v", f)
	}
}
