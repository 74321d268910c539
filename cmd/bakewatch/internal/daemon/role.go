package daemon

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// role knows whether this replica leads, and reaches the loop if it does.
type role struct {
	natsConn    *nats.Conn
	replicaName string
	timing      nats.LeaseTiming
	isActive    atomic.Bool
	owner       atomic.Pointer[loop.Owner] // nil until the leader answers requests
}

// ownerIfActiveReplica returns an error on a standby, which says which replica is the leader.
func (r *role) ownerIfActiveReplica(ctx context.Context) (*loop.Owner, error) {
	if owner := r.owner.Load(); owner != nil {
		return owner, nil
	}
	lease, err := r.natsConn.NewLease(ctx, r.timing)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", watcher.ErrNotActive, err)
	}
	holder, err := lease.CurrentHolder(ctx)
	switch {
	case errors.Is(err, nats.ErrFactNotFound):
		return nil, fmt.Errorf("%w, and no other is yet: try again in a few seconds", watcher.ErrNotActive)
	case err != nil:
		return nil, fmt.Errorf("%w, and the active one can't be found: %w", watcher.ErrNotActive, err)
	case holder.Holder == r.replicaName:
		return nil, fmt.Errorf("%w yet: it is still reading the journal", watcher.ErrNotActive)
	}
	return nil, fmt.Errorf("%w: ask %s", watcher.ErrNotActive, holder.Holder)
}

// apiCheckTimeout is shorter than that of bakewatch health.
const apiCheckTimeout = 2 * time.Second

// checkAPIAnswers asks the leader, if that is another replica. Its lease alone would outlast it.
func (r *role) checkAPIAnswers(partition string) error {
	if r.owner.Load() != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), apiCheckTimeout)
	defer cancel()
	subject := "bakewatch.api.about"
	if partition != "" {
		subject = "bakewatch.api." + partition + ".about"
	}
	_, err := r.natsConn.RawConn().RequestWithContext(ctx, subject, []byte("{}"))
	if err != nil || r.isActive.Load() { // a new leader answers over NATS before it does over HTTP
		return errors.New("the API doesn't answer yet: no replica has the lease and has read the journal")
	}
	return nil
}

// recordUnprovenVote records a vote of an unidentified person. Only the leader can write it.
func (r *role) recordUnprovenVote(ctx context.Context, ref watcher.WatchRef, answer watcher.UnprovenVote) error {
	owner := r.owner.Load()
	if owner == nil {
		return watcher.ErrNotActive
	}
	return owner.RecordUnprovenVote(ctx, ref, answer)
}

func (r *role) listLanesInDetail(ctx context.Context) ([]watcher.LaneView, error) {
	owner, err := r.ownerIfActiveReplica(ctx)
	if err != nil {
		return nil, err
	}
	return owner.ListLanesInDetail()
}

func (r *role) countChanges(context.Context) (uint64, error) {
	owner := r.owner.Load()
	if owner == nil {
		return 0, watcher.ErrNotActive
	}
	return owner.CountChanges(), nil
}

// countOpenWatches returns zeros on a standby.
func (r *role) countOpenWatches() loop.OpenWatchCounts {
	owner := r.owner.Load()
	if owner == nil {
		return loop.OpenWatchCounts{}
	}
	return owner.CountOpenWatches()
}

func (r *role) stepClock(ctx context.Context, by time.Duration, step func()) {
	if owner := r.owner.Load(); owner != nil {
		_ = owner.StepClock(ctx, by, step) // after an error, the next check tries again
	} else {
		step()
	}
}
