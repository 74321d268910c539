package dispatch

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/journal"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/workers"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	// summaryInterval is the least time between two summaries, and the longest that a note waits.
	summaryInterval = time.Minute
	// summaryAckWait covers collecting and delivering a summary.
	summaryAckWait = 2 * summaryInterval
)

// collectedNotes are the notes of one summary. They are acknowledged once it is delivered.
type collectedNotes struct {
	entries []watcher.Entry
	msgs    []jetstream.Msg
	attempt int // of the note that was tried least often
}

func (s subscription) openSummaries(ctx context.Context) (jetstream.Consumer, error) {
	return s.openConsumer(ctx, s.summaries, []watcher.EntryKind{watcher.EntryNoted}, summaryAckWait)
}

// deliverSummariesToChannel runs until ctx ends, and reconnects after errors.
func (d *Dispatcher) deliverSummariesToChannel(ctx context.Context, channel subscription) {
	log := d.log.With(slog.String("channel", channel.Name))
	defer channel.summaries.StartChecking()()
	var notBefore time.Time
	_ = wire.Retry(ctx, log, "can't receive notes for a summary", func(func()) error {
		for {
			notes, err := d.collectNotes(ctx, channel, notBefore)
			channel.summaries.RecordPull(err)
			if err != nil {
				notes.replyToEach(jetstream.Msg.Nak)
				return err
			}
			if d.deliverSummaryOrScheduleRetry(ctx, log, channel.Subscriber, notes) {
				notBefore = time.Now().Add(summaryInterval)
			}
		}
	})
}

// collectNotes waits for a note, and collects more until the summary is due or fills its memory.
func (d *Dispatcher) collectNotes(ctx context.Context, channel subscription, notBefore time.Time) (notes collectedNotes, err error) {
	consumer, err := channel.openSummaries(ctx)
	if err != nil {
		return notes, err
	}
	pull, err := wire.Pull(consumer, jetstream.PullMaxMessages(wire.LimitBatch(consumer, workers.MaxMessages)))
	if err != nil {
		return notes, err
	}
	defer workers.StopPulling(pull)
	untilDue, markDue := context.WithCancel(ctx)
	defer markDue()
	due := time.AfterFunc(summaryInterval, markDue)
	due.Stop() // the first note starts it
	defer due.Stop()
	var notAfter time.Time
	for bytes := int64(0); bytes < workers.MaxBytes; {
		msg, err := pull.Next(jetstream.NextContext(untilDue))
		if errors.Is(err, context.Canceled) {
			break
		}
		if err != nil {
			return notes, err
		}
		in := wire.FromDelivered(msg)
		entry, err := journal.Decode(in.Subject, in.Seq, in.Data)
		if err != nil || d.isOfOtherPartition(entry) || !d.cfg.BelongsInSummary(entry) {
			_ = msg.Ack() // another consumer handles it
			continue
		}
		if len(notes.entries) == 0 {
			notAfter, notes.attempt = time.Now().Add(summaryInterval), in.DeliveryCount
		}
		notes = collectedNotes{append(notes.entries, entry), append(notes.msgs, msg), min(notes.attempt, in.DeliveryCount)}
		bytes += workers.SizeOf(msg)
		wait := d.cfg.SummaryWait * time.Duration(min(len(notes.entries), 3)) // a flood stalls while the disk is busy
		due.Reset(min(max(wait, time.Until(notBefore)), time.Until(notAfter)))
	}
	return notes, ctx.Err()
}

// deliverSummaryOrScheduleRetry reports whether it is done with the notes.
func (d *Dispatcher) deliverSummaryOrScheduleRetry(ctx context.Context, log *slog.Logger, channel Subscriber, notes collectedNotes) (done bool) {
	slices.SortFunc(notes.entries, func(a, b watcher.Entry) int { return cmp.Compare(a.Seq, b.Seq) })
	if len(notes.entries) > 1 { // a single note is delivered like any other entry
		channel.DeliverEntry = func(ctx context.Context, _ watcher.Entry, _ []watcher.Entry, _ int) error {
			return channel.DeliverSummary(ctx, notes.entries)
		}
	}
	err := d.tryDelivery(ctx, channel, notes.entries[0], notes.attempt)
	if delay, isFinal := d.planRetry(err, notes.attempt); err != nil && !isFinal {
		log.Warn("can't deliver summary, trying again", slog.Any("error", err), slog.Duration("after", delay))
		notes.replyToEach(func(msg jetstream.Msg) error { return wire.RedeliverAfter(d.js, msg, delay) })
		return false
	}
	if err != nil {
		log.Error("can't deliver summary, giving up", slog.Any("error", err))
		callOnUndelivered(ctx, channel, notes.entries[0], err)
	}
	notes.replyToEach(jetstream.Msg.Ack)
	return true
}

func (n collectedNotes) replyToEach(reply func(jetstream.Msg) error) {
	for _, msg := range n.msgs {
		_ = reply(msg) // after an error, the server delivers it again after summaryAckWait
	}
}
