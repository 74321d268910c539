package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// runAsActiveReplica does the leader's work until the lease is lost or the daemon stops.
func (d *Daemon) runAsActiveReplica(ctx context.Context, epoch uint64) error {
	log := d.cfg.Log.With("epoch", epoch)
	keeper := d.journal.NewKeeper(nats.KeeperConfig{
		ReplicaName: d.cfg.ReplicaName, LeaseEpoch: epoch, Partition: d.partitionName(), Now: d.clock.now, Log: log,
		PlannedLanes: func() []rules.LaneID { return plannedLanes(d.listPlansAndEnvironments()) },
		PrepareChannels: func(ctx context.Context) error {
			_, err := d.newDispatcherWithChannelConsumers(ctx, nil) // never runs
			return err
		},
	})
	owner, err := d.newOwnerOfAllLanes(epoch, keeper)
	if err != nil {
		return err
	}
	firstUnloadedSeq, err := d.preparePartitionWithRetries(ctx)
	if err != nil {
		return err
	}
	if err := d.loadLanesWithRetries(ctx, owner); err != nil {
		return err
	}
	d.onCallTracker.waitBrieflyForFirstPoll(ctx)
	channels, err := d.newDispatcherWithChannelConsumers(ctx, owner)
	if err != nil {
		return err
	}
	log.Info("this replica is active", "replica", d.cfg.ReplicaName)
	d.isActiveReplica.Store(true)
	defer d.isActiveReplica.Store(false)
	defer d.metrics.SetOpenWatches(0) // the next active replica counts them

	// Watches stop last, so that running rollbacks can finish. But once the lease is lost, another
	// replica may be active, and everything stops at once.
	owning, letGo := context.WithCancelCause(context.WithoutCancel(ctx))
	context.AfterFunc(ctx, func() {
		if errors.Is(context.Cause(ctx), nats.ErrLeaseLost) {
			letGo(loop.ErrAnotherReplicaMayBeActive)
		}
	})
	owned := newTaskGroup(owning)
	owned.startTask("watches", func(ctx context.Context) error { return owner.Run(ctx, maxShutdownDelayByRollback) })
	messages := newTaskGroup(owned.ctx)
	messages.startTask("notifications", func(ctx context.Context) error { return d.runNotificationDispatch(ctx, owner, channels) })
	feeding := newTaskGroup(ctx)
	feeding.startTask("store", keeper.Run)
	feeding.startTask("desk", func(ctx context.Context) error { return d.serveDeskOverNATSAndHTTP(ctx, owner) })
	feeding.startTask("disarm orders", func(ctx context.Context) error { return d.expireAndReportDisarmOrders(ctx, owner) })
	feeding.startTask("holds", d.reviewHoldsRegularly)
	feeding.startTask("live checks", d.checkPlansLiveRegularly)
	feeding.startTask("buttons", func(ctx context.Context) error { return d.listenForSlackButtons(ctx, owner) })
	feeding.startTask("acknowledgements", func(ctx context.Context) error { return d.listenForPagerDutyAcknowledgements(ctx, owner) })
	feeding.startTask("events", func(ctx context.Context) error { return d.consumeDeploymentEvents(ctx, owner) })
	feeding.startTask("clusters", func(ctx context.Context) error { return d.followClusters(ctx, owner) })
	if d.claims != nil {
		feeding.startTask("claims", func(ctx context.Context) error { return d.keepClaimsCurrent(ctx, owner) })
		feeding.startTask("other partitions", func(ctx context.Context) error {
			return d.journal.FollowEntries(ctx, firstUnloadedSeq, func(e watcher.Entry) error { owner.ObserveEntry(e); return nil })
		})
	}
	// If one of them fails, events stop too.
	feeding.startTask("watches and notifications", func(ctx context.Context) error {
		select {
		case <-messages.ctx.Done():
			return errors.New("stopped unexpectedly")
		case <-ctx.Done():
			return nil
		}
	})
	err = feeding.wait()
	letGo(nil)
	if cause := context.Cause(ctx); errors.Is(cause, nats.ErrLeaseLost) {
		log.Error("lost the lease: another replica may be active now", "err", cause)
	}
	err = errors.Join(err, owned.wait(), messages.wait())
	flushing, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = keeper.Flush(flushing) // or the next active replica does
	return err
}

func plannedLanes(plans []rules.Plan, knownEnvironments []string) (lanes []rules.LaneID) {
	if len(knownEnvironments) == 0 {
		knownEnvironments = []string{"production"} // as for an event without one
	}
	for _, plan := range plans {
		for _, environment := range slices.Concat(plan.CoveredEnvironments, knownEnvironments) {
			if plan.CoversEnvironment(environment) {
				lanes = append(lanes, rules.LaneID{Service: plan.Service, Environment: environment})
			}
		}
	}
	return lanes
}

