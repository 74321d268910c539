package web

import (
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/rules"
)

// EventResponse tells the sender what became of an event.
type EventResponse struct {
	// Status is 202 if the event is stored, 200 if it is valid but no deployment, and 4xx or 503 otherwise.
	Status     int             `json:"status"`
	Detail     string          `json:"detail"`
	Warning    string          `json:"warning,omitempty"`
	Event      *StoredEvent    `json:"event,omitempty"`
	DeadLetter uint64          `json:"dead_letter,omitempty"`
	Batch      []EventResponse `json:"batch,omitempty"` // in the order of the request
}

// StoredEvent is what was read from an event.
type StoredEvent struct {
	ID          string               `json:"id"`
	Service     string               `json:"service"`
	Environment string               `json:"environment"`
	Version     string               `json:"version"`
	Step        rules.DeploymentStep `json:"step"`
	By          string               `json:"by,omitempty"`
}

// NewStoredEventResponse returns the response to an event that is in the stream. The warning may be empty.
func NewStoredEventResponse(d rules.Deployment, warning string) EventResponse {
	event := &StoredEvent{ID: d.EventID, Service: d.Service, Environment: d.Environment, Version: d.Version, Step: d.Step, By: d.DeployedBy}
	return EventResponse{Status: http.StatusAccepted, Detail: "stored", Warning: d.Repairs.AppendTo(warning), Event: event}
}

// NewEventRefusal returns the response to an event that wasn't stored because of an error.
func NewEventRefusal(status int, reason error) EventResponse {
	return EventResponse{Status: status, Detail: reason.Error()}
}

// NewBatchResponse sums up the responses to a batch's events. It has their highest status, so that the sender
// retries if any event may still be stored, and sees an error if any was refused.
func NewBatchResponse(batch []EventResponse) EventResponse {
	status, stored := http.StatusOK, 0
	for _, one := range batch {
		status = max(status, one.Status)
		if one.Status == http.StatusAccepted {
			stored++
		}
	}
	return EventResponse{Status: status, Detail: fmt.Sprintf("stored %d of %d events", stored, len(batch)), Batch: batch}
}

func writeEventResponse(w http.ResponseWriter, response EventResponse) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	switch response.Status {
	case http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", "5")
	case http.StatusTooManyRequests:
		setRetryAfter(w)
	case http.StatusUnauthorized: // some clients send a password only when asked
		w.Header().Set("WWW-Authenticate", `Basic realm="Bakewatch events"`)
	}
	w.WriteHeader(response.Status)
	encoder := json.NewEncoder(printable.Writer{Raw: w})
	encoder.SetEscapeHTML(false) // reasons quote expressions with && and <
	_ = encoder.Encode(response)
}
