package daemon

import (
	"context"
	"errors"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// confirmLease asks the server whether the lease of this epoch is still held.
func (d *Daemon) confirmLease(ctx context.Context, epoch uint64) error {
	holder, err := d.lease.CurrentHolder(ctx)
	if errors.Is(err, nats.ErrFactNotFound) || err == nil && holder.Epoch != epoch {
		return loop.ErrAnotherReplicaMayBeActive
	}
	return err
}

// readUnhandledEvents returns the lane's events that may not be in the journal yet. It leaves out those that will be
// refused, so that a stranger can't stop a rollback.
func (d *Daemon) readUnhandledEvents(ctx context.Context, lane rules.LaneID) (found []rules.Deployment, err error) {
	err = d.natsConn.NewEventConsumer(nats.EventConsumerConfig{}).ReadUnhandledEvents(ctx, func(in nats.ReceivedMessage) {
		deployment, err := d.parseDeploymentEvent(in)
		if err != nil || deployment.LaneID() != lane || events.IsOwnEvent(deployment, d.cfg.DaemonConfigAtStart.ClusterName) {
			return
		}
		if d.authenticateEvent(in, &deployment) == nil {
			deployment.OccurredAt = d.clock.correctEventTime(deployment.OccurredAt, in.StoredAt)
			found = append(found, deployment)
		}
	})
	return found, err
}
