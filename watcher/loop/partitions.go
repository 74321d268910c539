package loop

import (
	"cmp"
	"context"
	"fmt"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// ownsLoadedLane leaves a lane that no partition claims to the one that wrote to it last.
func (o *Owner) ownsLoadedLane(id rules.LaneID, entries []watcher.Entry) bool {
	return o.Partition == "" || cmp.Or(o.PartitionOfLane(id), entries[len(entries)-1].Partition) == o.Partition
}

// checkNotWatchedByOtherPartition keeps a conflict in the journal from handing over an open watch.
func (o *Owner) checkNotWatchedByOtherPartition(id rules.LaneID, entries []watcher.Entry) error {
	if o.Partition == "" || len(entries) == 0 || watcher.RebuildLane(id, entries).OpenWatch == nil {
		return nil
	}
	if owner := o.PartitionOfLane(id); owner != o.Partition && (owner != "" || entries[0].Partition != "" && entries[0].Partition != o.Partition) {
		return fmt.Errorf("%s is being watched by partition %s", id, cmp.Or(owner, entries[0].Partition))
	}
	return nil
}

// ObserveEntry tells a partition what the others do. Call it for every entry since LoadJournal began, in order.
func (o *Owner) ObserveEntry(e watcher.Entry) {
	if e.Partition == o.Partition || e.Lane == watcher.BudgetJournalLaneID {
		return
	}
	o.tasks.Send(func(ctx context.Context) {
		lane := watcher.Lane{ID: e.Lane}
		if h := o.lanes.Find(e.Lane); h != nil {
			lane = *h.Lane
		}
		switch {
		case e.Seq <= lane.LastEntrySeq:
		case o.PartitionOfLane(e.Lane) == o.Partition: // a late entry of the previous owner
			_ = o.reloadLane(ctx, o.getOrCreateLaneState(e.Lane)) // or the next append does
		default:
			o.rememberLaneOfOtherPartition(lane.WithEntryApplied(e))
		}
	})
}

// RedistributeLanes takes over the lanes that this partition has gained, and forgets those it has lost.
func (o *Owner) RedistributeLanes(ctx context.Context) error {
	var gained []rules.LaneID
	err := o.tasks.Call(ctx, func(context.Context) error {
		for h := range o.lanes.Everywhere(0) {
			switch owner, isHeld := o.PartitionOfLane(h.ID), o.lanes.Own(h.ID) == h; {
			case owner == o.Partition && !isHeld:
				gained = append(gained, h.ID)
			case owner != o.Partition && owner != "" && isHeld && h.LastEntrySeq > 0:
				o.rememberLaneOfOtherPartition(*h.Lane)
			}
		}
		return nil
	})
	for _, id := range gained { // one at a time, so that watches go on in between
		if err == nil {
			err = o.tasks.Call(ctx, func(ctx context.Context) error { return o.reloadLane(ctx, o.getOrCreateLaneState(id)) })
		}
	}
	return err
}

// ListWatchedLanes returns this partition's lanes that have an open watch.
func (o *Owner) ListWatchedLanes(ctx context.Context) (watched []rules.LaneID, err error) {
	err = o.tasks.Call(ctx, func(context.Context) error {
		for _, h := range o.lanes.All {
			if h.OpenWatch != nil {
				watched = append(watched, h.ID)
			}
		}
		return nil
	})
	return watched, err
}

func (o *Owner) rememberLaneOfOtherPartition(lane watcher.Lane) {
	o.lanes.RememberForeign(lane)
	if h := o.lanes.Own(lane.ID); h != nil {
		o.states.Forget(h)
		o.versions.Forget(h)
	}
}
