package desk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// maxConcurrentPreparations is for each subject prefix. Further requests wait in their own subscription.
const maxConcurrentPreparations = 128

// ErrOtherPartition is returned by a PreparationHandler that leaves the reply to another partition.
var ErrOtherPartition = errors.New("another partition owns this service")

// PreparationRequest is a `ready` or an `evidence` request. Its body has the format of a deployment event.
type PreparationRequest struct {
	signing.SignedContent
	IsEvidence   bool
	EventSubject string // of the same lane
	Headers      map[string][]string
}

// PreparationHandler authenticates a request and returns the reply. It is called concurrently.
type PreparationHandler func(context.Context, PreparationRequest) (reply any, err error)

// ServePreparations serves bakewatch.ready.*.* and bakewatch.evidence.*.* until ctx ends. Unlike the desk, it
// handles requests concurrently, because an answer may wait for other servers. Every partition receives each request.
func ServePreparations(ctx context.Context, c *link.Conn, handle PreparationHandler) error {
	for _, prefix := range []string{wire.ReadyPrefix, wire.EvidencePrefix} {
		slots := make(chan struct{}, maxConcurrentPreparations)
		subscription, err := c.NATS.QueueSubscribe(prefix+"*.*", wire.AppendPartition(micro.DefaultQueueGroup, "-", c.Partition), c.GuardReplies(func(msg *nats.Msg) {
			slots <- struct{}{}
			go func() {
				defer func() { <-slots }()
				respondToPreparation(ctx, c, handle, prefix, msg)
			}()
		}))
		if err != nil {
			return fmt.Errorf("serve %s*.*: %w", prefix, err)
		}
		context.AfterFunc(ctx, func() { _ = subscription.Unsubscribe() })
		// What waits longer than this is late anyway.
		if err := subscription.SetPendingLimits(16*maxConcurrentPreparations, 16<<20); err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}

func respondToPreparation(serving context.Context, c *link.Conn, handle PreparationHandler, prefix string, msg *nats.Msg) {
	defer panics.Recover(nil)
	ctx, cancel := context.WithTimeout(serving, requestTimeout)
	defer cancel()
	reply, err := handle(ctx, PreparationRequest{
		SignedContent: signing.SignedContent{Subject: msg.Subject, Body: msg.Data}, Headers: msg.Header,
		IsEvidence: prefix == wire.EvidencePrefix, EventSubject: wire.EventPrefix + strings.TrimPrefix(msg.Subject, prefix),
	})
	var data []byte
	if err == nil {
		data, err = json.Marshal(reply)
	}
	if errors.Is(err, ErrOtherPartition) || err != nil && serving.Err() != nil || msg.Reply == "" {
		return
	}
	if err := respond(msg, data, err); err != nil {
		c.Log.Warn("can't respond to request", slog.String("subject", msg.Subject), slog.Any("error", err))
	}
}

// AskReady asks whether the version may be deployed now. The key may be nil. failsOpen says that the caller would go ahead
// without an answer.
func AskReady(ctx context.Context, c *link.Conn, key *signing.PrivateKey, d rules.Deployment, failsOpen bool) (watcher.ReadyAnswer, error) {
	return sendPreparation[watcher.ReadyAnswer](ctx, c.NATS, key, wire.ReadyPrefix, events.Request{Deployment: d, FailsOpen: failsOpen})
}

// ReportEvidence records d.Evidence for the version. The key may be nil.
func ReportEvidence(ctx context.Context, c *link.Conn, key *signing.PrivateKey, d rules.Deployment) (watcher.EvidenceReceipt, error) {
	return sendPreparation[watcher.EvidenceReceipt](ctx, c.NATS, key, wire.EvidencePrefix, events.Request{Deployment: d})
}

func sendPreparation[Reply any](ctx context.Context, nc *nats.Conn, key *signing.PrivateKey, prefix string, r events.Request) (reply Reply, err error) {
	msg := &nats.Msg{Subject: prefix + strings.TrimPrefix(events.SubjectFor(r.Deployment), wire.EventPrefix)}
	if msg.Data, err = events.EncodeRequest(r); err != nil {
		return reply, fmt.Errorf("%w: %w", watcher.ErrInvalidRequest, err)
	}
	if key != nil {
		if msg.Header, err = key.Sign(signing.SignedContent{Subject: msg.Subject, Body: msg.Data}, time.Now()); err != nil {
			return reply, err
		}
	}
	// NATS drops a forbidden request and says so only on the connection. That must not pass for an absent daemon.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	isForbidden := func() bool { return errors.Is(nc.LastError(), nats.ErrPermissionViolation) }
	defer time.AfterFunc(permissionErrorDelay, func() {
		if isForbidden() {
			cancel()
		}
	}).Stop()
	if reply, err = sendAndDecodeReply[Reply](ctx, nc, msg.Subject, msg); err != nil && isForbidden() {
		err = fmt.Errorf("%w: %w: allow it for this NATS user", watcher.ErrRefused, nc.LastError())
	}
	return reply, err
}

const permissionErrorDelay = 500 * time.Millisecond
