package daemon

import (
	"context"
	"slices"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// handover passes an event on to the partition that its plan has moved to. That partition keeps each event of the lane
// until this one is done with it, and handles it if it owns the lane by then.
type handover struct {
	conn     *nats.Conn
	config   *activeConfig
	owner    *loop.Owner
	eventSeq uint64
}

// submit lets the event end the open watch, and then releases the lane.
func (h handover) submit(ctx context.Context, event rules.Deployment) (err error) {
	if event.MovesTo, err = h.findSuccessor(ctx, event.LaneID()); err != nil {
		return err
	}
	if err := h.owner.SubmitDeploymentEvent(ctx, event); err != nil || event.MovesTo == "" {
		return err
	}
	watched, err := h.owner.ListWatchedLanes(ctx)
	if err != nil || slices.Contains(watched, event.LaneID()) { // the event belongs to the watch
		return err
	}
	return h.config.claims.ReplaceClaimsOf(ctx, event.Service, withLanes(h.config.listWantedServices(), watched)[event.Service])
}

// findSuccessor returns "" unless another partition would get both the lane and the event.
func (h handover) findSuccessor(ctx context.Context, lane rules.LaneID) (string, error) {
	if h.config.claims == nil || h.config.loadedConfig.HasPlanFor(lane.Service, lane.Environment) {
		return "", nil
	}
	next, err := h.config.claims.FindSuccessor(ctx, lane)
	if err != nil || next == "" {
		return "", err
	}
	if hasSkipped, err := h.conn.HasPartitionHandledEvent(ctx, next, h.eventSeq); err != nil || hasSkipped {
		return "", err
	}
	return next, nil
}
