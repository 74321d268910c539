package intake

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/oncall"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// Preparations answers `ready` and `evidence` requests. It trusts the senders whose events are trusted.
type Preparations struct {
	*Receiver
	OnCall      *oncall.Tracker
	ActiveOwner func(context.Context) (*loop.Owner, error) // fails on a standby

	foldedMu    sync.Mutex
	foldedLanes map[rules.LaneID]*foldedLane
}

// preparationRequest is a `ready` or an `evidence` request that was read and authenticated.
type preparationRequest struct {
	deployment rules.Deployment
	senderName string
	failsOpen  bool
	// distrust says why the sender may not announce the deployment. Such a request changes nothing.
	distrust error
}

func readPreparation(f *settings.Snapshot, eventSubject string, body []byte) (preparationRequest, error) {
	deployment, err := f.EventReader().ReadRequest(eventSubject, []byte(f.Redact(string(body))))
	if err != nil {
		return preparationRequest{}, fmt.Errorf("%w: %w", watcher.ErrInvalidRequest, err)
	}
	return preparationRequest{deployment: deployment, senderName: markClaimedName(f, deployment.DeployedBy), failsOpen: events.DoesRequestFailOpen(body)}, nil
}

// HandleNATS answers both kinds of requests.
func (p *Preparations) HandleNATS(ctx context.Context, owner *loop.Owner, in nats.PreparationRequest) (any, error) {
	config := p.Settings.Load()
	r, err := readPreparation(config, in.EventSubject, in.Body)
	if err != nil {
		return nil, err
	}
	if p.Partition.IsForeign(r.deployment.LaneID()) {
		return nil, nats.ErrOtherPartition
	}
	if trust := config.DaemonConfig.SignatureRequirements; trust.RequiresSignatures() {
		if r.senderName, r.distrust = p.identifyAnnouncer(ctx, in, r.deployment, trust.EventSigners); r.distrust != nil && in.IsEvidence {
			p.Log.Warn("request refused", "subject", in.Subject, "reason", r.distrust)
			p.Metrics.CountRefused("evidence")
		}
	}
	if in.IsEvidence {
		return p.recordEvidence(ctx, owner, r)
	}
	return p.answerReady(ctx, owner, r)
}

// identifyAnnouncer accepts each signature once, also across restarts.
func (p *Preparations) identifyAnnouncer(ctx context.Context, in nats.PreparationRequest, deployment rules.Deployment, announcers rules.TrustedEventSigners) (string, error) {
	signed, err := signing.VerifySignature(in.SignedContent, in.Headers)
	if err != nil {
		return "", err
	}
	if err := signed.CheckFreshness(time.Now()); err != nil && signed.CheckFreshness(p.Clock.Now()) != nil {
		return "", err
	}
	name, err := announcers.FindAuthorizedSigner(signed.PublicKey, deployment)
	if err != nil {
		return "", err
	}
	return name, p.Facts.StoreRequestIDOrRejectReplay(ctx, signed)
}

func (p *Preparations) recordEvidence(ctx context.Context, owner *loop.Owner, r preparationRequest) (watcher.EvidenceReceipt, error) {
	receipt := watcher.EvidenceReceipt{Lane: r.deployment.LaneID(), Version: r.deployment.Version}
	switch {
	case r.distrust != nil:
		return receipt, fmt.Errorf("%w: %s", watcher.ErrSenderNotTrusted, r.distrust.Error())
	case len(r.deployment.Evidence) == 0:
		return receipt, fmt.Errorf("%w: evidence is missing", watcher.ErrInvalidRequest)
	}
	candidate, err := owner.Prepare(ctx, watcher.Preparation{Deployment: r.deployment, SenderName: r.senderName})
	if err == nil {
		receipt.TestResults, receipt.Note = candidate.TestResults, owner.DescribeUseOfEvidence(candidate)
	}
	return receipt, err
}

// HasSourceSecret implements web.PreparationReceiver.
func (p *Preparations) HasSourceSecret(name string) bool {
	return p.Settings.Load().Secrets[name] != nil
}

// AnswerReady implements web.PreparationReceiver.
func (p *Preparations) AnswerReady(ctx context.Context, in web.PreparationRequest) (watcher.ReadyAnswer, error) {
	return handlePreparationFromHTTP(ctx, p, in, false, p.answerReady)
}

// RecordEvidence implements web.PreparationReceiver.
func (p *Preparations) RecordEvidence(ctx context.Context, in web.PreparationRequest) (watcher.EvidenceReceipt, error) {
	in.Query = nil // only the body counts
	return handlePreparationFromHTTP(ctx, p, in, true, p.recordEvidence)
}

