package desk

import (
	"context"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/internal/rename"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// A version that was watched under a former name goes back under the new one, by the plan in force.

// findLaneForOrders returns the lane itself while it has an open watch, which finishes under its name.
func (d *Desk) findLaneForOrders(id rules.LaneID) rules.LaneID {
	own, _ := d.cfg.Lanes.Snapshot(id)
	current, exists := d.cfg.Lanes.Snapshot(d.cfg.Names().Resolve(id))
	if own.OpenWatch != nil || !exists {
		return id
	}
	return current.ID
}

// findLaneOfLastWatch returns the lane that has the service's open or last watch, under any of its names.
func (d *Desk) findLaneOfLastWatch(l watcher.Lane) watcher.Lane {
	names := d.cfg.Names()
	current := names.Resolve(l.ID)
	ids := []rules.LaneID{current}
	for _, r := range names.ListRenamesTo(current) {
		ids = append(ids, r.From)
	}
	for _, id := range ids {
		if other, _ := d.cfg.Lanes.Snapshot(id); isMoreCurrent(names, other.Lane, &l) {
			l = *other.Lane
		}
	}
	return l
}

// isMoreCurrent compares two lanes of one service. An open watch comes first, and the past of another owner last.
func isMoreCurrent(names *rename.Names, l, other *watcher.Lane) bool {
	switch {
	case l.OpenWatch != nil && other.OpenWatch != nil:
		return l.OpenWatch.Seq > other.OpenWatch.Seq
	case l.OpenWatch != nil, other.OpenWatch != nil:
		return l.OpenWatch != nil
	case findLastWatchSeq(l) == 0, findLastWatchSeq(other) == 0:
		return findLastWatchSeq(l) != 0
	case names.LeavesTargetsBehind(l.ID) != names.LeavesTargetsBehind(other.ID):
		return names.LeavesTargetsBehind(other.ID)
	}
	return findLastWatchSeq(l) > findLastWatchSeq(other)
}

func findLastWatchSeq(l *watcher.Lane) uint64 {
	for _, past := range slices.Backward(l.Ledger.PastWatches) {
		return past.WatchSeq
	}
	return 0
}

// findRollbackUnderNewName returns the watch that has rolled back the version of a former lane's watch, or 0.
func (d *Desk) findRollbackUnderNewName(former *watcher.Lane, watch uint64) uint64 {
	current, _ := d.cfg.Lanes.Snapshot(d.cfg.Names().Resolve(former.ID))
	if current.ID == former.ID {
		return 0
	}
	both := *current.Lane
	both.Ledger.PastWatches = slices.Concat(former.Ledger.PastWatches, both.Ledger.PastWatches)
	return both.FindLaterRollback(watch)
}

// listWatchedFormerLanes returns those where a watch finishes under a former name of the lane.
func (d *Desk) listWatchedFormerLanes(id rules.LaneID) (watched []*watcher.Lane) {
	for _, r := range d.cfg.Names().ListRenamesTo(id) {
		if former, _ := d.cfg.Lanes.Snapshot(r.From); former.OpenWatch != nil {
			watched = append(watched, former.Lane)
		}
	}
	return watched
}

// passEvidenceToFormerLanes lets their rules judge it. It asks for no approval there. It runs in the loop.
func (d *Desk) passEvidenceToFormerLanes(ctx context.Context, p watcher.Preparation) error {
	if len(p.Deployment.Evidence) == 0 {
		return nil
	}
	for _, former := range d.listWatchedFormerLanes(p.Deployment.LaneID()) {
		evidence := watcher.Preparation{Deployment: p.Deployment, SenderName: p.SenderName}
		evidence.Deployment.Service, evidence.Deployment.Environment = former.ID.Service, former.ID.Environment
		in := watcher.CandidateInput{Version: former.CandidateName(p.Deployment.Version), Plan: *former.OpenWatch.Plan, Preparation: &evidence}
		if err := former.CheckCandidateInput(in, d.cfg.Loop.Now()); err != nil {
			return fmt.Errorf("%w: the watch of %s can't take it: %w", watcher.ErrRefused, former.ID, err)
		}
		if err := d.cfg.Apply(ctx, former.ID, watcher.LaneInput{Candidate: &in}); err != nil {
			return err
		}
	}
	return nil
}

// adoptWatch returns the former lane's ended watch as the new lane would have it.
func (d *Desk) adoptWatch(l, former watcher.Lane, ended watcher.EndedWatch, past watcher.PastWatch) (*watcher.EndedWatch, error) {
	if d.cfg.Names().LeavesTargetsBehind(former.ID) || l.Ledger.LastKnownLiveVersion() == "" {
		return nil, fmt.Errorf("%w: %s knows no way back from %s, because the rollback targets of its former name %s have stayed behind. Roll back with your deployment tool",
			watcher.ErrRefused, l.ID, past.Version, former.ID.Service)
	}
	ended.Deployment.Service, ended.Deployment.Environment = l.ID.Service, l.ID.Environment
	ended.Past = &past
	if l.Ledger.RollbackFloorVersion == past.Version { // it may have been marked since the rename
		ended.Deployment.IsReversible = new(false)
	}
	return &ended, nil
}
