package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/arming"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/internal/rename"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// This file lets what protects a service follow it to a new name. It finds the renames, and the switch and the
// lanes do the copying.

// renameKeeper runs on the active replica. It is safe for concurrent use.
type renameKeeper struct {
	Settings *settings.Current
	Owner    *loop.Owner
	Switch   *arming.Switch
	// ListMoves returns the new lane of each workload that has had others, by those.
	ListMoves func() map[rules.LaneID]rules.LaneID
	// ReadPlanOfWatch returns nil if the journal no longer has it.
	ReadPlanOfWatch func(ctx context.Context, watch uint64) (*rules.Plan, error)
	Log             *slog.Logger

	mu            sync.Mutex
	plans         rename.Plans
	ownersByWatch map[uint64]string
}

// Run updates every second, until ctx ends.
func (k *renameKeeper) Run(ctx context.Context) error {
	for ticks, hasFailed := time.Tick(time.Second), false; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
		}
		err := k.Update(ctx)
		if err != nil && !hasFailed && ctx.Err() == nil {
			k.Log.Error("copying what protects a renamed service failed; retrying", "err", err)
		}
		hasFailed = err != nil
	}
}

// Update returns once all is copied that the former names know now.
func (k *renameKeeper) Update(ctx context.Context) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.plans = k.Settings.IndexPlans()
	moves := k.ListMoves()
	maps.DeleteFunc(moves, func(from, to rules.LaneID) bool { return k.plans.Find(from) != nil || k.plans.Find(to) == nil })
	renames := k.plans.ListServiceRenames(moves)
	var errs []error
	newNames := map[string]string{}
	for _, r := range renames { // also of a service that was never deployed, and so has no lane
		newNames[r.From.Service] = r.To.Service
	}
	for from, to := range moves {
		newNames[from.Service] = to.Service
	}
	for lane := range k.Owner.AllLanes {
		r, err := k.findRename(ctx, lane, moves)
		if err != nil {
			errs = append(errs, fmt.Errorf("read who owned %s: %w", lane.ID, err))
			continue
		}
		if r.To.Service == "" {
			continue
		}
		renames, newNames[r.From.Service] = append(renames, r), r.To.Service
		earlier, err := k.listEarlierRenames(ctx, lane, r.To, moves)
		renames = append(renames, earlier...)
		errs = append(errs, err)
	}
	k.Settings.Names.Store(rename.IndexNames(renames))
	k.ShareWatches()
	return errors.Join(errors.Join(errs...), k.copyDisarms(ctx, newNames), k.Owner.FollowRenames(ctx, renames))
}

// ShareWatches tells the switch whose orders hold for the open watches. It needs no running loop.
func (k *renameKeeper) ShareWatches() {
	names, byService := k.Settings.Names.Load(), map[string]arming.Watched{}
	for lane := range k.Owner.AllLanes {
		if w := lane.OpenWatch; w != nil {
			known := byService[lane.ID.Service]
			known.NewName = cmp.Or(known.NewName, names.FindNewName(lane.ID))
			known.Owners = append(known.Owners, w.Plan.Owner)
			byService[lane.ID.Service] = known
		}
	}
	k.Switch.SetWatched(byService)
}

func (k *renameKeeper) copyDisarms(ctx context.Context, newNames map[string]string) error {
	var errs []error
	for _, service := range slices.Sorted(maps.Keys(k.Switch.DisarmReasonsByService())) {
		if to := newNames[service]; to != "" && to != service {
			errs = append(errs, k.Switch.CopyOrder(ctx, service, to))
		}
	}
	return errors.Join(errs...)
}

// findRename returns the zero value for a lane that has none.
func (k *renameKeeper) findRename(ctx context.Context, lane *watcher.Lane, moves map[rules.LaneID]rules.LaneID) (rename.Rename, error) {
	if to, hasMoved := moves[lane.ID]; hasMoved {
		return rename.Rename{From: lane.ID, To: to, KeepsTargets: true}, nil
	}
	plan := k.plans.FindSuccessor(lane.ID)
	if plan == nil {
		return rename.Rename{}, nil
	}
	owner, err := k.findOwner(ctx, lane)
	r := rename.Rename{From: lane.ID, To: lane.ID, KeepsTargets: owner == plan.Owner}
	r.To.Service = plan.Service
	return r, err
}

// listEarlierRenames leads past a name that was never watched, because the last watch is still under the name before it.
func (k *renameKeeper) listEarlierRenames(ctx context.Context, between *watcher.Lane, to rules.LaneID, moves map[rules.LaneID]rules.LaneID) (renames []rename.Rename, err error) {
	if between.OpenWatch != nil || len(between.Ledger.PastWatches) > 0 {
		return nil, nil
	}
	isCopied := map[rules.LaneID]bool{}
	for _, former := range between.Ledger.Inherited.Copied {
		isCopied[former.Lane] = true
	}
	for lane := range k.Owner.AllLanes {
		_, hasMoved := moves[lane.ID]
		if !isCopied[lane.ID] || hasMoved || k.plans.Find(lane.ID) != nil || k.plans.FindSuccessor(lane.ID) != nil {
			continue
		}
		owner, err := k.findOwner(ctx, lane)
		if err != nil {
			return nil, fmt.Errorf("read who owned %s: %w", lane.ID, err)
		}
		renames = append(renames, rename.Rename{From: lane.ID, To: to, KeepsTargets: owner == k.plans.FindOwner(to)})
	}
	return renames, nil
}

// findOwner returns that of the lane's last watch, or "".
func (k *renameKeeper) findOwner(ctx context.Context, lane *watcher.Lane) (string, error) {
	past := lane.Ledger.PastWatches
	switch {
	case lane.OpenWatch != nil:
		return lane.OpenWatch.Plan.Owner, nil
	case len(past) == 0:
		return "", nil
	}
	watch := past[len(past)-1].WatchSeq
	if owner, isKnown := k.ownersByWatch[watch]; isKnown {
		return owner, nil
	}
	plan, err := k.ReadPlanOfWatch(ctx, watch)
	if err != nil {
		return "", err
	}
	if k.ownersByWatch == nil {
		k.ownersByWatch = map[uint64]string{}
	}
	k.ownersByWatch[watch] = ""
	if plan != nil {
		k.ownersByWatch[watch] = plan.Owner
	}
	return k.ownersByWatch[watch], nil
}
