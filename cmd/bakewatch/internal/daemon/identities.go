package daemon

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/oidc"
	"github.com/bakewatch/bakewatch/integrations/web"
)

// identities lets people prove who they are, by a login or a personal link.
type identities struct {
	settings           *settings.Current
	factStore          *nats.FactStore
	role               *role
	log                *slog.Logger
	provider           *oidc.Provider // nil: people can't log in
	linkKey, cookieKey replicaSharedKey
}

// createIdentityProvider doesn't connect to the OpenID provider yet.
func (i *identities) createIdentityProvider(context.Context) error {
	if i.settings.AtStart.OIDCOptions == nil {
		return nil
	}
	options, ok := i.settings.AtStart.OIDCOptions.(*oidc.Options)
	if !ok {
		return fmt.Errorf("[http.oidc]: unexpected options %T", i.settings.AtStart.OIDCOptions)
	}
	issuer, err := options.NewProvider(i.settings.ExternalURL(web.LoginCallbackPath))
	if err != nil {
		return fmt.Errorf("[http.oidc]: %w", err)
	}
	i.provider = issuer
	return nil
}

// newLoginService returns nil if people can't log in with OpenID.
func (i *identities) newLoginService() *web.LoginService {
	options, ok := i.settings.AtStart.OIDCOptions.(*oidc.Options)
	if !ok {
		return nil
	}
	return &web.LoginService{
		IdentityProvider: i.provider, ExternalURL: i.settings.AtStart.HTTP.ExternalURL, SessionDuration: time.Duration(options.SessionDuration),
		ProviderSettingsID: strings.Join([]string{options.Issuer, options.ClientID, options.SubjectClaim}, "\n"),
		Logouts:            newLogouts(i.factStore),
		LoadCookieKey: func(ctx context.Context) ([]byte, error) {
			key, err := i.getOrCreateKey(ctx, &i.cookieKey, nats.FactKindLoginCookieKey)
			if err != nil {
				return nil, fmt.Errorf("key for login cookies: %w", err)
			}
			return key, nil
		},
	}
}

// waitForIdentityProvider retries until the OpenID provider answers, so that operators see a
// problem in the log before people need to log in.
func (i *identities) waitForIdentityProvider(ctx context.Context) error {
	if i.provider == nil {
		return nil
	}
	pace := backoff.NewExponentialBackOff(backoff.WithInitialInterval(5*time.Second), backoff.WithMaxInterval(time.Minute), backoff.WithMaxElapsedTime(0))
	err := backoff.RetryNotify(func() error { return i.provider.CheckMetadataAvailable(ctx) }, backoff.WithContext(pace, ctx), func(err error, pause time.Duration) {
		i.log.Warn("people can't log in: the OpenID provider doesn't answer", "err", err, "retry_in", pause)
	})
	if err == nil {
		i.log.Info("the OpenID provider is ready")
	}
	return nil //nolint:nilerr // the daemon stops
}

// newLinkSigner signs personal links. All replicas share the key.
func (i *identities) newLinkSigner(ctx context.Context) (*web.LinkSigner, error) {
	key, err := i.getOrCreateKey(ctx, &i.linkKey, nats.FactKindVoteLinkKey)
	if err != nil {
		return nil, fmt.Errorf("key for signing links: %w", err)
	}
	return web.NewLinkSigner(key, i.settings.AtStart.HTTP.ExternalURL)
}

// replicaSharedKey is a random key of web.SecretKeyLength bytes that all replicas share through
// NATS.
type replicaSharedKey struct {
	mu       sync.Mutex
	keyBytes []byte // nil: not loaded yet
	readAt   time.Time
}

const sharedKeyFactName = "key"

// sharedKeyMaxAge is how long a replica may still use a key that was replaced.
const sharedKeyMaxAge = time.Second

// ReplaceSharedKeys makes all personal links and login sessions invalid.
func ReplaceSharedKeys(ctx context.Context, facts *nats.FactStore) error {
	_, linkErr := storeNewKey(ctx, facts, nats.FactKindVoteLinkKey)
	_, loginErr := storeNewKey(ctx, facts, nats.FactKindLoginCookieKey)
	return cmp.Or(linkErr, loginErr)
}

// getOrCreateKey keeps the known key while NATS doesn't answer, so that people stay logged in.
func (i *identities) getOrCreateKey(ctx context.Context, k *replicaSharedKey, kind string) ([]byte, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.keyBytes != nil {
		if time.Since(k.readAt) < sharedKeyMaxAge {
			return k.keyBytes, nil
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), sharedKeyMaxAge) // hanging up must not keep an old key
		defer cancel()
	}
	switch key, err := i.readKeyOrCreateIfActive(ctx, kind); {
	case err == nil:
		k.keyBytes = key
	case k.keyBytes == nil:
		return nil, err
	}
	k.readAt = time.Now()
	return k.keyBytes, nil
}

// readKeyOrCreateIfActive creates the key only on the leader, so that there can't be two.
func (i *identities) readKeyOrCreateIfActive(ctx context.Context, kind string) ([]byte, error) {
	fact, err := i.factStore.Get(ctx, kind, sharedKeyFactName)
	switch {
	case err == nil && len(fact.Value) == web.SecretKeyLength && !json.Valid(fact.Value):
		return fact.Value, nil
	case err == nil: // a client can have the server store an acknowledgement here, and knows its text
		i.log.Error("a stored key was overwritten, so it isn't used", "kind", kind)
	case !errors.Is(err, nats.ErrFactNotFound):
		return nil, err
	}
	if _, err := i.role.ownerIfActiveReplica(ctx); err != nil {
		return nil, err
	}
	return storeNewKey(ctx, i.factStore, kind)
}

func storeNewKey(ctx context.Context, facts *nats.FactStore, kind string) ([]byte, error) {
	key := make([]byte, web.SecretKeyLength)
	_, _ = rand.Read(key) // never fails
	return key, facts.Put(ctx, kind, sharedKeyFactName, key)
}
