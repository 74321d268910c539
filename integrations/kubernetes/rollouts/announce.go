package rollouts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/bakewatch/bakewatch/rules"
)

// updateLane announces what has happened to the lane's workload since its record was stored.
func (a *announcer) updateLane(ctx context.Context, lane rules.LaneID) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	s, err := a.findWorkloadOfLane(lane)
	r, isKnown := a.records[lane]
	switch {
	case err != nil || s == nil && !isKnown:
		return err
	case s == nil && a.awaitsTakeOver(r):
		return nil
	case s == nil:
		r.IsOutOfSight = true
		return a.storeRecordIfChanged(ctx, lane, r)
	}
	if s.candidate != nil { // it still exists
		r, err = a.takeOver(ctx, r, s)
		if err != nil {
			return err
		}
		r.PlanChange = r.PlanChange.after(s, r.Workload != s.id(), a.Now())
	}
	err = a.updateWorkloadLane(ctx, r, s)
	if errors.Is(err, errOutdated) { // the next snapshot is on its way
		return nil
	}
	return err
}

func (a *announcer) updateWorkloadLane(ctx context.Context, r record, s *snapshot) error {
	if s.argo != nil {
		return a.updateArgoLane(ctx, r, s)
	}
	if isCanary, err := a.updateCanaryLane(ctx, r, s); isCanary || err != nil {
		return err
	}
	return a.updateRollingLane(ctx, r, s)
}

func (a *announcer) updateRollingLane(ctx context.Context, r record, s *snapshot) (err error) {
	if r.Workload != s.id() && !a.isNewlyCreated(s) || r.predatesNameOf(s) {
		r = r.withExistingWorkload(s)
	}
	r.Starts, err = a.followEdits(ctx, r.Starts, s)
	if err != nil {
		return err
	}
	change := r.PlanChange
	for _, missed := range a.findMissedRollouts(ctx, r, s) {
		if r, err = a.announceChanges(ctx, r, missed); err != nil {
			return err
		}
		r.LastLiveVersion = r.Version // probably; the history doesn't say
		r.PlanChange = change         // the newest rollout is the one that is judged by it
	}
	if _, err := a.announceChanges(ctx, r, s); err != nil {
		return err
	}
	return s.versionErr
}

// findWorkloadOfLane returns nil if the lane has none.
func (a *announcer) findWorkloadOfLane(lane rules.LaneID) (*snapshot, error) {
	found := a.listWorkloadsOfLane(lane)
	switch last := a.records[lane].Workload; {
	case len(found) > 1:
		return nil, fmt.Errorf("both %s and %s could be this service: give each the label \"environment\", or set the source's namespaces", asSnapshot(found[0]).id(), asSnapshot(found[1]).id())
	case len(found) == 1:
		return asSnapshot(found[0]), nil
	case a.records[lane].HasMoved, a.awaitsTakeOver(a.records[lane]): // its watch goes on
	case a.hasLostPlan(lane, last), slices.ContainsFunc(a.informers, func(in *informer) bool { return in.knowsAsDeleted(last) }):
		deleted := &snapshot{laneMatch: laneMatch{lane: lane, hasLostPlan: a.hasLostPlan(lane, last)}}
		deleted.Kind, deleted.Namespace, deleted.Name, deleted.DeletionTimestamp = last.Kind, last.Namespace, last.Name, &metav1.Time{}
		return deleted, nil
	}
	return nil, nil
}

func (a *announcer) listWorkloadsOfLane(lane rules.LaneID) []any {
	var found []any
	for _, in := range a.informers {
		ofKind, _ := in.snapshots.ByIndex(laneIndex, laneKey(lane)) // the index exists
		found = append(found, ofKind...)
	}
	return withoutWorkloadRefs(a.keepPlanned(found))
}

// isNewlyCreated tells a first deployment from an old workload that a start, a plan or a right has brought into view.
func (a *announcer) isNewlyCreated(s *snapshot) bool {
	return !a.firstStartAt.IsZero() && !s.CreationTimestamp.Time.Before(later(a.firstStartAt, a.Now().Add(-maxBackdating)))
}

// announceChanges stores the record after each event, so a crash repeats one event at most. Lanes ignore repeats.
func (a *announcer) announceChanges(ctx context.Context, r record, s *snapshot) (record, error) {
	for {
		var event *rules.Deployment
		before := r
		event, r = r.nextEvent(s, a.Now())
		if r.Version != before.Version {
			r.Helm = a.findHelmUpgrade(before, s)
			r.PlanChange = r.PlanChange.withRelease(r.Version, a.Now())
		}
		isRetry := before.Phase == phaseAborted && r.Phase == phaseStarted // an edit may have been undone since
		if isRetry || r.Version != before.Version {
			r.Differences = a.listDifferences(ctx, r, s)
		}
		r = r.withRevisionFacts(s, event)
		r.IsOutOfSight = r.IsOutOfSight || s.hasLostPlan
		a.reportFollowed(r, s)
		if event == nil {
			event = a.repeatIfMarkedSince(r, s)
		}
		if event == nil {
			event, r = r.repeatIfEditedSince()
		}
		if event != nil {
			event.EventSource, event.Release = a.Source.Name, r.Helm.ReleaseID()
			a.markIrreversible(event, s)
			r.PlanChange.mark(event)
			r.describeContent(event, s)
			r.Unmarked = nameIfUnmarked(*event)
			if err := a.Announce(ctx, *event); err != nil {
				return r, err
			}
		}
		r.LastAttempt = nil
		if event == nil {
			r.LastAttempt = new(storedAttempt(r.attempt(s, a.Now())))
		}
		if err := a.storeRecordIfChanged(ctx, s.lane, r); err != nil || event == nil {
			return r, err
		}
	}
}

// firstStartKey is the only key in the Store that isn't a laneKey.
const firstStartKey = "first-start"

func (a *announcer) loadRecords(ctx context.Context) error {
	values, err := a.Store.LoadAll(ctx)
	for key, value := range values {
		environment, service, _ := strings.Cut(key, " ")
		lane, r := rules.LaneID{Environment: environment, Service: service}, record{}
		// What can't be read is as before the first start.
		if key == firstStartKey {
			_ = json.Unmarshal(value, &a.firstStartAt)
		} else if json.Unmarshal(value, &r) == nil && a.Source.MayAnnounce(rules.Deployment{Environment: environment, Service: service}) {
			a.setRecord(lane, r)
			a.changedLanes.Add(lane) // its workload may be gone
		}
	}
	return err
}

func (a *announcer) storeRecordIfChanged(ctx context.Context, lane rules.LaneID, r record) error {
	if reflect.DeepEqual(r, a.records[lane]) {
		return nil
	}
	err := a.storeAsJSON(ctx, laneKey(lane), r)
	if err == nil {
		a.setRecord(lane, r)
	}
	return err
}

func (a *announcer) storeAsJSON(ctx context.Context, key string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return a.Store.Put(ctx, key, data)
}
