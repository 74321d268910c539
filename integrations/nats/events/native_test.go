package events_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
)

func TestNativeEventWithAllFields(t *testing.T) {
	yes := true
	got := mustParse(t, events.Message{Subject: "deployments.production.checkout", Data: readSampleEvent(t, "native/full.json")})
	assertSameDeployment(t, got, rules.Deployment{
		EventID: "checkout-4711", Service: "checkout", Environment: "production", Version: "2.4.0",
		Step: rules.DeploymentFinished, Strategy: rules.StrategyCanary, StageName: "25%", Slot: "green", FeatureFlag: "one-click", Cohort: "beta",
		PreviousVersion: "2.3.9", OccurredAt: time.Date(2026, 11, 23, 10, 0, 0, 0, time.UTC), DeployedBy: "ci/checkout#991", Authors: []string{"ana"},
		Release: "2026-47", IsReversible: &yes, Commit: "9f3c…", Artifact: "pkg:oci/checkout@sha256:…",
		Labels: map[string]string{"pci": "true"}, Links: map[string]string{"pipeline": "https://ci.example.com/991"},
		Notes: "One-click checkout.\nSecond try.", EventSource: "deployments.production.checkout",
		UnknownFieldsByName: map[string]json.RawMessage{"evidence": json.RawMessage(`{"load-test": {"p99_seconds": 0.31}}`)},
	})
}

func TestDefaultsOfNativeEvent(t *testing.T) {
	in := newNativeMessage(`{"id": "7", "version": "2.4.0"}`)
	t.Run("environment and service come from the subject", func(t *testing.T) {
		if d := mustParse(t, in); d.Environment != "production" || d.Service != "checkout" {
			t.Errorf("got %s/%s", d.Environment, d.Service)
		}
	})
	t.Run("the step is finished", func(t *testing.T) {
		if d := mustParse(t, in); d.Step != rules.DeploymentFinished {
			t.Errorf("got %q", d.Step)
		}
	})
	t.Run("the time is when the message was received", func(t *testing.T) {
		in := in
		in.StoredAt = testNow.Add(-time.Hour)
		if d := mustParse(t, in); !d.OccurredAt.Equal(in.StoredAt) {
			t.Errorf("got %s", d.OccurredAt)
		}
	})
	t.Run("the time is now if that is unknown", func(t *testing.T) {
		if d := mustParse(t, in); !d.OccurredAt.Equal(testNow) {
			t.Errorf("got %s", d.OccurredAt)
		}
	})
	t.Run("there are no unknown fields", func(t *testing.T) {
		if d := mustParse(t, in); d.UnknownFieldsByName != nil {
			t.Errorf("got %v", d.UnknownFieldsByName)
		}
	})
}

func TestErrorNamesFieldAndSolution(t *testing.T) {
	tests := map[string]struct{ body, field, text string }{
		"a number as version":             {`{"id": "1", "version": 2.4}`, "version", `must be a string, not a number; write "2.4"`},
		"an object as ID":                 {`{"id": {}, "version": "2"}`, "id", "must be a string, not an object"},
		"a field in upper case":           {`{"id": "1", "Version": "2"}`, "version", `rename "Version" to "version"`},
		"a version with a space":          {`{"id": "1", "version": "2 4"}`, "version", `"2 4" is invalid; use at most 512 letters`},
		"an unknown step":                 {`{"id": "1", "version": "2", "step": "done"}`, "step", "use started, stage, finished, rolled-back or cancelled"},
		"a feature toggle without a flag": {`{"id": "1", "version": "2", "strategy": "feature-toggle"}`, "flag", "missing"},
		"a stage without a name":          {`{"id": "1", "version": "2", "step": "stage"}`, "stage", "missing"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) { assertRefused(t, newNativeMessage(test.body), test.field, test.text) })
	}
}

