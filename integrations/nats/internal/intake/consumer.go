// Package intake receives deployment events, and keeps the refused ones as dead letters. It doesn't parse them.
package intake

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/flow"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/workers"
	"github.com/bakewatch/bakewatch/internal/outage"
	"github.com/bakewatch/bakewatch/internal/panics"
)

// ConsumerConfig configures a Consumer. All fields are optional.
type ConsumerConfig struct {
	ConsumerName string // of the durable consumer; default "bakewatch" or "bakewatch-PARTITION"
	// OrderingKeyFunc returns the same key for events that must be processed in order;
	// default: the subject.
	OrderingKeyFunc func(wire.Message) string
	// InitialBackoff is the delay after the first failure. It doubles with each failure,
	// up to MaxBackoff; default 1s and 30s.
	InitialBackoff, MaxBackoff time.Duration
	// InitialLookback is how old events may be when the consumer is created; default 1h.
	InitialLookback time.Duration
}

const (
	defaultEventConsumerName = "bakewatch"
	maxPanicsPerEvent        = 3 // then the event becomes a dead letter
	// HandlerTimeout is for each attempt.
	HandlerTimeout = 30 * time.Second
)

// Consumer receives deployment events, each at least once.
type Consumer struct {
	conn                    *link.Conn
	js                      jetstream.JetStream
	cfg                     ConsumerConfig
	jetStreamConsumerConfig jetstream.ConsumerConfig
	streamName              string
	isOfPartition           bool
	log                     *slog.Logger

	mu            sync.Mutex
	failuresBySeq map[uint64]failureCounts
}

// failureCounts are those of one event. Its deliveries would include the times that it went back to keep the order.
type failureCounts struct{ all, panics int }

// NewConsumer returns a consumer of deployment events. Call Run to start it.
func NewConsumer(c *link.Conn, cfg ConsumerConfig) *Consumer {
	cfg.ConsumerName = cmp.Or(cfg.ConsumerName, wire.AppendPartition(defaultEventConsumerName, "-", c.Partition))
	if cfg.OrderingKeyFunc == nil {
		cfg.OrderingKeyFunc = func(in wire.Message) string { return in.Subject }
	}
	cfg.InitialBackoff = cmp.Or(cfg.InitialBackoff, time.Second)
	cfg.MaxBackoff = cmp.Or(cfg.MaxBackoff, 30*time.Second)
	cfg.InitialLookback = cmp.Or(cfg.InitialLookback, time.Hour)
	return &Consumer{
		conn: c, js: c.JS, cfg: cfg, streamName: c.EventStream(), isOfPartition: c.Partition != "", log: c.Log, failuresBySeq: map[uint64]failureCounts{},
		jetStreamConsumerConfig: jetstream.ConsumerConfig{
			Description:    "Bakewatch receives deployment events",
			FilterSubjects: c.EventSubjects,
			AckPolicy:      jetstream.AckExplicitPolicy,
			AckWait:        workers.AckWait,
			MaxAckPending:  workers.MaxUnacked,
		},
	}
}

// Run calls handle for each event until the context ends. Then it waits for running calls and
// returns nil.
//
// If handle returns nil, the event is acknowledged. After an error marked with
// actions.MarkErrorPermanent or three panics, the event is moved to BAKEWATCH_DEAD. After other
// errors, it is delivered again later, before the next events with the same key. Because
// events can still be repeated or arrive out of order, handle must tolerate that.
func (c *Consumer) Run(ctx context.Context, handle func(context.Context, wire.Message) error) error {
	defer c.conn.Flow.Add("event stream", c.conn.CheckEventStream)()
	defer c.conn.Flow.Add("waiting events", c.newProgressCheck())()
	f := &workers.Pool{
		JS: c.js, Log: c.log, MaxUnfinished: workers.MaxMessages, MaxWorkers: workers.MaxMessages,
		Durable:      c.findDurable(),
		OpenConsumer: c.createOrUpdateConsumer,
		KeyOf:        c.orderingKey,
		Process: func(ctx context.Context, msg jetstream.Msg) time.Duration {
			return c.processAndAckEvent(ctx, msg, handle)
		},
	}
	var sweeper sync.WaitGroup
	sweeper.Go(func() { c.sweepUndeliverableEventsRegularly(ctx) })
	f.Run(ctx)
	sweeper.Wait()
	return nil
}

func (c *Consumer) findDurable() *flow.Durable {
	return c.conn.Flow.Durable(c.js, c.streamName, c.cfg.ConsumerName)
}

func (c *Consumer) createOrUpdateConsumer(ctx context.Context) (jetstream.Consumer, error) {
	cfg := c.jetStreamConsumerConfig
	startTime := time.Now().Add(-c.cfg.InitialLookback)
	cfg.DeliverPolicy, cfg.OptStartTime = jetstream.DeliverByStartTimePolicy, &startTime
	if err := c.skipEventsHandledBeforePartitioning(ctx, &cfg); err != nil {
		return nil, err
	}
	consumer, err := c.findDurable().Open(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("receive events from stream %s: %w", c.streamName, err)
	}
	return consumer, nil
}

