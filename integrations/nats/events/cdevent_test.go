package events_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
)

func TestCDEventTypeSetsStep(t *testing.T) {
	tests := map[string]struct {
		step    rules.DeploymentStep
		version string // empty: nothing to watch
	}{
		"deployed":               {rules.DeploymentFinished, "2.4.0"},
		"upgraded":               {rules.DeploymentFinished, "2.4.0"},
		"rolledback":             {rules.DeploymentRolledBackToVersion, "2.3.9"},
		"published":              {"", ""},
		"published-with-version": {rules.DeploymentFinished, "2.4.0"},
		"removed":                {"", ""},
		"removed-with-version":   {rules.DeploymentCancelled, "2.4.0"},
	}
	for name, test := range tests {
		for _, release := range []string{"0.4", "0.5"} {
			t.Run(name+" in CDEvents "+release, func(t *testing.T) {
				d, err := parse(events.Message{Data: readSampleEvent(t, "cdevents/"+name+"-"+release+".json")}, testNow)
				var nothing *events.NothingToWatchError
				if err != nil && !errors.As(err, &nothing) {
					t.Fatal(err)
				}
				if (nothing != nil) != (test.version == "") || d.Version != test.version || (nothing == nil && d.Step != test.step) {
					t.Errorf("got step %q, version %q, error %v", d.Step, d.Version, err)
				}
				if nothing == nil && d.LaneID().String() != "production/checkout" {
					t.Errorf("got %s/%s", d.Environment, d.Service)
				}
			})
		}
	}
}

func TestCustomDataAddsNativeFields(t *testing.T) {
	d := mustParse(t, events.Message{Data: readSampleEvent(t, "cdevents/upgraded-0.5.json")})
	if d.Strategy != rules.StrategyCanary || d.StageName != "25%" || d.PreviousVersion != "2.3.9" || d.DeployedBy != "ci/checkout#991" || !slices.Equal(d.Authors, []string{"ana"}) {
		t.Errorf("got %+v", d)
	}
	if d.EventID != "5d1a4b0e-upgraded-05" || d.EventSource != "/ci/checkout" || !d.OccurredAt.Equal(time.Date(2026, 11, 23, 10, 0, 0, 250e6, time.UTC)) {
		t.Errorf("got id %q, source %q, at %s", d.EventID, d.EventSource, d.OccurredAt)
	}
	if got := sortedUnknownFieldNames(d); !slices.Equal(got, []string{"ticket"}) {
		t.Errorf("got extra %q", got)
	}
}

// newCDEventWithField returns the sample with one field replaced; nil removes it.
func newCDEventWithField(t testing.TB, value any, path ...string) events.Message {
	t.Helper()
	var event map[string]any
	if err := json.Unmarshal(readSampleEvent(t, "cdevents/deployed-0.5.json"), &event); err != nil {
		t.Fatal(err)
	}
	inner := event
	for _, key := range path[:len(path)-1] {
		if inner[key] == nil {
			inner[key] = map[string]any{}
		}
		inner = inner[key].(map[string]any)
	}
	last := path[len(path)-1]
	if inner[last] = value; value == nil {
		delete(inner, last)
	}
	data, err := json.Marshal(event)
	if err != nil {
		t.Fatal(err)
	}
	return events.Message{Data: data}
}

func TestVersionComesFromArtifact(t *testing.T) {
	tests := map[string]struct{ artifact, version string }{
		"the tag of an OCI image, not its digest":  {"pkg:oci/mysvc@sha256%3A0b31?tag=2.4.0", "2.4.0"},
		"the digest of an OCI image without a tag": {"pkg:oci/mysvc@sha256%3A0b31b1c0", "sha256:0b31b1c0"},
		"a container image":                        {"pkg:docker/team/mysvc@2.4.0", "2.4.0"},
		"a Go module":                              {"pkg:golang/example.com/team/mysvc@v2.4.0", "v2.4.0"},
		"an npm package with a scope":              {"pkg:npm/%40team/mysvc@2.4.0", "2.4.0"},
		"a Go module with a subpath":               {"pkg:golang/example.com/mysvc@v2.4.0#cmd/mysvc", "v2.4.0"},
		"an image reference":                       {"registry.example.com:5000/team/mysvc:2.4.0@sha256:0b31", "2.4.0"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			d := mustParse(t, newCDEventWithField(t, test.artifact, "subject", "content", "artifactId"))
			if d.Version != test.version || d.Artifact != test.artifact {
				t.Errorf("got version %q, artifact %q", d.Version, d.Artifact)
			}
		})
	}
	t.Run("customData takes precedence", func(t *testing.T) {
		if d := mustParse(t, newCDEventWithField(t, "9.9", "customData", "version")); d.Version != "9.9" {
			t.Errorf("got %q", d.Version)
		}
	})
}

