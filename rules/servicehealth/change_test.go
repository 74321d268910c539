package servicehealth

import "testing"

func TestSmallRiseElsewhereExplainsOnlyASmallOneHere(t *testing.T) {
	c := HealthChange{current: measuredTotals{100, 20_000}, before: measuredTotals{1, 100_000}}
	for ownShare, want := range map[float64]bool{0: false, 0.005: true, 0.04: false} {
		if c.GotWorse(ownShare) != want {
			t.Errorf("with %v of its own requests failing, want %v", ownShare, want)
		}
	}
}
