package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
)

// ErrLeaseLost is the cause of a canceled context when a daemon must stop being active.
var ErrLeaseLost = errors.New("lost the lease")

// leaseFactKey is followed by "/" and the partition, if there is one.
const leaseFactKey = "daemon"

// Lease makes sure that only one daemon of a partition is active. The others are on standby.
//
// The lease is a fact that expires unless its holder renews it. The holder stops before the
// lease expires, so that two daemons aren't active at the same time. If that happens anyway,
// the journal still prevents double decisions.
type Lease struct {
	factStore         *FactStore
	conn              *link.Conn
	log               *slog.Logger
	ownRecordTemplate LeaseRecord
	key, subject      string
	timing            LeaseTiming
}

// LeaseTiming configures a lease. All fields are optional.
type LeaseTiming struct {
	TTL                 time.Duration // when an unrenewed lease expires; whole seconds, default 15s
	RenewInterval       time.Duration // default 5s
	RenewDeadline       time.Duration // how long after the last renewal the holder stops; default 10s
	StandbyPollInterval time.Duration // default 1s
}

func (t *LeaseTiming) applyDefaults() {
	t.TTL = cmp.Or(t.TTL, 15*time.Second)
	t.RenewInterval = cmp.Or(t.RenewInterval, 5*time.Second)
	t.RenewDeadline = cmp.Or(t.RenewDeadline, 10*time.Second)
	t.StandbyPollInterval = cmp.Or(t.StandbyPollInterval, time.Second)
}

// NewLease returns the lease. Call RunWheneverHeld to acquire it.
func NewLease(ctx context.Context, c *link.Conn, timing LeaseTiming) (*Lease, error) {
	if c.Server != nil && timing == (LeaseTiming{}) {
		// No standby can outlive this server. So a full disk or a step of the clock, by which the server expires
		// the lease, need not interrupt a rollback.
		timing = LeaseTiming{TTL: 2 * 24 * time.Hour, RenewDeadline: 24 * time.Hour}
	}
	timing.applyDefaults()
	if timing.RenewDeadline >= timing.TTL || timing.RenewInterval >= timing.RenewDeadline {
		return nil, fmt.Errorf("the lease's renew interval (%s) must be shorter than its renew deadline (%s), and that shorter than its TTL (%s)",
			timing.RenewInterval, timing.RenewDeadline, timing.TTL)
	}
	facts, err := OpenFacts(ctx, c)
	if err != nil {
		return nil, err
	}
	facts = facts.sharedFacts() // see CheckPartitioningIsUniform
	key := wire.AppendPartition(leaseFactKey, "/", c.Partition)
	subject, err := facts.factSubject(FactKindLease, key)
	if err != nil {
		return nil, err
	}
	record := LeaseRecord{Holder: c.ReplicaName, HolderNonce: rand.Text()}
	if c.Server != nil {
		record.EmbeddedServerID = c.InstanceID
	}
	return &Lease{factStore: facts, conn: c, log: c.Log, ownRecordTemplate: record, key: key, subject: subject, timing: timing}, nil
}

// LeaseRecord says who holds the lease.
type LeaseRecord struct {
	Holder           string    `json:"holder"`
	Epoch            uint64    `json:"epoch,omitempty"` // 0 in the first message, whose sequence is the epoch
	HeldSince        time.Time `json:"since"`
	HolderNonce      string    `json:"nonce"`           // random for each Lease
	EmbeddedServerID string    `json:"store,omitempty"` // empty for an external NATS

	seq           uint64    // of the last confirmed message
	lastRenewedAt time.Time // when that message was sent
}

// CurrentHolder returns who is active, or ErrFactNotFound.
func (l *Lease) CurrentHolder(ctx context.Context) (LeaseRecord, error) {
	record, _, err := l.readRecord(ctx)
	return record, err
}

// RunWheneverHeld acquires the lease and calls act. If the lease is lost, act's context ends with
// the cause ErrLeaseLost, and RunWheneverHeld starts again. Every time any daemon acquires the
// lease, the epoch increases.
//
// When ctx ends, RunWheneverHeld renews the lease until act returns, releases it and returns nil.
// It also returns if act returns an error of its own.
func (l *Lease) RunWheneverHeld(ctx context.Context, act func(ctx context.Context, epoch uint64) error) error {
	for {
		record, err := l.waitUntilAcquired(ctx)
		if err != nil {
			return nil // the context has ended
		}
		err = l.runRenewAndRelease(ctx, record, act)
		switch {
		case ctx.Err() != nil && (err == nil || errors.Is(err, context.Canceled)):
			return nil
		case errors.Is(err, ErrLeaseLost):
			l.log.Info("this daemon is no longer active", slog.Any("error", err))
		default:
			return err
		}
	}
}

// waitUntilAcquired waits until it gets the lease. It tries regularly, and after each message on the
// lease's subject.
func (l *Lease) waitUntilAcquired(ctx context.Context) (LeaseRecord, error) {
	changes := make(chan *nats.Msg, 1)
	if sub, err := l.conn.NATS.ChanSubscribe(l.subject, changes); err == nil {
		defer func() { _ = sub.Unsubscribe() }()
	}
	ticker := time.NewTicker(l.timing.StandbyPollInterval)
	defer ticker.Stop()
	var lastReason string
	for {
		record, other, err := l.tryAcquire(ctx)
		l.recordAttempt(err)
		if err == nil {
			l.log.Info("acquired the lease", slog.Uint64("epoch", record.Epoch))
			return record, nil
		}
		if reason := standbyReason(other, err); reason != lastReason && ctx.Err() == nil {
			l.log.Info("this daemon is on standby", slog.String("reason", reason))
			lastReason = reason
		}
		select {
		case <-ctx.Done():
			return LeaseRecord{}, ctx.Err()
		case <-ticker.C:
		case <-changes:
		}
	}
}

