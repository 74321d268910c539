package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/store"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
)

const oneDay = 24 * time.Hour

// JournalMaxAge is how long the journal keeps an entry by default.
const JournalMaxAge = 400 * oneDay

// DefaultEventSubjects returns the subjects of native events and of CDEvents about services.
func DefaultEventSubjects() []string { return []string{"deployments.>", "dev.cdevents.service.>"} }

func isReservedStream(stream string) bool {
	return stream == wire.JournalStream || stream == wire.FactStream || stream == wire.DeadLetterStream
}

// requiredStream is a stream that Bakewatch needs, with its settings.
type requiredStream struct {
	jetstream.StreamConfig
	isOperatorOwned bool // Bakewatch checks the stream, but never changes it
}

func (c *Conn) requiredStreams() []requiredStream {
	return []requiredStream{
		{isOperatorOwned: c.ExistingEventStream != "", StreamConfig: jetstream.StreamConfig{
			Name:        c.EventStream(),
			Description: "Deployment events",
			Subjects:    c.EventSubjects,
			MaxAge:      7 * oneDay,
			Replicas:    c.ReplicasOfNewStreams,
		}},
		{StreamConfig: jetstream.StreamConfig{
			Name:        wire.JournalStream,
			Description: "Bakewatch's journal: observations, decisions and actions",
			Subjects:    []string{wire.JournalPrefix + ">"},
			MaxAge:      cmp.Or(c.Retention, JournalMaxAge),
			DenyDelete:  true,
			DenyPurge:   true,
			Replicas:    c.ReplicasOfNewStreams,
		}},
		{StreamConfig: jetstream.StreamConfig{
			Name:              wire.FactStream,
			Description:       "Bakewatch's state: the latest value of each key",
			Subjects:          []string{wire.FactPrefix + ">"},
			MaxMsgsPerSubject: 1,
			AllowMsgTTL:       true,
			Replicas:          c.ReplicasOfNewStreams,
		}},
		{StreamConfig: jetstream.StreamConfig{
			Name:        wire.DeadLetterStream,
			Description: "Rejected deployment events, with the reason in a header",
			Subjects:    []string{wire.DeadLetters},
			MaxAge:      30 * oneDay,
			Replicas:    c.ReplicasOfNewStreams,
		}},
	}
}

// EventStream returns the name of the stream of deployment events.
func (c *Conn) EventStream() string {
	return cmp.Or(c.ExistingEventStream, wire.DefaultEventStream)
}

// EnsureStreams checks the settings of all streams. If allowed, it first creates or updates
// them. It waits up to externalClusterStartTimeout for a cluster that is starting, and returns all
// problems at once.
func (c *Conn) EnsureStreams(ctx context.Context) error {
	if err := checkServerVersion(c.NATS.ConnectedServerVersion()); err != nil {
		return fmt.Errorf("NATS at %s: %w", c.displayAddress(), err)
	}
	ctx, cancel := context.WithTimeout(ctx, max(c.Timeout, externalClusterStartTimeout))
	defer cancel()
	var errs []error
	for _, want := range c.requiredStreams() {
		if err := c.ensureStreamDuringClusterStart(ctx, want); errors.Is(err, store.ErrNewerFormat) {
			return err
		} else if err != nil {
			errs = append(errs, c.explainSilence(err))
		}
	}
	return errors.Join(errs...)
}

