package servicehealth

import (
	"testing"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

func TestSmallRiseElsewhereExplainsOnlyASmallOneHere(t *testing.T) {
	c := HealthChange{change: picture.Change{Measure: picture.Errors, Now: picture.Totals{Sum: 100, Count: 20_000}, Before: picture.Totals{Sum: 1, Count: 100_000}}}
	for ownShare, want := range map[float64]bool{0: false, 0.005: true, 0.04: false} {
		if c.GotWorse(ownShare) != want {
			t.Errorf("with %v of its own requests failing, want %v", ownShare, want)
		}
	}
}
