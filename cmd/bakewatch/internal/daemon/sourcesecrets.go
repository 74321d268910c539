package daemon

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/internal/userfile"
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

// readSourceSecrets leaves out the secrets that it can't read. Their sources then accept nothing.
func (f *activeConfig) readSourceSecrets(cluster string) (problems []error) {
	f.secretsBySource = map[string]*sourceSecret{}
	for _, source := range f.eventCatalog().Sources {
		switch secret, err := web.ReadEventSecret(source); {
		case err != nil:
			problems = append(problems, fmt.Errorf("[events.%s]: %w", source.Name, err))
		case !secret.IsZero():
			derive := func(from outbound.Secret) func() (signing.PrivateKey, error) {
				return sync.OnceValues(func() (signing.PrivateKey, error) {
					return signing.DeriveKey(from.Reveal(), "source "+source.Name+" of "+cluster)
				})
			}
			known := &sourceSecret{secret, []func() (signing.PrivateKey, error){derive(secret.Secret)}}
			if !secret.Old.IsZero() {
				known.signingKeys = append(known.signingKeys, derive(secret.Old))
			}
			f.secretsBySource[source.Name] = known
		}
	}
	return problems
}

func (f *activeConfig) listSecrets() (secrets []web.EventSecret) {
	for _, source := range f.eventCatalog().Sources {
		if secret := f.secretsBySource[source.Name]; secret != nil {
			secrets = append(secrets, secret.EventSecret)
		}
	}
	return secrets
}

func (f *activeConfig) eventCatalog() eventsource.Catalog { return f.loadedConfig.DaemonConfig.Events }

func (f *activeConfig) eventReader() events.Reader {
	return events.Reader{Catalog: f.eventCatalog(), ResolveAliases: f.resolveAliases}
}

// signAsSource returns the headers of a signature, or none if the source has no secret.
func (f *activeConfig) signAsSource(name string, content signing.SignedContent, at time.Time) (map[string][]string, error) {
	secret := f.secretsBySource[name]
	if secret == nil {
		return nil, nil
	}
	key, err := secret.signingKeys[0]()
	if err != nil {
		return nil, err
	}
	return key.Sign(content, at)
}

// findSourceByPublicKey returns the source that signs with the key, or nil.
func (f *activeConfig) findSourceByPublicKey(publicKey string) *eventsource.Source {
	for name, secret := range f.secretsBySource {
		for _, derive := range secret.signingKeys {
			if key, err := derive(); err == nil && key.PublicKey() == publicKey {
				return f.eventCatalog().SourceByName(name)
			}
		}
	}
	return nil
}

// minRedactedSecretLength keeps a secret such as "shop" from changing what an event says.
const minRedactedSecretLength = 12

// redactSecrets is for senders that put a secret where it doesn't belong.
func (f *activeConfig) redactSecrets(text string) string {
	for _, known := range f.secretsBySource {
		for _, secret := range []outbound.Secret{known.Secret, known.Old} {
			if len(secret.Reveal()) >= minRedactedSecretLength {
				text = strings.ReplaceAll(text, secret.Reveal(), secret.String())
			}
		}
	}
	return text
}

var credentialParameterName = regexp.MustCompile(`(?i)token|secret|passw|^(api.?)?key$|^auth$|^sig(nature)?$`)

// toMessageWithoutSecrets returns the parts of a request that may be read and stored. The source may be nil.
func (f *activeConfig) toMessageWithoutSecrets(in web.EventRequest, source *eventsource.Source) events.Message {
	msg := events.Message{Headers: map[string][]string{}, Query: url.Values{}, Data: []byte(f.redactSecrets(string(events.UnwrapFormPayload(userfile.Decode(in.Body)))))}
	if source != nil {
		msg.SourceName = source.Name
	}
	for name, values := range in.Headers {
		if f.eventCatalog().KeepsHeader(source, name) {
			for _, value := range values {
				msg.Headers[name] = append(msg.Headers[name], f.redactSecrets(value))
			}
		}
	}
	for name := range in.Query {
		if !credentialParameterName.MatchString(name) {
			msg.Query.Set(f.redactSecrets(name), f.redactSecrets(in.Query.Get(name)))
		}
	}
	return msg
}
