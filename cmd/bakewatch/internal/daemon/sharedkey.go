package daemon

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/web"
)

// replicaSharedKey is a random key of web.SecretKeyLength bytes that all replicas share through
// NATS.
type replicaSharedKey struct {
	factKind string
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
func (k *replicaSharedKey) getOrCreateKey(ctx context.Context, d *Daemon) ([]byte, error) {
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
	switch key, err := k.readKeyOrCreateIfActive(ctx, d); {
	case err == nil:
		k.keyBytes = key
	case k.keyBytes == nil:
		return nil, err
	}
	k.readAt = time.Now()
	return k.keyBytes, nil
}

// readKeyOrCreateIfActive creates the key only on the leader, so that there can't be two.
func (k *replicaSharedKey) readKeyOrCreateIfActive(ctx context.Context, d *Daemon) ([]byte, error) {
	fact, err := d.factStore.Get(ctx, k.factKind, sharedKeyFactName)
	switch {
	case err == nil && len(fact.Value) == web.SecretKeyLength && !json.Valid(fact.Value):
		return fact.Value, nil
	case err == nil: // a client can have the server store an acknowledgement here, and knows its text
		d.cfg.Log.Error("a stored key was overwritten, so it isn't used", "kind", k.factKind)
	case !errors.Is(err, nats.ErrFactNotFound):
		return nil, err
	}
	if _, err := d.localDeskIfActiveReplica(ctx); err != nil {
		return nil, err
	}
	return storeNewKey(ctx, d.factStore, k.factKind)
}

func storeNewKey(ctx context.Context, facts *nats.FactStore, kind string) ([]byte, error) {
	key := make([]byte, web.SecretKeyLength)
	_, _ = rand.Read(key) // never fails
	return key, facts.Put(ctx, kind, sharedKeyFactName, key)
}
