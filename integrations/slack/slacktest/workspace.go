// Package slacktest provides a fake Slack workspace whose users can press buttons.
package slacktest

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/coder/websocket"
)

// FakeWorkspace is a Slack workspace with one channel and one app, which uses Socket Mode. The
// Web API is at URL + "/api".
type FakeWorkspace struct {
	*httptest.Server
	mu                     sync.Mutex
	blocksJSONPerMessage   []string // the current blocks of each message, as JSON
	ephemeralMessages      []string
	latestSocketConnection *websocket.Conn
	unacknowledged         []string // envelopes
	sharedFiles            chan File
}

// apiRequest has the fields that the fake uses of all requests.
type apiRequest struct {
	MessageTS string          `json:"ts"`
	Text      string          `json:"text"`
	Blocks    json.RawMessage `json:"blocks"`
}

// StartFakeWorkspace starts a workspace that runs until the test ends.
func StartFakeWorkspace(t testing.TB) *FakeWorkspace {
	t.Helper()
	s := &FakeWorkspace{}
	mux := http.NewServeMux()
	mux.HandleFunc("/api/chat.postMessage", s.newAPIMethodHandler(func(m apiRequest) string {
		s.blocksJSONPerMessage = append(s.blocksJSONPerMessage, string(m.Blocks))
		return fmt.Sprintf(`{"ok":true,"channel":"C0000001","ts":"1700000000.%06d"}`, len(s.blocksJSONPerMessage))
	}))
	mux.HandleFunc("/api/chat.update", s.newAPIMethodHandler(func(m apiRequest) string {
		var at int
		if _, err := fmt.Sscanf(m.MessageTS, "1700000000.%06d", &at); err != nil || at > len(s.blocksJSONPerMessage) {
			return `{"ok":false,"error":"message_not_found"}`
		}
		s.blocksJSONPerMessage[at-1] = string(m.Blocks)
		return `{"ok":true}`
	}))
	mux.HandleFunc("/api/apps.connections.open", s.newAPIMethodHandler(func(apiRequest) string {
		return `{"ok":true,"url":"ws` + strings.TrimPrefix(s.URL, "http") + `/link"}`
	}))
	mux.HandleFunc("/response", s.newAPIMethodHandler(func(m apiRequest) string {
		s.ephemeralMessages = append(s.ephemeralMessages, m.Text)
		return "ok"
	}))
	mux.HandleFunc("/link", s.serveSocketMode)
	s.handleUploads(mux)
	s.Server = httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s
}

func (s *FakeWorkspace) newAPIMethodHandler(respond func(apiRequest) string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var m apiRequest
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		_, _ = fmt.Fprint(w, respond(m))
	}
}

func (s *FakeWorkspace) serveSocketMode(w http.ResponseWriter, r *http.Request) {
	conn, err := websocket.Accept(w, r, nil)
	if err != nil {
		return
	}
	_ = conn.Write(r.Context(), websocket.MessageText, []byte(`{"type":"hello"}`))
	s.mu.Lock()
	s.latestSocketConnection = conn
	for _, envelope := range s.unacknowledged {
		_ = conn.Write(r.Context(), websocket.MessageText, []byte(envelope))
	}
	s.mu.Unlock()
	for {
		_, reply, err := conn.Read(r.Context())
		if err != nil {
			return
		}
		s.mu.Lock()
		s.unacknowledged = slices.DeleteFunc(s.unacknowledged, func(envelope string) bool { return readEnvelopeID(envelope) == readEnvelopeID(string(reply)) })
		s.mu.Unlock()
	}
}

func readEnvelopeID(message string) string {
	var envelope struct {
		ID string `json:"envelope_id"`
	}
	_ = json.Unmarshal([]byte(message), &envelope) // other messages have no ID
	return envelope.ID
}

// BlocksJSONLinePerMessage returns the current blocks of all messages as JSON, one message per line.
func (s *FakeWorkspace) BlocksJSONLinePerMessage() string {
	return strings.Join(s.listBlocksJSONPerMessage(), "\n")
}

// PressFirstButton presses the first button that it finds. It returns false if there is none.
func (s *FakeWorkspace) PressFirstButton(t testing.TB, user string) bool {
	t.Helper()
	for _, message := range s.listBlocksJSONPerMessage() {
		var found []struct {
			Elements []struct {
				Action string `json:"action_id"`
				Value  string `json:"value"`
			}
		}
		if err := json.Unmarshal([]byte(message), &found); err != nil {
			t.Fatal(err)
		}
		for _, b := range found {
			if len(b.Elements) > 0 && b.Elements[0].Value != "" {
				return s.SendEnvelope(t.Context(), s.NewButtonPressEnvelope("e-"+user, user, b.Elements[0].Action, b.Elements[0].Value))
			}
		}
	}
	return false
}

// NewUnsignedButtonPressPayload returns the payload that Slack sends when a user presses a button.
func (s *FakeWorkspace) NewUnsignedButtonPressPayload(user, action, value string) string {
	return fmt.Sprintf(`{"type":"block_actions","user":{"id":%q},"response_url":%q,"actions":[{"action_id":%q,"value":%q}]}`,
		user, s.URL+"/response", action, value)
}

// NewButtonPressEnvelope returns the same payload in an envelope of Socket Mode.
func (s *FakeWorkspace) NewButtonPressEnvelope(id, user, action, value string) string {
	return fmt.Sprintf(`{"type":"interactive","envelope_id":%q,"payload":%s}`, id, s.NewUnsignedButtonPressPayload(user, action, value))
}

// HasAppConnected reports whether an app is connected over Socket Mode.
func (s *FakeWorkspace) HasAppConnected() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latestSocketConnection != nil
}

// SendEnvelope sends an envelope over Socket Mode. It returns false if no app has connected.
// An envelope that the app doesn't acknowledge is sent again over its next connection.
func (s *FakeWorkspace) SendEnvelope(ctx context.Context, envelope string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latestSocketConnection == nil {
		return false
	}
	if readEnvelopeID(envelope) != "" {
		s.unacknowledged = append(s.unacknowledged, envelope)
	}
	_ = s.latestSocketConnection.Write(ctx, websocket.MessageText, []byte(envelope)) // the app may be reconnecting
	return true
}

func (s *FakeWorkspace) listBlocksJSONPerMessage() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.blocksJSONPerMessage)
}

// EphemeralMessages returns the replies to the people who pressed buttons, in order.
func (s *FakeWorkspace) EphemeralMessages() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.ephemeralMessages)
}

// ComputeRequestSignature returns the X-Slack-Signature of a request whose X-Slack-Request-Timestamp is stamp.
func ComputeRequestSignature(secret, stamp, body string) string {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte("v0:" + stamp + ":" + body))
	return "v0=" + hex.EncodeToString(mac.Sum(nil))
}
