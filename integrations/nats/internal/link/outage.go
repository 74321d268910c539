package link

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/cenkalti/backoff/v4"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
)

// RecoverStore keeps an embedded server going after disk errors. See embedded.Server.Recover.
func (c *Conn) RecoverStore(ctx context.Context) error {
	return c.Server.Recover(ctx, c.refuseEventsUntilDiskHasSpace, c.waitForStreams)
}

// refuseEventsUntilDiskHasSpace answers in JetStream's place, so that publishers learn the reason.
func (c *Conn) refuseEventsUntilDiskHasSpace(ctx context.Context, reason error) error {
	refusal, err := json.Marshal(map[string]jetstream.APIError{"error": {Code: http.StatusServiceUnavailable, Description: reason.Error()}})
	if err != nil {
		return err
	}
	for _, subject := range c.EventSubjects {
		sub, err := c.NATS.Subscribe(subject, c.GuardReplies(func(msg *nats.Msg) { _ = msg.Respond(refusal) }))
		if err != nil {
			return err
		}
		defer func() { _ = sub.Unsubscribe() }()
	}
	return c.Server.WaitForSpace(ctx)
}

func (c *Conn) waitForStreams(ctx context.Context) error {
	for _, want := range c.requiredStreams() {
		err := backoff.Retry(func() error {
			_, err := c.JS.Stream(ctx, want.Name)
			return err
		}, backoff.WithContext(backoff.WithMaxRetries(wire.NewBackoff(), 15), ctx))
		if err != nil {
			return fmt.Errorf("stream %s: %w", want.Name, err)
		}
	}
	return nil
}
