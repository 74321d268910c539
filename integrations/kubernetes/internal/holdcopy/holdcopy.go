// Package holdcopy keeps a copy of each hold's annotation in the daemon's store. Package gitops says when it counts.
package holdcopy

import (
	"context"
	"fmt"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
)

const (
	// lifetime outlasts a stopped daemon, and removes the copy of an object that was deleted.
	lifetime = 30 * 24 * time.Hour
	// renewalInterval spares the store a write for each review.
	renewalInterval = 24 * time.Hour
)

// Store returns no value and no error for an unknown key.
type Store interface {
	Get(ctx context.Context, key string) (value []byte, storedAt time.Time, err error)
	Put(ctx context.Context, key string, value []byte, lifetime time.Duration) error
}

// Cluster is a cluster whose holds have copies.
type Cluster struct {
	dynamic.Interface
	Store Store // nil outside the daemon

	locks sync.Map // of channels, by the object's name
}

// Lock spans a request and its Update, so that an older answer never replaces the copy of a newer one.
func (c *Cluster) Lock(ctx context.Context, name string) (unlock func(), _ error) {
	stored, _ := c.locks.LoadOrStore(name, make(chan struct{}, 1))
	lock := stored.(chan struct{})
	select {
	case lock <- struct{}{}:
		return func() { <-lock }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Update replaces an object's copy with what change makes of it. An empty text is no copy.
func (c *Cluster) Update(ctx context.Context, object types.UID, change func(stored string) string) error {
	key := "hold " + string(object)
	stored, storedAt, err := c.Store.Get(ctx, key)
	if err != nil {
		return fmt.Errorf("reading the copy of the hold: %w", err)
	}
	text := change(string(stored))
	needsRenewal := text != "" && time.Since(storedAt) > renewalInterval
	if text == string(stored) && !needsRenewal {
		return nil
	}
	err = c.Store.Put(ctx, key, []byte(text), lifetime)
	if err != nil {
		return fmt.Errorf("storing the copy of the hold: %w", err)
	}
	return nil
}
