package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// ClaimIfPlanned returns the partition that owns the lane, or "". A plan may be so new that it isn't claimed yet.
func (p *Member) ClaimIfPlanned(ctx context.Context, lane rules.LaneID) (string, error) {
	if p.Claims == nil {
		return "", nil
	}
	var wanted []string
	owner := p.Claims.OwnerOf(lane)
	if owner == p.Name { // only this partition can release it
		return owner, nil
	}
	if p.Settings.Load().HasPlanFor(lane.Service, lane.Environment) {
		wanted = []string{lane.Environment}
	} else if owner != "" {
		return owner, nil // if it has just released the lane, it claims the event
	}
	return p.Claims.ClaimLane(ctx, lane, wanted)
}

// ClaimEvent reports whether this partition handles the event. Every partition receives it. If it is invalid or no
// partition owns its lane, the first to ask gets it.
func (p *Member) ClaimEvent(ctx context.Context, in nats.ReceivedMessage) (bool, error) {
	if p.Claims == nil {
		return true, nil
	}
	deployment, err := p.Settings.ReadEvent(in)
	if err != nil {
		if deployment, _ = events.ParseNativeSubject(in.Subject); deployment.Service == "" {
			return p.claimEventWithoutOwner(ctx, in)
		}
	}
	lane := deployment.LaneID()
	switch owner, err := p.ClaimIfPlanned(ctx, lane); {
	case err != nil || owner == p.Name:
		return err == nil, err
	case owner == "":
		return p.claimEventWithoutOwner(ctx, in)
	case p.Settings.Load().HasPlanFor(lane.Service, lane.Environment):
		return false, p.checkOwnerHasHandledEvent(ctx, owner, lane, in)
	}
	return false, nil
}

// checkOwnerHasHandledEvent makes a partition that may get the lane keep the event. If it skipped the event, and the owner
// released the lane before seeing it, both would leave it to the other.
func (p *Member) checkOwnerHasHandledEvent(ctx context.Context, owner string, lane rules.LaneID, in nats.ReceivedMessage) error {
	isHandled, err := p.Conn.HasPartitionHandledEvent(ctx, owner, in.Seq)
	if err != nil {
		return err
	}
	if isHandled { // or skipped, if it is no longer the owner
		if ownerNow, err := p.Claims.ClaimLane(ctx, lane, nil); err != nil || ownerNow == owner {
			return err
		}
	}
	return fmt.Errorf("partition %s owns %s, and hasn't handled the event yet", owner, lane)
}

// CheckRolloutIsRecorded does the same for what Kubernetes shows. An owner without a plan no longer looks there.
func (p *Member) CheckRolloutIsRecorded(ctx context.Context, owner string, event rules.Deployment) error {
	entries, err := p.Journal.ReadEntriesToRebuildLane(ctx, event.LaneID())
	if err != nil {
		return err
	}
	ledger := watcher.RebuildLane(event.LaneID(), entries).Ledger
	if event.Step == rules.DeploymentCancelled || ledger.History().Expected().Version == event.Version || ledger.LiveSince.After(event.OccurredAt) {
		return nil
	}
	return fmt.Errorf("partition %s owns %s, and hasn't recorded %s yet", owner, event.LaneID(), event.Version)
}

// partitionStartTolerance is how much later than this daemon other partitions may claim their services.
const partitionStartTolerance = 30 * time.Second

// claimEventWithoutOwner waits for partitions that start together. Once an event is noted as having no plan, it is never
// watched.
func (p *Member) claimEventWithoutOwner(ctx context.Context, in nats.ReceivedMessage) (bool, error) {
	if time.Since(p.JoinedAt) < partitionStartTolerance {
		return false, errors.New("no partition claims the event, but others may still be starting")
	}
	return p.Claims.ClaimEvent(ctx, in)
}

// IsForeign reports whether another partition owns the lane.
func (p *Member) IsForeign(lane rules.LaneID) bool {
	if p.Claims == nil {
		return false
	}
	owner := p.Claims.OwnerOf(lane)
	return owner != "" && owner != p.Name
}

// BelongsInHistory keeps the dashboard and its memory to this partition, and to its lanes before there were partitions.
func (p *Member) BelongsInHistory(e watcher.Entry) bool {
	return p.Claims == nil || e.Partition == p.Name || e.Partition == "" && !p.IsForeign(e.Lane)
}

// Submit gives an event to the loop. If its plan has moved to another partition, the event ends the open watch, and the
// lane is released. That partition keeps each event of the lane until this one is done with it, and handles it if it owns
// the lane by then.
func (p *Member) Submit(ctx context.Context, owner *loop.Owner, config *settings.Snapshot, eventSeq uint64, event rules.Deployment) (err error) {
	if event.MovesTo, err = p.findSuccessor(ctx, config, eventSeq, event.LaneID()); err != nil {
		return err
	}
	if err := owner.SubmitDeploymentEvent(ctx, event); err != nil || event.MovesTo == "" {
		return err
	}
	watched, err := owner.ListWatchedLanes(ctx)
	if err != nil || slices.Contains(watched, event.LaneID()) { // the event belongs to the watch
		return err
	}
	return p.Claims.ReplaceClaimsOf(ctx, event.Service, withLanes(config.WantedServices(), watched)[event.Service])
}

// findSuccessor returns "" unless another partition would get both the lane and the event.
func (p *Member) findSuccessor(ctx context.Context, config *settings.Snapshot, eventSeq uint64, lane rules.LaneID) (string, error) {
	if p.Claims == nil || config.HasPlanFor(lane.Service, lane.Environment) {
		return "", nil
	}
	next, err := p.Claims.FindSuccessor(ctx, lane)
	if err != nil || next == "" {
		return "", err
	}
	if hasSkipped, err := p.Conn.HasPartitionHandledEvent(ctx, next, eventSeq); err != nil || hasSkipped {
		return "", err
	}
	return next, nil
}
