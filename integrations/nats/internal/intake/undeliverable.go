package intake

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/workers"
)

// sweepUndeliverableEventsRegularly moves events to the dead letters that the NATS client never delivers.
// An event with an empty body and a header Status looks like a status message of the server. It
// would be sent again and again, and interrupt the others.
func (c *Consumer) sweepUndeliverableEventsRegularly(ctx context.Context) {
	ticker := time.NewTicker(workers.AckWait)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if err := c.sweepUndeliverableEventsOnce(ctx); err != nil && ctx.Err() == nil {
			c.log.Warn("can't look for undeliverable events, trying again", slog.Any("error", err))
		}
	}
}

const maxUndeliverablePerSweep = 512

func (c *Consumer) sweepUndeliverableEventsOnce(ctx context.Context) error {
	stream, err := c.js.Stream(ctx, c.streamName)
	if err != nil {
		return err
	}
	consumer, err := stream.Consumer(ctx, c.cfg.ConsumerName)
	if err != nil {
		return err
	}
	info := consumer.CachedInfo()
	if info.NumRedelivered == 0 {
		return nil // undeliverable events are always redelivered
	}
	seq := info.AckFloor.Stream + 1
	for range maxUndeliverablePerSweep {
		msg, err := stream.GetMsg(ctx, seq, jetstream.WithGetMsgSubject(">"))
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			return nil
		}
		if err != nil || msg.Sequence > info.Delivered.Stream {
			return err
		}
		// An operator's stream can also contain other messages.
		if len(msg.Data) == 0 && msg.Header.Get("Status") != "" && link.CoversSubject(c.jetStreamConsumerConfig.FilterSubjects, msg.Subject) {
			if err := c.moveToDeadLettersAndDelete(ctx, stream, msg); err != nil {
				return err
			}
		}
		seq = msg.Sequence + 1
	}
	return nil
}

// moveToDeadLettersAndDelete moves the event to the dead letters. It deletes the event, because an
// event that was never delivered can't be acknowledged.
func (c *Consumer) moveToDeadLettersAndDelete(ctx context.Context, stream jetstream.Stream, msg *jetstream.RawStreamMsg) error {
	in := wire.FromStored(msg)
	reason := errors.New("header Status: not allowed in an event without a body, because NATS clients treat it as a status message; remove the header")
	if err := publishDeadLetter(ctx, c.js, c.streamName, in, reason); err != nil {
		return err
	}
	c.log.Warn("event moved to dead letters", slog.String("subject", in.Subject), slog.Uint64("seq", in.Seq), slog.Any("reason", reason))
	if err := stream.DeleteMsg(ctx, msg.Sequence); err != nil {
		return fmt.Errorf("delete event %d from stream %s: %w", msg.Sequence, c.streamName, err)
	}
	return nil
}
