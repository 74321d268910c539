package events

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// payload is the JSON object in a message, without the envelope of a CloudEvent.
type payload struct {
	subject    string
	storedAt   time.Time
	data       []byte
	body       map[string]json.RawMessage
	cloudEvent map[string]string        // its attributes, or nil
	input      func() eventsource.Input // decodes the whole body, which native events don't need
}

func parsePayload(in Message) (payload, error) {
	p, err := unwrapCloudEvent(in)
	p.subject, p.storedAt = in.Subject, in.StoredAt
	p.input = sync.OnceValue(func() eventsource.Input {
		input := eventsource.Input{Subject: in.Subject, CloudEvent: p.cloudEvent, Headers: map[string]string{}, Query: map[string]string{}}
		for _, name := range slices.Sorted(maps.Keys(in.Headers)) {
			input.Headers[strings.ToLower(name)] = strings.Join(in.Headers[name], ", ")
		}
		for name := range in.Query {
			input.Query[name] = in.Query.Get(name)
		}
		decoder := json.NewDecoder(bytes.NewReader(p.data))
		decoder.UseNumber()
		_ = decoder.Decode(&input.Body) // parseJSONObject has accepted it
		return input
	})
	return p, err
}

// looksNative reports whether the body is a whole native event. A CloudEvent may have its ID in the envelope.
func (p payload) looksNative() bool {
	return p.body["version"] != nil && (p.body["id"] != nil || p.cloudEvent != nil && p.body["service"] != nil && p.body["environment"] != nil)
}

func (p payload) isDetectedBy(reading *eventsource.Reading) bool {
	if reading.Detect == "" {
		return false
	}
	matches, _ := eventsource.Expression{Key: "detect", Text: reading.Detect}.Evaluate(p.input())
	return matches == true
}

// textOf returns the content of a JSON string, "" for null or nothing, and other values as they are written.
func textOf(raw json.RawMessage) string {
	var text string
	if raw == nil || json.Unmarshal(raw, &text) != nil {
		return string(raw)
	}
	return text
}
