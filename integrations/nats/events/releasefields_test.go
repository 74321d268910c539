package events

import (
	"strings"
	"testing"
)

func readEventWith(t *testing.T, fields string) Event {
	t.Helper()
	e, err := Reader{}.ReadRecorded(Message{Subject: "deployments.production.shop", Data: []byte(`{"id": "a", "version": "2.4.0", ` + fields + `}`)})
	if err != nil {
		t.Fatalf("%.100s: %v", fields, err)
	}
	return e
}

func TestEventDescribesItsRelease(t *testing.T) {
	d := readEventWith(t, `"goal": "g", "owner": "ana", "risks": ["r"], "changes": ["c"], "instructions": {"users": "a\nb"}, "evidence": [
		{"kind": "performance", "passed": true, "version": "v2.4.0", "digest": "sha256:`+strings.Repeat("a", 64)+`",
		"load_test": {"requests": 9, "slowest": [{"quantile": 0.99, "seconds": 2}, {"quantile": 0.9, "seconds": 1}]}}]`).Deployment
	if len(d.UnknownFieldsByName) > 0 || d.Goal+d.ReleaseOwner+d.Risks[0]+d.Changes[0]+d.InstructionsByAudience["users"] != "ganarca\nb" {
		t.Fatalf("%+v: %v", d, CheckReleaseFields(d))
	}
	if r := d.Evidence[0]; !r.HasPassed || len(r.Digest) != 64 || r.LoadTest.LatencyQuantiles[0].Seconds != 1 {
		t.Errorf("%+v", r)
	}
	d.Risks = []string{"two\nlines"}
	if _, _, err := Encode(d); err == nil {
		t.Error("an invalid risk was encoded")
	}
}

func TestInvalidReleaseFieldIsIgnoredInEventsAndRefusedInRequests(t *testing.T) {
	const result = `"evidence": [{"kind": "security", "passed": true`
	for fields, want := range map[string]string{
		`"owner": {"login": "ana"}`:                              "must be a string",
		`"changes": {"title": {"from": "a"}}`:                    "must be a list",
		`"instructions": {"ops": "a"}`:                           "not an audience",
		`"goal": "` + strings.Repeat("x", 40_000) + `"`:          "at most 512",
		`"evidence": [null]`:                                     "evidence.0.kind",
		`"evidence": [{"kind": "security"}]`:                     "evidence.0.passed",
		result + `, "version": "2.3.9"}]`:                        `is for "2.3.9"`,
		result + `, "link": "javascript:alert(1)"}]`:             "evidence.0.link",
		result + `, "load_test": {"requests": 1, "errors": 2}}]`: "impossible",
		result + `}` + strings.Repeat(`, {}`, 32) + `]`:          "only 32",
	} {
		if d := readEventWith(t, fields).Deployment; len(d.UnknownFieldsByName)+len(d.Repairs) == 0 || d.Evidence != nil || d.InstructionsByAudience != nil {
			t.Errorf("%.100s: %+v", fields, d)
		}
		if _, err := (Reader{}).ReadRequest("", []byte(`{"service": "shop", "version": "2.4.0", `+fields+`}`)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.100s: %v", fields, err)
		}
	}
}
