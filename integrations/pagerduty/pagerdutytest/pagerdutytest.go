// Package pagerdutytest provides a fake PagerDuty: Events API v2, REST API and v3 webhooks. It rejects requests that
// PagerDuty doesn't document.
package pagerdutytest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf8"
)

// RoutingKey is an integration key in PagerDuty's format.
const RoutingKey = "0123456789abcdef0123456789abcdef"

// SentEvent has all fields that the Events API v2 documents.
type SentEvent struct {
	RoutingKey string `json:"routing_key"`
	Action     string `json:"event_action"`
	DedupKey   string `json:"dedup_key"`
	Payload    *struct {
		Summary   string         `json:"summary"`
		Source    string         `json:"source"`
		Severity  string         `json:"severity"`
		Timestamp *time.Time     `json:"timestamp"`
		Component string         `json:"component"`
		Group     string         `json:"group"`
		Class     string         `json:"class"`
		Details   map[string]any `json:"custom_details"`
	} `json:"payload"`
	Images []struct{ Src, Href, Alt string } `json:"images"`
	Links  []struct {
		Href     string `json:"href"`
		LinkText string `json:"text"`
	} `json:"links"`
	ClientName string `json:"client"`
	ClientURL  string `json:"client_url"`
}

// ParseAndCheckEvent returns an error if PagerDuty would reject the event.
func ParseAndCheckEvent(r *http.Request, body []byte) (e SentEvent, refused error) {
	if r.Method != http.MethodPost || !strings.HasPrefix(r.Header.Get("Content-Type"), "application/json") || r.URL.Path != "/v2/enqueue" {
		return e, fmt.Errorf("%s %s of %s", r.Method, r.URL.Path, r.Header.Get("Content-Type"))
	}
	if len(body) > 512_000 || !utf8.Valid(body) {
		return e, fmt.Errorf("%d bytes, UTF-8: %v", len(body), utf8.Valid(body))
	}
	decoder := json.NewDecoder(strings.NewReader(string(body)))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&e); err != nil {
		return e, fmt.Errorf("invalid JSON: %w", err)
	}
	switch {
	case len(e.RoutingKey) != 32:
		return e, fmt.Errorf("'routing_key' is of length %d", len(e.RoutingKey))
	case !slices.Contains([]string{"trigger", "acknowledge", "resolve"}, e.Action):
		return e, fmt.Errorf("'event_action' is %q", e.Action)
	case utf8.RuneCountInString(e.DedupKey) > 255 || e.DedupKey == "" && e.Action != "trigger":
		return e, fmt.Errorf("'dedup_key' is %q", e.DedupKey)
	case e.Action == "trigger" && e.Payload == nil:
		return e, fmt.Errorf("'payload' is missing")
	}
	if p := e.Payload; p != nil {
		if p.Summary == "" || utf8.RuneCountInString(p.Summary) > 1024 || p.Source == "" {
			return e, fmt.Errorf("'summary' of %d, 'source' %q", utf8.RuneCountInString(p.Summary), p.Source)
		}
		if !slices.Contains([]string{"critical", "error", "warning", "info"}, p.Severity) {
			return e, fmt.Errorf("'severity' is %q", p.Severity)
		}
	}
	for _, link := range e.Links {
		if u, err := url.Parse(link.Href); err != nil || !strings.HasPrefix(u.Scheme, "http") || u.Host == "" {
			return e, fmt.Errorf("'href' is %q", link.Href)
		}
	}
	return e, nil
}

// WriteEventAccepted writes the Events API's response to an accepted event.
func WriteEventAccepted(w http.ResponseWriter, dedupKey string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusAccepted)
	_ = json.NewEncoder(w).Encode(map[string]string{"status": "success", "message": "Event processed", "dedup_key": dedupKey})
}

// VisibleText returns the text that people read in an incident.
func (e SentEvent) VisibleText() string {
	if e.Payload == nil {
		return ""
	}
	text := e.Payload.Summary + "\n" + fmt.Sprint(e.Payload.Details["reasons"])
	if notes, has := e.Payload.Details["notes"].(string); has {
		text += "\n" + notes
	}
	answers, _ := e.Payload.Details["answers"].(map[string]any)
	for choice, command := range answers {
		text += fmt.Sprintf("\n%s: %s", choice, command)
	}
	return text
}

// FakeIncidents are the incidents of a PagerDuty service.
type FakeIncidents struct {
	OpenIncidentStatesByKey map[string]string // "triggered" or "acknowledged", by key
	PagedIncidentKeys       []string          // one entry for every page that was sent
}

// ApplyEvent changes the incidents as PagerDuty documents it.
func (s *FakeIncidents) ApplyEvent(e SentEvent) {
	state, open := s.OpenIncidentStatesByKey[e.DedupKey]
	switch {
	case e.Action == "trigger" && !open:
		s.OpenIncidentStatesByKey[e.DedupKey] = "triggered"
		s.PagedIncidentKeys = append(s.PagedIncidentKeys, e.DedupKey)
	case e.Action == "acknowledge" && state == "triggered":
		s.OpenIncidentStatesByKey[e.DedupKey] = "acknowledged"
	case e.Action == "resolve":
		delete(s.OpenIncidentStatesByKey, e.DedupKey)
	}
}

