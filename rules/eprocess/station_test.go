package eprocess

import (
	"math"
	"testing"
)

// configWithReferenceServices is the setup of a version without a control of its own that borrows another service.
func configWithReferenceServices(model Baseline) JudgeConfig {
	s := configWithoutControl(model)
	s.HasReferenceServices = true
	return s
}

// referenceRecorder folds the looks of a service that is borrowed.
type referenceRecorder struct{ ReferenceService }

func (s *referenceRecorder) addAndEstimateIncrease(look Counts) float64 {
	s.RecentCounts = append(s.RecentCounts, look)
	by, _ := EstimateSharedIncrease(nil, s.ReferenceService)
	return by
}

// busyVersionCounts are the looks of a version with plenty of traffic.
var busyVersionCounts = []Counts{{1e6, 0}}

func TestWhatOthersSufferRaisesTheNull(t *testing.T) {
	others := ReferenceService{RecentCounts: []Counts{{100, 0}, {100, 5}, {100, 5}, {100, 5}, {100, 5}}, Baseline: exactBaseline(0.001)}
	if raised, ok := EstimateSharedIncrease(busyVersionCounts, others); !ok || raised < 0.05 || raised > 0.1 {
		t.Errorf("raised by %v", raised)
	}
	well := ReferenceService{RecentCounts: []Counts{{1e6, 1000}, {1e6, 1000}, {1e6, 1000}, {1e6, 1000}}, Baseline: exactBaseline(0.001)}
	if raised, ok := EstimateSharedIncrease(busyVersionCounts, well); !ok || raised > 0.0001 {
		t.Errorf("a healthy service raises by %v", raised)
	}
}

func TestServicesWithoutEnoughEventsRaiseNothing(t *testing.T) {
	for name, stations := range map[string][]ReferenceService{
		"none at all":         nil,
		"nothing known":       {{RecentCounts: []Counts{MissingCounts, {0, 0}}, Baseline: exactBaseline(0.001)}},
		"a few, all bad":      {{RecentCounts: []Counts{{5, 5}, {5, 5}, {5, 5}, {5, 5}}, Baseline: exactBaseline(0.001)}},
		"many, but long ago":  {{RecentCounts: []Counts{{1000, 900}, MissingCounts, MissingCounts, MissingCounts, MissingCounts}, Baseline: exactBaseline(0.001)}},
		"two of a few events": {{RecentCounts: []Counts{{10, 10}}, Baseline: exactBaseline(0.001)}, {RecentCounts: []Counts{{10, 10}}, Baseline: exactBaseline(0.001)}},
	} {
		if raised, ok := EstimateSharedIncrease(busyVersionCounts, stations...); ok || raised != 0 {
			t.Errorf("%s: raised by %v", name, raised)
		}
	}
}

