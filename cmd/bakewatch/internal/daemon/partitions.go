package daemon

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// claimReviewInterval is how soon a partition releases a service after its last watch.
const claimReviewInterval = 2 * time.Second

// partitionName returns "" if there are no partitions.
func (d *Daemon) partitionName() string { return d.cfg.DaemonConfigAtStart.PartitionName() }

func (d *Daemon) joinPartitions(ctx context.Context) (err error) {
	if d.partitionName() == "" {
		return nil
	}
	d.joinedPartitionsAt = time.Now()
	if d.claims, err = d.natsConn.NewClaimRegistry(ctx); err != nil {
		return fmt.Errorf("read which partition owns which service: %w", err)
	}
	return nil
}

func (d *Daemon) preparePartitionWithRetries(ctx context.Context) (nextSeq uint64, err error) {
	pace := backoff.NewExponentialBackOff(backoff.WithMaxInterval(5*time.Second), backoff.WithMaxElapsedTime(0))
	return backoff.RetryNotifyWithData(func() (uint64, error) {
		return d.preparePartitionToLoadLanes(ctx)
	}, backoff.WithContext(pace, ctx), func(err error, pause time.Duration) {
		d.cfg.Log.Error("reading which daemons share this NATS failed; no rules are evaluated until it succeeds", "err", err, "retry_in", pause)
	})
}

// preparePartitionToLoadLanes claims the services of all plans. It releases none, because open watches aren't known
// yet. It returns where to follow the journal from.
func (d *Daemon) preparePartitionToLoadLanes(ctx context.Context) (nextSeq uint64, err error) {
	err = d.lease.CheckPartitioningIsUniform(ctx)
	if errors.Is(err, nats.ErrMixedPartitioning) {
		return 0, backoff.Permanent(err)
	}
	if err != nil || d.claims == nil {
		return 0, err
	}
	if err := d.factStore.InheritFactsOnce(ctx, nats.FactKindDisarm); err != nil { // partitioning must not arm rollbacks
		return 0, err
	}
	if err := errors.Join(d.rollbackSwitch.refreshDisarmReasons(ctx), d.claims.ReadAllClaims(ctx)); err != nil {
		return 0, err
	}
	if err := d.claims.AddClaims(ctx, d.activeConfig.Load().listWantedServices()); err != nil {
		return 0, err
	}
	return d.journal.NextSeq(ctx)
}

func (f *activeConfig) listWantedServices() map[string]nats.WantedService {
	all := map[string]nats.WantedService{}
	for i := range f.loadedConfig.PlansInForce {
		plan := &f.loadedConfig.PlansInForce[i]
		wanted := all[plan.Service]
		wanted.Environments = append(wanted.Environments, plan.CoveredEnvironments...)
		if len(plan.Aliases) > 0 {
			wanted.Aliases = append(wanted.Aliases, nats.PlanAliases{Names: plan.Aliases, Environments: plan.CoveredEnvironments})
		}
		if len(plan.CoveredEnvironments) == 0 {
			wanted.Environments = append(wanted.Environments, nats.AllEnvironments)
		}
		all[plan.Service] = wanted
	}
	return all
}

// keepClaimsCurrent follows the plans, and the claims of other partitions, until ctx ends.
func (d *Daemon) keepClaimsCurrent(ctx context.Context, owner *loop.Owner) error {
	var reviewedChangeCount uint64
	for {
		config := d.activeConfig.Load()
		err := d.claimPlannedAndWatchedLanes(ctx, owner, config)
		if count := d.claims.ChangeCount(); err == nil && count != reviewedChangeCount {
			d.claimConflicts.Store(new(d.claims.ListConflicts()))
			if err = owner.RedistributeLanes(ctx); err == nil {
				reviewedChangeCount = count
			}
		}
		if err != nil && ctx.Err() == nil {
			d.cfg.Log.Warn("can't update which services this partition owns, trying again", "err", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-config.replacedCh:
		case <-time.After(claimReviewInterval):
		}
	}
}

// claimPlannedAndWatchedLanes keeps a lane until its watch ends, even if the plan has moved to another partition.
func (d *Daemon) claimPlannedAndWatchedLanes(ctx context.Context, owner *loop.Owner, config *activeConfig) error {
	wanted := config.listWantedServices()
	// Other partitions have skipped the events that wait here.
	if hasBacklog, err := d.natsConn.NewEventConsumer(nats.EventConsumerConfig{}).HasBacklog(ctx); hasBacklog {
		return errors.Join(err, d.claims.AddClaims(ctx, wanted))
	}
	watched, err := owner.ListWatchedLanes(ctx)
	if err != nil {
		return err
	}
	return d.claims.ReplaceClaims(ctx, withLanes(wanted, watched))
}

func withLanes(wanted map[string]nats.WantedService, lanes []rules.LaneID) map[string]nats.WantedService {
	for _, lane := range lanes {
		service := wanted[lane.Service]
		service.Environments = append(service.Environments, lane.Environment)
		wanted[lane.Service] = service
	}
	return wanted
}

// addClaimConflicts adds one problem for each partition that owns services of this one's plans.
func (d *Daemon) addClaimConflicts(problems map[journalProblemKey]journalProblem) {
	conflicts := d.claimConflicts.Load()
	if conflicts == nil {
		return
	}
	const maxNamedServices = 5
	for owner, services := range *conflicts {
		if more := len(services) - maxNamedServices; more > 0 {
			services = append(services[:maxNamedServices:maxNamedServices], fmt.Sprintf("%d more", more))
		}
		m := actions.Message{
			Topic: "partition-conflict", Level: actions.LevelWarning, Service: "bakewatch",
			Title: fmt.Sprintf("Partitions %s and %s both have plans for %s", owner, d.partitionName(), rules.JoinAnd(services)),
			Lines: []string{
				fmt.Sprintf("Where they overlap, only %s watches and rolls back, because it was first.", owner),
				"Remove the plans from one partition, or give them different environments.",
			},
		}
		key := journalProblemKey{m.Topic, rules.LaneID{Service: owner}} // with a lane, a takeover doesn't resolve it
		problems[key] = journalProblem{m, d.activeConfig.Load().loadedConfig.DaemonConfig.ChannelsForMessagesWithoutPlan, journalProblemPageDelay}
	}
}
