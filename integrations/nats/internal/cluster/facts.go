// Package cluster keeps what daemons share: facts, and on top of them the lease and the claims of partitions.
//
// Partitions are Bakewatches with their own plans on one NATS. They share the streams, so a lane keeps its history when
// it moves, and watch numbers are unique. Each has its own lease, facts, consumers and API subjects.
package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/watcher"
)

// Kinds of facts.
const (
	FactKindLastGoodPlan   = "plan"    // a service's last valid plan
	FactKindDisarm         = "disarm"  // why rollbacks are disarmed
	FactKindHold           = "hold"    // what a rollback has paused, such as auto-sync
	FactKindLease          = "lease"   // which daemon is active
	FactKindSeenSignature  = "signed"  // the key and id of a signed request, to detect replays
	FactKindSignedBody     = "body"    // when a source first received a signed body, to detect replays
	FactKindVoteLinkKey    = "link"    // the key that signs links for voting
	FactKindLoginCookieKey = "login"   // the key that encrypts login cookies
	FactKindLogout         = "logout"  // a session that was ended before it expired
	FactKindRollout        = "rollout" // what was announced last of a workload in Kubernetes
	FactKindLiveCheck      = "check"   // when a plan was last checked against Prometheus, or its owner got a digest
)

// Kinds of facts that all partitions share, like FactKindLease.
const (
	factKindClaims     = "claims" // which partitions have a plan for a service
	factKindEventClaim = "event"  // which partition handles an event that no plan covers
)

// Errors of Get and PutExpiringMarkerIfAbsent.
var (
	ErrFactNotFound = errors.New("no such fact")
	ErrFactExists   = errors.New("the fact already exists")
)

// Fact is a stored value.
type Fact struct {
	Kind      string
	Key       string
	Value     []byte
	Seq       uint64
	StoredAt  time.Time // on the server's clock
	IsDeleted bool      // set only by FollowFactsOfKind
}

// FactStore keeps the latest value for each kind and key in the stream BAKEWATCH_FACTS.
type FactStore struct {
	js     jetstream.JetStream
	stream jetstream.Stream
	log    *slog.Logger
	conn   *link.Conn
	// subjectPrefix keeps the facts of partitions apart.
	subjectPrefix string
}

// A deletion is a message, so that watchers notice it. It expires.
const (
	deletionMarkerHeader = "Bakewatch-Deleted"
	deletionMarkerTTL    = time.Hour
)

// OpenFacts returns the fact store of this connection. Each partition has its own.
func OpenFacts(ctx context.Context, c *link.Conn) (*FactStore, error) {
	stream, err := c.JS.Stream(ctx, wire.FactStream)
	if err != nil {
		return nil, fmt.Errorf("open the fact store: %w", err)
	}
	prefix := wire.FactPrefix
	if c.Partition != "" {
		prefix += c.Partition + "."
	}
	return &FactStore{js: c.JS, stream: stream, log: c.Log, conn: c, subjectPrefix: prefix}, nil
}

// sharedFacts returns the facts of no partition.
func (f *FactStore) sharedFacts() *FactStore {
	return &FactStore{js: f.js, stream: f.stream, log: f.log, conn: f.conn, subjectPrefix: wire.FactPrefix}
}

func (f *FactStore) factSubject(kind, key string) (string, error) {
	if !wire.IsToken(kind) {
		return "", fmt.Errorf("%q is not a valid kind of fact", kind)
	}
	token, err := wire.EncodeToken(key)
	if err != nil {
		return "", err
	}
	return f.subjectPrefix + kind + "." + token, nil
}

// Put stores a fact. The key may contain any characters, up to about 170 of those that must be
// escaped in a subject, or 512 others.
func (f *FactStore) Put(ctx context.Context, kind, key string, value []byte) error {
	return f.PutExpiring(ctx, kind, key, value, 0)
}

// PutExpiring is Put for a fact that expires after ttl (at least 1s), or never if ttl is 0.
func (f *FactStore) PutExpiring(ctx context.Context, kind, key string, value []byte, ttl time.Duration) error {
	_, err := f.publish(ctx, Fact{Kind: kind, Key: key, Value: value}, ttl)
	return describeFactError("put", kind, key, err)
}

// PutExpiringMarkerIfAbsent stores a fact without a value that expires after ttl (at least 1s). If the fact
// already exists, it returns ErrFactExists.
func (f *FactStore) PutExpiringMarkerIfAbsent(ctx context.Context, kind, key string, ttl time.Duration) error {
	_, err := f.putIfUnchanged(ctx, Fact{Kind: kind, Key: key}, ttl)
	if wire.IsConflict(err) {
		err = ErrFactExists
	}
	return describeFactError("put new", kind, key, err)
}

