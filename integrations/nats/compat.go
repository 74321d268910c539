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
	Keeper                      = store.Keeper
	KeeperConfig                = store.KeeperConfig
	ReceivedMessage             = wire.Message
	StoreLockedError            = embedded.StoreLockedError
	Config                      = link.Config
	TLSFiles                    = link.TLSFiles
	Journal                     = journal.Journal
	DamagedEntryError           = journal.DamagedEntryError
	IntegrityViolation          = journal.IntegrityViolation
	JournalVerificationReport   = journal.VerificationReport
	Fact                        = cluster.Fact
	FactStore                   = cluster.FactStore
	Lease                       = cluster.Lease
	LeaseTiming                 = cluster.LeaseTiming
	LeaseRecord                 = cluster.LeaseRecord
	ClaimRegistry               = cluster.ClaimRegistry
	WantedService               = cluster.WantedService
	PlanAliases                 = cluster.PlanAliases
	EventConsumer               = intake.Consumer
	EventConsumerConfig         = intake.ConsumerConfig
	DeadLetter                  = intake.DeadLetter
	EntryDispatcher             = dispatch.Dispatcher
	EntryDispatcherConfig       = dispatch.Config
	EntrySubscriber             = dispatch.Subscriber
	DeliverEntryFunc            = dispatch.DeliverFunc
	DeskServerConfig            = desk.ServerConfig
	ClientSignatureRequirements = desk.ClientSignatureRequirements
	PreparationRequest          = desk.PreparationRequest
	PreparationHandler          = desk.PreparationHandler
	ReplayDeadLetterFunc        = desk.ReplayFunc
)

// Names of streams, facts and headers, defaults and limits.
const (
	DefaultDeploymentStreamName      = wire.DefaultEventStream
	JournalStreamName                = wire.JournalStream
	FactStreamName                   = wire.FactStream
	DeadLetterStreamName             = wire.DeadLetterStream
	EmbeddedServerMaxPayload         = embedded.MaxPayload
	DefaultListenAddress             = link.DefaultListenAddress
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
	FactKindRollout                  = cluster.FactKindRollout
	FactKindLiveCheck                = cluster.FactKindLiveCheck
	DeadLetterHeaderReason           = intake.HeaderReason
	DeadLetterHeaderOriginalSubject  = intake.HeaderOriginalSubject
	DeadLetterHeaderOriginalPath     = intake.HeaderOriginalPath
	DeadLetterHeaderOriginalStream   = intake.HeaderOriginalStream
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
