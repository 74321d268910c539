package survey

import (
	"errors"
	"testing"
)

func TestOnlyMeasurableServicesAreLeftOutForBusierOnes(t *testing.T) {
	services := []Service{{NoPlanReason: "down"}, {Err: errors.New("too large")}}
	for rate := range 5000 {
		services = append(services, Service{Candidates: []*Candidate{{RequestsPerSecond: float64(rate)}}})
	}
	if kept, count := KeepBusiest(services, 50); count != 5000 || len(kept) != 52 || kept[49].Candidates[0].RequestsPerSecond != 4950 {
		t.Errorf("kept %d of %d: %v", len(kept), count, kept)
	}
}
