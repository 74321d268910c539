package rules

import (
	"encoding/json"
	"reflect"
	"testing"
)

const planWithEveryPart = `{
	"service": "shop", "owner": "team", "interval": "15s", "labels": {"pci": "yes"}, "select": {"match": {"job": "$service"}},
	"stages": [{"at": "25%", "bake": "5m"}], "rules": [{"name": "a", "options": {"max": 1}}, {"name": "b"}, {"name": "c"}],
	"rollbacks": [{"use": "deployer", "with": {"name": "x"}}], "authorities": [{}], "groups": {"oncall": ["ann"]},
	"schedules": {"oncall": "pagerduty:P1"}, "pages": {"oncall": ["pager"]}, "calendars": {"freeze": {}}, "policies": [{}],
	"notify": {"chat": ["log"]}
}`

func decodePlanWithSharedParts(t *testing.T, text string) *Plan {
	t.Helper()
	var decoder *PlanDecoder
	if err := json.Unmarshal([]byte(text), &decoder); err != nil {
		t.Fatal(err)
	}
	return decoder.Plan()
}

func TestPlanDecoderReadsWhatUnmarshalReads(t *testing.T) {
	for _, text := range []string{planWithEveryPart, `null`, `{}`, `{"rules": null}`, `{"rules": [], "rollbacks": [], "labels": {}, "groups": {}}`} {
		var want *Plan
		if err := json.Unmarshal([]byte(text), &want); err != nil {
			t.Fatal(err)
		}
		for range 2 { // the second time, the parts are known
			if got := decodePlanWithSharedParts(t, text); !reflect.DeepEqual(got, want) {
				t.Errorf("%s:\ngot  %+v\nwant %+v", text, got, want)
			}
		}
	}
}

func TestPlansShareOnlyEqualParts(t *testing.T) {
	a := decodePlanWithSharedParts(t, `{"service": "a", "rules": [{"name": "x"}, {"name": "y"}, {"name": "z"}], "rollbacks": [{"use": "one"}]}`)
	b := decodePlanWithSharedParts(t, `{"service": "b", "rules": [{"name": "x"}, {"name": "y"}, {"name": "z"}], "rollbacks": [{"use": "two"}]}`)
	if &a.Rules[0] != &b.Rules[0] {
		t.Error("equal rules are stored twice")
	}
	if cap(a.Rules) != len(a.Rules) {
		t.Error("appending to the rules of one plan would write to shared memory")
	}
	if a.Rollbacks[0].ExecutorName != "one" || b.Rollbacks[0].ExecutorName != "two" {
		t.Errorf("different rollbacks were mixed up: %+v, %+v", a.Rollbacks, b.Rollbacks)
	}
}

func TestPlanDecoderRefusesAnInvalidPartEveryTime(t *testing.T) {
	for range 2 {
		if json.Unmarshal([]byte(`{"rules": [{"window": "soon"}]}`), new(PlanDecoder)) == nil {
			t.Error("an invalid window was accepted")
		}
	}
}
