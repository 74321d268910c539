package nats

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
)

// EventConsumerConfig configures an EventConsumer. All fields are optional.
type EventConsumerConfig struct {
	ConsumerName string // of the durable consumer; default "bakewatch" or "bakewatch-PARTITION"
	// OrderingKeyFunc returns the same key for events that must be processed in order;
	// default: the subject.
	OrderingKeyFunc func(ReceivedMessage) string
	// InitialBackoff is the delay after the first failure. It doubles with each failure,
	// up to MaxBackoff; default 1s and 30s.
	InitialBackoff, MaxBackoff time.Duration
	// InitialLookback is how old events may be when the consumer is created; default 1h.
	InitialLookback time.Duration
}

const (
	defaultEventConsumerName = "bakewatch"
	maxPanicsPerEvent        = 3 // then the event becomes a dead letter
	// maxUnackedEvents is high, so that events waiting for a retry don't block others.
	maxUnackedEvents       = 20_000
	eventHandlerTimeout    = 30 * time.Second
	ackConfirmationTimeout = 5 * time.Second
)

// EventConsumer receives deployment events, each at least once.
type EventConsumer struct {
	js                      jetstream.JetStream
	cfg                     EventConsumerConfig
	jetStreamConsumerConfig jetstream.ConsumerConfig
	streamName              string
	isOfPartition           bool
	natsMaxPayloadBytes     int
	log                     *slog.Logger

	mu            sync.Mutex
	failuresBySeq map[uint64]failureCounts
}

// failureCounts are those of one event. Its deliveries would include the times that it went back to keep the order.
type failureCounts struct{ all, panics int }

