package events

import (
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Limits of a message. Larger, deeper, newer or older ones are refused.
const (
	MaxMessageBytes = 1 << 20
	MaxNestingDepth = 32                 // of objects and lists
	MaxClockSkew    = 24 * time.Hour     // how far in the future the event's time may be
	MaxEventAge     = 7 * 24 * time.Hour // how far in the past
)

// Message is a message received from NATS.
type Message struct {
	Subject string
	Headers map[string][]string
	Data    []byte
	// StoredAt is when the stream stored the message; zero means now. An event
	// without a time gets this one.
	StoredAt time.Time
}

// Parse reads one message. Its error is an *InvalidEventError or a *NothingToWatchError.
//
// It detects the format in this order: a CloudEvent in binary mode (header
// ce-specversion), a structured CloudEvent (by content type, or a specversion in the
// body), a bare CDEvent, a native event. The content type of a structured CloudEvent
// wins over ce- headers, because such messages may repeat their attributes there.
func Parse(in Message, now time.Time) (rules.Deployment, error) {
	d, err := parseWithoutTimeCheck(in)
	if err != nil {
		return rules.Deployment{}, err
	}
	if d.OccurredAt.IsZero() {
		d.OccurredAt = now.UTC()
		if !in.StoredAt.IsZero() {
			d.OccurredAt = in.StoredAt.UTC()
		}
	}
	if err := checkEventTime(d.OccurredAt, now); err != nil {
		return rules.Deployment{}, err
	}
	return d, nil
}

// IsOwnEvent reports whether the Bakewatch of this cluster published the event.
func IsOwnEvent(d rules.Deployment, cluster string) bool {
	return d.EventSource == OwnEventSource(cluster)
}

// OwnEventSource returns the source of the events that the Bakewatch of this cluster publishes.
func OwnEventSource(cluster string) string { return "bakewatch/" + cluster }

func parseWithoutTimeCheck(in Message) (rules.Deployment, error) {
	d, err := detectFormatAndParse(in)
	if err != nil {
		return rules.Deployment{}, err
	}
	if err := completeAndCheckFromSubject(&d, in.Subject); err != nil {
		return rules.Deployment{}, err
	}
	if err := checkRequiredFields(d); err != nil {
		return rules.Deployment{}, err
	}
	if d.EventSource == "" {
		d.EventSource = in.Subject
	}
	d.UnknownFieldsByName = dropLargestUnknownFields(d.UnknownFieldsByName)
	return d, nil
}

func detectFormatAndParse(in Message) (rules.Deployment, error) {
	headers, err := CloudEventHeadersByLowerCaseName(in.Headers)
	if err != nil {
		return rules.Deployment{}, err
	}
	structured, err := isStructuredContentType(headers["content-type"])
	if err != nil {
		return rules.Deployment{}, err
	}
	if _, binary := headers["ce-specversion"]; binary && !structured {
		return parseBinaryCloudEvent(headers, in)
	}
	body, err := parseJSONObject(in.Data, "")
	switch {
	case err != nil:
		return rules.Deployment{}, err
	case structured || isStructuredCloudEvent(body):
		return parseStructuredCloudEvent(body, in)
	case isCDEvent(body):
		return parseCDEvent(body, "", in.Subject)
	case strings.HasPrefix(in.Subject, cdEventTypePrefix):
		return rules.Deployment{}, newInvalidEventError("context.type", "publish native events to "+nativeSubjectSyntaxText, "missing, but this subject is for CDEvents")
	default:
		return parseNativeEvent(newFieldReader(body, ""))
	}
}

func checkEventTime(at, now time.Time) error {
	switch ahead := at.Sub(now); {
	case ahead > MaxClockSkew:
		return newInvalidEventError("at", "check the sender's clock", "%s is more than %.0f hours in the future", at.Format(time.RFC3339), MaxClockSkew.Hours())
	case ahead < -MaxEventAge:
		return newInvalidEventError("at", "write the time of the deployment", "%s is more than %.0f days ago", at.Format(time.RFC3339), MaxEventAge.Hours()/24)
	}
	return nil
}
