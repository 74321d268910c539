package events

import (
	"cmp"
	"errors"
	"maps"
	"mime"
	"net/url"
	"slices"
	"strings"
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

// unwrapCloudEvent returns the data and attributes of a CloudEvent, or the body of another message.
// The content type of a structured CloudEvent wins over ce- headers, which may repeat its attributes.
func unwrapCloudEvent(in Message) (payload, error) {
	headers, err := CloudEventHeadersByLowerCaseName(in.Headers)
	if err != nil {
		return payload{}, err
	}
	structured, err := isStructuredContentType(headers["content-type"])
	if err != nil {
		return payload{}, err
	}
	if _, binary := headers["ce-specversion"]; binary && !structured {
		return newCloudEventPayload(attributesFromHeaders(headers), in.Data)
	}
	in.Data = decodeText(in.Data)
	body, err := parseJSONObject(in.Data, "")
	if err != nil || !structured && (body["specversion"] == nil || body["type"] == nil) {
		return payload{data: in.Data, body: body}, err
	}
	f, attributes := newFieldReader(body), map[string]string{}
	var data []byte
	if !f.takeAndDecodeField("data_base64", "base64 in a string", &data) {
		data, _ = f.takeField("data")
	}
	for name, value := range f.unreadFields {
		attributes[name] = textOf(value)
	}
	p, err := newCloudEventPayload(attributes, data)
	return p, cmp.Or(f.firstError(), err)
}

func attributesFromHeaders(headers map[string]string) map[string]string {
	attributes := map[string]string{}
	for header, value := range headers {
		if name, ok := strings.CutPrefix(header, "ce-"); ok {
			decoded, _ := url.PathUnescape(value) // not all senders encode
			attributes[name] = cmp.Or(decoded, value)
		}
	}
	return attributes
}

func newCloudEventPayload(attributes map[string]string, data []byte) (payload, error) {
	if version := attributes["specversion"]; version != "1.0" {
		return payload{}, newInvalidEventError("specversion", "use CloudEvents 1.0", "%s is not supported", quoteValue(version))
	}
	for _, name := range []string{"id", "source", "type"} {
		if strings.TrimSpace(attributes[name]) == "" {
			return payload{}, newInvalidEventError("", "", "not a valid CloudEvent: %s is missing", name)
		}
	}
	data = decodeText(data)
	body, err := parseJSONObject(data, "data.")
	if invalid, ok := errors.AsType[*InvalidEventError](err); ok {
		invalid.Field = cmp.Or(invalid.Field, "data")
	}
	return payload{data: data, body: body, cloudEvent: attributes}, err
}
