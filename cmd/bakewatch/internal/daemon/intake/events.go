// Package intake reads and authenticates what deployment tools send, and hands it to the loop. Start at Receiver.Consume.
package intake

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clock"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/derive"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/metrics"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/partition"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// Receiver takes deployment events. It publishes those from HTTP as native events, which needs no lease and works on
// every replica.
type Receiver struct {
	Inventory           *cluster.Inventory
	Settings            *settings.Current
	Deriver             *derive.Deriver
	Partition           *partition.Member
	Conn                *nats.Conn
	Facts               *nats.FactStore
	Clock               *clock.Steady
	Metrics             *metrics.Metrics
	Log                 *slog.Logger
	UnverifiedLetters   *rate.Limiter // keeps strangers from flooding the disk and the log
	FailingSources      sync.Map      // of names to bool
	eventReplayDetector signing.ReplayDetector
}

// Consume handles the events in NATS until ctx ends.
func (r *Receiver) Consume(ctx context.Context, owner *loop.Owner) error {
	return r.Conn.NewEventConsumer(nats.EventConsumerConfig{OrderingKeyFunc: r.eventOrderingKey}).Run(ctx, func(ctx context.Context, in nats.ReceivedMessage) error {
		isOwn, err := r.Partition.ClaimEvent(ctx, in)
		if err != nil || !isOwn {
			return err
		}
		config := r.Settings.Load()
		err = r.handleDeploymentEvent(ctx, func(ctx context.Context, event rules.Deployment) error {
			return r.submitWithArgo(ctx, owner, withArgoLabel(event, in.Data), func(event rules.Deployment) error {
				r.Deriver.Prepare(ctx, event.LaneID())
				return r.Partition.Submit(ctx, owner, config, in.Seq, event)
			})
		}, in)
		r.countResult(err)
		return err
	})
}

// eventOrderingKey returns a key per service and environment, whose events are handled in order. All
// other events wait for it, so it reads the body only if it must.
func (r *Receiver) eventOrderingKey(in nats.ReceivedMessage) string {
	if named, ok := events.ParseNativeSubject(in.Subject); ok {
		return events.SubjectFor(r.Settings.Load().ResolveAliases(named))
	}
	deployment, err := r.Settings.ReadEvent(in)
	if err != nil {
		return in.Subject
	}
	return events.SubjectFor(deployment)
}

func (r *Receiver) handleDeploymentEvent(ctx context.Context, submit func(context.Context, rules.Deployment) error, in nats.ReceivedMessage) error {
	deployment, err := r.Settings.ReadEvent(in)
	var nothing *events.NothingToWatchError
	switch {
	case errors.As(err, &nothing):
		r.Log.Info("event ignored", "subject", in.Subject, "seq", in.Seq, "reason", nothing.Reason)
		return nil
	case err != nil:
		return actions.MarkErrorPermanent(err)
	case events.IsOwnEvent(deployment, r.Settings.AtStart.ClusterName):
		return nil
	}
	if err := r.authenticateEvent(in, &deployment); err != nil {
		return actions.MarkErrorPermanent(err)
	}
	deployment.OccurredAt = r.Clock.CorrectEventTime(deployment.OccurredAt, in.StoredAt)
	return submit(ctx, deployment)
}

func (r *Receiver) countResult(err error) {
	result := "to-be-retried"
	switch classed, isClassed := errors.AsType[*actions.Error](err); {
	case err == nil:
		result = "accepted"
	case errors.Is(err, errEventNotTrusted):
		result = "not-trusted"
	case isClassed && classed.Class == actions.ErrorClassPermanent:
		result = "not-understood"
	}
	r.Metrics.Events.WithLabelValues(result).Inc()
}

// ReadUnhandled returns the lane's events that may not be in the journal yet. It leaves out those that will be
// refused, so that a stranger can't stop a rollback.
func (r *Receiver) ReadUnhandled(ctx context.Context, lane rules.LaneID) (found []rules.Deployment, err error) {
	err = r.Conn.NewEventConsumer(nats.EventConsumerConfig{}).ReadUnhandledEvents(ctx, func(in nats.ReceivedMessage) {
		deployment, err := r.Settings.ReadEvent(in)
		if err != nil || deployment.LaneID() != lane || events.IsOwnEvent(deployment, r.Settings.AtStart.ClusterName) {
			return
		}
		if r.authenticateEvent(in, &deployment) == nil {
			deployment.OccurredAt = r.Clock.CorrectEventTime(deployment.OccurredAt, in.StoredAt)
			found = append(found, deployment)
		}
	})
	return found, err
}