// OnCallEntry is one entry of GET /oncalls.
type OnCallEntry struct {
	ScheduleID      string
	EscalationLevel int
	User            map[string]any
}

// RESTAPIToken is a REST API key.
const RESTAPIToken = "y_NbAkKc66ryYTWUXYEu"

// FakeRESTAPI serves the on-call entries and the alerts of one incident, as PagerDuty's REST API.
type FakeRESTAPI struct {
	T                testing.TB
	OnCallEntries    []OnCallEntry
	UserPaddingBytes int // makes each user this much larger

	mu              sync.Mutex
	isDown          bool
	alertKeys       []string
	receivedQueries []url.Values
}

// SetOnCallEntries replaces the entries.
func (f *FakeRESTAPI) SetOnCallEntries(entries ...OnCallEntry) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.OnCallEntries = entries
}

// SetDown makes all calls fail, or work again.
func (f *FakeRESTAPI) SetDown(down bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.isDown = down
}

// ReceivedQueries returns the queries of all requests so far.
func (f *FakeRESTAPI) ReceivedQueries() []url.Values {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.receivedQueries)
}

var scheduleIDPattern = regexp.MustCompile(`^P[A-Z0-9]+$`)

func (f *FakeRESTAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	query := r.URL.Query()
	f.receivedQueries = append(f.receivedQueries, query)
	filter, isRoute := map[string]string{"/oncalls": "schedule_ids[]", "/incidents/PGR0VU2/alerts": "statuses[]"}[r.URL.Path]
	for key := range query {
		if !slices.Contains([]string{filter, "include[]", "limit", "offset"}, key) {
			f.T.Errorf("unknown parameter %q", key)
		}
	}
	limit, offset := parseNumberOrDefault(query.Get("limit"), 25), parseNumberOrDefault(query.Get("offset"), 0)
	switch {
	case f.isDown:
		writeError(w, http.StatusInternalServerError, 2000, "Internal Server Error")
	case r.Header.Get("Authorization") != "Token token="+RESTAPIToken:
		writeError(w, http.StatusUnauthorized, 2006, "Authentication failed")
	case r.Method != http.MethodGet || !isRoute || r.Header.Get("Accept") != "application/vnd.pagerduty+json;version=2":
		writeError(w, http.StatusNotFound, 2100, "Not Found")
	case limit < 1 || limit > 100 || offset+limit > 10_000:
		writeError(w, http.StatusBadRequest, 2001, "Invalid Input Provided")
	case r.URL.Path != "/oncalls":
		f.writeAlertPage(w, limit, offset)
	default:
		f.writeOnCallPage(w, query, limit, offset)
	}
}

func writeError(w http.ResponseWriter, status, code int, message string) {
	w.WriteHeader(status)
	_, _ = fmt.Fprintf(w, `{"error":{"message":%q,"code":%d,"errors":[]}}`, message, code)
}

func (f *FakeRESTAPI) writeOnCallPage(w http.ResponseWriter, query url.Values, limit, offset int) {
	matching := []map[string]any{}
	for _, e := range f.OnCallEntries {
		if slices.ContainsFunc(query["schedule_ids[]"], func(id string) bool { return scheduleIDPattern.MatchString(id) && id == e.ScheduleID }) {
			matching = append(matching, f.encodeOnCallEntry(e, slices.Contains(query["include[]"], "users")))
		}
	}
	page := matching[min(offset, len(matching)):min(offset+limit, len(matching))]
	_ = json.NewEncoder(w).Encode(map[string]any{
		"oncalls": page, "limit": limit, "offset": offset, "more": offset+limit < len(matching), "total": nil,
	})
}

func (f *FakeRESTAPI) encodeOnCallEntry(e OnCallEntry, whole bool) map[string]any {
	user := map[string]any{"id": e.User["id"], "type": "user_reference", "summary": e.User["name"]}
	if whole {
		user = map[string]any{"type": "user", "summary": e.User["name"], "contact_methods": strings.Repeat("x", f.UserPaddingBytes)}
		maps.Copy(user, e.User)
	}
	return map[string]any{
		"user": user, "schedule": map[string]any{"id": e.ScheduleID, "type": "schedule_reference"},
		"escalation_policy": map[string]any{"id": "PT20YPA", "type": "escalation_policy_reference"}, "escalation_level": e.EscalationLevel,
		"start": "2026-11-23T00:00:00Z", "end": "2026-11-24T00:00:00Z",
	}
}

func parseNumberOrDefault(text string, standard int) int {
	n := standard
	_, _ = fmt.Sscan(text, &n)
	return n
}

// SetAlertKeys replaces the alerts of the incident in NewAcknowledgementWebhookBody.
func (f *FakeRESTAPI) SetAlertKeys(keys ...string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.alertKeys = keys
}

func (f *FakeRESTAPI) writeAlertPage(w http.ResponseWriter, limit, offset int) {
	page := []map[string]string{}
	for _, key := range f.alertKeys[min(offset, len(f.alertKeys)):min(offset+limit, len(f.alertKeys))] {
		page = append(page, map[string]string{"type": "alert", "status": "triggered", "alert_key": key, "summary": strings.Repeat("x", 1024)})
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"alerts": page, "more": offset+limit < len(f.alertKeys)})
}
