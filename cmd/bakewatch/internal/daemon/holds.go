package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	holdReviewInterval       = 5 * time.Second
	holdReviewTimeout        = 30 * time.Second
	maxConcurrentHoldReviews = 8
)

func (d *Daemon) newRollbackRunner() actions.RollbackRunner {
	return actions.RollbackRunner{
		FindExecutorFactoryByName: d.findExecutorFactoryByName, Logger: d.cfg.Log,
		RecordHold: func(ctx context.Context, h actions.Hold) error {
			return d.storeHold(ctx, trackedHold{Hold: h, LastMessageAt: h.StartedAt})
		},
	}
}

func (d *Daemon) storeHold(ctx context.Context, h trackedHold) error {
	value, err := json.Marshal(h)
	if err != nil {
		return err
	}
	return d.factStore.Put(ctx, nats.FactKindHold, h.Intent.IdempotencyKey, value)
}

// reviewHoldsRegularly keeps nothing in memory, so the next active replica simply goes on.
func (d *Daemon) reviewHoldsRegularly(ctx context.Context) error {
	var restoreErr error
	for isFirst := true; ; isFirst = false {
		if isFirst || restoreErr != nil {
			restoreErr = restoreJournaledHolds(ctx, d.journal, d.factStore, d.partitionName())
		}
		facts, err := d.factStore.ListFactsOfKind(ctx, nats.FactKindHold)
		var reviews errgroup.Group
		reviews.SetLimit(maxConcurrentHoldReviews)
		for _, fact := range facts {
			reviews.Go(func() error { return d.reviewHold(ctx, fact) })
		}
		if err = errors.Join(restoreErr, err, reviews.Wait()); err != nil && ctx.Err() == nil {
			d.cfg.Log.Warn("reading or storing holds failed; retrying", "err", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(holdReviewInterval):
		}
	}
}

func (d *Daemon) reviewHold(ctx context.Context, fact nats.Fact) error {
	var h trackedHold
	if err := json.Unmarshal(fact.Value, &h); err != nil {
		return fmt.Errorf("hold %s: %w", fact.Key, err)
	}
	if !h.hasEnded() {
		reviewing, cancel := context.WithTimeout(ctx, holdReviewTimeout)
		defer cancel()
		status, err := d.newRollbackRunner().ReviewHold(reviewing, h.Hold)
		if err != nil && h.FailingSince.IsZero() && ctx.Err() == nil {
			d.cfg.Log.Warn("reviewing a hold failed; retrying", "held", h.HeldObject, "err", err)
		}
		h.applyReview(status, err, time.Now())
	}
	d.sendHoldMessage(ctx, &h)
	if h.canBeForgotten(time.Now()) {
		return errors.Join(d.factStore.Put(ctx, factKindEndedHold, fact.Key, nil), d.factStore.Delete(ctx, fact.Kind, fact.Key))
	}
	if value, _ := json.Marshal(h); slices.Equal(value, fact.Value) {
		return nil
	}
	return d.storeHold(ctx, h)
}

// sendHoldMessage sends the pending message to the chats that don't have it yet.
func (d *Daemon) sendHoldMessage(ctx context.Context, h *trackedHold) {
	if h.PendingMessage == nil {
		return
	}
	m, config := *h.PendingMessage, d.activeConfig.Load()
	m.Cluster = d.cfg.DaemonConfigAtStart.ClusterName
	chats := config.loadedConfig.DaemonConfig.ChannelsForMessagesWithoutPlan.ChatChannels
	if plan := d.findPlanForDeployment(rules.Deployment{Service: m.Service, Environment: m.Environment}); plan != nil {
		m.Owner, chats = plan.Owner, plan.NotificationChannels.ChatChannels
	}
	shouldRetry := false
	for _, chat := range chats {
		notifier := config.notifiersByChannel[chat]
		if notifier == nil || slices.Contains(h.NotifiedChannels, chat) {
			continue
		}
		sending, cancel := context.WithTimeout(ctx, actions.MaxNotifyTimeout)
		_, err := notifier.Notify(sending, fmt.Sprintf("%s-%d-%s", m.ProblemID, h.MessageCount, chat), m)
		cancel()
		if d.metrics.countMessageAttempt(chat, err); err != nil {
			d.cfg.Log.Error("notifying about a hold failed", "channel", chat, "service", m.Service, "err", err)
		}
		if err == nil || actions.ClassifyError(err) == actions.ErrorClassPermanent {
			h.NotifiedChannels = append(h.NotifiedChannels, chat)
		} else {
			shouldRetry = time.Since(m.At) < holdMessageRetryPeriod
		}
	}
	if !shouldRetry {
		h.PendingMessage = nil
	}
}
