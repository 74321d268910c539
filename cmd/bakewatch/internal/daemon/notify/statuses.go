package notify

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/internal/statuses"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/commitstatus"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	// statusTimeout covers reading the journal, a login and the calls for a few commits.
	statusTimeout = time.Minute
	// maxStatusAttempts at maxStatusBackoff take a day. Giving up can leave a commit pending.
	maxStatusAttempts = 300
	maxStatusBackoff  = 5 * time.Minute
	// maxRefusedAttempts take over eight minutes. A mirror gets a commit late, and a proxy may answer 404 during a restart.
	maxRefusedAttempts = 10
)

// RunStatuses is Run for commit statuses. They have a dispatcher of their own, because a reload waits for running
// deliveries, and no page may wait for a forge.
func (s *Sender) RunStatuses(ctx context.Context, t Dispatcher) error {
	return s.runAcrossReloads(ctx, t, s.NewStatusDispatcher)
}

// NewStatusDispatcher is NewDispatcher for commit statuses. It journals no delivery, because a failed one would page.
func (s *Sender) NewStatusDispatcher(ctx context.Context) (Dispatcher, error) {
	now := s.Settings.Load()
	var channels []nats.EntrySubscriber
	for name, channel := range now.StatusChannels {
		channels = append(channels, nats.EntrySubscriber{
			Name: name, EntryKinds: statuses.EntryKinds,
			DeliverEntry: func(ctx context.Context, e watcher.Entry, _ []watcher.Entry, attempt int) error {
				return s.deliverStatuses(ctx, name, channel, e, attempt)
			},
		})
	}
	deliveries, err := s.Conn.NewEntryDispatcherWithConsumers(ctx, nats.EntryDispatcherConfig{
		DeliveryTimeout: statusTimeout, MaxAttempts: maxStatusAttempts, MaxBackoff: maxStatusBackoff,
	}, channels...)
	if err != nil {
		err = fmt.Errorf("set up commit statuses: %w", err)
	}
	return Dispatcher{deliveries, now}, err
}

// deliverStatuses relies on the dispatcher to deliver one entry of a lane at a time.
func (s *Sender) deliverStatuses(ctx context.Context, name string, channel commitstatus.Channel, e watcher.Entry, attempt int) error {
	if !channel.HasRepository(e.Lane.Service) {
		return nil
	}
	due, err := statuses.Derive(e, func(from uint64) ([]watcher.Entry, error) {
		return s.Journal.ReadLaneEntriesOfKinds(ctx, e.Lane, from, statuses.EntryKinds...)
	}, s.LinkToWatch)
	if err != nil {
		return err
	}
	var errs []error
	for _, status := range due {
		status, isWanted := channel.Choose(status)
		if !isWanted {
			continue
		}
		err := channel.SetStatus(ctx, e.Lane.Service, status)
		s.Metrics.CountCommitStatus(name, err)
		err = s.trackOutage(name, err)
		if err != nil {
			errs = append(errs, fmt.Errorf("set the status of %s on commit %s: %w", e.Lane, status.Commit, err))
		}
	}
	return joinStatusErrors(errs, attempt)
}

// joinStatusErrors keeps the refusal of one commit from ending the retries for another.
func joinStatusErrors(errs []error, attempt int) error {
	if len(errs) == 0 {
		return nil
	}
	joined := &actions.Error{Class: actions.ErrorClassPermanent, Err: errors.Join(errs...)}
	for _, err := range errs {
		if attempt < maxRefusedAttempts || actions.ClassifyError(err) != actions.ErrorClassPermanent {
			joined.Class = actions.ErrorClassSafeToRetry
		}
	}
	return joined
}