func handlePreparationFromHTTP[Reply any](ctx context.Context, p *Preparations, in web.PreparationRequest, isEvidence bool, handle func(context.Context, *loop.Owner, preparationRequest) (Reply, error)) (reply Reply, err error) {
	config := p.Settings.Load()
	r, err := authenticateAndReadPreparation(config, in, isEvidence)
	if err != nil {
		return reply, err
	}
	owner, err := p.ActiveOwner(ctx)
	if err != nil {
		return reply, err
	}
	if lane := r.deployment.LaneID(); p.Partition.IsForeign(lane) {
		return reply, fmt.Errorf("%w for %s: ask the partition %s", web.ErrOtherPartition, lane, p.Partition.Claims.OwnerOf(lane))
	}
	sent := httpEvent{Message: events.Message{SourceName: in.SourceName, Data: in.Body, StoredAt: time.Now()}, config: config}
	err = p.publishSignedBodyOnlyOnce(ctx, sent, func(time.Time) error {
		reply, err = handle(ctx, owner, r)
		return err
	})
	if replay, is := errors.AsType[unverifiedRequestError](err); is {
		err = fmt.Errorf("%w: %w", watcher.ErrSenderNotTrusted, replay)
	}
	return reply, err
}

func authenticateAndReadPreparation(f *settings.Snapshot, in web.PreparationRequest, isEvidence bool) (r preparationRequest, err error) {
	secret := f.Secrets[in.SourceName]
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
		r, err = readPreparationFromQuery(f, in)
	} else {
		r, err = readPreparation(f, "", in.Body)
	}
	r.failsOpen = r.failsOpen || in.Query.Get("fail_open") == "true"
	if err != nil {
		return r, err
	}
	if in.IsReadOnly && r.distrust == nil {
		r.distrust = errors.New("GET only reads")
	}
	if secret != nil {
		err = r.limitToSource(f.EventCatalog().SourceByName(in.SourceName), isEvidence)
	} else {
		err = r.limitWithoutSecret(f, in.AccessErr)
	}
	if err != nil {
		return r, fmt.Errorf("%w: %w", watcher.ErrSenderNotTrusted, err)
	}
	return r, nil
}

// readPreparationFromQuery accepts a missing version, because Flagger's webhooks don't know it.
func readPreparationFromQuery(f *settings.Snapshot, in web.PreparationRequest) (preparationRequest, error) {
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
	r, err := readPreparation(f, "", body)
	if in.Query.Get("version") == "" {
		r.deployment.Version, r.distrust = "", errors.New("the request names no version")
	}
	return r, err
}

// limitToSource fails if the request goes beyond the rights of the source that has sent it.
func (r *preparationRequest) limitToSource(source *eventsource.Source, isEvidence bool) error {
	r.senderName = source.Name
	switch d := r.deployment; {
	case !source.MayAnnounce(d):
		return fmt.Errorf("[events.%s] may not announce %s in %s", source.Name, d.Service, d.Environment)
	case (isEvidence || len(d.Evidence) > 0) && !source.May(eventsource.RightEvidence):
		return newMissingRightError(source, eventsource.RightEvidence)
	case source.May(eventsource.RightAnnounce):
	case isEvidence: // a scanner doesn't say who deploys, or what the release is about
		r.deployment = rules.Deployment{
			Service: d.Service, Environment: d.Environment, Version: d.Version, Strategy: d.Strategy, FeatureFlag: d.FeatureFlag,
			Commit: d.Commit, Artifact: d.Artifact, Evidence: d.Evidence, Repairs: d.Repairs,
		}
	case source.May(eventsource.RightRead) && len(d.Evidence) == 0:
		r.distrust = newMissingRightError(source, eventsource.RightAnnounce)
	default:
		return newMissingRightError(source, eventsource.RightAnnounce)
	}
	return nil
}

// limitWithoutSecret refuses the request if /events has a secret. Otherwise it distrusts one that /events would refuse.
func (r *preparationRequest) limitWithoutSecret(f *settings.Snapshot, accessErr error) error {
	file, guard := f.DaemonConfig, f.EventCatalog().SourceByPath(web.EventsPath)
	switch {
	case guard != nil && guard.HasSecret():
		return fmt.Errorf("the secret of [events.%s] is missing or wrong; for that of another source, add source=NAME", guard.Name)
	case r.distrust != nil:
	case file.SignatureRequirements.RequiresSignatures():
		r.distrust = errors.New("[trust] requires signatures, so add source=NAME and the secret of that [events.NAME]")
	default:
		r.distrust = accessErr
	}
	return nil
}

func newMissingRightError(source *eventsource.Source, right eventsource.Right) error {
	return fmt.Errorf("[events.%s] has no %q in may", source.Name, right)
}
