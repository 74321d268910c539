package intake

import (
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/flow"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
)

// maxUnhandledEventsRead keeps a flood of events, or an old one that is never acknowledged, from blocking rollbacks.
const maxUnhandledEventsRead = 1000

const maxConcurrentEventReads = 32

// HasBacklog reports whether stored events are waiting to be handled.
func (c *Consumer) HasBacklog(ctx context.Context) (bool, error) {
	consumer, err := c.js.Consumer(ctx, c.streamName, c.cfg.ConsumerName)
	if errors.Is(err, jetstream.ErrConsumerNotFound) {
		return true, nil
	}
	if err != nil {
		return true, err
	}
	return consumer.CachedInfo().NumPending > 0 || consumer.CachedInfo().NumAckPending > 0, nil
}

// newProgressCheck fails while events that wait for a retry use up a low max_ack_pending, and so hold back all others.
func (c *Consumer) newProgressCheck() flow.Check {
	var delivered uint64
	return func(ctx context.Context) error {
		consumer, err := c.js.Consumer(ctx, c.streamName, c.cfg.ConsumerName)
		if err != nil {
			return fmt.Errorf("look for waiting events: %w", err)
		}
		info := consumer.CachedInfo()
		isStuck := info.NumPending > 0 && info.Delivered.Stream == delivered
		delivered = info.Delivered.Stream
		if limit := info.Config.MaxAckPending; isStuck && limit > 0 && info.NumAckPending >= limit {
			return fmt.Errorf("stream %s holds back events, because unfinished ones have used up its max_ack_pending of %d", c.streamName, limit)
		}
		return nil
	}
}

// HasPartitionHandled reports whether the partition is done with the event and all before it.
func HasPartitionHandled(ctx context.Context, c *link.Conn, partition string, seq uint64) (bool, error) {
	consumer, err := c.JS.Consumer(ctx, c.EventStream(), wire.AppendPartition(defaultEventConsumerName, "-", partition))
	if errors.Is(err, jetstream.ErrConsumerNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	info := consumer.CachedInfo()
	// Its consumer may never receive the event, because of its start or its subjects.
	return info.AckFloor.Stream >= seq || info.NumAckPending == 0 && info.Delivered.Stream >= seq, nil
}

// ReadUnhandledEvents calls each for the events that the server has stored since the oldest unacknowledged one.
// Some of them may have been handled. It doesn't disturb Run.
func (c *Consumer) ReadUnhandledEvents(ctx context.Context, each func(wire.Message)) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("read the newest events of stream %s: %w", c.streamName, err)
		}
	}()
	stream, err := c.js.Stream(ctx, c.streamName)
	if err != nil {
		return err
	}
	var handled uint64
	switch consumer, err := stream.Consumer(ctx, c.cfg.ConsumerName); {
	case err == nil:
		handled = consumer.CachedInfo().AckFloor.Stream
	case !errors.Is(err, jetstream.ErrConsumerNotFound):
		return err
	}
	last := stream.CachedInfo().State.LastSeq
	handled = max(handled, last-min(last, maxUnhandledEventsRead))
	// Single requests, because an undeliverable event would stall a consumer.
	events := make([]*jetstream.RawStreamMsg, last-min(last, handled))
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(maxConcurrentEventReads)
	for i := range events {
		reads.Go(func() (err error) {
			if events[i], err = stream.GetMsg(ctx, handled+1+uint64(i)); errors.Is(err, jetstream.ErrMsgNotFound) {
				return nil
			}
			return err
		})
	}
	if err := reads.Wait(); err != nil {
		return err
	}
	for _, msg := range events {
		if msg != nil && link.CoversSubject(c.jetStreamConsumerConfig.FilterSubjects, msg.Subject) {
			each(wire.FromStored(msg))
		}
	}
	return nil
}