func (c *Conn) ensureStreamOrOnlyCheck(ctx context.Context, want requiredStream) error {
	mayCreate := !want.isOperatorOwned && (c.IsEmbedded() || c.CreateStreams)
	stream, err := c.JS.Stream(ctx, want.Name)
	switch {
	case errors.Is(err, jetstream.ErrStreamNotFound) && mayCreate:
		return c.createStream(ctx, want)
	case errors.Is(err, jetstream.ErrStreamNotFound):
		return c.newMissingStreamError(ctx, want)
	case errors.Is(err, nats.ErrNoResponders):
		return fmt.Errorf("stream %s: %w; check that JetStream is enabled, and domain in [nats]", want.Name, err)
	case errors.Is(err, jetstream.ErrJetStreamNotEnabled), errors.Is(err, jetstream.ErrJetStreamNotEnabledForAccount):
		return fmt.Errorf("NATS at %s: JetStream is not enabled for this account: %w", c.displayAddress(), err)
	case err != nil:
		return fmt.Errorf("stream %s: %w", want.Name, err)
	}
	if err := c.Store().CheckFormat(ctx); err != nil {
		return err
	}
	have := stream.CachedInfo()
	if mayCreate {
		if have, err = c.updateStream(ctx, want, have); err != nil {
			return err
		}
	}
	found := checkStream(want, have, c.listInputs(ctx, have.Config, maxSourceDepth), !c.IsEmbedded())
	if want.Name == wire.JournalStream && !mayCreate && c.Retention > 0 && have.Config.MaxAge != c.Retention {
		found.addWarning("retention in [nats] has no effect without create_streams; set max_age of the stream to %s", model.Duration(c.Retention))
	}
	if want.isOperatorOwned {
		c.lackedSubjects = found.lackedSubjects
	}
	for _, warning := range found.warnings {
		c.Log.Warn(warning, slog.String("stream", want.Name))
	}
	return errors.Join(found.fatalErrs...)
}

func (c *Conn) createStream(ctx context.Context, want requiredStream) error {
	c.limitSize(&want.StreamConfig)
	_, err := c.JS.CreateStream(ctx, want.StreamConfig)
	if err == nil {
		return nil
	}
	if errors.Is(err, &jetstream.APIError{ErrorCode: jetStreamCodeNeedsMaxBytes}) {
		return fmt.Errorf("create stream %s: this account requires a size; set max_bytes in [nats], such as 1073741824 for 1 GiB", want.Name)
	}
	if owner := c.findStreamWithAnySubject(ctx, want.Subjects); owner != "" {
		return newSubjectOverlapError(want, owner)
	}
	return fmt.Errorf("create stream %s: %w; see \"Limits\" in docs/reference/nats.md", want.Name, err)
}

const jetStreamCodeNeedsMaxBytes jetstream.ErrorCode = 10113

// limitSize never lowers a limit. A full stream refuses messages instead of dropping old ones, except for dead letters.
func (c *Conn) limitSize(stream *jetstream.StreamConfig) {
	if c.MaxStreamBytes == 0 {
		return
	}
	stream.MaxBytes = max(stream.MaxBytes, c.MaxStreamBytes)
	if stream.Name != wire.DeadLetterStream {
		stream.Discard = jetstream.DiscardNew
	}
}

// updateStream applies the required settings and keeps all others, such as size limits and a longer max_age.
func (c *Conn) updateStream(ctx context.Context, want requiredStream, have *jetstream.StreamInfo) (*jetstream.StreamInfo, error) {
	next := have.Config
	next.Subjects = want.Subjects
	if c.Partition != "" { // other partitions may need other subjects
		next.Subjects = slices.Concat(have.Config.Subjects, slices.DeleteFunc(slices.Clone(want.Subjects), func(s string) bool { return CoversSubject(have.Config.Subjects, s) }))
	}
	if next.MaxAge != 0 && (want.MaxAge == 0 || next.MaxAge < want.MaxAge) { // 0 is for ever
		next.MaxAge = want.MaxAge
	}
	if next.MaxMsgsPerSubject = want.MaxMsgsPerSubject; next.MaxMsgsPerSubject == 0 {
		next.MaxMsgsPerSubject = -1 // how the server reports "no limit"
	}
	next.AllowMsgTTL = next.AllowMsgTTL || want.AllowMsgTTL // the server doesn't allow turning it off
	next.DenyDelete = next.DenyDelete || want.DenyDelete
	next.DenyPurge = next.DenyPurge || want.DenyPurge
	next.AllowDirect = want.AllowDirect
	if next.MaxBytes > 0 {
		c.limitSize(&next)
	}
	if equalUpdatableSettings(next, have.Config) {
		return have, nil
	}
	c.Log.Info("updating stream", slog.String("stream", want.Name))
	stream, err := c.JS.UpdateStream(ctx, next)
	if err == nil {
		return stream.CachedInfo(), nil
	}
	if owner := c.findStreamWithAnySubject(ctx, want.Subjects); owner != "" && owner != want.Name {
		return nil, newSubjectOverlapError(want, owner)
	}
	return nil, fmt.Errorf("update stream %s: %w", want.Name, err)
}

