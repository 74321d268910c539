package events

import (
	"encoding/json"
	"testing"
)

func TestTimesForReportsCanAlwaysBeJournaled(t *testing.T) {
	e, err := Reader{}.ReadRecorded(Message{Subject: "deployments.production.shop", Data: []byte(`{"id": "a", "version": "1",
		"planned_at": "9999-12-31T23:59:59-05:00", "committed_at": "2026-11-23T10:00:00+01:00", "known_issues": ["Export is slow"]}`)})
	d := e.Deployment
	if err != nil || d.CommittedAt.Hour() != 9 || len(d.KnownIssues) != 1 {
		t.Fatalf("%+v: %v", d, err)
	}
	if _, err := json.Marshal(d); err != nil {
		t.Error(err)
	}
}