// recordAttempt tells a standby from a daemon that NATS keeps from becoming active.
func (l *Lease) recordAttempt(err error) {
	var blockage error
	if errors.Is(err, errLeaseTaken) {
		l.conn.Flow.ForgetDurables()
	} else if err != nil {
		blockage = fmt.Errorf("this daemon can't take the lease in stream %s, so it watches nothing: %w", wire.FactStream, err)
	}
	l.conn.Flow.Add("lease", func(context.Context) error { return blockage })
	if l.conn.FindRefusal(err) != nil {
		_ = l.conn.NATS.ForceReconnect() // a refused subscription, such as that for all replies, only comes back this way
	}
}

var errLeaseTaken = errors.New("another daemon is active")

func standbyReason(other LeaseRecord, err error) string {
	if errors.Is(err, errLeaseTaken) && other.Holder != "" {
		return fmt.Sprintf("%s has been active since %s", other.Holder, other.HeldSince.Format(time.RFC3339))
	}
	return err.Error()
}

// tryAcquire takes the lease, or returns errLeaseTaken and the record of the other daemon.
func (l *Lease) tryAcquire(ctx context.Context) (own, other LeaseRecord, err error) {
	ctx, cancel := context.WithTimeout(ctx, l.timing.RenewInterval)
	defer cancel()
	other, last, err := l.readRecord(ctx)
	switch {
	case err == nil && !l.isOwnOrOfEndedProcess(other):
		return LeaseRecord{}, other, errLeaseTaken
	case err != nil && !errors.Is(err, ErrFactNotFound):
		return LeaseRecord{}, LeaseRecord{}, err
	}
	own = l.ownRecordTemplate
	own.HeldSince, own.seq = time.Now().UTC().Truncate(time.Second), last
	if err := l.writeRecordIfUnchanged(ctx, &own); err != nil {
		if wire.IsConflict(err) {
			err = errLeaseTaken
		}
		return LeaseRecord{}, LeaseRecord{}, err
	}
	own.Epoch = own.seq
	return own, LeaseRecord{}, nil
}

// isOwnOrOfEndedProcess reports whether an existing lease can be ignored. This is so if this Lease wrote it
// and didn't get the answer, or if it comes from an earlier process with the same embedded
// server. That process has ended, because this one has locked the store.
func (l *Lease) isOwnOrOfEndedProcess(other LeaseRecord) bool {
	own := l.ownRecordTemplate
	return other.HolderNonce == own.HolderNonce || other.EmbeddedServerID != "" && own.EmbeddedServerID != "" && other.EmbeddedServerID != own.EmbeddedServerID
}

// readRecord returns the lease, or ErrFactNotFound. The sequence is the condition for the next write.
func (l *Lease) readRecord(ctx context.Context) (record LeaseRecord, _ uint64, _ error) {
	fact, err := l.factStore.readLatestFactOrDeletion(ctx, FactKindLease, l.key)
	if err != nil || fact.IsDeleted {
		return LeaseRecord{}, fact.Seq, cmp.Or(err, ErrFactNotFound)
	}
	if err := json.Unmarshal(fact.Value, &record); err != nil {
		return LeaseRecord{}, fact.Seq, fmt.Errorf("read the lease: %w", err)
	}
	record.Epoch, record.seq = cmp.Or(record.Epoch, fact.Seq), fact.Seq
	return record, fact.Seq, nil
}

// writeRecordIfUnchanged writes the lease if it hasn't changed since r.seq, and updates r.
func (l *Lease) writeRecordIfUnchanged(ctx context.Context, r *LeaseRecord) error {
	body, err := json.Marshal(r)
	if err != nil {
		return err
	}
	sentAt := time.Now()
	seq, err := l.factStore.putIfUnchanged(ctx, Fact{Kind: FactKindLease, Key: l.key, Value: body, Seq: r.seq}, l.timing.TTL)
	if err != nil {
		return err
	}
	r.seq, r.lastRenewedAt = seq, sentAt
	return nil
}

// ErrMixedPartitioning means that daemons with and without partitions are active on one NATS. Both would drive the
// same lanes.
var ErrMixedPartitioning = errors.New("daemons with and without partitioned = true in [nats] can't share a NATS")

// CheckPartitioningIsUniform returns ErrMixedPartitioning if a daemon of the other sort holds a lease. Call it while
// holding this one: of two daemons that start together, at least one then sees the other.
func (l *Lease) CheckPartitioningIsUniform(ctx context.Context) error {
	if l.ownRecordTemplate.EmbeddedServerID != "" {
		return nil
	}
	leases, err := l.factStore.ListFactsOfKind(ctx, FactKindLease)
	if err != nil {
		return err
	}
	for _, other := range leases {
		if (other.Key == leaseFactKey) != (l.key == leaseFactKey) {
			return fmt.Errorf("%w: stop the other daemon (lease %q) and its standbys first; if it has crashed, wait %s", ErrMixedPartitioning, other.Key, l.timing.TTL)
		}
	}
	return nil
}
