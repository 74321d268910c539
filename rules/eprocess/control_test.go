package eprocess

import (
	"math"
	"testing"
)

// newJudgeWithControl is a judge of a service with a history and one control beside the version.
func newJudgeWithControl(level float64) *Judge {
	model := exactBaseline(level)
	return NewJudge(JudgeConfig{TestSettings: halfHourBake, History: model, HasHistory: true, Baselines: []Baseline{model}, ControlBaselines: []Baseline{model}})
}

// An idle slot is scraped and counts nothing: it knows nothing of the version's trouble.
func TestAControlThatServesNobodyNeitherAccusesNorExcuses(t *testing.T) {
	s := newSimulatedService(1, 20, 0.002, 1, 0)
	f, at := runUntilBreach(newJudgeWithControl(0.002), func() (Counts, Counts) { return s.drawStep(50), Counts{} })
	if at == 0 || at > 5 || !f.HasNoUsableControl || f.IsOnHold {
		t.Errorf("found after %d looks: %+v", at, f)
	}
}

// Prometheus keeps the last values of series that are gone for five minutes.
func TestAControlThatStopsServingHoldsNothingBack(t *testing.T) {
	version, control := newSimulatedService(1, 20, 0.002, 1, 0), newSimulatedService(2, 20, 0.002, 1, 0)
	looks := 0
	f, at := runUntilBreach(newJudgeWithControl(0.002), func() (Counts, Counts) {
		looks++
		switch {
		case looks <= 20:
			return version.drawStep(1), control.drawStep(1)
		case looks <= 40:
			return version.drawStep(50), Counts{}
		}
		return version.drawStep(50), MissingCounts
	})
	if at == 0 || at > 25 || !f.HasNoUsableControl {
		t.Errorf("found after %d looks: %+v", at, f)
	}
}

func TestAControlOfFewEventsIsNotTakenForOneThatIsGone(t *testing.T) {
	version, control := newSimulatedService(1, 0.1, 0.01, 1, 0), newSimulatedService(2, 0.02, 0.01, 1, 0)
	j := newJudgeWithControl(0.01)
	for range 120 {
		j.AddStep(version.drawStep(1), []Counts{control.drawStep(1)}, 0)
	}
	if f := j.Finding(); f.HasNoUsableControl || !f.Controls[0].IsUsable {
		t.Errorf("%+v", f)
	}
}

// A drained slot is still asked by health checks.
func TestAControlOfHealthChecksAloneHoldsNothingBack(t *testing.T) {
	s := newSimulatedService(1, 50, 0.001, 1, 0)
	f, at := runUntilBreach(newJudgeWithControl(0.001), func() (Counts, Counts) { return s.drawStep(8), Counts{Total: 2} })
	if at == 0 || at > 20 || !f.Controls[0].HasTooLittleTraffic {
		t.Errorf("found after %d looks: %+v", at, f)
	}
}

func TestAThinControlThatSuffersStillExcuses(t *testing.T) {
	version, control := newSimulatedService(1, 50, 0.001, 1, 0), newSimulatedService(2, 2, 0.001, 1, 0)
	looks := 0
	f, at := runUntilBreach(newJudgeWithControl(0.001), func() (Counts, Counts) {
		if looks++; looks <= 20 {
			return version.drawStep(1), control.drawStep(1)
		}
		return version.drawStep(200), control.drawStep(200)
	})
	if at != 0 || !f.Controls[0].IsAffected || f.Controls[0].HasTooLittleTraffic {
		t.Errorf("found after %d looks: %+v", at, f)
	}
}

// A roll-out in stages takes hours; what sets in at its end is found as what sets in at once.
func TestWhatSetsInLongAfterTheBakesLengthIsFoundAsSoon(t *testing.T) {
	for _, late := range []int{130, 400, 1500} {
		version, control := newSimulatedService(1, 20, 0.002, 1, 0), newSimulatedService(2, 20, 0.002, 1, 0)
		j := newJudgeWithControl(0.002)
		for range late {
			j.AddStep(version.drawStep(1), []Counts{control.drawStep(1)}, 0)
		}
		if w := j.Finding().EValue; w > 10 {
			t.Fatalf("after %d healthy looks the wealth is %v", late, w)
		}
		looks := 0
		for ; looks < 60 && j.Finding().EValue < halfHourBake.RequiredEValue; looks++ {
			j.AddStep(version.drawStep(30), []Counts{control.drawStep(1)}, 0)
		}
		if looks > 8 {
			t.Errorf("after %d healthy looks it took %d looks", late, looks)
		}
	}
}

