package events_test

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
)

func quoteJSON(t testing.TB, value string) string {
	t.Helper()
	data, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// newBinaryCloudEvent returns the sample as a CloudEvent in binary mode.
func newBinaryCloudEvent(t testing.TB, name string) events.Message {
	t.Helper()
	return events.Message{
		Subject: "dev.cdevents.service.deployed.0.3.0",
		Headers: map[string][]string{
			"ce-specversion": {"1.0"}, "ce-id": {"5d1a4b0e-deployed-05"}, "ce-source": {"/ci/checkout"},
			"ce-type": {"dev.cdevents.service.deployed.0.3.0"}, "Content-Type": {"application/json"},
		},
		Data: readSampleEvent(t, name),
	}
}

func TestCDEventIsTheSameInEveryEnvelope(t *testing.T) {
	const subject = "dev.cdevents.service.deployed.0.3.0"
	bare := readSampleEvent(t, "cdevents/deployed-0.5.json")
	want := mustParse(t, events.Message{Subject: subject, Data: bare})

	renamed := func(rename func(string) string) events.Message {
		in := newBinaryCloudEvent(t, "cdevents/deployed-0.5.json")
		headers := map[string][]string{}
		for key, values := range in.Headers {
			headers[rename(key)] = values
		}
		in.Headers = headers
		return in
	}
	structured := readSampleEvent(t, "cloudevents/structured-cdevent.json")
	based := `{"specversion": "1.0", "id": "1", "source": "/ci", "type": "` + subject + `", "data_base64": "` + base64.StdEncoding.EncodeToString(bare) + `"}`
	tests := map[string]events.Message{
		"binary, headers as they are":      renamed(func(key string) string { return key }),
		"binary, headers in upper case":    renamed(strings.ToUpper),
		"binary, headers with ce_":         renamed(func(key string) string { return strings.Replace(key, "ce-", "ce_", 1) }),
		"structured, by its content type":  {Subject: subject, Data: structured, Headers: map[string][]string{"content-type": {"application/cloudevents+json; charset=UTF-8"}}},
		"structured, by its body":          {Subject: subject, Data: structured},
		"structured, with ce- headers too": {Subject: subject, Data: structured, Headers: map[string][]string{"ce-specversion": {"1.0"}, "content-type": {"application/cloudevents+json"}}},
		"structured, data in base64":       {Subject: subject, Data: []byte(based)},
	}
	for name, in := range tests {
		t.Run(name, func(t *testing.T) { assertSameDeployment(t, mustParse(t, in), want) })
	}
}

func TestNativeEventInCloudEvent(t *testing.T) {
	d := mustParse(t, events.Message{Data: readSampleEvent(t, "cloudevents/structured-native.json")})
	if d.Service != "checkout" || d.EventSource != "/ci/checkout" || !d.OccurredAt.Equal(time.Date(2026, 11, 23, 10, 0, 0, 0, time.UTC)) || d.Step != rules.DeploymentFinished {
		t.Errorf("got %+v", d)
	}
	if !strings.HasPrefix(d.EventID, "sha256:") {
		t.Errorf("got id %q, want a hash, because the original isn't a valid name", d.EventID)
	}
}

func TestInvalidCloudEventErrorNamesField(t *testing.T) {
	with := func(key, value string) events.Message {
		in := newBinaryCloudEvent(t, "cdevents/deployed-0.5.json")
		in.Headers[key] = []string{value}
		return in
	}
	twice := newBinaryCloudEvent(t, "cdevents/deployed-0.5.json")
	twice.Headers["CE-ID"] = []string{"another"}
	body := func(text string) events.Message { return events.Message{Data: []byte(text)} }
	tests := map[string]struct {
		in          events.Message
		field, what string
	}{
		"an unknown version":                       {with("ce-specversion", "7.0"), "specversion", "CloudEvents 1.0"},
		"no id":                                    {with("ce-id", ""), "", "id"},
		"a header with two values":                 {twice, "header ce-id", "two different values"},
		"a type that differs from the data's":      {with("ce-type", "dev.cdevents.service.removed.0.3.0"), "when", "differs from the CloudEvent's type"},
		"a batch":                                  {with("Content-Type", "application/cloudevents-batch+json"), "header content-type", "one event per message"},
		"structured without a source":              {body(`{"specversion": "1.0", "id": "1", "type": "x", "data": {}}`), "", "source"},
		"structured without data":                  {body(`{"specversion": "1.0", "id": "1", "type": "x", "source": "/ci"}`), "data", "not a JSON object"},
		"structured with a string as data":         {body(`{"specversion": "1.0", "id": "1", "type": "x", "source": "/ci", "data": "x"}`), "data", "not a JSON object"},
		"a number as base64":                       {body(`{"data_base64": 1, "specversion": "1.0", "id": "1", "type": "x", "source": "/ci"}`), "data_base64", "must be base64 in a string, not a number"},
		"invalid base64":                           {body(`{"specversion": "1.0", "id": "1", "type": "x", "source": "/ci", "data_base64": "%%%"}`), "data_base64", "base64"},
		"a wrong type in the data":                 {body(`{"specversion": "1.0", "id": "1", "type": "done", "source": "/ci", "data": {"version": 2}}`), "version", "must be a string, not a number"},
		"the type of a CDEvent, but another event": {body(`{"specversion": "1.0", "id": "1", "type": "dev.cdevents.service.deployed.0.3.0", "source": "/ci", "data": {"id": "1"}}`), "when", "send the whole CDEvent"},
		"a duplicate key in base64":                {body(`{"specversion": "1.0", "id": "1", "type": "x", "source": "/ci", "data_base64": "` + base64.StdEncoding.EncodeToString([]byte(`{"id":"1","id":"2"}`)) + `"}`), "data.id", "twice"},
		"only a content type":                      {events.Message{Data: []byte(`{}`), Headers: map[string][]string{"content-type": {"application/cloudevents+json"}}}, "specversion", "is not supported"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) { assertRefused(t, test.in, test.field, test.what) })
	}
}
