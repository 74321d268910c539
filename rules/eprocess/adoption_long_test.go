//go:build long

package eprocess

import (
	"testing"
)

func TestUnchangedAdoptionRarelyBreaches(t *testing.T) {
	const runs = 200
	for name, scenario := range map[string]struct{ share, dispersion, drift float64 }{
		"rarely used": {0.02, 1, 0}, "used by most": {0.8, 1, 0}, "used by all": {1, 1, 0},
		"in clusters": {0.05, 4, 0}, "drifting": {0.05, 1, 0.4},
	} {
		breaches, withEnoughTraffic := 0, 0
		for seed := range uint64(runs) {
			s := newSimulatedService(seed, 20, scenario.share, scenario.dispersion, scenario.drift)
			minutes, _ := s.drawHistory(1)
			baseline, _ := EstimateBaseline(minutes, adoptionOptions)
			if baseline.NullShare >= baseline.UsualShare {
				t.Fatalf("%s: %+v", name, baseline)
			}
			f, breachStep := runUntilBreach(newAdoptionJudge(baseline), func() (Counts, Counts) { return s.drawStep(1), MissingCounts })
			if breachStep > 0 {
				breaches++
			}
			if f.HasEnoughTraffic {
				withEnoughTraffic++
			}
		}
		if breaches > 2 || withEnoughTraffic < runs/2 { // at a rate of 0.1%, more than 2 of 200 have a probability of 0.1%
			t.Errorf("%s: %d of %d breached, %d had enough traffic", name, breaches, runs, withEnoughTraffic)
		}
	}
}