func TestTheStakesOfABakeAreAllThereIs(t *testing.T) {
	d := newBaselineTest(exactBaseline(0.001), halfHourBake)
	for range 5 * halfHourBake.StepsPerBake {
		d.addStep(Counts{}, 0, Tolerance{})
	}
	if w := d.eValue(); math.Abs(w-1) > 1e-9 {
		t.Errorf("nothing has won %v", w)
	}
}

func TestALimitIsProvedByWhatStaysAQuarterAboveIt(t *testing.T) {
	s := newSimulatedService(5, 300, 0.013, 1, 0)
	j := NewJudge(JudgeConfig{TestSettings: halfHourBake, Limit: 0.01, HasLimit: true})
	if f, at := runUntilBreach(j, func() (Counts, Counts) { return s.drawStep(1), MissingCounts }); at == 0 || at > 40 {
		t.Errorf("breached after %d looks: %+v", at, f)
	}
	s = newSimulatedService(5, 300, 0.01, 1, 0)
	j = NewJudge(JudgeConfig{TestSettings: halfHourBake, Limit: 0.01, HasLimit: true})
	if f, at := runUntilBreach(j, func() (Counts, Counts) { return s.drawStep(1), MissingCounts }); at != 0 {
		t.Errorf("at the limit it is breached after %d looks: %+v", at, f)
	}
}

// Of a service with much traffic every look has some bad events.
func TestLooksThatAreAsBadAsUsualAreNotBadLooks(t *testing.T) {
	j := NewJudge(JudgeConfig{TestSettings: halfHourBake, History: exactBaseline(0.01), HasHistory: true, Baselines: []Baseline{exactBaseline(0.01)}})
	for range 50 {
		j.AddStep(Counts{Total: 1000, Bad: 10}, nil, 0)
	}
	j.AddStep(Counts{Total: 1000, Bad: 300}, nil, 0)
	if f := j.Finding(); f.BadSteps != 1 {
		t.Errorf("%d looks were bad", f.BadSteps)
	}
}

// The split depends on how two arms of one service differ, not on what a load test says.
func TestALoadTestDoesNotBendTheComparisonWithAControl(t *testing.T) {
	history, load := exactBaseline(0.0005), exactBaseline(0.01)
	j := NewJudge(JudgeConfig{TestSettings: halfHourBake, History: history, HasHistory: true, Baselines: []Baseline{load}, ControlBaselines: []Baseline{history}})
	version, control := newSimulatedService(1, 50, 0.001, 1, 0), newSimulatedService(2, 50, 0.0005, 1, 0)
	for range 20 {
		j.AddStep(version.drawStep(40), []Counts{control.drawStep(4)}, 0)
	}
	if f := j.Finding(); f.Controls[0].EValue < minControlEValue {
		t.Errorf("twenty times worse than the control has won %v", f.Controls[0].EValue)
	}
}

func TestBesideAControlThatCouldNotTellNothingIsTelling(t *testing.T) {
	model := NewFixedBaseline(0.01, Baseline{}, false)
	for rate, telling := range map[float64]bool{0.05: false, 20: true} {
		j := NewJudge(JudgeConfig{TestSettings: halfHourBake, ControlBaselines: []Baseline{model}})
		version, control := newSimulatedService(1, 0.5, 0.001, 1, 0), newSimulatedService(2, rate, 0.001, 1, 0)
		if f, _ := runUntilBreach(j, func() (Counts, Counts) { return version.drawStep(1), control.drawStep(1) }); f.HasEnoughTraffic != telling {
			t.Errorf("beside %v requests a second: %+v", rate, f)
		}
	}
}

