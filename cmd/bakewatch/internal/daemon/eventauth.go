package daemon

import (
	"errors"
	"fmt"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/rules"
)

// errEventNotTrusted means that an event is valid, but not signed by an authorized key.
var errEventNotTrusted = errors.New("not trusted")

// requiresSignatures reports whether events, votes and commands must be signed.
func (d *Daemon) requiresSignatures() bool {
	return d.activeConfig.Load().loadedConfig.DaemonConfig.SignatureRequirements.RequiresSignatures()
}

// currentPeopleDirectory returns the people in the daemon's file.
func (d *Daemon) currentPeopleDirectory() authority.PeopleDirectory {
	return authority.PeopleDirectory{PeopleByName: d.activeConfig.Load().loadedConfig.DaemonConfig.People, TrustsLocalNames: !d.requiresSignatures()}
}

func (d *Daemon) identifyPersonByProof(proof authority.IdentityProof) (string, error) {
	return d.currentPeopleDirectory().IdentifyPersonByProof(proof)
}

// checkEventSignatureIfRequired checks an event's signature, if signatures are required. Its age counts up to
// when NATS received it, so that events may wait or be delivered again.
func (d *Daemon) checkEventSignatureIfRequired(in nats.ReceivedMessage, deployment rules.Deployment) error {
	trust := d.activeConfig.Load().loadedConfig.DaemonConfig.SignatureRequirements
	if !trust.RequiresSignatures() {
		return nil
	}
	if err := d.authorizeAndRememberSignedEvent(in, deployment, trust.EventSigners); err != nil {
		return fmt.Errorf("%w: %w", errEventNotTrusted, err)
	}
	return nil
}

func (d *Daemon) authorizeAndRememberSignedEvent(in nats.ReceivedMessage, deployment rules.Deployment, announcers rules.TrustedEventSigners) error {
	attributes, err := events.CloudEventHeadersByLowerCaseName(in.Headers)
	if err != nil {
		return err
	}
	signed, err := signing.VerifySignature(signing.SignedContent{Subject: in.Subject, Headers: attributes, Body: in.Data}, in.Headers)
	if err != nil {
		return err
	}
	// While this machine's clock is off, a sender may or may not share it.
	storedAt := d.clock.correctTimestamp(in.StoredAt)
	if err := signed.CheckFreshness(storedAt); err != nil && signed.CheckFreshness(in.StoredAt) != nil {
		return err
	}
	if _, err := announcers.FindAuthorizedSigner(signed.PublicKey, deployment); err != nil {
		switch source := d.activeConfig.Load().findSourceByPublicKey(signed.PublicKey); {
		case source == nil:
			return err
		case !source.MayAnnounce(deployment):
			return fmt.Errorf("[events.%s] may not announce %s in %s", source.Name, deployment.Service, deployment.Environment)
		}
	}
	return d.eventReplayDetector.CheckReplayAndRemember(signed, in.Seq, storedAt)
}
