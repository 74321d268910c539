package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// preparationRequest is a `ready` or an `evidence` request that was read and authenticated.
type preparationRequest struct {
	deployment rules.Deployment
	senderName string
	failsOpen  bool
	// distrust says why the sender may not announce the deployment. Such a request changes nothing.
	distrust error
}

func (f *activeConfig) readPreparation(eventSubject string, body []byte) (preparationRequest, error) {
	deployment, err := f.eventReader().ReadRequest(eventSubject, []byte(f.redactSecrets(string(body))))
	if err != nil {
		return preparationRequest{}, fmt.Errorf("%w: %w", watcher.ErrInvalidRequest, err)
	}
	return preparationRequest{deployment: deployment, senderName: f.markClaimedName(deployment.DeployedBy), failsOpen: events.DoesRequestFailOpen(body)}, nil
}

func (d *Daemon) handlePreparationFromNATS(ctx context.Context, owner *loop.Owner, in nats.PreparationRequest) (any, error) {
	config := d.activeConfig.Load()
	r, err := config.readPreparation(in.EventSubject, in.Body)
	if err != nil {
		return nil, err
	}
	if d.isLaneOfOtherPartition(r.deployment.LaneID()) {
		return nil, nats.ErrOtherPartition
	}
	if trust := config.loadedConfig.DaemonConfig.SignatureRequirements; trust.RequiresSignatures() {
		if r.senderName, r.distrust = d.identifyAnnouncer(ctx, in, r.deployment, trust.EventSigners); r.distrust != nil && in.IsEvidence {
			d.cfg.Log.Warn("request refused", "subject", in.Subject, "reason", r.distrust)
			d.metrics.countUnauthenticatedRequest("evidence")
		}
	}
	if in.IsEvidence {
		return d.recordEvidence(ctx, owner, r)
	}
	return d.answerReady(ctx, owner, r)
}

// identifyAnnouncer accepts each signature once, also across restarts.
func (d *Daemon) identifyAnnouncer(ctx context.Context, in nats.PreparationRequest, deployment rules.Deployment, announcers rules.TrustedEventSigners) (string, error) {
	signed, err := signing.VerifySignature(in.SignedContent, in.Headers)
	if err != nil {
		return "", err
	}
	if err := signed.CheckFreshness(time.Now()); err != nil && signed.CheckFreshness(d.clock.now()) != nil {
		return "", err
	}
	name, err := announcers.FindAuthorizedSigner(signed.PublicKey, deployment)
	if err != nil {
		return "", err
	}
	return name, d.factStore.StoreRequestIDOrRejectReplay(ctx, signed)
}

func (d *Daemon) recordEvidence(ctx context.Context, owner *loop.Owner, r preparationRequest) (watcher.EvidenceReceipt, error) {
	receipt := watcher.EvidenceReceipt{Lane: r.deployment.LaneID(), Version: r.deployment.Version}
	switch {
	case r.distrust != nil:
		return receipt, fmt.Errorf("%w: %s", watcher.ErrSenderNotTrusted, r.distrust.Error())
	case len(r.deployment.Evidence) == 0:
		return receipt, fmt.Errorf("%w: evidence is missing", watcher.ErrInvalidRequest)
	}
	candidate, err := owner.Prepare(ctx, watcher.Preparation{Deployment: r.deployment, SenderName: r.senderName})
	receipt.TestResults = candidate.TestResults
	return receipt, err
}

// httpPreparationReceiver trusts the senders whose events are trusted.
type httpPreparationReceiver struct{ *Daemon }

// HasSourceSecret implements web.PreparationReceiver.
func (h httpPreparationReceiver) HasSourceSecret(name string) bool {
	return h.activeConfig.Load().secretsBySource[name] != nil
}

