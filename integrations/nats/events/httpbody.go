package events

import (
	"bytes"
	"encoding/json"
	"mime"
	"net/http"
	"net/url"

	"github.com/bakewatch/bakewatch/internal/userfile"
)

// MaxBatchSize is how many CloudEvents one request may have.
const MaxBatchSize = 100

// IsBatch reports whether an HTTP request has a list of CloudEvents.
func IsBatch(in Message) bool {
	media, _, _ := mime.ParseMediaType(http.Header(in.Headers).Get("Content-Type"))
	return media == "application/cloudevents-batch+json"
}

// SplitBatch returns a message for each CloudEvent of a batch. It doesn't check them.
func SplitBatch(in Message) ([]Message, error) {
	var items []json.RawMessage
	if err := json.Unmarshal(userfile.Decode(in.Data), &items); err != nil {
		return nil, newInvalidEventError("batch", "send a JSON list of CloudEvents", "not a valid JSON list")
	}
	if len(items) > MaxBatchSize {
		return nil, newInvalidEventError("batch", "send several", "has %d events, but at most %d are allowed", len(items), MaxBatchSize)
	}
	in.Headers = http.Header(in.Headers).Clone()
	in.Headers["Content-Type"] = []string{"application/cloudevents+json"}
	var messages []Message
	for _, item := range items {
		in.Data = item
		messages = append(messages, in)
	}
	return messages, nil
}

// UnwrapFormPayload returns the JSON in a form's field "payload", which is what GitHub sends by default. It returns
// other bodies unchanged. The content type doesn't help here, because curl calls every body a form.
func UnwrapFormPayload(body []byte) []byte {
	if bytes.HasPrefix(body, []byte("payload=")) {
		if form, err := url.ParseQuery(string(body)); err == nil {
			return []byte(form.Get("payload"))
		}
	}
	return body
}
