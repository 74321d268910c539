package authority

import (
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func TestDroppedFieldNeverRaisesPower(t *testing.T) {
	plan := rules.Plan{PowerLimitPolicies: []rules.PowerLimitPolicy{{Labels: map[string]string{"pci": "true"}}}}
	for field, want := range map[string]rules.Power{"notes": rules.PowerAuto, "previous": rules.PowerAsk, "by": rules.PowerNotify, "labels": rules.PowerNotify} {
		laterStep := rules.Repairs{field: rules.RepairCleaned}
		d, got := rules.Deployment{Repairs: rules.Repairs{field: rules.RepairDropped}.With(laterStep)}, rules.PowerAuto
		for _, limit := range findSafetyPowerLimits(RulingInput{Plan: plan, Deployment: d}) {
			if limit.Name == "unreadable event" {
				got = limit.MaxPower
			}
		}
		if got != want {
			t.Errorf("%s: %s, want %s", field, got, want)
		}
	}
}
