package events

import (
	"net/url"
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

// Message is a message received from NATS or over HTTP.
type Message struct {
	// SourceName is the [events.NAME] that it was posted to. Without one, the subject selects the source.
	SourceName string
	Query      url.Values
	Subject    string // empty for a message that came over HTTP
	Headers    map[string][]string
	Data       []byte
	// StoredAt is when the stream stored the message; zero means now. An event
	// without a time gets this one.
	StoredAt time.Time
}

// IsOwnEvent reports whether the Bakewatch of this cluster published the event.
func IsOwnEvent(d rules.Deployment, cluster string) bool {
	return d.EventSource == OwnEventSource(cluster)
}

// OwnEventSource returns the source of the events that the Bakewatch of this cluster publishes.
func OwnEventSource(cluster string) string { return "bakewatch/" + cluster }

// CheckEventTime refuses a time that is too far from now.
func CheckEventTime(at, now time.Time) error {
	switch ahead := at.Sub(now); {
	case ahead > MaxClockSkew:
		return newInvalidEventError("at", "check the sender's clock", "%s is more than %.0f hours in the future", at.Format(time.RFC3339), MaxClockSkew.Hours())
	case ahead < -MaxEventAge:
		return newInvalidEventError("at", "write the time of the deployment", "%s is more than %.0f days ago", at.Format(time.RFC3339), MaxEventAge.Hours()/24)
	}
	return nil
}