func (c *Conn) newMissingStreamError(ctx context.Context, want requiredStream) error {
	if owner := c.findStreamWithAnySubject(ctx, want.Subjects); owner != "" {
		return newSubjectOverlapError(want, owner)
	}
	if want.isOperatorOwned {
		return fmt.Errorf("stream %s does not exist on NATS at %s; correct stream in [nats], or create it", want.Name, c.displayAddress())
	}
	return fmt.Errorf("stream %s does not exist on NATS at %s; "+
		"set create_streams = true in [nats], or create it with the subjects %s", want.Name, c.displayAddress(), strings.Join(want.Subjects, ", "))
}

// findStreamWithAnySubject returns a stream that already uses one of the subjects, or "".
func (c *Conn) findStreamWithAnySubject(ctx context.Context, subjects []string) string {
	for _, subject := range subjects {
		names := c.JS.StreamNames(ctx, jetstream.WithStreamListSubject(subject))
		for name := range names.Name() {
			return name
		}
	}
	return ""
}

func newSubjectOverlapError(want requiredStream, owner string) error {
	solution := "remove them from that stream"
	if !isReservedStream(want.Name) {
		solution = fmt.Sprintf("to use that stream for events, set stream = %q in [nats], or name a stream there that sources from it", owner)
	}
	return fmt.Errorf("can't create stream %s, because stream %s already has its subjects (%s); %s",
		want.Name, owner, strings.Join(want.Subjects, ", "), solution)
}

// Store says where the daemon's data is.
func (c *Conn) Store() store.Store {
	s := store.Store{JetStream: c.JS, Journal: wire.JournalStream, Facts: wire.FactStream, Events: c.EventStream()}
	if c.IsEmbedded() {
		s.Dir = c.StoreDir
	}
	return s
}

// externalClusterStartTimeout is how long Bakewatch waits for an external NATS cluster to form. The
// cluster often starts at the same time as Bakewatch, for example after a power failure.
const externalClusterStartTimeout = 30 * time.Second

// Errors of JetStream while a cluster is starting.
const (
	jetStreamCodeNoPeers     jetstream.ErrorCode = 10005 // fewer servers than replicas
	jetStreamCodeUnavailable jetstream.ErrorCode = 10008 // no leader yet
	jetStreamCodeNotLeader   jetstream.ErrorCode = 10009 // the leader is changing
)

// ensureStreamDuringClusterStart retries ensureStreamOrOnlyCheck while the cluster is starting. On a timeout, it
// returns the last error of ensureStreamOrOnlyCheck.
func (c *Conn) ensureStreamDuringClusterStart(ctx context.Context, want requiredStream) error {
	var lastErr error
	_ = wire.Retry(ctx, c.Log.With(slog.String("stream", want.Name)), "NATS is not ready for the stream", func(func()) error {
		attempt, cancel := context.WithTimeout(ctx, c.Timeout)
		defer cancel()
		if lastErr = c.ensureStreamOrOnlyCheck(attempt, want); lastErr != nil && !isClusterStartingError(lastErr) {
			return backoff.Permanent(lastErr)
		}
		return lastErr
	})
	return lastErr
}

func isClusterStartingError(err error) bool {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, nats.ErrTimeout) {
		return true // without a leader, requests time out
	}
	var refused *jetstream.APIError
	return errors.As(err, &refused) && (refused.ErrorCode == jetStreamCodeNoPeers ||
		refused.ErrorCode == jetStreamCodeUnavailable || refused.ErrorCode == jetStreamCodeNotLeader)
}