// skipEventsHandledBeforePartitioning lets a new partition start where a daemon without partitions has just stopped.
func (c *Consumer) skipEventsHandledBeforePartitioning(ctx context.Context, cfg *jetstream.ConsumerConfig) error {
	if !c.isOfPartition {
		return nil
	}
	before, err := c.js.Consumer(ctx, c.streamName, defaultEventConsumerName)
	if errors.Is(err, jetstream.ErrConsumerNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	if handled := before.CachedInfo().AckFloor; handled.Last != nil && handled.Last.After(*cfg.OptStartTime) {
		cfg.DeliverPolicy, cfg.OptStartTime, cfg.OptStartSeq = jetstream.DeliverByStartSequencePolicy, nil, handled.Stream+1
	}
	return nil
}

// orderingKey uses the subject if the configured function panics.
func (c *Consumer) orderingKey(msg jetstream.Msg) (key string) {
	defer panics.Recover(func(error) { key = msg.Subject() })
	return c.cfg.OrderingKeyFunc(wire.FromDelivered(msg))
}

func (c *Consumer) processAndAckEvent(ctx context.Context, msg jetstream.Msg, handle func(context.Context, wire.Message) error) time.Duration {
	in := wire.FromDelivered(msg)
	err := c.callHandlerAndRecoverPanic(ctx, in, handle)
	// Acknowledge the event even if ctx has ended.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), workers.AckTimeout)
	defer cancel()
	switch {
	case err == nil:
		c.forgetFailures(in.Seq)
		if err := c.conn.Flow.Ack(ctx, c.conn.NATS, msg); err != nil {
			c.log.Warn("can't acknowledge event, it will be delivered again", slog.Uint64("seq", in.Seq), slog.Any("error", err))
		}
		return 0
	case actions.ClassifyError(err) == actions.ErrorClassPermanent:
		return c.moveToDeadLetters(ctx, msg, in, err)
	}
	attempt, delay := c.countFailure(in.Seq)
	c.log.Warn("can't process event, trying again", slog.String("subject", in.Subject), slog.Uint64("seq", in.Seq),
		slog.Int("attempt", attempt), slog.Duration("after", delay), slog.Any("error", outage.Exempt(err))) // the handler may have waited for another server
	c.requeueWithDelay(msg, delay)
	return delay
}

// callHandlerAndRecoverPanic turns a panic into an error, which is permanent after maxPanicsPerEvent.
func (c *Consumer) callHandlerAndRecoverPanic(ctx context.Context, in wire.Message, handle func(context.Context, wire.Message) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, HandlerTimeout)
	defer cancel()
	defer panics.Recover(func(internal error) {
		err = internal
		n := c.countPanicOfMessage(in.Seq)
		if n >= maxPanicsPerEvent {
			err = actions.MarkErrorPermanent(fmt.Errorf("processing the event failed %d times: %w", n, internal))
		}
	})
	return handle(ctx, in)
}

func (c *Consumer) countPanicOfMessage(seq uint64) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := c.failuresBySeq[seq]
	counts.panics++
	c.failuresBySeq[seq] = counts
	return counts.panics
}

func (c *Consumer) countFailure(seq uint64) (attempt int, retryDelay time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := c.failuresBySeq[seq]
	counts.all++
	c.failuresBySeq[seq] = counts
	return counts.all, wire.DelayAfter(c.cfg.InitialBackoff, c.cfg.MaxBackoff, counts.all)
}

func (c *Consumer) forgetFailures(seq uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.failuresBySeq, seq)
}

// moveToDeadLetters moves an event to the dead letters. If that fails, the event is delivered again.
func (c *Consumer) moveToDeadLetters(ctx context.Context, msg jetstream.Msg, in wire.Message, reason error) time.Duration {
	err := publishDeadLetter(ctx, c.js, c.streamName, in, reason)
	if err == nil {
		c.forgetFailures(in.Seq)
		c.log.Warn("event moved to dead letters", slog.String("subject", in.Subject), slog.Uint64("seq", in.Seq), slog.Any("reason", reason))
		if err = msg.TermWithReason(wire.HeaderValue(reason.Error(), 200)); err == nil {
			return 0
		}
	}
	c.log.Error("can't write dead letter, trying again", slog.Uint64("seq", in.Seq), slog.Any("error", err))
	_, delay := c.countFailure(in.Seq)
	c.requeueWithDelay(msg, delay)
	return delay
}

func (c *Consumer) requeueWithDelay(msg jetstream.Msg, delay time.Duration) {
	if err := wire.RedeliverAfter(c.js, msg, delay); err != nil && !errors.Is(err, jetstream.ErrMsgAlreadyAckd) {
		c.log.Debug("can't requeue event, it will be delivered again after the ack timeout", slog.Any("error", err))
	}
}