// Get returns a fact, or ErrFactNotFound.
func (f *FactStore) Get(ctx context.Context, kind, key string) (Fact, error) {
	fact, err := f.readLatestFactOrDeletion(ctx, kind, key)
	if err != nil || fact.IsDeleted {
		return Fact{}, describeFactError("get", kind, key, cmp.Or(err, ErrFactNotFound))
	}
	return fact, nil
}

// Delete deletes a fact. It succeeds if there is none.
func (f *FactStore) Delete(ctx context.Context, kind, key string) error {
	_, err := f.publish(ctx, Fact{Kind: kind, Key: key, IsDeleted: true}, deletionMarkerTTL)
	return describeFactError("delete", kind, key, err)
}

func describeFactError(verb, kind, key string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s fact %s %q: %w", verb, kind, key, err)
}

// ListFactsOfKind returns all facts of a kind, in the order of their last change.
func (f *FactStore) ListFactsOfKind(ctx context.Context, kind string) ([]Fact, error) {
	cfg, err := f.newFactConsumerConfig(kind)
	if err != nil {
		return nil, err
	}
	facts := map[string]Fact{}
	err = f.scanFacts(ctx, cfg, func(msg wire.Message) {
		if fact, ok := f.decodeFact(kind, msg); ok {
			facts[fact.Key] = fact
		}
	})
	if err != nil {
		return nil, fmt.Errorf("list facts of kind %s: %w", kind, f.conn.BlameOutage(err))
	}
	maps.DeleteFunc(facts, func(_ string, f Fact) bool { return f.IsDeleted })
	return slices.SortedFunc(maps.Values(facts), func(a, b Fact) int { return cmp.Compare(a.Seq, b.Seq) }), nil
}

// scanFacts also finds facts that are overwritten meanwhile, such as a lease. They move behind the end of a plain scan.
func (f *FactStore) scanFacts(ctx context.Context, cfg jetstream.OrderedConsumerConfig, each func(wire.Message)) error {
	filter, isSeen := cfg.FilterSubjects[0], map[string]bool{}
	var reached uint64
	err := wire.ScanSubject(ctx, f.stream, filter, cfg, func(msg wire.Message) {
		isSeen[msg.Subject], reached = true, msg.Seq
		each(msg)
	})
	if err != nil || reached == 0 {
		return err
	}
	end, err := wire.LastSeq(ctx, f.stream, filter)
	if err != nil || end <= reached {
		return err
	}
	// Another scan could be overtaken again.
	return f.readUnseenSubjects(ctx, filter, isSeen, each)
}

func (f *FactStore) readUnseenSubjects(ctx context.Context, filter string, isSeen map[string]bool, each func(wire.Message)) error {
	stream, err := f.js.Stream(ctx, wire.FactStream) // Info writes to its handle, and goroutines share f.stream
	if err != nil {
		return err
	}
	info, err := stream.Info(ctx, jetstream.WithSubjectFilter(filter))
	if err != nil {
		return err
	}
	for subject := range info.State.Subjects {
		if isSeen[subject] {
			continue
		}
		msg, err := stream.GetLastMsgForSubject(ctx, subject)
		if errors.Is(err, jetstream.ErrMsgNotFound) { // it has expired
			continue
		}
		if err != nil {
			return err
		}
		each(wire.FromStored(msg))
	}
	return nil
}

// FollowFactsOfKind calls each for all facts of a kind, and then for every change. It reconnects after
// errors, which can repeat facts, and returns nil when the context ends.
//
// Changes can arrive late. If you depend on a fact, also read it regularly.
func (f *FactStore) FollowFactsOfKind(ctx context.Context, kind string, each func(Fact)) error {
	cfg, err := f.newFactConsumerConfig(kind)
	if err != nil {
		return err
	}
	_ = wire.Retry(ctx, f.log.With(slog.String("kind", kind)), "can't watch facts", func(progressed func()) error { // only ctx ends it
		return wire.Scan(ctx, f.stream, cfg, wire.NoEnd, func(msg wire.Message) error {
			if fact, ok := f.decodeFact(kind, msg); ok {
				progressed()
				each(fact)
			}
			return nil
		})
	})
	return nil
}