func TestAVersionOfFewEventsIsExcusedByAsFew(t *testing.T) {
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

// Base rates differ: a service that falls silent must not leave the others' rates for a rise.
func TestServicesOfDifferentRatesAreHeldAgainstTheirOwn(t *testing.T) {
	quiet := ReferenceService{RecentCounts: []Counts{{1e6, 1000}}, Baseline: exactBaseline(0.001)}
	noisy := ReferenceService{RecentCounts: []Counts{{1e6, 50000}}, Baseline: exactBaseline(0.05)}
	for name, stations := range map[string][]ReferenceService{"both": {quiet, noisy}, "one is silent": {{Baseline: quiet.Baseline}, noisy}} {
		if raised, _ := EstimateSharedIncrease(busyVersionCounts, stations...); raised > 0.001 {
			t.Errorf("%s: raised by %v", name, raised)
		}
	}
	quiet.RecentCounts[0].Bad += 10000
	if raised, _ := EstimateSharedIncrease(busyVersionCounts, quiet, noisy); math.Abs(raised-1.25*0.005) > 0.0005 {
		t.Errorf("one percent of half of the events raises by %v", raised)
	}
}

func TestASharedOutageIsNoBreachWhereAnotherServiceIsBorrowed(t *testing.T) {
	const runs = 200
	alarms := func(setup JudgeConfig) (n, excused int) {
		for seed := range uint64(runs) {
			version, other := newSimulatedService(seed, 20, 0.001, 1, 0), &referenceRecorder{ReferenceService{Baseline: exactBaseline(0.001)}}
			elsewhere := newSimulatedService(seed+1000, 20, 0.001, 1, 0)
			j, breached := NewJudge(setup), false
			for k := range halfHourBake.StepsPerBake {
				times := 1.0
				if k >= 40 && k < 60 {
					times = 20
				}
				j.AddStep(version.drawStep(times), nil, other.addAndEstimateIncrease(elsewhere.drawStep(times)))
				f := j.Finding()
				breached = breached || f.EValue >= halfHourBake.RequiredEValue
				if k == 50 && f.IsExplainedByReferenceServices && f.IsOnHold && f.IsSuspicious(halfHourBake.RequiredEValue) {
					excused++
				}
			}
			if breached {
				n++
			}
		}
		return n, excused
	}
	if n, _ := alarms(configWithoutControl(exactBaseline(0.001))); n < runs*9/10 {
		t.Errorf("without it only %d of %d are blamed: the outage is none", n, runs)
	}
	if n, excused := alarms(configWithReferenceServices(exactBaseline(0.001))); n > 0 || excused < runs*9/10 {
		t.Errorf("%d of %d are blamed, %d excused", n, runs, excused)
	}
}

func TestWhatIsWorseThanTheWeatherIsFound(t *testing.T) {
	for seed := range uint64(50) {
		version, other := newSimulatedService(seed, 20, 0.001, 1, 0), &referenceRecorder{ReferenceService{Baseline: exactBaseline(0.001)}}
		elsewhere := newSimulatedService(seed+1000, 20, 0.001, 1, 0)
		j, at := NewJudge(configWithReferenceServices(exactBaseline(0.001))), 0
		for k := 0; k < halfHourBake.StepsPerBake && at == 0; k++ {
			j.AddStep(version.drawStep(100), nil, other.addAndEstimateIncrease(elsewhere.drawStep(10)))
			if j.Finding().EValue >= halfHourBake.RequiredEValue {
				at = k + 1
			}
		}
		if at == 0 || at > 10 {
			t.Errorf("seed %d: found after %d looks", seed, at)
		}
	}
}

// A control that runs in the same minutes knows better than another service.
func TestAControlOfItsOwnIsNotOverruledByAnotherService(t *testing.T) {
	setup := configWithReferenceServices(exactBaseline(0.001))
	setup.ControlBaselines = []Baseline{exactBaseline(0.001)}
	version, control := newSimulatedService(1, 20, 0.001, 1, 0), newSimulatedService(2, 20, 0.001, 1, 0)
	j, at := NewJudge(setup), 0
	for k := 0; k < 20 && at == 0; k++ {
		j.AddStep(version.drawStep(30), []Counts{control.drawStep(1)}, 0.5)
		if f := j.Finding(); f.EValue >= halfHourBake.RequiredEValue && !f.UsesReferenceServices {
			at = k + 1
		}
	}
	if at == 0 || at > 5 {
		t.Errorf("found after %d looks", at)
	}
}

// The old version serves while the new one is rolled out, and is gone in the middle of an outage.
func TestAnOutageStaysExcusedWhenTheControlIsGone(t *testing.T) {
	for _, borrows := range []bool{false, true} {
		setup := configWithControl(exactBaseline(0.001))
		setup.HasReferenceServices = borrows
		version, control := newSimulatedService(1, 20, 0.001, 1, 0), newSimulatedService(2, 20, 0.001, 1, 0)
		elsewhere, other := newSimulatedService(3, 20, 0.001, 1, 0), &referenceRecorder{ReferenceService{Baseline: exactBaseline(0.001)}}
		j, breached := NewJudge(setup), false
		for k := range 60 {
			times, beside := 1.0, MissingCounts
			if k >= 10 {
				times = 20
			}
			if k < 15 {
				beside = control.drawStep(times)
			}
			j.AddStep(version.drawStep(times), []Counts{beside}, other.addAndEstimateIncrease(elsewhere.drawStep(times)))
			breached = breached || j.Finding().EValue >= halfHourBake.RequiredEValue
		}
		if breached == borrows {
			t.Errorf("borrows: %v, breached: %v", borrows, breached)
		}
	}
}

// What was a week ago does not know the weather of today.
func TestAControlOfAnotherTimeDoesNotKeepFromBorrowing(t *testing.T) {
	for _, elsewhen := range []bool{false, true} {
		setup := configWithControl(exactBaseline(0.001))
		setup.HasReferenceServices, setup.IsControlFromThePast = true, []bool{elsewhen}
		version, then := newSimulatedService(1, 20, 0.001, 1, 0), newSimulatedService(2, 20, 0.001, 1, 0)
		elsewhere, other := newSimulatedService(3, 20, 0.001, 1, 0), &referenceRecorder{ReferenceService{Baseline: exactBaseline(0.001)}}
		j, breached := NewJudge(setup), false
		for range 60 {
			j.AddStep(version.drawStep(20), []Counts{then.drawStep(1)}, other.addAndEstimateIncrease(elsewhere.drawStep(20)))
			breached = breached || j.Finding().EValue >= halfHourBake.RequiredEValue
		}
		if breached == elsewhen {
			t.Errorf("of another time: %v, breached: %v", elsewhen, breached)
		}
	}
}

func TestALimitIsNotRaisedByWhatOthersSuffer(t *testing.T) {
	setup := configWithReferenceServices(exactBaseline(0.001))
	setup.Limit, setup.HasLimit = 0.005, true
	s, j := newSimulatedService(1, 100, 0.02, 1, 0), NewJudge(setup)
	for range 20 {
		j.AddStep(s.drawStep(1), nil, 0.5)
	}
	if f := j.Finding(); f.LimitEValue < halfHourBake.RequiredEValue || f.BaselineEValue >= halfHourBake.RequiredEValue || !f.IsExplainedByReferenceServices {
		t.Errorf("%+v", f)
	}
}
