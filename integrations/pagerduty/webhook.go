package pagerduty

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/watcher"
)

// AcknowledgementHandler is told when a person acknowledges the incident of a watch.
type AcknowledgementHandler interface {
	// OnIncidentAcknowledged can be called twice for one acknowledgement, and up to an hour late: the question may be
	// closed by then, and another one open.
	OnIncidentAcknowledged(ctx context.Context, ack Acknowledgement) error
}

// WebhookPath is the path of the URL to enter in PagerDuty's generic webhook (v3).
const WebhookPath = "/api/v1/pagerduty/webhook"

// WebhookHandler receives PagerDuty's v3 webhooks and forwards the acknowledgements of this cluster's incidents. It
// answers all others with success, because PagerDuty disables a webhook that returns errors.
type WebhookHandler struct {
	SigningSecrets         []outbound.Secret // more than one while a secret is being replaced
	ClusterName            string
	AcknowledgementHandler AcknowledgementHandler
	Log                    *slog.Logger
	Now                    func() time.Time // default: time.Now
	RESTAPI                *ScheduleClient  // reads the alerts of incidents without a key; can be nil
}

const (
	maxWebhookBytes        = 256 << 10 // PagerDuty sends no more
	webhookHandlingTimeout = 4 * time.Second
	maxWebhookAge          = time.Hour // PagerDuty retries for about 20 minutes and delays later webhooks meanwhile
)

// ServeHTTP verifies a webhook's signature and forwards its acknowledgement.
func (h *WebhookHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost {
		w.Header().Set("Allow", http.MethodPost)
		http.Error(w, "the method must be POST", http.StatusMethodNotAllowed)
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxWebhookBytes))
	if err != nil {
		http.Error(w, "the request is too large or broke off", http.StatusRequestEntityTooLarge)
		return
	}
	if !h.hasValidSignature(r.Header.Values("X-PagerDuty-Signature"), body) {
		h.Log.Warn("rejected a PagerDuty webhook with an invalid signature: check webhook_secret_file")
		http.Error(w, "the signature is invalid", http.StatusUnauthorized)
		return
	}
	payload, ignoredReason := h.parseAcknowledgement(body)
	if ignoredReason != "" {
		writeTextResponse(w, http.StatusAccepted, "ignored: "+ignoredReason)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), webhookHandlingTimeout)
	defer cancel()
	switch accepted, err := h.forwardToWatches(ctx, payload); {
	case err != nil:
		h.Log.Error("can't process an acknowledgement from PagerDuty, which will retry", "incident", payload.Event.Data.ID, "err", err)
		http.Error(w, "try again", http.StatusServiceUnavailable)
	case accepted:
		writeTextResponse(w, http.StatusAccepted, "accepted")
	default:
		writeTextResponse(w, http.StatusAccepted, "ignored")
	}
}

// furtherAlert ends the key of any alert of a watch but its first.
var furtherAlert = regexp.MustCompile(`/\w+$`)

// forwardToWatches only returns errors that a retry can solve.
func (h *WebhookHandler) forwardToWatches(ctx context.Context, d webhookPayload) (accepted bool, failure error) {
	keys := []string{d.Event.Data.IncidentKey}
	if d.Event.Data.IncidentKey == "" { // an incident with alerts has no key of its own
		keys, failure = h.RESTAPI.fetchAlertKeys(ctx, d.Event.Data.ID)
	}
	if actions.ClassifyError(failure) == actions.ErrorClassPermanent {
		h.Log.Warn("ignored an acknowledgement from PagerDuty", "incident", d.Event.Data.ID, "err", failure)
		return false, nil
	}
	by := authority.IdentityProof{Method: authority.AuthPagerDuty, Subject: d.Event.Agent.AgentID}
	for _, key := range keys {
		alert, ours := strings.CutPrefix(key, dedupKeyPrefixOfCluster(h.ClusterName))
		watch := furtherAlert.ReplaceAllString(alert, "")
		if _, err := strconv.ParseUint(watch, 10, 64); !ours || err != nil {
			continue
		}
		log := h.Log.With("watch", watch, "by", by.String())
		switch err := h.AcknowledgementHandler.OnIncidentAcknowledged(ctx, Acknowledgement{watch, by, d.Event.OccurredAt}); {
		case err == nil:
			log.Info("received an acknowledgement from PagerDuty")
			accepted = true
		case errors.Is(err, watcher.ErrRefused), errors.Is(err, watcher.ErrNotFound):
			log.Warn("ignored an acknowledgement from PagerDuty", "err", err)
		default:
			failure = fmt.Errorf("watch=%s: %w", watch, err)
		}
	}
	return accepted, failure
}

func writeTextResponse(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	fmt.Fprintln(w, text) //nolint:errcheck // the client may be gone
}

// hasValidSignature reports whether any of the secrets made any of the signatures.
func (h *WebhookHandler) hasValidSignature(headers []string, body []byte) bool {
	for _, secret := range h.SigningSecrets {
		mac := hmac.New(sha256.New, []byte(secret.Reveal()))
		mac.Write(body)
		want := mac.Sum(nil)
		for signature := range strings.SplitSeq(strings.Join(headers, ","), ",") {
			hexed, v1 := strings.CutPrefix(strings.TrimSpace(signature), "v1=")
			if got, err := hex.DecodeString(hexed); v1 && err == nil && !secret.IsZero() && hmac.Equal(got, want) {
				return true
			}
		}
	}
	return false
}

// Acknowledgement says that a PagerDuty user is looking at a watch.
type Acknowledgement struct {
	WatchID        string // its number
	AcknowledgedBy authority.IdentityProof
	AcknowledgedAt time.Time // by PagerDuty's clock
}

// webhookPayload has the fields that we use of a v3 webhook.
type webhookPayload struct {
	Event struct {
		Type       string    `json:"event_type"`
		OccurredAt time.Time `json:"occurred_at"`
		Agent      *struct {
			AgentID string `json:"id"`
			Type    string `json:"type"`
		} `json:"agent"`
		Data struct {
			ID          string `json:"id"`
			Type        string `json:"type"`
			IncidentKey string `json:"incident_key"`
		} `json:"data"`
	} `json:"event"`
}

// parseAcknowledgement returns the acknowledgement, or why the webhook is ignored.
func (h *WebhookHandler) parseAcknowledgement(body []byte) (d webhookPayload, ignoredReason string) {
	switch err := json.Unmarshal(body, &d); {
	case err != nil:
		return d, "not a v3 webhook"
	case d.Event.Type != "incident.acknowledged" || d.Event.Data.Type != "incident":
		return d, "not an acknowledged incident"
	case d.Event.Agent == nil || d.Event.Agent.Type != "user_reference" || d.Event.Agent.AgentID == "":
		return d, "not acknowledged by a person"
	case h.currentTime().Sub(d.Event.OccurredAt) > maxWebhookAge:
		return d, "more than an hour old"
	}
	return d, ""
}

func (h *WebhookHandler) currentTime() time.Time {
	if h.Now != nil {
		return h.Now()
	}
	return time.Now()
}
