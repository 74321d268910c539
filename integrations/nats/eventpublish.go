package nats

import (
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// PublishEvent returns nil once the events' stream has stored the message.
func (c *Conn) PublishEvent(ctx context.Context, subject string, headers map[string][]string, data []byte) error {
	_, err := c.js.PublishMsg(ctx, &nats.Msg{Subject: subject, Header: headers, Data: data}, jetstream.WithExpectStream(c.cfg.eventStreamName()))
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("NATS doesn't answer, or the daemon's user may not publish on %s: %w", subject, err)
	case errors.Is(err, nats.ErrReconnectBufExceeded):
		return errors.New("the daemon isn't connected to NATS")
	case err != nil:
		return fmt.Errorf("publish on %s: %w", subject, err)
	}
	return nil
}
