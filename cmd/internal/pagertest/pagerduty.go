// Package pagertest has pagers that keep state, so that tests can count who is notified: a real Alertmanager, and a stand-in
// for PagerDuty.
package pagertest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/bakewatch/bakewatch/integrations/pagerduty/pagerdutytest"
)

// PagerDuty keeps incidents by the documented rules of the Events API v2. A trigger notifies only if its key has no open
// incident in that service. An acknowledgement or resolve without one is dropped. A change event notifies no one.
type PagerDuty struct {
	mu     sync.Mutex
	state  PagerDutyState
	status int
}

// PagerDutyState is all that PagerDuty has got.
type PagerDutyState struct {
	// Incidents have each notified their service once.
	Incidents []Incident
	// Changes are the summaries of the change events.
	Changes []string
	// Dropped are the events that had no open incident, and Refused those that break the contract.
	Dropped, Refused []string
	// Calls include those that failed.
	Calls int
}

// Incident has the summary and severity that it opened with.
type Incident struct {
	RoutingKey, DedupKey, Summary, Severity string
	IsAcknowledged, IsResolved              bool
}

// State returns a copy.
func (p *PagerDuty) State() PagerDutyState {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.state
	return PagerDutyState{slices.Clone(s.Incidents), slices.Clone(s.Changes), slices.Clone(s.Dropped), slices.Clone(s.Refused), s.Calls}
}

// FailWith makes it answer every event with this status, until it is 0.
func (p *PagerDuty) FailWith(status int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status = status
}

func (p *PagerDuty) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.state.Calls++
	body, err := io.ReadAll(r.Body)
	var dedupKey string
	switch {
	case p.status != 0:
		w.WriteHeader(p.status)
		return
	case err != nil:
		return // the sender is gone
	case r.URL.Path == "/v2/change/enqueue":
		err = p.state.recordChange(body)
	default:
		dedupKey, err = p.state.applyEvent(r, body)
	}
	if err != nil {
		p.state.Refused = append(p.state.Refused, err.Error())
		http.Error(w, `{"status":"invalid event"}`, http.StatusBadRequest)
		return
	}
	pagerdutytest.WriteEventAccepted(w, dedupKey)
}

func (s *PagerDutyState) applyEvent(r *http.Request, body []byte) (dedupKey string, err error) {
	e, err := pagerdutytest.ParseAndCheckEvent(r, body)
	if err != nil {
		return "", err
	}
	open := slices.IndexFunc(s.Incidents, func(in Incident) bool {
		return !in.IsResolved && in.RoutingKey == e.RoutingKey && in.DedupKey == e.DedupKey
	})
	switch {
	case open < 0 && e.Action == "trigger":
		s.Incidents = append(s.Incidents, Incident{RoutingKey: e.RoutingKey, DedupKey: e.DedupKey, Summary: e.Payload.Summary, Severity: e.Payload.Severity})
	case open < 0:
		s.Dropped = append(s.Dropped, e.Action+" "+e.DedupKey)
	case e.Action == "acknowledge":
		s.Incidents[open].IsAcknowledged = true
	case e.Action == "resolve":
		s.Incidents[open].IsResolved = true
	}
	return e.DedupKey, nil
}

// changeEvent has all fields that are documented.
type changeEvent struct {
	RoutingKey string `json:"routing_key"`
	Payload    struct {
		Summary   string                     `json:"summary"`
		Source    string                     `json:"source"`
		Timestamp time.Time                  `json:"timestamp"`
		Details   map[string]json.RawMessage `json:"custom_details"`
	} `json:"payload"`
	Links  []struct{ Href, Text string }     `json:"links"`
	Images []struct{ Src, Href, Alt string } `json:"images"`
}

func (s *PagerDutyState) recordChange(body []byte) error {
	var e changeEvent
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&e); err != nil {
		return fmt.Errorf("change event: %w", err)
	}
	if len(e.RoutingKey) != len(pagerdutytest.RoutingKey) || strings.HasPrefix(e.RoutingKey, "R") {
		return errors.New("a change event needs the key of a service's integration")
	}
	if length := utf8.RuneCountInString(e.Payload.Summary); length == 0 || length > 1024 {
		return fmt.Errorf("change event: 'summary' of %d", length)
	}
	s.Changes = append(s.Changes, e.Payload.Summary)
	return nil
}
