package nats

import (
	"context"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/cluster"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/desk"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/dispatch"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/embedded"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/intake"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/journal"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Conn is a connection to NATS, including the embedded server if there is one.
type Conn struct{ link *link.Conn }

// StartOrConnectAndEnsureStreams starts the embedded server or connects to the external one. Then it checks the
// streams, and creates them if the configuration allows it. The error is a
// *StoreLockedError if another process uses the store directory.
func StartOrConnectAndEnsureStreams(ctx context.Context, cfg Config) (*Conn, error) {
	cfg.HasPrivateInbox = true
	c, err := StartOrConnectWithoutStreamCheck(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if err := c.EnsureStreamsOrOnlyCheck(ctx); err != nil {
		c.link.Shutdown()
		return nil, err
	}
	return c, nil
}

// StartOrConnectWithoutStreamCheck is like StartOrConnectAndEnsureStreams, but doesn't check or create streams.
func StartOrConnectWithoutStreamCheck(ctx context.Context, cfg Config) (*Conn, error) {
	c, err := link.Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return &Conn{c}, nil
}

// ConfigForDaemonUsingStoreDir returns the configuration to connect to the embedded server of the
// daemon that uses this store directory, or ErrNoDaemonUsesStoreDir.
func ConfigForDaemonUsingStoreDir(store string) (Config, error) {
	url, keyFile, err := embedded.Find(store)
	return Config{ExternalServerURLs: url, NKeyFile: keyFile}, err
}

// RawConn returns the NATS connection, for requests and subjects without a stream.
func (c *Conn) RawConn() *nats.Conn { return c.link.NATS }

// JetStream returns the connection's JetStream.
func (c *Conn) JetStream() jetstream.JetStream { return c.link.JS }

// CheckReady returns an error if the connection is down or the embedded server can't write.
func (c *Conn) CheckReady() error { return c.link.CheckReady() }

// MonitorFlow measures whether this connection's events and messages get through, until ctx ends.
func (c *Conn) MonitorFlow(ctx context.Context) { c.link.MonitorFlow(ctx) }

// CheckFlow returns why they don't, such as a limit or a permission, or nil. It needs MonitorFlow.
func (c *Conn) CheckFlow() error { return c.link.CheckFlow() }

// Close drains the connection and stops the embedded server, which writes its data to disk.
func (c *Conn) Close(ctx context.Context) error { return c.link.Close(ctx) }

// EnsureStreamsOrOnlyCheck checks the settings of all streams. If allowed, it first creates or updates them.
func (c *Conn) EnsureStreamsOrOnlyCheck(ctx context.Context) error { return c.link.EnsureStreams(ctx) }

// CheckEmbeddedStore returns an error while the embedded server can't write. With an external server it returns nil.
func (c *Conn) CheckEmbeddedStore() error { return c.link.Server.Check() }

// RecoverEmbeddedStoreAfterDiskErrors runs until ctx ends, or returns an error if waiting for disk space won't help.
func (c *Conn) RecoverEmbeddedStoreAfterDiskErrors(ctx context.Context) error {
	return c.link.RecoverStore(ctx)
}

// AcceptOlderFacts is for a restored store: a backup copies the facts first, while the journal grows.
func (c *Conn) AcceptOlderFacts(ctx context.Context) error {
	return c.link.Store().AcceptOlderFacts(ctx)
}

// MarkRestored makes the next active daemon page, and doubt the rollback targets that it knows from the backup.
func (c *Conn) MarkRestored(ctx context.Context, backupAt time.Time) error {
	return c.link.Store().MarkRestored(ctx, backupAt)
}

// Journal returns the journal of this connection.
func (c *Conn) Journal(ctx context.Context) (*Journal, error) { return journal.Open(ctx, c.link) }

// FactStore returns the fact store of this connection. Each partition has its own.
func (c *Conn) FactStore(ctx context.Context) (*FactStore, error) {
	return cluster.OpenFacts(ctx, c.link)
}

// NewLease returns the lease. Call RunWheneverHeld to acquire it.
func (c *Conn) NewLease(ctx context.Context, timing LeaseTiming) (*Lease, error) {
	return cluster.NewLease(ctx, c.link, timing)
}

// NewClaimRegistry reads all claims. Call FollowClaims to keep them current.
func (c *Conn) NewClaimRegistry(ctx context.Context) (*ClaimRegistry, error) {
	return cluster.NewClaimRegistry(ctx, c.link)
}

// NewEventConsumer returns a consumer of deployment events. Call Run to start it.
func (c *Conn) NewEventConsumer(cfg EventConsumerConfig) *EventConsumer {
	return intake.NewConsumer(c.link, cfg)
}

// PublishEvent returns nil once the events' stream, or a stream that it sources, has stored the message.
func (c *Conn) PublishEvent(ctx context.Context, subject string, headers map[string][]string, data []byte) error {
	return intake.Publish(ctx, c.link, subject, headers, data)
}

// HasPartitionHandledEvent reports whether the partition is done with the event and all before it.
func (c *Conn) HasPartitionHandledEvent(ctx context.Context, partition string, seq uint64) (bool, error) {
	return intake.HasPartitionHandled(ctx, c.link, partition, seq)
}

// StoreHTTPDeadLetter stores an event that was refused over HTTP, and returns its number.
func (c *Conn) StoreHTTPDeadLetter(ctx context.Context, letter DeadLetter) (uint64, error) {
	return intake.StoreHTTPDeadLetter(ctx, c.link, letter)
}

// ListDeadLetters returns up to limit of the newest dead letters, oldest first and without their bodies.
func (c *Conn) ListDeadLetters(ctx context.Context, limit int) ([]DeadLetter, error) {
	return intake.ListDeadLetters(ctx, c.link, limit)
}

// ReadDeadLetter returns a dead letter, or ErrDeadLetterNotFound.
func (c *Conn) ReadDeadLetter(ctx context.Context, seq uint64) (DeadLetter, error) {
	return intake.ReadDeadLetter(ctx, c.link, seq)
}

// ReadOriginalEvent returns the message in the events' stream that became this dead letter.
func (c *Conn) ReadOriginalEvent(ctx context.Context, letter DeadLetter) (ReceivedMessage, error) {
	return intake.ReadOriginalEvent(ctx, c.link, letter)
}

// NewEntryDispatcherWithConsumers creates the consumers of the channels.
func (c *Conn) NewEntryDispatcherWithConsumers(ctx context.Context, cfg EntryDispatcherConfig, channels ...EntrySubscriber) (*EntryDispatcher, error) {
	return dispatch.New(ctx, c.link, cfg, channels...)
}

// StartDeskServer serves the API for commands and tools. The returned stop waits for running requests.
func (c *Conn) StartDeskServer(cfg DeskServerConfig) (stop func() error, err error) {
	return desk.Serve(c.link, cfg)
}

// NewDeskRouter returns a client like NewSigningDeskClient, or like NewUnsignedDeskClient if key is nil.
func (c *Conn) NewDeskRouter(key *signing.PrivateKey, cluster string) watcher.Desk {
	return desk.NewRouter(c.link, key, cluster)
}

// StartDeadLetterReplayServer answers RequestDeadLetterReplay until ctx ends. It removes the dead letters that replay accepts.
func (c *Conn) StartDeadLetterReplayServer(ctx context.Context, replay ReplayDeadLetterFunc) error {
	return desk.ServeReplays(ctx, c.link, replay)
}

// RequestDeadLetterReplay asks the active daemon to handle a dead letter again, and returns its answer.
func (c *Conn) RequestDeadLetterReplay(ctx context.Context, seq uint64) (string, error) {
	return desk.RequestReplay(ctx, c.link, seq)
}

// StartPreparationServer serves bakewatch.ready.*.* and bakewatch.evidence.*.* until ctx ends.
func (c *Conn) StartPreparationServer(ctx context.Context, handle PreparationHandler) error {
	return desk.ServePreparations(ctx, c.link, handle)
}

// AskReady asks whether the version may be deployed now. The key may be nil. failsOpen says that the caller would go ahead
// without an answer.
func (c *Conn) AskReady(ctx context.Context, key *signing.PrivateKey, d rules.Deployment, failsOpen bool) (watcher.ReadyAnswer, error) {
	return desk.AskReady(ctx, c.link, key, d, failsOpen)
}

// ReportEvidence records d.Evidence for the version. The key may be nil.
func (c *Conn) ReportEvidence(ctx context.Context, key *signing.PrivateKey, d rules.Deployment) (watcher.EvidenceReceipt, error) {
	return desk.ReportEvidence(ctx, c.link, key, d)
}
