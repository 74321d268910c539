package settings

import (
	"context"
	"errors"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

const factKindConfigMaps = "configmaps"

// ConfigMapStore implements kubernetes.ConfigMapStore in NATS.
type ConfigMapStore struct{ Facts *nats.FactStore }

// Get returns the copies of one workload, or nil.
func (s ConfigMapStore) Get(ctx context.Context, key string) ([]byte, time.Time, error) {
	fact, err := s.Facts.Get(ctx, factKindConfigMaps, key)
	if errors.Is(err, nats.ErrFactNotFound) {
		err = nil
	}
	return fact.Value, fact.StoredAt, err
}

// Put replaces the copies of one workload.
func (s ConfigMapStore) Put(ctx context.Context, key string, value []byte, lifetime time.Duration) error {
	return s.Facts.PutExpiring(ctx, factKindConfigMaps, key, value, lifetime)
}
