package intake

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
)

// Publish returns nil once the events' stream, or a stream that it sources, has stored the message.
func Publish(ctx context.Context, c *link.Conn, subject string, headers map[string][]string, data []byte) error {
	err := storeEvent(ctx, c, &nats.Msg{Subject: subject, Header: headers, Data: data})
	if err != nil && errors.Is(c.NATS.LastError(), nats.ErrPermissionViolation) {
		c.Flow.AddUntilPassed("publishing", func(ctx context.Context) error { return checkPublishing(ctx, c.JS, subject) })
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("NATS doesn't answer, or the daemon's user may not publish on %s: %w", subject, err)
	case errors.Is(err, nats.ErrReconnectBufExceeded):
		return errors.New("the daemon isn't connected to NATS")
	case errors.Is(err, jetstream.ErrNoStreamResponse):
		return fmt.Errorf("publish on %s: %w; check that stream %s has or sources this subject", subject, err, c.EventStream())
	case err != nil:
		return fmt.Errorf("publish on %s: %w", subject, err)
	}
	return nil
}

func storeEvent(ctx context.Context, c *link.Conn, msg *nats.Msg) error {
	sources, err := c.ListSourcesOf(ctx, msg.Subject)
	if err != nil {
		return err
	}
	if len(sources) == 0 {
		_, err := c.JS.PublishMsg(ctx, msg, jetstream.WithExpectStream(c.EventStream()))
		return err
	}
	ack, err := c.JS.PublishMsg(ctx, msg)
	if err == nil && !slices.Contains(sources, ack.Stream) {
		return fmt.Errorf("the event went to stream %s; add that to the sources of stream %s", ack.Stream, c.EventStream())
	}
	return err
}

// checkPublishing stores nothing, because no stream can have the expected name. A refusal shows that it got through.
func checkPublishing(ctx context.Context, js jetstream.JetStream, subject string) error {
	_, err := js.Publish(ctx, subject, nil, jetstream.WithExpectStream("bakewatch.check"))
	if _, isRefused := errors.AsType[*jetstream.APIError](err); err == nil || isRefused || errors.Is(err, jetstream.ErrNoStreamResponse) {
		return nil
	}
	return fmt.Errorf("events from HTTP can't be published on %s: %w", subject, err)
}