// AnswerReady implements web.PreparationReceiver.
func (h httpPreparationReceiver) AnswerReady(ctx context.Context, in web.PreparationRequest) (watcher.ReadyAnswer, error) {
	return handlePreparationFromHTTP(ctx, h.Daemon, in, false, h.answerReady)
}

// RecordEvidence implements web.PreparationReceiver.
func (h httpPreparationReceiver) RecordEvidence(ctx context.Context, in web.PreparationRequest) (watcher.EvidenceReceipt, error) {
	in.Query = nil // only the body counts
	return handlePreparationFromHTTP(ctx, h.Daemon, in, true, h.recordEvidence)
}

func handlePreparationFromHTTP[Reply any](ctx context.Context, d *Daemon, in web.PreparationRequest, isEvidence bool, handle func(context.Context, *loop.Owner, preparationRequest) (Reply, error)) (reply Reply, err error) {
	config := d.activeConfig.Load()
	r, err := config.authenticateAndReadPreparation(in, isEvidence)
	if err != nil {
		return reply, err
	}
	owner, err := d.ownerIfActiveReplica(ctx)
	if err != nil {
		return reply, err
	}
	if lane := r.deployment.LaneID(); d.isLaneOfOtherPartition(lane) {
		return reply, fmt.Errorf("%w for %s: ask the partition %s", watcher.ErrNotActive, lane, d.claims.OwnerOf(lane))
	}
	sent := httpEvent{Message: events.Message{SourceName: in.SourceName, Data: in.Body, StoredAt: time.Now()}, config: config}
	err = d.publishSignedBodyOnlyOnce(ctx, sent, func(time.Time) error {
		reply, err = handle(ctx, owner, r)
		return err
	})
	if replay, is := errors.AsType[unverifiedRequestError](err); is {
		err = fmt.Errorf("%w: %w", watcher.ErrSenderNotTrusted, replay)
	}
	return reply, err
}

func (f *activeConfig) authenticateAndReadPreparation(in web.PreparationRequest, isEvidence bool) (r preparationRequest, err error) {
	secret := f.secretsBySource[in.SourceName]
	if in.SourceName != "" {
		if err = errors.New("source must be an [events.NAME] with a secret or token"); secret != nil {
			err = secret.Authenticate(in.EventRequest)
		}
		if err != nil {
			return r, fmt.Errorf("%w: %w", watcher.ErrSenderNotTrusted, err)
		}
	}
	isBodySigned := secret != nil && secret.SignsBody() // the query isn't
	if in.IsReadOnly || in.Query.Has("service") && !isBodySigned {
		r, err = f.readPreparationFromQuery(in)
	} else {
		r, err = f.readPreparation("", in.Body)
	}
	r.failsOpen = r.failsOpen || in.Query.Get("fail_open") == "true"
	if err != nil {
		return r, err
	}
	if in.IsReadOnly && r.distrust == nil {
		r.distrust = errors.New("GET only reads")
	}
	if secret != nil {
		err = r.limitToSource(f.eventCatalog().SourceByName(in.SourceName), isEvidence)
	} else {
		err = r.limitWithoutSecret(f, in.AccessErr, isEvidence)
	}
	if err != nil {
		return r, fmt.Errorf("%w: %w", watcher.ErrSenderNotTrusted, err)
	}
	return r, nil
}

// readPreparationFromQuery accepts a missing version, because Flagger's webhooks don't know it.
func (f *activeConfig) readPreparationFromQuery(in web.PreparationRequest) (preparationRequest, error) {
	fields := map[string]string{"version": "unknown"}
	for _, name := range []string{"service", "environment", "version", "strategy", "flag"} {
		if value := in.Query.Get(name); value != "" {
			fields[name] = value
		}
	}
	body, err := json.Marshal(fields)
	if err != nil {
		return preparationRequest{}, err
	}
	r, err := f.readPreparation("", body)
	if in.Query.Get("version") == "" {
		r.deployment.Version, r.distrust = "", errors.New("the request names no version")
	}
	return r, err
}
