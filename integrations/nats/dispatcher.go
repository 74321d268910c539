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
	"github.com/bakewatch/bakewatch/watcher"
)

// DeliverEntryFunc delivers an entry to a channel. The history contains the entries of its watch, up
// to and including this one, without periodic verdicts. The attempt counts from 1. If the error is marked with
// actions.MarkErrorPermanent, there is no retry.
type DeliverEntryFunc func(ctx context.Context, entry watcher.Entry, history []watcher.Entry, attempt int) error

// EntrySubscriber receives journal entries.
type EntrySubscriber struct {
	Name         string
	EntryKinds   []watcher.EntryKind // the kinds that it receives
	DeliverEntry DeliverEntryFunc
	// OnUndelivered is called when the dispatcher gives up on an entry. It may be nil.
	OnUndelivered func(ctx context.Context, entry watcher.Entry, err error)
	// DeliverSummary receives several notes that EntryDispatcherConfig.BelongsInSummary selects.
	DeliverSummary func(ctx context.Context, notes []watcher.Entry) error
}

// EntryDispatcherConfig configures order and retries. All fields are optional.
type EntryDispatcherConfig struct {
	MaxAttempts int // for each entry; default 12, which takes about 10 minutes
	// InitialBackoff is the delay after the first failure. It doubles with each failure,
	// up to MaxBackoff; default 1s and 2m. A channel can ask for a longer delay with
	// actions.Error.RetryAfter.
	InitialBackoff, MaxBackoff time.Duration
	DeliveryTimeout            time.Duration // for each attempt; default 20s

	// IsUrgent selects the entries that are delivered first, together with the earlier ones of their
	// watch; default: all.
	IsUrgent func(watcher.Entry) bool
	// BelongsInSummary selects the notes that are collected and delivered together; default: none.
	BelongsInSummary func(watcher.Entry) bool
	// SummaryWait is how long a summary waits for a second note; default 3s. For later ones it
	// waits up to three times as long.
	SummaryWait time.Duration
}

func (c *EntryDispatcherConfig) applyDefaults() {
	if c.IsUrgent == nil {
		c.IsUrgent = func(watcher.Entry) bool { return true }
	}
	c.SummaryWait = cmp.Or(c.SummaryWait, 3*time.Second)
	c.MaxAttempts = cmp.Or(c.MaxAttempts, 12)
	c.InitialBackoff = cmp.Or(c.InitialBackoff, time.Second)
	c.MaxBackoff = cmp.Or(c.MaxBackoff, 2*time.Minute)
	c.DeliveryTimeout = cmp.Or(c.DeliveryTimeout, 20*time.Second)
}

// EntryDispatcher delivers journal entries to channels, each at least once. Every channel has
// its own durable consumer, so that a broken channel doesn't block the others.
type EntryDispatcher struct {
	journal             *Journal
	cfg                 EntryDispatcherConfig
	channels            []EntrySubscriber
	partition           string // the entries of others are skipped
	natsMaxPayloadBytes int
	log                 *slog.Logger
}

const (
	maxConcurrentDeliveriesPerChannel = 16
	// maxUnackedEntries is higher, so that entries waiting for a retry don't block others, and
	// urgent entries are seen behind many routine ones.
	maxUnackedEntries = 10_000
	// maxAttemptsPausingRoutine keeps an urgent entry that always fails from blocking the channel.
	maxAttemptsPausingRoutine = 4
	// unusedConsumerTTL is when the server removes the consumer of a deleted channel.
	unusedConsumerTTL = 30 * oneDay
)

