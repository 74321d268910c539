package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/internal/printable"
)

type channel struct{ receiver *outbound.Receiver }

// MessageRequest is the body of a message.
type MessageRequest struct {
	IdempotencyKey string `json:"key"`
	actions.Message
}

// Notify posts the message. The receipt is the "id" of a JSON response, or else the status.
func (c *channel) Notify(ctx context.Context, key string, m actions.Message) (string, error) {
	body, err := json.Marshal(MessageRequest{IdempotencyKey: key, Message: m})
	if err != nil {
		return "", actions.MarkErrorPermanent(fmt.Errorf("encode the message: %w", err))
	}
	response, err := c.receiver.Send(ctx, key, outbound.Request{
		Method: http.MethodPost, Endpoint: c.receiver.Endpoint, Body: printable.JSON(body), UnknownOutcomeClass: actions.ErrorClassSafeToRetry,
		Header: http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {key}},
	})
	if err != nil {
		return "", err
	}
	var receipt struct {
		ID string `json:"id"`
	}
	if err := json.Unmarshal(response.Body, &receipt); err == nil && receipt.ID != "" {
		return c.receiver.RedactedExcerpt(c.receiver.Endpoint, receipt.ID), nil
	}
	return fmt.Sprintf("%d %s", response.StatusCode, http.StatusText(response.StatusCode)), nil
}

// Describe says in one line where messages go.
func (c *channel) Describe() string { return fmt.Sprintf("posts to %s", c.receiver.Endpoint) }

// CheckChannel implements actions.ChannelChecker.
func (c *channel) CheckChannel(ctx context.Context) (string, error) {
	return c.receiver.CheckConnection(ctx)
}