func TestEventTimeMustBeRecent(t *testing.T) {
	tests := map[string]struct {
		ahead time.Duration
		text  string // of the error; empty: accepted
	}{
		"24 hours ahead":           {events.MaxClockSkew, ""},
		"more than 24 hours ahead": {events.MaxClockSkew + time.Second, "more than 24 hours in the future"},
		"7 days ago":               {-events.MaxEventAge, ""},
		"more than 7 days ago":     {-events.MaxEventAge - time.Second, "more than 7 days ago"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			in := newNativeMessage(fmt.Sprintf(`{"id": "1", "version": "2", "at": %q}`, testNow.Add(test.ahead).Format(time.RFC3339)))
			if test.text == "" {
				mustParse(t, in)
				return
			}
			assertRefused(t, in, "at", test.text)
		})
	}
	t.Run("received more than 7 days ago", func(t *testing.T) {
		in := newNativeMessage(`{"id": "1", "version": "2"}`)
		in.StoredAt = testNow.Add(-8 * 24 * time.Hour)
		assertRefused(t, in, "at", "more than 7 days ago")
	})
}

func TestSubjectAndBodyMustMatch(t *testing.T) {
	tests := map[string]struct{ subject, body, field, lane string }{
		"the same names":                                      {"deployments.production.checkout", `"service": "checkout", "environment": "production"`, "", "production/checkout"},
		"another service":                                     {"deployments.production.checkout", `"service": "cart"`, "service", ""},
		"another environment":                                 {"deployments.staging.checkout", `"environment": "production"`, "environment", ""},
		"an escaped dot":                                      {"deployments.production.shop%2Ev1", `"note": ""`, "", "production/shop.v1"},
		"an escaped dot in another service":                   {"deployments.production.shop%2Ev1", `"service": "shop.v2"`, "service", ""},
		"a plain dot, with both names in the body":            {"deployments.production.shop.v1", `"service": "shop.v1", "environment": "production"`, "", "production/shop.v1"},
		"a plain dot, without the environment in the body":    {"deployments.production.shop.v1", `"service": "shop.v1"`, "subject", ""},
		"an escaped slash":                                    {"deployments.production.team%2Fshop", `"service": "team/shop"`, "", "production/team/shop"},
		"a subject without a service":                         {"deployments.production", `"service": "checkout", "environment": "production"`, "subject", ""},
		"a control character in the subject":                  {"deployments.production.%00", `"note": ""`, "subject", ""},
		"another subject":                                     {"ci.done", `"service": "checkout", "environment": "production"`, "", "production/checkout"},
		"another subject, without an environment in the body": {"ci.done", `"service": "checkout"`, "environment", ""},
		"a native event on a CDEvents subject":                {"dev.cdevents.service.deployed.0.3.0", `"service": "checkout", "environment": "production"`, "when", ""},
		"an escaped space in the subject":                     {"deployments.production.check%20out", `"note": ""`, "subject", ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			in := events.Message{Subject: test.subject, Data: []byte(`{"id": "1", "version": "2", ` + test.body + `}`)}
			if test.field != "" {
				assertRefused(t, in, test.field, "")
				return
			}
			if got := mustParse(t, in).LaneID().String(); got != test.lane {
				t.Errorf("got lane %s, want %s", got, test.lane)
			}
		})
	}
}

func TestNamesOfPeopleAreTrimmed(t *testing.T) {
	d := mustParse(t, newNativeMessage(`{"id": "1", "version": "2", "by": " ana ", "authors": ["ana ", "  ", "bob"]}`))
	if d.DeployedBy != "ana" || !slices.Equal(d.Authors, []string{"ana", "bob"}) {
		t.Errorf("got by %q, authors %q", d.DeployedBy, d.Authors)
	}
}

func TestLargeUnknownFieldsAreDropped(t *testing.T) {
	big := `"` + strings.Repeat("x", events.MaxUnknownFieldBytes) + `"`
	d := mustParse(t, newNativeMessage(`{"id": "1", "version": "2", "ticket": "SHOP-7", "log": `+big+`}`))
	if got := sortedUnknownFieldNames(d); !slices.Equal(got, []string{"(left out)", "ticket"}) {
		t.Fatalf("got %q", got)
	}
	if got := string(d.UnknownFieldsByName["(left out)"]); got != `"unknown fields that are too large: 1"` {
		t.Errorf("got %s", got)
	}
}

func TestIsOwnEvent(t *testing.T) {
	d := mustParse(t, newNativeMessage(`{"id": "1", "version": "2", "source": "bakewatch/eu"}`))
	if !events.IsOwnEvent(d, "eu") || events.IsOwnEvent(d, "us") {
		t.Errorf("source %q", d.EventSource)
	}
}