// NewEntryDispatcherWithConsumers creates the consumers of the channels. A new channel receives entries from
// now on, an existing one continues where it stopped.
func (c *Conn) NewEntryDispatcherWithConsumers(ctx context.Context, cfg EntryDispatcherConfig, channels ...EntrySubscriber) (*EntryDispatcher, error) {
	cfg.applyDefaults()
	journal, err := c.Journal(ctx)
	if err != nil {
		return nil, err
	}
	d := &EntryDispatcher{journal: journal, cfg: cfg, channels: channels, partition: c.cfg.Partition, natsMaxPayloadBytes: int(c.nc.MaxPayload()), log: c.log}
	var errs []error
	for _, channel := range channels {
		if _, err := d.createOrUpdateConsumer(ctx, channel); err != nil {
			errs = append(errs, err)
		}
		if cfg.BelongsInSummary != nil {
			_, err := d.createOrUpdateSummaryConsumer(ctx, channel)
			errs = append(errs, err)
		}
	}
	return d, errors.Join(errs...)
}

// Run delivers entries until the context ends. Then it waits for running deliveries and
// returns nil.
func (d *EntryDispatcher) Run(ctx context.Context) error {
	var wait sync.WaitGroup
	for _, channel := range d.channels {
		wait.Go(func() { d.deliverEntriesToChannel(ctx, channel) })
		if d.cfg.BelongsInSummary != nil {
			wait.Go(func() { d.deliverSummariesToChannel(ctx, channel) })
		}
	}
	wait.Wait()
	return nil
}

func (d *EntryDispatcher) createOrUpdateConsumer(ctx context.Context, channel EntrySubscriber) (jetstream.Consumer, error) {
	return d.createOrUpdateConsumerOfKinds(ctx, "channel-", channel, channel.EntryKinds, ackWait)
}

func (d *EntryDispatcher) createOrUpdateConsumerOfKinds(ctx context.Context, namePrefix string, channel EntrySubscriber, kinds []watcher.EntryKind, ackWait time.Duration) (jetstream.Consumer, error) {
	token, err := encodeKeyAsToken(appendPartition(channel.Name, " ", d.partition))
	if err != nil {
		return nil, fmt.Errorf("channel %s: %w", channel.Name, err)
	}
	subjects := make([]string, len(kinds))
	for i, kind := range kinds {
		subjects[i] = entrySubject("*", kind)
	}
	consumer, err := d.journal.stream.CreateOrUpdateConsumer(ctx, jetstream.ConsumerConfig{
		Durable:           namePrefix + token,
		Description:       "Bakewatch notifies channel " + channel.Name,
		FilterSubjects:    subjects,
		DeliverPolicy:     jetstream.DeliverNewPolicy,
		AckPolicy:         jetstream.AckExplicitPolicy,
		AckWait:           ackWait,
		MaxAckPending:     maxUnackedEntries,
		InactiveThreshold: unusedConsumerTTL,
	})
	if err != nil {
		return nil, fmt.Errorf("channel %s: %w", channel.Name, err)
	}
	return consumer, nil
}

func (d *EntryDispatcher) deliverEntriesToChannel(ctx context.Context, channel EntrySubscriber) {
	log := d.log.With(slog.String("channel", channel.Name))
	f := &keyedWorkerPool{
		js: d.journal.js, log: log, natsMaxPayloadBytes: d.natsMaxPayloadBytes, maxUnfinishedMessages: maxUnackedEntries, maxWorkers: maxConcurrentDeliveriesPerChannel,
		openConsumer: func(ctx context.Context) (jetstream.Consumer, error) { return d.createOrUpdateConsumer(ctx, channel) },
		// The entries of one lane are delivered in order.
		orderingKey: func(msg jetstream.Msg) string { token, _, _ := parseLaneTokenAndEntryKind(msg.Subject()); return token },
		priorityOf:  d.priorityOfEntry,
	}
	f.processAndAckMessage = func(ctx context.Context, msg jetstream.Msg) time.Duration {
		f.pauseRoutineMessages(d.deliverOrScheduleRetry(ctx, log, channel, msg))
		return 0
	}
	f.receiveAndProcessMessages(ctx)
}