// loadLanesWithRetries retries until it has read all lanes, because without them open watches would be
// forgotten.
func (d *Daemon) loadLanesWithRetries(ctx context.Context, owner *loop.Owner) error {
	pace := backoff.NewExponentialBackOff(backoff.WithMaxInterval(5*time.Second), backoff.WithMaxElapsedTime(0))
	defer d.loadErr.Store(nil)
	return backoff.RetryNotify(func() error {
		if err := owner.LoadJournal(ctx); err != nil {
			return err
		}
		return d.rollbackSwitch.keepJournaledOrders(ctx, d.journal, d.partitionName())
	}, backoff.WithContext(pace, ctx), func(err error, pause time.Duration) {
		d.loadErr.Store(&err)
		d.cfg.Log.Error("reading the journal failed; no rules are evaluated until it succeeds", "err", err, "retry_in", pause)
	})
}

func (d *Daemon) newOwnerOfAllLanes(epoch uint64, keeper *nats.Keeper) (*loop.Owner, error) {
	var journal watcher.Journal = keeper
	if d.cfg.WrapJournal != nil {
		journal = d.cfg.WrapJournal(journal)
	}
	var sampler rules.Sampler = d.prometheusSampler
	if d.cfg.WrapSampler != nil {
		sampler = d.cfg.WrapSampler(sampler)
	}
	return loop.NewOwner(loop.Config{
		ReplicaName: d.cfg.ReplicaName, LeaseEpoch: epoch, Journal: journal, OnEntry: keeper.RecordEntry, Sampler: sampler, Now: d.clock.now,
		Partition: d.partitionName(), PartitionOfLane: d.claims.OwnerOf,
		RollbackRunner:               d.newRollbackRunner(),
		BuildRules:                   d.cfg.ComponentCatalog.BuildRules,
		PlanForDeployment:            d.findPlanForDeployment,
		SuggestPlan:                  d.suggestPlan,
		ConfirmLease:                 func(ctx context.Context) error { return d.confirmLease(ctx, epoch) },
		ReadUnhandledEvents:          d.readUnhandledEvents,
		PlansInEnvironment:           d.listPlansInEnvironment,
		PlansAndEnvironments:         d.listPlansAndEnvironments,
		DiscoveryInterval:            d.cfg.DiscoveryInterval,
		ActiveSafetyGuardsForService: d.activeSafetyGuardsForService,
		RollbackSwitch:               d.rollbackSwitch,
		CurrentArmingPermissions:     d.currentArmingPermissions,
		OnCallPeopleForPlan: func(plan rules.Plan) watcher.OnCallPeople {
			return d.onCallTracker.onCallPeopleForPlan(plan, time.Now())
		},
		CurrentPeopleDirectory: d.currentPeopleDirectory,
		CurrentOverallBudgetLimit: func() *rules.UnattendedRollbackBudget {
			return d.activeConfig.Load().loadedConfig.DaemonConfig.UnattendedRollbackBudgets.AllLanes
		},
		Logger:          d.cfg.Log,
		MetricsRecorder: d.metrics,
	})
}

func (d *Daemon) findPlanForDeployment(deployment rules.Deployment) *rules.Plan {
	plan, ok := d.activeConfig.Load().loadedConfig.PlanForServiceAndEnvironment(deployment.Service, deployment.Environment)
	if !ok || d.isLaneOfOtherPartition(deployment.LaneID()) {
		return nil
	}
	return &plan
}

func (d *Daemon) suggestPlan(deployment rules.Deployment) string {
	return d.activeConfig.Load().loadedConfig.SuggestPlanFor(deployment)
}

func (d *Daemon) listPlansInEnvironment(environment string) (plans []rules.Plan) {
	for _, plan := range d.activeConfig.Load().loadedConfig.PlansInForce {
		if plan.CoversEnvironment(environment) {
			plans = append(plans, plan)
		}
	}
	return plans
}

func (d *Daemon) listPlansAndEnvironments() ([]rules.Plan, []string) {
	loaded := d.activeConfig.Load().loadedConfig
	return loaded.PlansInForce, loaded.DaemonConfig.KnownEnvironments
}

func (d *Daemon) listServicesWithPlans() []string {
	var names []string
	for _, plan := range d.activeConfig.Load().loadedConfig.PlansInForce {
		names = append(names, plan.Service)
	}
	return names
}

func (d *Daemon) findExecutorFactoryByName(name string) (actions.ExecutorFactory, bool) {
	binder, ok := d.activeConfig.Load().executorFactories[name]
	return binder, ok
}

