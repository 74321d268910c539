package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clock"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/marks"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podselect"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/retention"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// runAsActiveReplica does the leader's work until the lease is lost or the daemon stops.
func (d *Daemon) runAsActiveReplica(ctx context.Context, epoch uint64) error {
	log := d.cfg.Log.With("epoch", epoch)
	keeper := d.journal.NewKeeper(nats.KeeperConfig{
		ReplicaName: d.cfg.ReplicaName, LeaseEpoch: epoch, Partition: d.partition.Name, Now: d.clock.Now, Log: log,
		PlannedLanes: func() []rules.LaneID { return plannedLanes(d.settings.PlansAndEnvironments()) },
		PrepareChannels: func(ctx context.Context) error {
			_, _ = d.sender.NewStatusDispatcher(ctx)   // tried again below, where an error is logged
			_, err := d.sender.NewDispatcher(ctx, nil) // never runs
			return err
		},
	})
	marker := &marks.Writer{Followed: d.intake.Inventory.Followed, Now: d.clock.Now, Log: log}
	if d.settings.AtStart.HTTP.ExternalURL != "" {
		marker.WatchURL = d.settings.ExternalURL(dashboard.WatchPathPrefix)
	}
	owner, err := d.newOwnerOfAllLanes(epoch, keeper, func(lane *watcher.Lane, e watcher.Entry) {
		keeper.RecordEntry(lane, e)
		marker.RecordEntry(lane, e)
		d.sender.Logs.ObserveEntry(lane, e)
	})
	if err != nil {
		return err
	}
	defer d.health.loadErr.Store(nil)
	firstUnloadedSeq, err := backoff.RetryNotifyWithData(func() (uint64, error) { return d.preparePartitionToLoadLanes(ctx) }, retryUntilDone(ctx), func(err error, pause time.Duration) {
		d.health.loadErr.Store(&err)
		d.cfg.Log.Error("reading which daemons share this NATS failed; no rules are evaluated until it succeeds", "err", err, "retry_in", pause)
	})
	if err != nil {
		return err
	}
	defer d.sender.Alerts.Unload()
	if err := d.loadLanesWithRetries(ctx, owner); err != nil {
		return err
	}
	d.settings.Lanes.Store(&settings.Lanes{All: owner.AllLanes, GuardsFor: d.activeSafetyGuardsForService})
	defer d.settings.Lanes.Store(nil)
	d.onCallTracker.AwaitFirstPoll(ctx)
	channels, err := d.sender.NewDispatcher(ctx, owner)
	if err != nil { // a daemon that exits would page no one
		log.Error("not all notifications are running; retrying", "err", err)
	}
	statuses, err := d.sender.NewStatusDispatcher(ctx)
	if err != nil {
		log.Error("commit statuses are not running; retrying", "err", err)
	}
	log.Info("this replica is active", "replica", d.cfg.ReplicaName)
	d.role.isActive.Store(true)
	defer d.role.isActive.Store(false)
	select {
	case d.hasBeenActive <- struct{}{}:
	default:
	}
	defer d.metrics.SetOpenWatches(0) // the next active replica counts them

	// Watches stop last, so that running rollbacks can finish. But once the lease is lost, another
	// replica may be active, and everything stops at once, but for a script that can't be repeated.
	owning, letGo := context.WithCancelCause(context.WithoutCancel(ctx))
	context.AfterFunc(ctx, func() {
		if errors.Is(context.Cause(ctx), nats.ErrLeaseLost) {
			letGo(loop.ErrAnotherReplicaMayBeActive)
		}
	})
	renamed := d.newRenameKeeper(owner)
	renamed.ShareWatches() // before any of them can decide
	owned := newTaskGroup(owning)
	owned.startTask("watches", func(ctx context.Context) error { return owner.Run(ctx, maxShutdownDelayByRollback) })
	messages := newTaskGroup(owned.ctx)
	messages.startTask("notifications", func(ctx context.Context) error { return d.sender.Run(ctx, owner, channels) })
	messages.startTask("commit statuses", func(ctx context.Context) error { return d.sender.RunStatuses(ctx, statuses) })
	d.renames.Store(renamed)
	defer d.renames.Store(nil)
	_ = renamed.Update(ctx) // before any event; its task tries again, and logs an error
	feeding := newTaskGroup(ctx)
	feeding.startTask("renames", renamed.Run)
	feeding.startTask("mistakes", func(ctx context.Context) error { return d.sender.ReportMistakes(ctx, marker.RecordMistake) })
	feeding.startTask("store", keeper.Run)
	if n := d.cfg.DaemonConfigAtStart.NATS; n.IsEmbedded() || n.CreateStreams {
		feeding.startTask("expiry", retention.Expiry{
			Streams: d.natsConn.JetStream(), Setting: time.Duration(n.Retention), Lanes: owner.AllLanes, SaveSummaries: keeper.Flush, Now: d.clock.Now, Log: log,
		}.Run)
	}
	feeding.startTask("desk", func(ctx context.Context) error { return d.serveDeskOverNATSAndHTTP(ctx, owner) })
	feeding.startTask("disarm orders", func(ctx context.Context) error { return d.rollbackSwitch.RunExpiry(ctx, owner.RecordArmingChanges) })
	feeding.startTask("holds", d.holds.Run)
	feeding.startTask("marks", marker.Run)
	feeding.startTask("logs", d.sender.Logs.Run)
	if d.cfg.WrapSampler == nil { // the demo's simulated services are in no Prometheus
		feeding.startTask("live checks", d.newLiveChecks().checkRegularly)
	}
	feeding.startTask("buttons", func(ctx context.Context) error { return d.callbacks.listenForSlackButtons(ctx, owner) })
	feeding.startTask("acknowledgements", func(ctx context.Context) error { return d.callbacks.listenForPagerDutyAcknowledgements(ctx, owner) })
	feeding.startTask("events", func(ctx context.Context) error { return d.intake.Consume(ctx, owner) })
	feeding.startTask("clusters", func(ctx context.Context) error { return d.intake.FollowClusters(ctx, owner, renamed.Update) })
	if d.partition.Claims != nil {
		feeding.startTask("claims", func(ctx context.Context) error { return d.partition.KeepClaimsCurrent(ctx, owner) })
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
	err = feeding.Wait()
	letGo(nil)
	if cause := context.Cause(ctx); errors.Is(cause, nats.ErrLeaseLost) {
		log.Error("lost the lease: another replica may be active now", "err", cause)
	}
	err = errors.Join(err, owned.Wait(), messages.Wait())
	flushing, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = keeper.Flush(flushing) // or the next active replica does
	return err
}

func (d *Daemon) newRenameKeeper(owner *loop.Owner) *renameKeeper {
	return &renameKeeper{
		Settings: d.settings, Owner: owner, Switch: d.rollbackSwitch, ListMoves: d.intake.Inventory.ListMoves, ReadPlanOfWatch: d.sender.ReadPlanOfWatch, Log: d.cfg.Log,
	}
}

func (d *Daemon) newLiveChecks() *liveChecks {
	return &liveChecks{d.settings, d.cfg.ComponentCatalog, d.prometheusSampler, d.factStore, d.sender, d.clock, d.cfg.Log}
}

func retryUntilDone(ctx context.Context) backoff.BackOff {
	return backoff.WithContext(backoff.NewExponentialBackOff(backoff.WithMaxInterval(5*time.Second), backoff.WithMaxElapsedTime(0)), ctx)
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
	defer d.health.loadErr.Store(nil)
	return backoff.RetryNotify(func() error {
		if err := owner.LoadJournal(ctx); err != nil {
			return err
		}
		return errors.Join(d.sender.Alerts.Load(ctx), d.intake.Deriver.Restore(ctx), d.rollbackSwitch.KeepJournaledOrders(ctx, d.journal, d.partition.Name))
	}, retryUntilDone(ctx), func(err error, pause time.Duration) {
		d.health.loadErr.Store(&err)
		d.cfg.Log.Error("reading the journal failed; no rules are evaluated until it succeeds", "err", err, "retry_in", pause)
	})
}

func (d *Daemon) newPodSampler() podselect.Sampler {
	return podselect.Sampler{PodsOf: d.intake.Inventory.PodsOf, FindPlan: d.partition.FindPlan, Next: d.prometheusSampler}
}

func (d *Daemon) newOwnerOfAllLanes(epoch uint64, journal watcher.Journal, onEntry func(*watcher.Lane, watcher.Entry)) (*loop.Owner, error) {
	if d.cfg.WrapJournal != nil {
		journal = d.cfg.WrapJournal(journal)
	}
	var sampler rules.Sampler = cluster.Sampler{Inventory: d.intake.Inventory, Next: d.newPodSampler()}
	if d.cfg.WrapSampler != nil {
		sampler = d.cfg.WrapSampler(sampler)
	}
	runner := d.holds.Runner()
	runner.LinkToWatch = d.sender.LinkToWatch
	return loop.NewOwner(loop.Config{
		ReplicaName: d.cfg.ReplicaName, LeaseEpoch: epoch, Journal: journal, OnEntry: onEntry, OnRound: d.sender.Logs.ObserveRound, Sampler: sampler, Now: d.clock.Now,
		Partition: d.partition.Name, PartitionOfLane: d.partition.Claims.OwnerOf,
		RollbackRunner:               runner,
		HoldOf:                       d.holds.HoldOf,
		FollowsUp:                    d.cfg.WrapSampler == nil,
		LooksLater:                   d.cfg.WrapSampler == nil, // the demo's simulated services are in no Prometheus
		BuildRules:                   d.cfg.ComponentCatalog.BuildRules,
		PlanForDeployment:            d.partition.FindPlan,
		SuggestPlan:                  func(of rules.Deployment) string { return d.settings.Load().SuggestPlanFor(of) },
		ConfirmLease:                 func(ctx context.Context) error { return d.confirmLease(ctx, epoch) },
		ReadUnhandledEvents:          d.intake.ReadUnhandled,
		PlansInEnvironment:           d.settings.PlansIn,
		PlansAndEnvironments:         d.settings.PlansAndEnvironments,
		DiscoveryInterval:            d.cfg.DiscoveryInterval,
		ActiveSafetyGuardsForService: d.activeSafetyGuardsForService,
		RollbackSwitch:               d.rollbackSwitch,
		CurrentArmingPermissions: func() authority.ArmingPermissions {
			file := d.settings.Load().DaemonConfig
			return d.onCallTracker.ArmingPermissions(file.ArmGroupsAsPlan(), file.Bots)
		},
		OnCallPeopleForPlan: func(plan rules.Plan) watcher.OnCallPeople {
			return d.onCallTracker.PeopleFor(plan, time.Now())
		},
		CurrentPeopleDirectory: d.settings.People,
		CurrentOverallBudgetLimit: func() rules.OverallBudget {
			return d.settings.Load().DaemonConfig.UnattendedRollbackBudgets.Overall()
		},
		Logger:          d.cfg.Log,
		MetricsRecorder: d.metrics,
	})
}

func (d *Daemon) activeSafetyGuardsForService(service string) watcher.ActiveSafetyGuards {
	return watcher.ActiveSafetyGuards{DisarmedReason: d.rollbackSwitch.DisarmReason(service), ClockSkewReason: d.clockSkewOrJumpReason()}
}

func (d *Daemon) clockSkewOrJumpReason() string {
	if skew := d.prometheusSampler.LargestClockSkew(); skew.Abs() > clock.MaxSkew {
		return fmt.Sprintf("The clock of Prometheus is off by %s.", skew.Round(time.Second))
	}
	return d.clock.DistrustReason()
}

func (d *Daemon) serveDeskOverNATSAndHTTP(ctx context.Context, owner *loop.Owner) error {
	if err := d.intake.ServeReplays(ctx, owner); err != nil {
		return err
	}
	if err := d.natsConn.StartPreparationServer(ctx, func(ctx context.Context, in nats.PreparationRequest) (any, error) {
		return d.preparations.HandleNATS(ctx, owner, in)
	}); err != nil {
		return err
	}
	desk := &protectionDesk{historyDesk: d.newHistoryDesk(owner), checker: d.newLiveChecks().newChecker()}
	if d.cfg.WrapSampler != nil { // the demo's simulated services are in no Prometheus
		desk.checker.Prometheus = nil
	}
	d.pages.desk.Store(desk)
	defer d.pages.desk.Store(nil)
	stop, err := d.natsConn.StartDeskServer(nats.DeskServerConfig{
		Desk: desk, Claims: d.partition.Claims, SeenSignatureStore: d.factStore, SignedClusterName: d.cfg.DaemonConfigAtStart.ClusterName, AdvertisesRequiredSignatures: d.settings.RequiresSignatures, IdentifyPersonByProof: d.settings.Identify,
		OnUnauthenticatedRequest: d.metrics.CountRefused, RecordUnprovenVote: owner.RecordUnprovenVote, Log: d.cfg.Log,
	})
	if err != nil {
		return err
	}
	d.role.owner.Store(owner)
	defer d.role.owner.Store(nil)
	<-ctx.Done()
	return stop()
}

// preparePartitionToLoadLanes claims the services of all plans. It releases none, because open watches aren't known
// yet. It returns where to follow the journal from.
func (d *Daemon) preparePartitionToLoadLanes(ctx context.Context) (nextSeq uint64, err error) {
	err = d.lease.CheckPartitioningIsUniform(ctx)
	if errors.Is(err, nats.ErrMixedPartitioning) {
		return 0, backoff.Permanent(err)
	}
	if err != nil || d.partition.Claims == nil {
		return 0, err
	}
	if err := d.factStore.InheritFactsOnce(ctx, nats.FactKindDisarm); err != nil { // partitioning must not arm rollbacks
		return 0, err
	}
	if err := errors.Join(d.rollbackSwitch.Refresh(ctx), d.partition.Claims.ReadAllClaims(ctx)); err != nil {
		return 0, err
	}
	if err := d.partition.Claims.AddClaims(ctx, d.settings.Load().WantedServices()); err != nil {
		return 0, err
	}
	return d.journal.NextSeq(ctx)
}

// confirmLease asks the server whether the lease of this epoch is still held.
func (d *Daemon) confirmLease(ctx context.Context, epoch uint64) error {
	holder, err := d.lease.CurrentHolder(ctx)
	if errors.Is(err, nats.ErrFactNotFound) || err == nil && holder.Epoch != epoch {
		return loop.ErrAnotherReplicaMayBeActive
	}
	return err
}
