package daemon

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// resolveAliases uses the plans of all partitions. Otherwise one partition's alias could take another one's events.
func (f *activeConfig) resolveAliases(d rules.Deployment) rules.Deployment {
	if f.claims == nil {
		return f.loadedConfig.ResolveAliases(d)
	}
	return configs.LoadedConfig{PlansInForce: f.claims.ListPlansToResolveName(strings.TrimLeft(d.Service, "/"))}.ResolveAliases(d)
}

// claimLaneIfPlanned returns the partition that owns the lane, or "". A plan may be so new that it isn't claimed yet.
func (d *Daemon) claimLaneIfPlanned(ctx context.Context, lane rules.LaneID) (string, error) {
	if d.claims == nil {
		return "", nil
	}
	var wanted []string
	owner := d.claims.OwnerOf(lane)
	if owner == d.partitionName() { // only this partition can release it
		return owner, nil
	}
	if d.activeConfig.Load().loadedConfig.HasPlanFor(lane.Service, lane.Environment) {
		wanted = []string{lane.Environment}
	} else if owner != "" {
		return owner, nil // if it has just released the lane, it claims the event
	}
	return d.claims.ClaimLane(ctx, lane, wanted)
}

// claimEvent reports whether this partition handles the event. Every partition receives it. If it is invalid or no
// partition owns its lane, the first to ask gets it.
func (d *Daemon) claimEvent(ctx context.Context, in nats.ReceivedMessage) (bool, error) {
	if d.claims == nil {
		return true, nil
	}
	deployment, err := d.parseDeploymentEvent(in)
	if err != nil {
		if deployment, _ = events.ParseNativeSubject(in.Subject); deployment.Service == "" {
			return d.claimEventWithoutOwner(ctx, in)
		}
	}
	lane := deployment.LaneID()
	switch owner, err := d.claimLaneIfPlanned(ctx, lane); {
	case err != nil || owner == d.partitionName():
		return err == nil, err
	case owner == "":
		return d.claimEventWithoutOwner(ctx, in)
	case d.activeConfig.Load().loadedConfig.HasPlanFor(lane.Service, lane.Environment):
		return false, d.checkOwnerHasHandledEvent(ctx, owner, lane, in)
	}
	return false, nil
}

// checkOwnerHasHandledEvent makes a partition that may get the lane keep the event. If it skipped the event, and the owner
// released the lane before seeing it, both would leave it to the other.
func (d *Daemon) checkOwnerHasHandledEvent(ctx context.Context, owner string, lane rules.LaneID, in nats.ReceivedMessage) error {
	isHandled, err := d.natsConn.HasPartitionHandledEvent(ctx, owner, in.Seq)
	if err != nil {
		return err
	}
	if isHandled { // or skipped, if it is no longer the owner
		if ownerNow, err := d.claims.ClaimLane(ctx, lane, nil); err != nil || ownerNow == owner {
			return err
		}
	}
	return fmt.Errorf("partition %s owns %s, and hasn't handled the event yet", owner, lane)
}

// checkOwnerHasRecordedRollout does the same for what Kubernetes shows. An owner without a plan no longer looks there.
func (d *Daemon) checkOwnerHasRecordedRollout(ctx context.Context, owner string, event rules.Deployment) error {
	entries, err := d.journal.ReadEntriesToRebuildLane(ctx, event.LaneID())
	if err != nil {
		return err
	}
	ledger := watcher.RebuildLane(event.LaneID(), entries).Ledger
	if event.Step == rules.DeploymentCancelled || ledger.LiveVersion == event.Version || ledger.LiveSince.After(event.OccurredAt) {
		return nil
	}
	return fmt.Errorf("partition %s owns %s, and hasn't recorded %s yet", owner, event.LaneID(), event.Version)
}

// partitionStartTolerance is how much later than this daemon other partitions may claim their services.
const partitionStartTolerance = 30 * time.Second

// claimEventWithoutOwner waits for partitions that start together. Once an event is noted as having no plan, it is never
// watched.
func (d *Daemon) claimEventWithoutOwner(ctx context.Context, in nats.ReceivedMessage) (bool, error) {
	if time.Since(d.joinedPartitionsAt) < partitionStartTolerance {
		return false, errors.New("no partition claims the event, but others may still be starting")
	}
	return d.claims.ClaimEvent(ctx, in)
}

func (d *Daemon) isLaneOfOtherPartition(lane rules.LaneID) bool {
	if d.claims == nil {
		return false
	}
	owner := d.claims.OwnerOf(lane)
	return owner != "" && owner != d.partitionName()
}

// belongsInHistory keeps the dashboard and its memory to this partition, and to its lanes before there were partitions.
func (d *Daemon) belongsInHistory(e watcher.Entry) bool {
	return d.claims == nil || e.Partition == d.partitionName() || e.Partition == "" && !d.isLaneOfOtherPartition(e.Lane)
}
