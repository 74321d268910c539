package alertmanager

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/internal/paging"
)

// channel posts to one Alertmanager.
type channel struct {
	httpClient          *outbound.Client
	endpoint            outbound.EndpointURL
	authorizationHeader outbound.Secret // zero without credentials
	extraLabels         map[string]string
	autoResolveAfter    time.Duration
}

var _ actions.IncidentNotifier = (*channel)(nil)

// Describe completes a sentence that begins with the channel's name.
func (c *channel) Describe() string { return fmt.Sprintf("sends alerts to %s", c.endpoint) }

// WantsMessageForOtherAudience reports whether the message resolves alerts.
func (c *channel) WantsMessageForOtherAudience(m actions.Message) bool {
	return resolvesAll(m) || m.IncidentState == actions.AttentionNotNeeded
}

func resolvesAll(m actions.Message) bool {
	return m.IncidentState == actions.AttentionResolved || m.SupersededWatch != nil
}

// AlertPolicy asks for repeats, because Alertmanager forgets its alerts when it restarts.
func (c *channel) AlertPolicy() paging.Policy {
	return paging.Policy{AlertsOnRollback: true, RepeatsFor: c.autoResolveAfter}
}

// AlertLabels returns those of the alert that the message opens.
func (c *channel) AlertLabels(m actions.Message) map[string]string {
	labels := map[string]string{}
	for name, value := range c.buildLabels(m, string(m.Alert.Severity)) {
		labels[string(name)] = string(value)
	}
	return labels
}

// Notify posts the message's alerts. The receipt is "resolved", or "firing" with the alert's
// fingerprint in Alertmanager.
func (c *channel) Notify(ctx context.Context, key string, m actions.Message) (string, error) {
	if m.Alert.Step == paging.Record { // Alertmanager has nothing but alerts
		return "", nil
	}
	alerts := c.buildAlerts(key, m, time.Now())
	body, err := json.Marshal(alerts)
	if err != nil {
		return "", actions.MarkErrorPermanent(fmt.Errorf("encode the message: %w", err))
	}
	header := http.Header{"Content-Type": {"application/json"}}
	if !c.authorizationHeader.IsZero() {
		header.Set("Authorization", c.authorizationHeader.Reveal())
	}
	reply, err := c.httpClient.DoAndRequire2xx(ctx, outbound.Request{
		Method: http.MethodPost, Endpoint: c.endpoint, Body: body, Header: header, UnknownOutcomeClass: actions.ErrorClassSafeToRetry,
	})
	switch {
	case err != nil && reply.StatusCode == http.StatusNotFound:
		return "", actions.MarkErrorPermanent(fmt.Errorf("%w: check that url is the address of Alertmanager with its path prefix", err))
	case err != nil:
		return "", err
	case reply.StatusCode != http.StatusOK || len(reply.Body) > 0: // Alertmanager's response is empty
		return "", actions.MarkErrorSafeToRetry(fmt.Errorf("%s: the response is not from Alertmanager: status %d %s", c.endpoint, reply.StatusCode, c.httpClient.RedactedExcerpt(c.endpoint, string(reply.Body))))
	}
	if alerts[0].isResolved {
		return "resolved", nil
	}
	return "firing " + alerts[0].Labels.Fingerprint().String(), nil
}

// CheckChannel implements actions.ChannelChecker. It only connects, because the account may have no right but to post.
func (c *channel) CheckChannel(ctx context.Context) (string, error) {
	return c.httpClient.CheckConnection(ctx, c.endpoint)
}
