package events_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"regexp"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
)

func compileDeploymentEventSchema(t testing.TB) *jsonschema.Schema {
	t.Helper()
	compiler := jsonschema.NewCompiler()
	compiler.AssertFormat()
	compiled, err := compiler.Compile("../../../configs/deployment.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	return compiled
}

func validateAgainstSchema(t testing.TB, schema *jsonschema.Schema, data []byte) error {
	t.Helper()
	event, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if err != nil {
		t.Fatalf("%v in %s", err, data)
	}
	return schema.Validate(event)
}

func TestParserAndSchemaAgreeOnSamples(t *testing.T) {
	schema := compileDeploymentEventSchema(t)
	for _, folder := range []string{"native", "refused"} {
		for _, name := range listSampleFiles(t, folder) {
			t.Run(name, func(t *testing.T) {
				data, valid := readSampleEvent(t, name), folder == "native"
				subject := "deployments.production.checkout"
				if name == "native/names-with-everything.json" || !valid {
					subject = "events.other" // the names must come from the body
				}
				d, err := parse(events.Message{Subject: subject, Data: data}, testNow)
				var invalid *events.InvalidEventError
				if (err == nil && d.Repairs == nil) != valid || err != nil && (!errors.As(err, &invalid) || invalid.Field == "") {
					t.Errorf("parser: got %+v, %v", d, err)
				}
				if err := validateAgainstSchema(t, schema, data); (err == nil) != valid {
					t.Errorf("schema: %v", err)
				}
			})
		}
	}
}

// errorsBeyondSchemaPattern are parts of errors that a JSON schema can't find: duplicate keys, depth, size,
// huge numbers, the time and the subject.
var errorsBeyondSchemaPattern = regexp.MustCompile("given twice|nested deeper|too large|larger than|UTF-8|in the future|days ago|in the subject|JSON|says neither")

// FuzzSchema checks that the parser and the schema accept the same events, apart from repairs.
func FuzzSchema(f *testing.F) {
	for _, folder := range []string{"native", "refused"} {
		for _, name := range listSampleFiles(f, folder) {
			f.Add(readSampleEvent(f, name))
		}
	}
	f.Add([]byte(`{"id": "1", "version": "2", "links": {"a": "https://x/é"}, "notes": "\u0085"}`))
	f.Add([]byte(`{"id": "1", "version": "2", "at": "2026-11-23T23:59:60Z"}`))
	f.Add([]byte(`{"id": "1\n", "version": "2", "by": "\u009f"}`))
	schema := compileDeploymentEventSchema(f)
	f.Fuzz(func(t *testing.T, data []byte) {
		d, err := parse(events.Message{Subject: "deployments.production.checkout", Data: data}, testNow)
		var invalid *events.InvalidEventError
		if _, isPending := errors.AsType[*events.NothingToWatchError](err); isPending {
			return
		}
		if d.Repairs != nil || !json.Valid(data) || errors.As(err, &invalid) && errorsBeyondSchemaPattern.MatchString(invalid.Problem) || d.EventSource != "" && d.OccurredAt != testNow {
			return
		}
		if schemaErr := validateAgainstSchema(t, schema, data); (schemaErr == nil) != (err == nil) {
			t.Errorf("parser: %v, schema: %v", err, schemaErr)
		}
	})
}
