package events

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"maps"
	"mime"
	"net/url"
	"slices"
	"strings"

	"github.com/cloudevents/sdk-go/v2/event"
	"github.com/cloudevents/sdk-go/v2/types"

	"github.com/bakewatch/bakewatch/rules"
)

// CloudEventHeadersByLowerCaseName returns the content type and the ce- headers by their lower-case names.
// Senders may write ce_ instead of ce-. A header with two different values is an error,
// because another reader could choose the other value.
func CloudEventHeadersByLowerCaseName(headers map[string][]string) (map[string]string, error) {
	folded := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(headers)) {
		low := strings.ToLower(key)
		if rest, ok := strings.CutPrefix(low, "ce_"); ok {
			low = "ce-" + rest
		}
		if low != "content-type" && !strings.HasPrefix(low, "ce-") {
			continue
		}
		for _, value := range headers[key] {
			if before, twice := folded[low]; twice && before != value {
				return nil, newInvalidEventError("header "+low, "send it once", "has two different values")
			}
			folded[low] = value
		}
	}
	return folded, nil
}

// isStructuredContentType reports whether the content type is that of a structured CloudEvent.
// Its error says that the message is a CloudEvent in an unsupported format, such as a batch.
func isStructuredContentType(contentType string) (bool, error) {
	if contentType == "" {
		return false, nil
	}
	media, _, err := mime.ParseMediaType(contentType)
	if err != nil || !strings.HasPrefix(media, "application/cloudevents") {
		return false, nil
	}
	if media != "application/cloudevents+json" && media != "application/cloudevents" {
		return false, newInvalidEventError("header content-type", "send application/cloudevents+json, one event per message", "%s is not supported", quoteValue(media))
	}
	return true, nil
}

func isStructuredCloudEvent(body map[string]json.RawMessage) bool {
	_, version := body["specversion"]
	_, kind := body["type"]
	return version && kind
}

// parseBinaryCloudEvent reads a CloudEvent with its attributes in percent-encoded headers.
func parseBinaryCloudEvent(headers map[string]string, in Message) (rules.Deployment, error) {
	e, err := newCloudEventFromAttributes(func(key string) string {
		value := headers["ce-"+key]
		if decoded, err := url.PathUnescape(value); err == nil {
			return decoded
		}
		return value
	})
	if err != nil {
		return rules.Deployment{}, err
	}
	return parseCloudEventData(e, in.Data, in.Subject)
}

// parseStructuredCloudEvent reads a CloudEvent with its attributes in the body.
func parseStructuredCloudEvent(body map[string]json.RawMessage, in Message) (rules.Deployment, error) {
	f := newFieldReader(body, "")
	e, err := newCloudEventFromAttributes(func(key string) string { return f.readText(key, multilineConstraint) })
	var data []byte
	if !f.takeAndDecodeField("data_base64", "base64 in a string", &data) {
		data, _ = f.takeField("data")
	}
	if err := cmp.Or(f.firstError(), err); err != nil {
		return rules.Deployment{}, err
	}
	return parseCloudEventData(e, data, in.Subject)
}

// newCloudEventFromAttributes returns a valid CloudEvent with these attributes and without data.
func newCloudEventFromAttributes(attribute func(string) string) (event.Event, error) {
	if version := attribute("specversion"); version != event.CloudEventsVersionV1 {
		return event.Event{}, newInvalidEventError("specversion", "use CloudEvents 1.0", "%s is not supported", quoteValue(version))
	}
	e := event.New(event.CloudEventsVersionV1)
	e.SetID(attribute("id"))
	e.SetSource(attribute("source"))
	e.SetType(attribute("type"))
	if at := attribute("time"); at != "" {
		parsed, err := types.ParseTime(at)
		if err != nil {
			return event.Event{}, newInvalidEventError("time", timestampHint, "%s is not a valid time", quoteValue(at))
		}
		e.SetTime(parsed)
	}
	if err := e.Validate(); err != nil {
		return event.Event{}, newInvalidCloudEventError(err)
	}
	return e, nil
}

// parseCloudEventData reads a CloudEvent's data: a CDEvent, if its type says so, or a
// native event. A native event without an id, time or source gets the CloudEvent's.
func parseCloudEventData(e event.Event, data []byte, subject string) (rules.Deployment, error) {
	body, err := parseJSONObject(data, "data.")
	if err != nil {
		var invalid *InvalidEventError
		if errors.As(err, &invalid) && invalid.Field == "" {
			invalid.Field = "data"
		}
		return rules.Deployment{}, err
	}
	if strings.HasPrefix(e.Type(), cdEventTypePrefix) {
		if inner := readCDEventType(body["context"]); inner != e.Type() {
			return rules.Deployment{}, newInvalidEventError("data.context.type", "put the whole CDEvent into data", "%s differs from the CloudEvent's type %s", quoteValue(inner), quoteValue(e.Type()))
		}
		return parseCDEvent(body, "data.", subject)
	}
	if !longLineConstraint.matches(e.Source()) {
		return rules.Deployment{}, newInvalidEventError("source", longLineConstraint.hint, "%s is invalid", quoteValue(e.Source()))
	}
	d, err := parseNativeEvent(newFieldReader(body, "data."))
	d.EventID = cmp.Or(d.EventID, normalizeEventID(e.Source(), e.ID()))
	d.EventSource = cmp.Or(d.EventSource, e.Source())
	if d.OccurredAt.IsZero() && !e.Time().IsZero() {
		d.OccurredAt = e.Time().UTC()
	}
	return d, err
}

// normalizeEventID returns the event's id if it is a valid name, or a hash of id and source.
func normalizeEventID(source, id string) string {
	if eventIDConstraint.matches(id) {
		return id
	}
	sum := sha256.Sum256([]byte(source + "\x00" + id))
	return "sha256:" + hex.EncodeToString(sum[:16])
}

// newInvalidCloudEventError puts the SDK's errors, which come in random order, on one line.
func newInvalidCloudEventError(err error) error {
	lines := strings.FieldsFunc(err.Error(), func(r rune) bool { return r == '\n' || r == '\r' })
	slices.Sort(lines)
	return newInvalidEventError("", "", "not a valid CloudEvent: %s", strings.Join(lines, ", "))
}