// NewEventConsumer returns a consumer of deployment events. Call Run to start it.
func (c *Conn) NewEventConsumer(cfg EventConsumerConfig) *EventConsumer {
	cfg.ConsumerName = cmp.Or(cfg.ConsumerName, appendPartition(defaultEventConsumerName, "-", c.cfg.Partition))
	if cfg.OrderingKeyFunc == nil {
		cfg.OrderingKeyFunc = func(in ReceivedMessage) string { return in.Subject }
	}
	cfg.InitialBackoff = cmp.Or(cfg.InitialBackoff, time.Second)
	cfg.MaxBackoff = cmp.Or(cfg.MaxBackoff, 30*time.Second)
	cfg.InitialLookback = cmp.Or(cfg.InitialLookback, time.Hour)
	return &EventConsumer{
		js: c.js, cfg: cfg, streamName: c.cfg.eventStreamName(), isOfPartition: c.cfg.Partition != "", natsMaxPayloadBytes: int(c.nc.MaxPayload()), log: c.log, failuresBySeq: map[uint64]failureCounts{},
		jetStreamConsumerConfig: jetstream.ConsumerConfig{
			Durable:        cfg.ConsumerName,
			Description:    "Bakewatch receives deployment events",
			FilterSubjects: c.cfg.EventSubjects,
			AckPolicy:      jetstream.AckExplicitPolicy,
			AckWait:        ackWait,
			MaxAckPending:  maxUnackedEvents,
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
func (c *EventConsumer) Run(ctx context.Context, handle func(context.Context, ReceivedMessage) error) error {
	f := &keyedWorkerPool{
		js: c.js, log: c.log, natsMaxPayloadBytes: c.natsMaxPayloadBytes, maxUnfinishedMessages: maxMessagesInMemory, maxWorkers: maxMessagesInMemory,
		openConsumer: c.createOrUpdateConsumer,
		orderingKey:  c.orderingKey,
		processAndAckMessage: func(ctx context.Context, msg jetstream.Msg) time.Duration {
			return c.processAndAckEvent(ctx, msg, handle)
		},
	}
	var sweeper sync.WaitGroup
	sweeper.Go(func() { c.sweepUndeliverableEventsRegularly(ctx) })
	f.receiveAndProcessMessages(ctx)
	sweeper.Wait()
	return nil
}

// createOrUpdateConsumer creates or updates the durable consumer. The start position of an existing one
// can't be changed.
func (c *EventConsumer) createOrUpdateConsumer(ctx context.Context) (jetstream.Consumer, error) {
	cfg := c.jetStreamConsumerConfig
	startTime := time.Now().Add(-c.cfg.InitialLookback)
	cfg.DeliverPolicy, cfg.OptStartTime = jetstream.DeliverByStartTimePolicy, &startTime
	existing, err := c.js.Consumer(ctx, c.streamName, cfg.Durable)
	switch {
	case err == nil:
		old := existing.CachedInfo().Config
		cfg.DeliverPolicy, cfg.OptStartTime, cfg.OptStartSeq = old.DeliverPolicy, old.OptStartTime, old.OptStartSeq
	case errors.Is(err, jetstream.ErrConsumerNotFound):
		err = c.skipEventsHandledBeforePartitioning(ctx, &cfg)
	}
	if err != nil {
		return nil, fmt.Errorf("receive events from stream %s: %w", c.streamName, err)
	}
	consumer, err := c.js.CreateOrUpdateConsumer(ctx, c.streamName, cfg)
	if err != nil {
		return nil, fmt.Errorf("receive events from stream %s: %w", c.streamName, err)
	}
	return consumer, nil
}

// skipEventsHandledBeforePartitioning lets a new partition start where a daemon without partitions has just stopped.
func (c *EventConsumer) skipEventsHandledBeforePartitioning(ctx context.Context, cfg *jetstream.ConsumerConfig) error {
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
func (c *EventConsumer) orderingKey(msg jetstream.Msg) (key string) {
	defer func() {
		if recover() != nil {
			key = msg.Subject()
		}
	}()
	return c.cfg.OrderingKeyFunc(toReceivedMessage(msg))
}

func (c *EventConsumer) processAndAckEvent(ctx context.Context, msg jetstream.Msg, handle func(context.Context, ReceivedMessage) error) time.Duration {
	in := toReceivedMessage(msg)
	err := c.callHandlerAndRecoverPanic(ctx, in, handle)
	// Acknowledge the event even if ctx has ended.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ackConfirmationTimeout)
	defer cancel()
	switch {
	case err == nil:
		c.forgetFailures(in.Seq)
		if err := msg.DoubleAck(ctx); err != nil {
			c.log.Warn("can't acknowledge event, it will be delivered again", slog.Uint64("seq", in.Seq), slog.Any("error", err))
		}
		return 0
	case actions.ClassifyError(err) == actions.ErrorClassPermanent:
		return c.moveToDeadLetters(ctx, msg, in, err)
	}
	attempt, delay := c.countFailure(in.Seq)
	c.log.Warn("can't process event, trying again", slog.String("subject", in.Subject), slog.Uint64("seq", in.Seq),
		slog.Int("attempt", attempt), slog.Duration("after", delay), slog.Any("error", err))
	c.requeueWithDelay(msg, delay)
	return delay
}

// callHandlerAndRecoverPanic turns a panic into an error, which is permanent after maxPanicsPerEvent.
func (c *EventConsumer) callHandlerAndRecoverPanic(ctx context.Context, in ReceivedMessage, handle func(context.Context, ReceivedMessage) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, eventHandlerTimeout)
	defer cancel()
	defer func() {
		value := recover()
		if value == nil {
			return
		}
		err = fmt.Errorf("panic: %v", value)
		if n := c.countPanicOfMessage(in.Seq); n >= maxPanicsPerEvent {
			err = actions.MarkErrorPermanent(fmt.Errorf("processing the event failed %d times: panic: %v", n, value))
		}
	}()
	return handle(ctx, in)
}

func (c *EventConsumer) countPanicOfMessage(seq uint64) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := c.failuresBySeq[seq]
	counts.panics++
	c.failuresBySeq[seq] = counts
	return counts.panics
}

func (c *EventConsumer) countFailure(seq uint64) (attempt int, retryDelay time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := c.failuresBySeq[seq]
	counts.all++
	c.failuresBySeq[seq] = counts
	return counts.all, exponentialBackoff(c.cfg.InitialBackoff, c.cfg.MaxBackoff, counts.all)
}

func (c *EventConsumer) forgetFailures(seq uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.failuresBySeq, seq)
}

// moveToDeadLetters moves an event to the dead letters. If that fails, the event is delivered again.
func (c *EventConsumer) moveToDeadLetters(ctx context.Context, msg jetstream.Msg, in ReceivedMessage, reason error) time.Duration {
	err := publishDeadLetter(ctx, c.js, c.natsMaxPayloadBytes, c.streamName, in, reason)
	if err == nil {
		c.forgetFailures(in.Seq)
		c.log.Warn("event moved to dead letters", slog.String("subject", in.Subject), slog.Uint64("seq", in.Seq), slog.Any("reason", reason))
		if err = msg.TermWithReason(sanitizeAndTruncateHeaderValue(reason.Error(), 200)); err == nil {
			return 0
		}
	}
	c.log.Error("can't write dead letter, trying again", slog.Uint64("seq", in.Seq), slog.Any("error", err))
	_, delay := c.countFailure(in.Seq)
	c.requeueWithDelay(msg, delay)
	return delay
}

func (c *EventConsumer) requeueWithDelay(msg jetstream.Msg, delay time.Duration) {
	if err := redeliverAfter(c.js, msg, delay); err != nil && !errors.Is(err, jetstream.ErrMsgAlreadyAckd) {
		c.log.Debug("can't requeue event, it will be delivered again after the ack timeout", slog.Any("error", err))
	}
}
