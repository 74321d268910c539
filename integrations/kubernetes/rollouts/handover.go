package rollouts

import (
	"context"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// A workload changes its lane when it gets a plan file, loses it, or when that file names another service.

// maxFormerLanes bounds a record. Each lane passes on what it has got from those before it.
const maxFormerLanes = 5

// takeOver returns the record to go on with in the snapshot's lane. If the workload comes from another, that one's
// record moves along, so that a rollout in progress is neither lost nor announced twice.
func (a *announcer) takeOver(ctx context.Context, own record, s *snapshot) (record, error) {
	if own.Workload == s.id() && !own.HasMoved {
		return own, nil
	}
	from, isFound := a.findFormerLane(s)
	if !isFound {
		own.HasMoved = false
		if own.Workload != s.id() {
			own.FormerLanes = nil
		}
		return own, nil
	}
	old := a.records[from]
	r := old
	isOfOtherContainer := old.Container != s.container && old.startsNewVersion(s)
	if old.IsOutOfSight || isOfOtherContainer { // its version may be stale, or not the one that is followed now
		r = record{EventCount: old.EventCount}
	}
	r.FormerLanes = slices.DeleteFunc(append([]rules.LaneID{from}, old.FormerLanes...), func(id rules.LaneID) bool { return id == s.lane })
	r.FormerLanes = r.FormerLanes[:min(len(r.FormerLanes), maxFormerLanes)]
	if err := a.storeRecordIfChanged(ctx, s.lane, r); err != nil {
		return r, err
	}
	old.HasMoved, old.IsOutOfSight = true, true
	return r, a.storeRecordIfChanged(ctx, from, old)
}

// findFormerLane returns the lane that had the workload last. One that has another workload by now keeps what it knows.
func (a *announcer) findFormerLane(s *snapshot) (former rules.LaneID, isFound bool) {
	for _, lane := range a.lanesByWorkload[s.id()] {
		r := a.records[lane]
		if r.Workload != s.id() || r.HasMoved || lane == s.lane || len(a.listWorkloadsOfLane(lane)) > 0 {
			continue
		}
		if !isFound || r.LastEventAt.After(a.records[former].LastEventAt) {
			former, isFound = lane, true
		}
	}
	return former, isFound
}

// awaitsTakeOver reports whether another lane goes on with the record. Until then, the record must stay as it is.
func (a *announcer) awaitsTakeOver(r record) bool {
	s := a.lookUp(r.Workload)
	if s == nil || len(a.keepPlanned([]any{s})) == 0 {
		return false
	}
	next := a.records[s.lane]
	return next.Workload != r.Workload || next.HasMoved
}

func (a *announcer) setRecord(lane rules.LaneID, r record) {
	a.records[lane] = r
	if !slices.Contains(a.lanesByWorkload[r.Workload], lane) {
		a.lanesByWorkload[r.Workload] = append(a.lanesByWorkload[r.Workload], lane)
	}
}