// putIfUnchanged stores the fact if its Seq is still current (0: there is none), and returns the new one.
func (f *FactStore) putIfUnchanged(ctx context.Context, fact Fact, ttl time.Duration) (uint64, error) {
	return f.publish(ctx, fact, ttl, jetstream.WithExpectLastSequencePerSubject(fact.Seq))
}

func (f *FactStore) publish(ctx context.Context, fact Fact, ttl time.Duration, options ...jetstream.PublishOpt) (uint64, error) {
	subject, err := f.factSubject(fact.Kind, fact.Key)
	if err != nil {
		return 0, err
	}
	msg := &nats.Msg{Subject: subject, Data: fact.Value}
	if fact.IsDeleted {
		msg.Header = nats.Header{deletionMarkerHeader: {"1"}}
	}
	ack, err := f.js.PublishMsg(ctx, msg, append(options, jetstream.WithMsgTTL(ttl), jetstream.WithExpectStream(wire.FactStream))...)
	if err != nil {
		return 0, f.conn.BlameOutage(err)
	}
	return ack.Sequence, nil
}

// readLatestFactOrDeletion reads a fact's last message from the stream's leader. It can be a deletion.
func (f *FactStore) readLatestFactOrDeletion(ctx context.Context, kind, key string) (Fact, error) {
	subject, err := f.factSubject(kind, key)
	if err != nil {
		return Fact{}, err
	}
	msg, err := f.stream.GetLastMsgForSubject(ctx, subject)
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		return Fact{}, ErrFactNotFound
	}
	if err != nil {
		return Fact{}, f.conn.BlameOutage(err)
	}
	fact, _ := f.decodeFact(kind, wire.FromStored(msg)) // its subject was made from a key
	return fact, nil
}

func (f *FactStore) newFactConsumerConfig(kind string) (jetstream.OrderedConsumerConfig, error) {
	if !wire.IsToken(kind) {
		return jetstream.OrderedConsumerConfig{}, fmt.Errorf("%q is not a valid kind of fact", kind)
	}
	return jetstream.OrderedConsumerConfig{
		FilterSubjects: []string{f.subjectPrefix + kind + ".*"},
		DeliverPolicy:  jetstream.DeliverLastPerSubjectPolicy,
	}, nil
}

func (f *FactStore) decodeFact(kind string, msg wire.Message) (_ Fact, ok bool) {
	key, err := wire.DecodeToken(strings.TrimPrefix(msg.Subject, f.subjectPrefix+kind+"."))
	if err != nil {
		f.log.Warn("skipping unreadable fact", slog.String("subject", msg.Subject), slog.Any("error", err))
	}
	return Fact{Kind: kind, Key: key, Value: msg.Data, Seq: msg.Seq, StoredAt: msg.StoredAt, IsDeleted: msg.Headers.Get(deletionMarkerHeader) != ""}, err == nil
}

// replayProtectionTTL is how long the id of a request is stored. Afterwards, a copy is refused
// because of its age, even if the sender's clock was ahead.
const replayProtectionTTL = 2*signing.MaxSignatureAge + time.Minute

// StoreRequestIDOrRejectReplay refuses a request whose id was used before. Ids are stored as facts, so that a
// restart doesn't forget them.
func (f *FactStore) StoreRequestIDOrRejectReplay(ctx context.Context, signed signing.VerifiedSignature) error {
	err := f.PutExpiringMarkerIfAbsent(ctx, FactKindSeenSignature, signed.PublicKey+"."+signed.MessageID, replayProtectionTTL)
	if errors.Is(err, ErrFactExists) {
		return RefuseUnproven(fmt.Errorf("%w: the id %s is not new", signing.ErrReplayed, signed.MessageID))
	}
	return err
}

// RefuseUnproven refuses a request because of its signature.
func RefuseUnproven(err error) error {
	return fmt.Errorf("%w: the request %w: %w", watcher.ErrRefused, authority.ErrIdentityNotProven, err)
}

// InheritFactsOnce copies the facts of a kind from the time before partitions, at a partition's first start.
func (f *FactStore) InheritFactsOnce(ctx context.Context, kind string) error {
	const doneKind = "inherited"
	if _, err := f.Get(ctx, doneKind, kind); !errors.Is(err, ErrFactNotFound) {
		return err
	}
	facts, err := f.sharedFacts().ListFactsOfKind(ctx, kind)
	if err != nil {
		return err
	}
	for _, fact := range facts {
		if err := f.Put(ctx, kind, fact.Key, fact.Value); err != nil {
			return err
		}
	}
	return f.Put(ctx, doneKind, kind, nil)
}