func TestServiceComesFromSubjectID(t *testing.T) {
	tests := map[string]string{
		"checkout": "checkout", "service/checkout": "checkout", "/daemonset/checkout/": "checkout", "team/checkout": "team/checkout",
		"/apis/apps/v1/namespaces/shop/deployments/checkout": "checkout", "apps/service": "service", "service": "service",
	}
	for id, want := range tests {
		t.Run(id, func(t *testing.T) {
			if d := mustParse(t, newCDEventWithField(t, id, "subject", "id")); d.Service != want {
				t.Errorf("got %q, want %q", d.Service, want)
			}
		})
	}
	t.Run("customData takes precedence", func(t *testing.T) {
		if d := mustParse(t, newCDEventWithField(t, "cart", "customData", "service")); d.Service != "cart" {
			t.Errorf("got %q", d.Service)
		}
	})
}

func TestInvalidCDEventErrorNamesField(t *testing.T) {
	tests := map[string]struct {
		in          events.Message
		field, what string
	}{
		"an event about a build":           {newCDEventWithField(t, "dev.cdevents.build.started.0.2.0", "context", "type"), "when", "is not supported"},
		"an unknown predicate":             {newCDEventWithField(t, "dev.cdevents.service.paused.0.3.0", "context", "type"), "when", "is not supported"},
		"an unknown version":               {newCDEventWithField(t, "dev.cdevents.service.deployed.1.0.0", "context", "type"), "when", "use version 0.x"},
		"no id":                            {newCDEventWithField(t, nil, "context", "id"), "id", "body.context.id"},
		"no subject":                       {newCDEventWithField(t, nil, "subject"), "service", "no such key: subject"},
		"an invalid service":               {newCDEventWithField(t, "check out", "subject", "id"), "service", "is invalid"},
		"no environment":                   {newCDEventWithField(t, nil, "subject", "content", "environment"), "environment", "no such key: environment"},
		"an environment of the wrong type": {newCDEventWithField(t, "production", "subject", "content", "environment"), "environment", "body.subject.content.environment.id"},
		"no artifact":                      {newCDEventWithField(t, nil, "subject", "content", "artifactId"), "version", "customData.version"},
		"an artifact without a version":    {newCDEventWithField(t, "pkg:oci/checkout", "subject", "content", "artifactId"), "version", "has no version"},
		"an artifact in an unknown format": {newCDEventWithField(t, "0b31b1c02ff458ad", "subject", "content", "artifactId"), "version", "has no version"},
		"an invalid version":               {newCDEventWithField(t, "pkg:oci/checkout?tag=%22%7D", "subject", "content", "artifactId"), "version", "is invalid"},
		"an invalid package URL":           {newCDEventWithField(t, "pkg:oci", "subject", "content", "artifactId"), "version", "not a valid package URL"},
		"a wrong type in customData":       {newCDEventWithField(t, 1, "customData", "version"), "version", "must be a string, not a number"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) { assertRefused(t, test.in, test.field, test.what) })
	}
}

func TestCDEventMustMatchSubject(t *testing.T) {
	in := events.Message{Subject: "dev.cdevents.service.removed.0.3.0", Data: readSampleEvent(t, "cdevents/deployed-0.5.json")}
	assertRefused(t, in, "when", "differs from the subject")
	in.Subject = "deployments.staging.checkout"
	assertRefused(t, in, "environment", "staging")
	in.Subject = "dev.cdevents.service.deployed.0.3.0"
	mustParse(t, in)
}

func TestCustomDataCannotChangeRollback(t *testing.T) {
	data := bytes.Replace(readSampleEvent(t, "cdevents/rolledback-0.5.json"), []byte(`"context"`), []byte(`"customData": {"step": "finished"}, "context"`), 1)
	assertRefused(t, events.Message{Data: data}, "step", "leave it out")
}

func TestCustomDataCanChangeStepOfDeployment(t *testing.T) {
	if d := mustParse(t, newCDEventWithField(t, "started", "customData", "step")); d.Step != rules.DeploymentStarted {
		t.Errorf("got %q", d.Step)
	}
}

func TestCustomDataOfAnotherTypeIsUnknownField(t *testing.T) {
	d := mustParse(t, newCDEventWithField(t, "PHhtbC8+", "customData"))
	if string(d.UnknownFieldsByName["customData"]) != `"PHhtbC8+"` {
		t.Errorf("got %s", d.UnknownFieldsByName["customData"])
	}
}
