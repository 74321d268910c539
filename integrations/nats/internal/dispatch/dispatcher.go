// Package dispatch delivers journal entries to notification channels, each at least once.
package dispatch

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
	"github.com/bakewatch/bakewatch/integrations/nats/internal/journal"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/workers"
	"github.com/bakewatch/bakewatch/internal/outage"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/watcher"
)

// DeliverFunc delivers an entry to a channel. The history contains the entries of its watch, up
// to and including this one, without periodic verdicts. The attempt counts from 1. If the error is marked with
// actions.MarkErrorPermanent, there is no retry.
type DeliverFunc func(ctx context.Context, entry watcher.Entry, history []watcher.Entry, attempt int) error

// Subscriber receives journal entries.
type Subscriber struct {
	Name         string
	EntryKinds   []watcher.EntryKind // the kinds that it receives
	DeliverEntry DeliverFunc
	// OnUndelivered is called when the dispatcher gives up on an entry. It may be nil.
	OnUndelivered func(ctx context.Context, entry watcher.Entry, err error)
	// DeliverSummary receives several notes that Config.BelongsInSummary selects.
	DeliverSummary func(ctx context.Context, notes []watcher.Entry) error
}

// Config configures order and retries. All fields are optional.
type Config struct {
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

func (c *Config) applyDefaults() {
	if c.IsUrgent == nil {
		c.IsUrgent = func(watcher.Entry) bool { return true }
	}
	c.SummaryWait = cmp.Or(c.SummaryWait, 3*time.Second)
	c.MaxAttempts = cmp.Or(c.MaxAttempts, 12)
	c.InitialBackoff = cmp.Or(c.InitialBackoff, time.Second)
	c.MaxBackoff = cmp.Or(c.MaxBackoff, 2*time.Minute)
	c.DeliveryTimeout = cmp.Or(c.DeliveryTimeout, 20*time.Second)
}

// Dispatcher delivers journal entries to channels, each at least once. Every channel has
// its own durable consumer, so that a broken channel doesn't block the others.
type Dispatcher struct {
	journal   *journal.Journal
	cfg       Config
	channels  []subscription
	flow      *flow.Monitor
	partition string // the entries of others are skipped
	js        jetstream.JetStream
	log       *slog.Logger
}

// subscription is a channel with its consumers. Summaries have their own, so that no number of waiting notes keeps the
// server from delivering a question.
type subscription struct {
	Subscriber
	entries, summaries *flow.Durable
}

const (
	maxConcurrentDeliveriesPerChannel = 16
	// maxUnackedEntries is higher, so that entries waiting for a retry don't block others, and
	// urgent entries are seen behind many routine ones.
	maxUnackedEntries = workers.MaxUnacked / 2
	// maxAttemptsPausingRoutine keeps an urgent entry that always fails from blocking the channel.
	maxAttemptsPausingRoutine = 4
	// unusedConsumerTTL is when the server removes the consumer of a deleted channel.
	unusedConsumerTTL = 30 * 24 * time.Hour
)

// New creates the consumers of the channels. A new channel receives entries from
// now on, an existing one continues where it stopped. If NATS refuses a consumer, New returns both the error and a
// dispatcher, which keeps trying.
func New(ctx context.Context, c *link.Conn, cfg Config, channels ...Subscriber) (*Dispatcher, error) {
	cfg.applyDefaults()
	j, err := journal.Open(ctx, c)
	if err != nil {
		return nil, err
	}
	d := &Dispatcher{js: c.JS, journal: j, cfg: cfg, flow: &c.Flow, partition: c.Partition, log: c.Log}
	var errs []error
	for _, subscriber := range channels {
		token, err := wire.EncodeToken(wire.AppendPartition(subscriber.Name, " ", d.partition))
		if err != nil {
			errs = append(errs, fmt.Errorf("channel %s: %w", subscriber.Name, err))
			continue
		}
		channel := subscription{subscriber, c.Flow.Durable(c.JS, wire.JournalStream, "channel-"+token), c.Flow.Durable(c.JS, wire.JournalStream, "summary-"+token)}
		d.channels = append(d.channels, channel)
		_, err = channel.openEntries(ctx)
		errs = append(errs, err)
		if cfg.BelongsInSummary != nil {
			_, err := channel.openSummaries(ctx)
			errs = append(errs, err)
		}
	}
	return d, errors.Join(errs...)
}

// Run delivers entries until the context ends. Then it waits for running deliveries and
// returns nil.
func (d *Dispatcher) Run(ctx context.Context) error {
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

func (s subscription) openEntries(ctx context.Context) (jetstream.Consumer, error) {
	return s.openConsumer(ctx, s.entries, s.EntryKinds, workers.AckWait)
}

func (s subscription) openConsumer(ctx context.Context, durable *flow.Durable, kinds []watcher.EntryKind, wait time.Duration) (jetstream.Consumer, error) {
	subjects := make([]string, len(kinds))
	for i, kind := range kinds {
		subjects[i] = journal.EntrySubject("*", kind)
	}
	consumer, err := durable.Open(ctx, jetstream.ConsumerConfig{
		Description:       "Bakewatch notifies channel " + s.Name,
		FilterSubjects:    subjects,
		DeliverPolicy:     jetstream.DeliverNewPolicy,
		AckPolicy:         jetstream.AckExplicitPolicy,
		AckWait:           wait,
		MaxAckPending:     maxUnackedEntries,
		InactiveThreshold: unusedConsumerTTL,
	})
	if err != nil {
		return nil, fmt.Errorf("channel %s: %w", s.Name, err)
	}
	return consumer, nil
}

func (d *Dispatcher) deliverEntriesToChannel(ctx context.Context, channel subscription) {
	log := d.log.With(slog.String("channel", channel.Name))
	f := &workers.Pool{
		JS: d.js, Log: log, MaxUnfinished: maxUnackedEntries, MaxWorkers: maxConcurrentDeliveriesPerChannel,
		Durable: channel.entries, OpenConsumer: channel.openEntries,
		// The entries of one lane are delivered in order.
		KeyOf:      func(msg jetstream.Msg) string { token, _, _ := journal.ParseSubject(msg.Subject()); return token },
		PriorityOf: d.priorityOfEntry,
	}
	f.Process = func(ctx context.Context, msg jetstream.Msg) time.Duration {
		f.PauseRoutine(d.deliverOrScheduleRetry(ctx, log, channel.Subscriber, msg))
		return 0
	}
	f.Run(ctx)
}

// priorityOfEntry keeps the entries of a watch in order, or an old all-clear could resolve a new page.
func (d *Dispatcher) priorityOfEntry(msg jetstream.Msg) workers.Priority {
	in := wire.FromDelivered(msg)
	entry, err := journal.Decode(in.Subject, in.Seq, in.Data)
	switch {
	case err != nil:
		return workers.Priority{}
	case d.isOfOtherPartition(entry), d.cfg.BelongsInSummary != nil && d.cfg.BelongsInSummary(entry):
		return workers.Priority{IsSkipped: true}
	case entry.NoteTopic == watcher.NoteTopicOutdatedEvent:
		return workers.Priority{} // it changes nothing about the watch, and every event can cause one
	}
	return workers.Priority{IsUrgent: d.cfg.IsUrgent(entry), Group: entry.EffectiveWatchSeq()}
}

func (d *Dispatcher) isOfOtherPartition(e watcher.Entry) bool { return e.Partition != d.partition }

// deliverOrScheduleRetry tries to deliver an entry. After a failure it is delivered again later. The lane's
// next entries don't wait for it, because they may be more urgent. Routine entries pause until an
// urgent one is tried again, so that they don't use up the channel's rate limit.
func (d *Dispatcher) deliverOrScheduleRetry(ctx context.Context, log *slog.Logger, channel Subscriber, msg jetstream.Msg) (routinePause time.Duration) {
	in := wire.FromDelivered(msg)
	entry, err := journal.Decode(in.Subject, in.Seq, in.Data)
	if err != nil {
		log.Error("can't decode entry, so it won't be delivered", slog.Any("error", err))
		d.logAckError(log, msg.TermWithReason("damaged entry"))
		return 0
	}
	log = log.With(slog.Uint64("entry", entry.Seq), slog.String("kind", string(entry.Kind)), slog.Int("attempt", in.DeliveryCount))
	err = d.tryDelivery(ctx, channel, entry, in.DeliveryCount)
	if err != nil { // the channel may be at fault, or NATS
		journal.CheckUntilReadable(d.journal)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), workers.AckTimeout)
	defer cancel()
	delay, isFinal := d.planRetry(err, in.DeliveryCount)
	switch {
	case err == nil:
		d.logAckError(log, d.flow.Ack(ctx, d.js.Conn(), msg))
	case isFinal:
		log.Error("can't deliver entry, giving up", slog.Any("error", err))
		callOnUndelivered(ctx, channel, entry, err)
		d.logAckError(log, msg.TermWithReason(wire.HeaderValue(err.Error(), 200)))
	default:
		log.Warn("can't deliver entry, trying again", slog.Any("error", err), slog.Duration("after", delay))
		d.logAckError(log, wire.RedeliverAfter(d.js, msg, delay))
		if d.cfg.IsUrgent(entry) && in.DeliveryCount <= maxAttemptsPausingRoutine {
			return delay + d.cfg.InitialBackoff
		}
	}
	return 0
}

func (d *Dispatcher) tryDelivery(ctx context.Context, channel Subscriber, entry watcher.Entry, attempt int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, d.cfg.DeliveryTimeout)
	defer cancel()
	history, err := journal.ReadHistory(ctx, d.journal, entry)
	if err != nil {
		return err
	}
	defer panics.Into(&err)
	return outage.Exempt(channel.DeliverEntry(ctx, entry, history, attempt)) // a channel's timeout says nothing about NATS
}

func (d *Dispatcher) logAckError(log *slog.Logger, err error) {
	if err != nil {
		log.Warn("can't acknowledge entry, it will be delivered again", slog.Any("error", err))
	}
}

func callOnUndelivered(ctx context.Context, channel Subscriber, entry watcher.Entry, err error) {
	if channel.OnUndelivered == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), workers.AckWait)
	defer cancel()
	defer panics.Recover(nil)
	channel.OnUndelivered(ctx, entry, err)
}

// planRetry returns when to try again, or that it is no use. A channel can ask for up to an hour.
func (d *Dispatcher) planRetry(err error, attempt int) (delay time.Duration, isFinal bool) {
	delay = wire.DelayAfter(d.cfg.InitialBackoff, d.cfg.MaxBackoff, attempt)
	var classed *actions.Error
	if errors.As(err, &classed) {
		delay = max(delay, min(classed.RetryAfter, time.Hour))
	}
	isLastAttempt := attempt >= d.cfg.MaxAttempts && d.flow.Blockage() == nil // a message outlasts a fault of NATS
	return delay, actions.ClassifyError(err) == actions.ErrorClassPermanent || isLastAttempt
}
