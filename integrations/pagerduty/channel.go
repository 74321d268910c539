package pagerduty

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/internal/paging"
)

// channel sends events to one integration of a PagerDuty service.
type channel struct {
	httpClient       *outbound.Client
	endpoint         outbound.EndpointURL
	changeEndpoint   outbound.EndpointURL
	routingKey       outbound.Secret
	alertsOnRollback bool
}

var _ actions.IncidentNotifier = (*channel)(nil)

// Describe completes a sentence that begins with the channel's name.
func (c *channel) Describe() string {
	return fmt.Sprintf("opens incidents at %s", c.endpoint)
}

// WantsMessageForOtherAudience reports whether the message acknowledges or resolves an incident.
func (c *channel) WantsMessageForOtherAudience(m actions.Message) bool {
	return eventActionFor(m) != actionTrigger
}

// AlertPolicy says how the channel shows a rollback.
func (c *channel) AlertPolicy() paging.Policy {
	return paging.Policy{AlertsOnRollback: c.alertsOnRollback}
}

// Notify sends the message as an event. The receipt is the event's action and the key of its incident, or "change event".
func (c *channel) Notify(ctx context.Context, key string, m actions.Message) (string, error) {
	sent, endpoint := newEvent(key, m), c.endpoint
	if m.Alert.Step == paging.Record {
		sent, endpoint = newChangeEvent(key, m), c.changeEndpoint
	}
	body, err := sent.marshalWithRoutingKey(c.routingKey.Reveal())
	if err != nil {
		return "", actions.MarkErrorPermanent(fmt.Errorf("encode the message: %w", err))
	}
	reply, err := c.httpClient.DoAndRequire2xx(ctx, outbound.Request{
		Method: http.MethodPost, Endpoint: endpoint, Body: body, UnknownOutcomeClass: actions.ErrorClassSafeToRetry,
		Header: http.Header{"Content-Type": {"application/json"}},
	})
	if err != nil {
		return "", explainRoutingKeyError(err, reply)
	}
	var response struct {
		Status   string `json:"status"`
		DedupKey string `json:"dedup_key"`
	}
	if reply.StatusCode == http.StatusAccepted && m.Alert.Step == paging.Record { // it has no key to confirm
		return "change event", nil
	}
	if reply.StatusCode != http.StatusAccepted || json.Unmarshal(reply.Body, &response) != nil || response.DedupKey != sent.DedupKey {
		// Probably a proxy answered. That can be temporary.
		return "", actions.MarkErrorSafeToRetry(fmt.Errorf("%s: the response is not from PagerDuty: %s", c.endpoint, c.httpClient.RedactedExcerpt(c.endpoint, string(reply.Body))))
	}
	return fmt.Sprintf("%s %s", sent.Action, response.DedupKey), nil
}

func explainRoutingKeyError(err error, reply outbound.Response) error {
	if reply.StatusCode == http.StatusBadRequest && strings.Contains(strings.ToLower(string(reply.Body)), "routing") {
		return actions.MarkErrorPermanent(fmt.Errorf("%w: the integration key is wrong or was removed; %s", err, routingKeyHint))
	}
	return err
}

// CheckChannel implements actions.ChannelChecker. Only an event could try the key.
func (c *channel) CheckChannel(ctx context.Context) (string, error) {
	return c.httpClient.CheckConnection(ctx, c.endpoint)
}
