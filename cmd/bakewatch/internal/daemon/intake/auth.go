package intake

import (
	"errors"
	"fmt"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// errEventNotTrusted means that an event is valid, but not signed by an authorized key.
var errEventNotTrusted = errors.New("not trusted")

// authenticateEvent notes who has signed the event, and fails if a required signature isn't valid. Its age counts up to
// when NATS received it, so that events may wait or be delivered again.
func (r *Receiver) authenticateEvent(in nats.ReceivedMessage, deployment *rules.Deployment) error {
	config := r.Settings.Load()
	trust := config.DaemonConfig.SignatureRequirements
	sender, err := r.identifySigner(in, deployment, trust.EventSigners)
	switch arrivedAt := config.EventCatalog().SourceBySubject(in.Subject); {
	case err == nil:
		deployment.ProvenSender = sender
	case trust.RequiresSignatures():
		return fmt.Errorf("%w: %w", errEventNotTrusted, err)
	case arrivedAt == nil || arrivedAt.Name != deployment.EventSource: // NATS permissions guard a source's own subject
		deployment.EventSource = markClaimedName(config, deployment.EventSource)
	}
	return nil
}

// markClaimedName keeps a claim from looking like a sender that can prove its name.
func markClaimedName(f *settings.Snapshot, name string) string {
	if f.Secrets[name] != nil {
		return name + " (not proven)"
	}
	return name
}

func (r *Receiver) identifySigner(in nats.ReceivedMessage, deployment *rules.Deployment, announcers rules.TrustedEventSigners) (string, error) {
	attributes, err := events.CloudEventHeadersByLowerCaseName(in.Headers)
	if err != nil {
		return "", err
	}
	signed, err := signing.VerifySignature(signing.SignedContent{Subject: in.Subject, Headers: attributes, Body: in.Data}, in.Headers)
	if err != nil {
		return "", err
	}
	// While this machine's clock is off, a sender may or may not share it.
	storedAt := r.Clock.CorrectTimestamp(in.StoredAt)
	if err := signed.CheckFreshness(storedAt); err != nil && signed.CheckFreshness(in.StoredAt) != nil {
		return "", err
	}
	name, err := announcers.FindAuthorizedSigner(signed.PublicKey, *deployment)
	if err != nil {
		if source := r.Settings.Load().FindSourceByKey(signed.PublicKey); source != nil {
			name, err = source.Name, limitEventToSource(deployment, source)
		}
	}
	if err != nil {
		return "", err
	}
	return name, r.eventReplayDetector.CheckReplayAndRemember(signed, in.Seq, storedAt)
}

// limitEventToSource drops evidence that the source may not give, so that the deployment is still watched.
func limitEventToSource(d *rules.Deployment, source *eventsource.Source) error {
	if !source.MayAnnounce(*d) || !source.May(eventsource.RightAnnounce) {
		return fmt.Errorf("[events.%s] may not announce %s in %s", source.Name, d.Service, d.Environment)
	}
	if !source.May(eventsource.RightEvidence) {
		d.Evidence = nil
	}
	return nil
}