func TestWithManyFalseAlarmsAllowedAControlIsStillAsked(t *testing.T) {
	model := exactBaseline(0.01)
	bets := TestSettings{RequiredEValue: 4, StepsPerBake: 120}
	j := NewJudge(JudgeConfig{TestSettings: bets, History: model, HasHistory: true, Baselines: []Baseline{model}, ControlBaselines: []Baseline{model}})
	for range 4 {
		j.AddStep(Counts{Total: 100, Bad: 5}, []Counts{{Total: 100, Bad: 5}}, 0)
		if f := j.Finding(); f.EValue >= bets.RequiredEValue {
			t.Fatalf("%+v", f)
		}
	}
	if !j.Finding().IsOnHold {
		t.Errorf("the history has won too little for this test: %+v", j.Finding())
	}
}

func TestJudgeDoesNotGrowWithTime(t *testing.T) {
	j, controls := newJudgeWithControl(0.001), []Counts{{Total: 100}}
	if allocations := testing.AllocsPerRun(1, func() {
		for range 5000 {
			j.AddStep(Counts{Total: 100, Bad: 1}, controls, 0)
		}
	}); allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func TestAShareAboveTheLimitIsNeverProvedWell(t *testing.T) {
	for name, known := range map[string]bool{"with a history": true, "without": false} {
		s := newSimulatedService(5, 300, 0.012, 1, 0)
		j := NewJudge(JudgeConfig{TestSettings: halfHourBake, History: exactBaseline(0.002), HasHistory: known, Limit: 0.01, HasLimit: true})
		for range 120 {
			if j.AddStep(s.drawStep(1), nil, 0); j.Finding().IsProvenHealthy {
				t.Fatalf("%s: %+v", name, j.Finding())
			}
		}
		s = newSimulatedService(6, 300, 0.002, 1, 0)
		j = NewJudge(JudgeConfig{TestSettings: halfHourBake, History: exactBaseline(0.002), HasHistory: known, Limit: 0.01, HasLimit: true})
		for range 20 {
			j.AddStep(s.drawStep(1), nil, 0)
		}
		if !j.Finding().IsProvenHealthy {
			t.Errorf("%s: far below the limit is not proved", name)
		}
	}
}

func TestAProofIsForgottenAsFastAsItIsDisproved(t *testing.T) {
	s := newSimulatedService(6, 2, 0.01, 1, 0)
	w := newHealthTest(exactBaseline(0.01), 0.0125)
	for range 2000 {
		w.addStep(s.drawStep(1))
	}
	for range 20 {
		w.addStep(s.drawStep(5))
	}
	if w.isProven() {
		t.Error("five times as bad for five minutes is still called well")
	}
}

// Pods that are shut down fail some requests, and are gone then.
func TestAControlThatSufferedWhileItWasDrainedHoldsNothingBack(t *testing.T) {
	version, control := newSimulatedService(1, 20, 0.002, 1, 0), newSimulatedService(2, 20, 0.002, 1, 0)
	looks := 0
	f, at := runUntilBreach(newJudgeWithControl(0.002), func() (Counts, Counts) {
		looks++
		switch {
		case looks <= 16:
			return version.drawStep(1), control.drawStep(1)
		case looks <= 20:
			return version.drawStep(1), control.drawStep(50)
		}
		return version.drawStep(50), Counts{}
	})
	if at == 0 || at > 25 || !f.HasNoUsableControl {
		t.Errorf("found after %d looks: %+v", at, f)
	}
}

func TestAShortSilenceOfAQuietControlIsChance(t *testing.T) {
	j := newJudgeWithControl(0.001)
	for k := range 80 {
		j.AddStep(Counts{Total: 1}, []Counts{{Total: float64((k / 2) % 2)}}, 0)
	}
	j.AddStep(Counts{Total: 1, Bad: 1}, []Counts{{Total: 1}}, 0)
	for range 5 {
		j.AddStep(Counts{Total: 1, Bad: 1}, []Counts{{}}, 0)
	}
	if look, ok := j.OnsetStep(); look != 80 || !ok {
		t.Fatalf("the onset is at look %d", look)
	}
	if f := j.Finding(); !f.Controls[0].IsUsable {
		t.Errorf("%+v", f.Controls[0])
	}
}
