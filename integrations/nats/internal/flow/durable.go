package flow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
)

// Durable is a durable consumer. It knows whether it receives, and where to go on if the server drops it.
type Durable struct {
	monitor      *Monitor
	js           jetstream.JetStream
	stream, name string

	mu      sync.Mutex
	pullErr error
	// caughtUpAt is when it last had nothing to do. Unlike a sequence, it also fits a stream that was created anew.
	caughtUpAt time.Time
}

// Durable returns the same value for the same names, so that it outlasts a reload.
func (m *Monitor) Durable(js jetstream.JetStream, stream, name string) *Durable {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.durables == nil {
		m.durables = map[string]*Durable{}
	}
	key := stream + "/" + name
	if m.durables[key] == nil {
		m.durables[key] = &Durable{monitor: m, js: js, stream: stream, name: name}
	}
	return m.durables[key]
}

// ForgetDurables is for a standby, because the active daemon moves the consumers on.
func (m *Monitor) ForgetDurables() {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.durables)
}

// Open creates or updates the consumer. If it was dropped or refused, it starts early enough to miss nothing.
func (d *Durable) Open(ctx context.Context, cfg jetstream.ConsumerConfig) (jetstream.Consumer, error) {
	cfg.Durable = d.name
	d.moveStartBack(&cfg)
	existing, err := d.js.Consumer(ctx, d.stream, d.name)
	if err == nil { // its start can't be changed
		old := existing.CachedInfo().Config
		cfg.DeliverPolicy, cfg.OptStartTime, cfg.OptStartSeq = old.DeliverPolicy, old.OptStartTime, old.OptStartSeq
	} else if !errors.Is(err, jetstream.ErrConsumerNotFound) {
		return nil, err
	}
	return wire.CreateWithinLimits(cfg, func(cfg jetstream.ConsumerConfig) (jetstream.Consumer, error) {
		return d.js.CreateOrUpdateConsumer(ctx, d.stream, cfg)
	})
}

func (d *Durable) moveStartBack(cfg *jetstream.ConsumerConfig) {
	d.mu.Lock()
	defer d.mu.Unlock()
	start := time.Now()
	if cfg.OptStartTime != nil {
		start = *cfg.OptStartTime
	}
	switch {
	case d.caughtUpAt.IsZero():
		d.caughtUpAt = start
	case cfg.OptStartSeq == 0 && d.caughtUpAt.Before(start):
		start = d.caughtUpAt
		cfg.DeliverPolicy, cfg.OptStartTime = jetstream.DeliverByStartTimePolicy, &start
	}
}

// RecordPull takes the error that ended a pull or kept it from starting, or nil after a message.
func (d *Durable) RecordPull(err error) {
	if errors.Is(err, context.Canceled) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pullErr = err
}

// StartChecking has the monitor check that the consumer receives.
func (d *Durable) StartChecking() (stop func()) {
	name := fmt.Sprintf("consumer %s of stream %s", d.name, d.stream)
	return d.monitor.Add(name, func(ctx context.Context) error {
		if err := d.check(ctx); err != nil {
			return fmt.Errorf("%s receives nothing: %w", name, err)
		}
		return nil
	})
}

func (d *Durable) check(ctx context.Context) error {
	consumer, err := d.js.Consumer(ctx, d.stream, d.name)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		return cmp.Or(d.pullErr, err) // the first says why it doesn't exist
	}
	info := consumer.CachedInfo()
	if info.Paused {
		return errors.New("it is paused")
	}
	if info.NumWaiting > 0 { // the server has accepted a pull
		d.pullErr = nil
		if info.NumPending == 0 && info.NumAckPending == 0 {
			d.caughtUpAt = info.TimeStamp
		}
	}
	return d.pullErr
}

// Ack acknowledges a message, and waits for the server. If that stays impossible, messages repeat and then stop.
func (m *Monitor) Ack(ctx context.Context, nc *nats.Conn, msg jetstream.Msg) error {
	err := msg.DoubleAck(ctx)
	if err == nil {
		return nil
	}
	m.AddUntilPassed("acknowledgements", func(ctx context.Context) error {
		_, err := nc.RequestWithContext(ctx, msg.Reply(), []byte("+WPI")) // "in progress" can lose no message
		if err == nil || errors.Is(err, nats.ErrNoResponders) {
			return nil // a missing consumer has its own check
		}
		return fmt.Errorf("messages can't be acknowledged: %w", err)
	})
	return err
}
