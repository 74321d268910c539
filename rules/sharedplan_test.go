package rules

import (
	"encoding/json"
	"runtime"
	"testing"
	"weak"
)

func TestAPlanAndItsCopyInTheJournalAreStoredOnce(t *testing.T) {
	readBack := func(p *Plan) *Plan {
		text, err := json.Marshal(p)
		if err != nil {
			t.Fatal(err)
		}
		return decodePlanWithSharedParts(t, string(text))
	}
	loaded := *readBack(decodePlanWithSharedParts(t, planWithEveryPart)) // as plans are when they are loaded
	loaded.Hash = t.Name()
	if ofWatch := SharePlan(loaded); SharePlan(loaded) != ofWatch || readBack(ofWatch) != ofWatch {
		t.Error("an equal plan is stored again")
	}
}

func TestPlansThatDifferAreNotSharedDespiteTheirHash(t *testing.T) {
	enforced := SharePlan(Plan{Hash: t.Name(), Rules: []RuleSpec{{EnforcementMode: ModeEnforce}}})
	shadow := SharePlan(Plan{Hash: t.Name(), Rules: []RuleSpec{{EnforcementMode: ModeShadow}}})
	if enforced.Rules[0].EnforcementMode != ModeEnforce || shadow.Rules[0].EnforcementMode != ModeShadow {
		t.Errorf("got %+v and %+v", enforced.Rules, shadow.Rules)
	}
}

func TestAPlanThatNobodyUsesIsFreed(t *testing.T) {
	plan := weak.Make(SharePlan(Plan{Hash: t.Name()}))
	if runtime.GC(); plan.Value() != nil {
		t.Error("the plan is still in memory")
	}
}
