package nats

import (
	"context"

	"github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/cluster"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/desk"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/dispatch"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/embedded"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/intake"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/journal"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/store"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/watcher"
)

// Each type is documented in the package of its job. Its exported fields and methods are public API.
type (
	// Keeper is [store.Keeper].
	Keeper = store.Keeper
	// KeeperConfig is [store.KeeperConfig].
	KeeperConfig = store.KeeperConfig
	// ReceivedMessage is [wire.Message].
	ReceivedMessage = wire.Message
	// StoreLockedError is [embedded.StoreLockedError].
	StoreLockedError = embedded.StoreLockedError
	// Config is [link.Config].
	Config = link.Config
	// TLSFiles is [link.TLSFiles].
	TLSFiles = link.TLSFiles
	// Journal is [journal.Journal].
	Journal = journal.Journal
	// IntegrityViolation is [journal.IntegrityViolation].
	IntegrityViolation = journal.IntegrityViolation
	// JournalVerificationReport is [journal.VerificationReport].
	JournalVerificationReport = journal.VerificationReport
	// Fact is [cluster.Fact].
	Fact = cluster.Fact
	// FactStore is [cluster.FactStore].
	FactStore = cluster.FactStore
	// Lease is [cluster.Lease].
	Lease = cluster.Lease
	// LeaseTiming is [cluster.LeaseTiming].
	LeaseTiming = cluster.LeaseTiming
	// ClaimRegistry is [cluster.ClaimRegistry].
	ClaimRegistry = cluster.ClaimRegistry
	// WantedService is [cluster.WantedService].
	WantedService = cluster.WantedService
	// PlanAliases is [cluster.PlanAliases].
	PlanAliases = cluster.PlanAliases
	// EventConsumer is [intake.Consumer].
	EventConsumer = intake.Consumer
	// EventConsumerConfig is [intake.ConsumerConfig].
	EventConsumerConfig = intake.ConsumerConfig
	// DeadLetter is [intake.DeadLetter].
	DeadLetter = intake.DeadLetter
	// EntryDispatcher is [dispatch.Dispatcher].
	EntryDispatcher = dispatch.Dispatcher
	// EntryDispatcherConfig is [dispatch.Config].
	EntryDispatcherConfig = dispatch.Config
	// EntrySubscriber is [dispatch.Subscriber].
	EntrySubscriber = dispatch.Subscriber
	// DeliverEntryFunc is [dispatch.DeliverFunc].
	DeliverEntryFunc = dispatch.DeliverFunc
	// DeskServerConfig is [desk.ServerConfig].
	DeskServerConfig = desk.ServerConfig
	// ClientSignatureRequirements is [desk.ClientSignatureRequirements].
	ClientSignatureRequirements = desk.ClientSignatureRequirements
	// PreparationRequest is [desk.PreparationRequest].
	PreparationRequest = desk.PreparationRequest
	// PreparationHandler is [desk.PreparationHandler].
	PreparationHandler = desk.PreparationHandler
	// ReplayDeadLetterFunc is [desk.ReplayFunc].
	ReplayDeadLetterFunc = desk.ReplayFunc
)

// Names of streams, facts and headers, defaults and limits.
const (
	DefaultDeploymentStreamName      = wire.DefaultEventStream
	JournalStreamName                = wire.JournalStream
	FactStreamName                   = wire.FactStream
	DeadLetterStreamName             = wire.DeadLetterStream
	EmbeddedServerMaxPayload         = embedded.MaxPayload
	DefaultTimeout                   = link.DefaultTimeout
	JournalMaxAge                    = link.JournalMaxAge
	AllEnvironments                  = cluster.AllEnvironments
	FactKindLastGoodPlan             = cluster.FactKindLastGoodPlan
	FactKindDisarm                   = cluster.FactKindDisarm
	FactKindHold                     = cluster.FactKindHold
	FactKindLease                    = cluster.FactKindLease
	FactKindSeenSignature            = cluster.FactKindSeenSignature
	FactKindSignedBody               = cluster.FactKindSignedBody
	FactKindVoteLinkKey              = cluster.FactKindVoteLinkKey
	FactKindLoginCookieKey           = cluster.FactKindLoginCookieKey
	FactKindLogout                   = cluster.FactKindLogout
	FactKindRollout                  = cluster.FactKindRollout
	FactKindLiveCheck                = cluster.FactKindLiveCheck
	DeadLetterHeaderReason           = intake.HeaderReason
	DeadLetterHeaderOriginalSubject  = intake.HeaderOriginalSubject
	DeadLetterHeaderOriginalSequence = intake.HeaderOriginalSequence
	DeadLetterHeaderTruncated        = intake.HeaderTruncated
)

// Errors to test for with errors.Is.
var (
	ErrEntriesLost          = store.ErrDamaged
	ErrNoDaemonUsesStoreDir = embedded.ErrNotRunning
	ErrFactNotFound         = cluster.ErrFactNotFound
	ErrFactExists           = cluster.ErrFactExists
	ErrLeaseLost            = cluster.ErrLeaseLost
	ErrMixedPartitioning    = cluster.ErrMixedPartitioning
	ErrDeadLetterNotFound   = intake.ErrDeadLetterNotFound
	ErrNoDaemonResponse     = desk.ErrNoDaemonResponse
	ErrOtherPartition       = desk.ErrOtherPartition
)

// DefaultEventSubjects returns the subjects of native events and of CDEvents about services.
func DefaultEventSubjects() []string { return link.DefaultEventSubjects() }

// LockStoreToRead keeps daemons out of a store directory, and changes nothing in it. The error is a *StoreLockedError
// if a daemon uses it.
func LockStoreToRead(store string) (unlock func(), _ error) { return embedded.LockToRead(store) }

// NewUnsignedDeskClient returns a client for the Desk of the active daemon.
func NewUnsignedDeskClient(nc *nats.Conn) watcher.Desk { return desk.NewClient(nc) }

// NewSigningDeskClient is like NewUnsignedDeskClient, but signs the requests that change something.
func NewSigningDeskClient(nc *nats.Conn, key signing.PrivateKey, cluster string) watcher.Desk {
	return desk.NewSigningClient(nc, key, cluster)
}

// FetchClientSignatureRequirements asks the active daemon whether to sign, and for which cluster.
func FetchClientSignatureRequirements(ctx context.Context, nc *nats.Conn) (ClientSignatureRequirements, error) {
	return desk.FetchSignatureRequirements(ctx, nc)
}
