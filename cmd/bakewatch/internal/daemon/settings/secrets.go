package settings

import (
	"strings"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// sourceSecret authenticates the senders of one [events.NAME].
type sourceSecret struct {
	web.EventSecret
	// The first key signs the source's events in the stream, as an announcer's key does. It is derived from
	// the secret, so all replicas have it, and NATS holds nothing with which to forge a signature.
	// That of the old secret follows, for events that still wait.
	signingKeys []func() (signing.PrivateKey, error)
}

func newSourceSecret(secret web.EventSecret, source, cluster string) *sourceSecret {
	known := &sourceSecret{EventSecret: secret}
	for _, from := range []outbound.Secret{secret.Secret, secret.Old} {
		if !from.IsZero() {
			known.signingKeys = append(known.signingKeys, sync.OnceValues(func() (signing.PrivateKey, error) {
				return signing.DeriveKey(from.Reveal(), "source "+source+" of "+cluster)
			}))
		}
	}
	return known
}

// ListSecrets returns those of all sources.
func (f *Snapshot) ListSecrets() (secrets []web.EventSecret) {
	for _, source := range f.EventCatalog().Sources {
		if secret := f.Secrets[source.Name]; secret != nil {
			secrets = append(secrets, secret.EventSecret)
		}
	}
	return secrets
}

// EventCatalog returns the sources of events.
func (f *Snapshot) EventCatalog() eventsource.Catalog { return f.DaemonConfig.Events }

// EventReader reads events with these sources and aliases.
func (f *Snapshot) EventReader() events.Reader {
	return events.Reader{Catalog: f.EventCatalog(), ResolveAliases: f.ResolveAliases}
}

// SignAsSource returns the headers of a signature, or none if the source has no secret.
func (f *Snapshot) SignAsSource(name string, content signing.SignedContent, at time.Time) (map[string][]string, error) {
	secret := f.Secrets[name]
	if secret == nil {
		return nil, nil
	}
	key, err := secret.signingKeys[0]()
	if err != nil {
		return nil, err
	}
	return key.Sign(content, at)
}

// FindSourceByKey returns the source that signs with the key, or nil.
func (f *Snapshot) FindSourceByKey(publicKey string) *eventsource.Source {
	for name, secret := range f.Secrets {
		for _, derive := range secret.signingKeys {
			if key, err := derive(); err == nil && key.PublicKey() == publicKey {
				return f.EventCatalog().SourceByName(name)
			}
		}
	}
	return nil
}

// minRedactedSecretLength keeps a secret such as "shop" from changing what an event says.
const minRedactedSecretLength = 12

// Redact is for senders that put a secret where it doesn't belong.
func (f *Snapshot) Redact(text string) string {
	for _, known := range f.Secrets {
		for _, secret := range []outbound.Secret{known.Secret, known.Old} {
			if len(secret.Reveal()) >= minRedactedSecretLength {
				text = strings.ReplaceAll(text, secret.Reveal(), secret.String())
			}
		}
	}
	return text
}
