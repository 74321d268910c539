package wire

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	pullExpiry    = 10 * time.Second
	pullHeartbeat = 2 * time.Second // detects a lost connection within seconds
	scanBatchSize = 256

	// On a cluster, the first pull can reach a node before the news of its consumer does, and is lost. The client
	// notices only after two heartbeats, by when a command has given up. So a scan that doesn't begin starts anew.
	quickStarts       = 2
	quickStartTimeout = 500 * time.Millisecond
	messageTimeout    = 2 * pullExpiry
)

var (
	errTimeout  = errors.New("timeout while reading the stream")
	errNotBegun = errors.New("the scan didn't begin quickly")
)

// NoEnd lets Scan wait for new messages until an error.
const NoEnd uint64 = math.MaxUint64

// Message is a message from a stream, not yet checked in any way.
type Message struct {
	Subject       string
	Headers       nats.Header
	Data          []byte
	Seq           uint64    // in its stream
	StoredAt      time.Time // when the server took it
	DeliveryCount int       // from 1; includes deliveries that the handler never saw
}

// FromDelivered converts what a consumer has delivered.
func FromDelivered(msg jetstream.Msg) Message {
	in := Message{Subject: msg.Subject(), Headers: msg.Headers(), Data: msg.Data()}
	if meta, err := msg.Metadata(); err == nil {
		in.Seq, in.StoredAt, in.DeliveryCount = meta.Sequence.Stream, meta.Timestamp, int(meta.NumDelivered)
	}
	return in
}

// FromStored converts what was read by its sequence or subject.
func FromStored(msg *jetstream.RawStreamMsg) Message {
	return Message{Subject: msg.Subject, Headers: msg.Header, Data: msg.Data, Seq: msg.Sequence, StoredAt: msg.Time}
}

// LastSeq returns the sequence of the last message on a subject, or 0. It asks the
// stream's leader.
func LastSeq(ctx context.Context, stream jetstream.Stream, subject string) (uint64, error) {
	last, err := stream.GetLastMsgForSubject(ctx, subject)
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return last.Sequence, nil
}

// Scan reads until it reaches the sequence to, which the caller got from the leader. The
// consumer can be on a replica that lags behind, so its own end is not reliable.
func Scan(ctx context.Context, stream jetstream.Stream, cfg jetstream.OrderedConsumerConfig, to uint64, each func(Message) error) error {
	for range quickStarts {
		err := scanOnce(ctx, stream, cfg, to, quickStartTimeout, each)
		if !errors.Is(err, errNotBegun) {
			return err
		}
	}
	return scanOnce(ctx, stream, cfg, to, messageTimeout, each)
}

func scanOnce(ctx context.Context, stream jetstream.Stream, cfg jetstream.OrderedConsumerConfig, to uint64, startTimeout time.Duration, each func(Message) error) error {
	cfg.MaxResetAttempts = 3 // by default, the client retries forever, even after the context has ended
	consumer, err := CreateWithinLimits(jetstream.ConsumerConfig{InactiveThreshold: time.Minute}, func(allowed jetstream.ConsumerConfig) (jetstream.Consumer, error) {
		cfg.InactiveThreshold = allowed.InactiveThreshold
		return stream.OrderedConsumer(ctx, cfg)
	})
	if err != nil {
		return err
	}
	defer func() { // the server limits the number of consumers
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = stream.DeleteConsumer(ctx, consumer.CachedInfo().Name) // or the server does, a minute later
	}()
	ahead := uint64(LimitBatch(consumer, scanBatchSize))
	if to != NoEnd {
		ahead = min(max(consumer.CachedInfo().NumPending, 1), ahead)
	}
	messages, err := Pull(consumer, jetstream.PullMaxMessages(ahead))
	if err != nil {
		return err
	}
	defer messages.Stop()
	timeout := startTimeout
	for {
		msg, err := nextMessage(ctx, messages, to != NoEnd, timeout)
		if errors.Is(err, errTimeout) && timeout < messageTimeout {
			return errNotBegun
		}
		timeout = messageTimeout
		// A fact that was overwritten in the meantime has only a later message.
		if err == nil && (msg.Seq <= to || cfg.DeliverPolicy == jetstream.DeliverLastPerSubjectPolicy) {
			err = each(msg)
		}
		if err != nil || msg.Seq >= to {
			return err
		}
	}
}

// ScanSubject reads the messages that a subject has now.
func ScanSubject(ctx context.Context, stream jetstream.Stream, subject string, cfg jetstream.OrderedConsumerConfig, each func(Message)) error {
	end, err := LastSeq(ctx, stream, subject)
	if err != nil || end == 0 {
		return err
	}
	cfg.FilterSubjects = []string{subject}
	return Scan(ctx, stream, cfg, end, func(msg Message) error { each(msg); return nil })
}

// Pull starts to receive the consumer's messages.
func Pull(consumer jetstream.Consumer, limit jetstream.PullMessagesOpt) (jetstream.MessagesContext, error) {
	return consumer.Messages(limit, jetstream.PullExpiry(pullExpiry), jetstream.PullHeartbeat(pullHeartbeat))
}

func nextMessage(ctx context.Context, messages jetstream.MessagesContext, isDue bool, timeout time.Duration) (Message, error) {
	waiting := ctx
	if isDue {
		var cancel func()
		waiting, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	msg, err := messages.Next(jetstream.NextContext(waiting))
	if err == nil {
		return FromDelivered(msg), nil // an ordered consumer delivers nothing without a sequence
	}
	if waiting.Err() != nil && ctx.Err() == nil {
		err = errTimeout
	}
	return Message{}, err
}
