package nats

import (
	"context"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/store"
)

// Keeper is the journal as the active replica uses it: it notices lost entries, and keeps what expired ones said.
type Keeper = store.Keeper

// KeeperConfig configures a Keeper.
type KeeperConfig = store.KeeperConfig

// ErrEntriesLost is returned by a Keeper whose lanes must be loaded again.
var ErrEntriesLost = store.ErrDamaged

// NewKeeper returns a keeper of this journal.
func (j *Journal) NewKeeper(cfg KeeperConfig) *Keeper {
	k := store.NewKeeper(j.store, j, cfg)
	j.keeper.Store(k)
	return k
}

// AcceptOlderFacts is for a restored store: a backup copies the facts first, while the journal grows.
func (c *Conn) AcceptOlderFacts(ctx context.Context) error { return c.store().AcceptOlderFacts(ctx) }

func (c *Conn) store() store.Store {
	s := store.Store{JetStream: c.js, Journal: JournalStreamName, Facts: FactStreamName, Events: c.cfg.eventStreamName()}
	if c.cfg.IsEmbedded() {
		s.Dir = c.cfg.StoreDir
	}
	return s
}