// priorityOfEntry keeps the entries of a watch in order, or an old all-clear could resolve a new page.
func (d *EntryDispatcher) priorityOfEntry(msg jetstream.Msg) messagePriority {
	in := toReceivedMessage(msg)
	entry, err := decodeEntry(in.Subject, in.Seq, in.Data)
	switch {
	case err != nil:
		return messagePriority{}
	case d.isOfOtherPartition(entry), d.cfg.BelongsInSummary != nil && d.cfg.BelongsInSummary(entry):
		return messagePriority{isSkipped: true}
	case entry.NoteTopic == watcher.NoteTopicOutdatedEvent:
		return messagePriority{} // it changes nothing about the watch, and every event can cause one
	}
	return messagePriority{isUrgent: d.cfg.IsUrgent(entry), group: entry.EffectiveWatchSeq()}
}

func (d *EntryDispatcher) isOfOtherPartition(e watcher.Entry) bool { return e.Partition != d.partition }

// deliverOrScheduleRetry tries to deliver an entry. After a failure it is delivered again later. The lane's
// next entries don't wait for it, because they may be more urgent. Routine entries pause until an
// urgent one is tried again, so that they don't use up the channel's rate limit.
func (d *EntryDispatcher) deliverOrScheduleRetry(ctx context.Context, log *slog.Logger, channel EntrySubscriber, msg jetstream.Msg) (routinePause time.Duration) {
	in := toReceivedMessage(msg)
	entry, err := decodeEntry(in.Subject, in.Seq, in.Data)
	if err != nil {
		log.Error("can't decode entry, so it won't be delivered", slog.Any("error", err))
		d.logAckError(log, msg.TermWithReason("damaged entry"))
		return 0
	}
	log = log.With(slog.Uint64("entry", entry.Seq), slog.String("kind", string(entry.Kind)), slog.Int("attempt", in.DeliveryCount))
	err = d.tryDelivery(ctx, channel, entry, in.DeliveryCount)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ackConfirmationTimeout)
	defer cancel()
	delay := max(exponentialBackoff(d.cfg.InitialBackoff, d.cfg.MaxBackoff, in.DeliveryCount), requestedRetryDelay(err))
	switch {
	case err == nil:
		d.logAckError(log, msg.DoubleAck(ctx))
	case actions.ClassifyError(err) == actions.ErrorClassPermanent || in.DeliveryCount >= d.cfg.MaxAttempts:
		log.Error("can't deliver entry, giving up", slog.Any("error", err))
		callOnUndelivered(ctx, log, channel, entry, err)
		d.logAckError(log, msg.TermWithReason(sanitizeAndTruncateHeaderValue(err.Error(), 200)))
	default:
		log.Warn("can't deliver entry, trying again", slog.Any("error", err), slog.Duration("after", delay))
		d.logAckError(log, redeliverAfter(d.journal.js, msg, delay))
		if d.cfg.IsUrgent(entry) && in.DeliveryCount <= maxAttemptsPausingRoutine {
			return delay + d.cfg.InitialBackoff
		}
	}
	return 0
}

func (d *EntryDispatcher) tryDelivery(ctx context.Context, channel EntrySubscriber, entry watcher.Entry, attempt int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, d.cfg.DeliveryTimeout)
	defer cancel()
	history, err := d.journal.readHistoryOfEntry(ctx, entry)
	if err != nil {
		return err
	}
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v", value)
		}
	}()
	return channel.DeliverEntry(ctx, entry, history, attempt)
}

func (d *EntryDispatcher) logAckError(log *slog.Logger, err error) {
	if err != nil {
		log.Warn("can't acknowledge entry, it will be delivered again", slog.Any("error", err))
	}
}

func callOnUndelivered(ctx context.Context, log *slog.Logger, channel EntrySubscriber, entry watcher.Entry, err error) {
	if channel.OnUndelivered == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ackWait)
	defer cancel()
	defer func() {
		if value := recover(); value != nil {
			log.Error("panic while reporting an undelivered entry", slog.Any("panic", value))
		}
	}()
	channel.OnUndelivered(ctx, entry, err)
}

// requestedRetryDelay returns how long the channel asked to wait, at most an hour.
func requestedRetryDelay(err error) time.Duration {
	var classed *actions.Error
	if errors.As(err, &classed) {
		return min(classed.RetryAfter, time.Hour)
	}
	return 0
}