func (d *Daemon) activeSafetyGuardsForService(service string) watcher.ActiveSafetyGuards {
	return watcher.ActiveSafetyGuards{DisarmedReason: d.rollbackSwitch.disarmReasonForService(service), ClockSkewReason: d.clockSkewOrJumpReason()}
}

// maxClockSkew is how far clocks may differ before Bakewatch stops rolling back without votes.
const maxClockSkew = 5 * time.Second

func (d *Daemon) clockSkewOrJumpReason() string {
	if skew := d.prometheusSampler.LargestClockSkew(); skew.Abs() > maxClockSkew {
		return fmt.Sprintf("The clock of Prometheus is off by %s.", skew.Round(time.Second))
	}
	return d.clock.distrustReason()
}

func (d *Daemon) serveDeskOverNATSAndHTTP(ctx context.Context, owner *loop.Owner) error {
	if err := d.natsConn.StartDeadLetterReplayServer(ctx, deadLetterReplayer{d, owner}.replayDeadLetter); err != nil {
		return err
	}
	if err := d.natsConn.StartPreparationServer(ctx, func(ctx context.Context, in nats.PreparationRequest) (any, error) {
		return d.handlePreparationFromNATS(ctx, owner, in)
	}); err != nil {
		return err
	}
	stop, err := d.natsConn.StartDeskServer(nats.DeskServerConfig{
		Desk: owner, Claims: d.claims, SeenSignatureStore: d.factStore, SignedClusterName: d.cfg.DaemonConfigAtStart.ClusterName, AdvertisesRequiredSignatures: d.requiresSignatures, IdentifyPersonByProof: d.identifyPersonByProof,
		OnUnauthenticatedRequest: d.metrics.countUnauthenticatedRequest, RecordUnprovenVote: owner.RecordUnprovenVote, Log: d.cfg.Log,
	})
	if err != nil {
		return err
	}
	d.ownerOfAllLanesIfActive.Store(owner)
	defer d.ownerOfAllLanesIfActive.Store(nil)
	<-ctx.Done()
	return stop()
}

func (d *Daemon) consumeDeploymentEvents(ctx context.Context, owner *loop.Owner) error {
	return d.natsConn.NewEventConsumer(nats.EventConsumerConfig{OrderingKeyFunc: d.eventOrderingKey}).Run(ctx, func(ctx context.Context, in nats.ReceivedMessage) error {
		isOwn, err := d.claimEvent(ctx, in)
		if err != nil || !isOwn {
			return err
		}
		err = d.handleDeploymentEvent(ctx, handover{d.natsConn, d.activeConfig.Load(), owner, in.Seq}.submit, in)
		d.metrics.countDeploymentEventResult(err)
		return err
	})
}

// eventOrderingKey returns a key per service and environment, whose events are handled in order. All
// other events wait for it, so it reads the body only if it must.
func (d *Daemon) eventOrderingKey(in nats.ReceivedMessage) string {
	if named, ok := events.ParseNativeSubject(in.Subject); ok {
		return events.SubjectFor(d.activeConfig.Load().resolveAliases(named))
	}
	deployment, err := d.parseDeploymentEvent(in)
	if err != nil {
		return in.Subject
	}
	return events.SubjectFor(deployment)
}

func (d *Daemon) parseDeploymentEvent(in nats.ReceivedMessage) (rules.Deployment, error) {
	if err := d.checkSubjectStillHasSource(in.Subject); err != nil {
		return rules.Deployment{}, err
	}
	event, err := d.activeConfig.Load().eventReader().Read(events.Message{Subject: in.Subject, Headers: in.Headers, Data: in.Data, StoredAt: in.StoredAt}, time.Now())
	return event.Deployment, err
}

func (d *Daemon) handleDeploymentEvent(ctx context.Context, submit func(context.Context, rules.Deployment) error, in nats.ReceivedMessage) error {
	deployment, err := d.parseDeploymentEvent(in)
	var nothing *events.NothingToWatchError
	switch {
	case errors.As(err, &nothing):
		d.cfg.Log.Info("event ignored", "subject", in.Subject, "seq", in.Seq, "reason", nothing.Reason)
		return nil
	case err != nil:
		return actions.MarkErrorPermanent(err)
	case events.IsOwnEvent(deployment, d.cfg.DaemonConfigAtStart.ClusterName):
		return nil
	}
	if err := d.authenticateEvent(in, &deployment); err != nil {
		return actions.MarkErrorPermanent(err)
	}
	deployment.OccurredAt = d.clock.correctEventTime(deployment.OccurredAt, in.StoredAt)
	return submit(ctx, deployment)
}
