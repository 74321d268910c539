package intake

import (
	"context"
	"strings"
	"sync"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/derive"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/integrations/kubernetes"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// FollowClusters starts again after each reload, because the plans say which workloads count.
// copyRenamed is called before a workload that has had another name is announced.
func (r *Receiver) FollowClusters(ctx context.Context, owner *loop.Owner, copyRenamed func(context.Context) error) error {
	defer r.Inventory.Stop()
	defer r.Deriver.StandBy()
	keeper := kubernetes.NewConfigMapKeeper(settings.ConfigMapStore{Facts: r.Facts}, r.Log)
	var keeping sync.WaitGroup
	defer keeping.Wait()
	keeping.Go(func() { keeper.Run(ctx) })
	for ctx.Err() == nil {
		config := r.Settings.Load()
		r.Inventory.Track(ctx, listConnectedSources(config))
		r.followClustersUntilReload(ctx, owner, keeper, config, copyRenamed)
	}
	return nil
}

func listConnectedSources(config *settings.Snapshot) (sources []cluster.Source) {
	for _, source := range config.EventCatalog().ClusterSources {
		if connection := config.Clusters[source.Name]; connection != nil {
			sources = append(sources, cluster.Source{Source: source, Client: connection.Client, OpenLog: connection.OpenPodLog})
		}
	}
	return sources
}

func (r *Receiver) followClustersUntilReload(ctx context.Context, owner *loop.Owner, keeper *kubernetes.ConfigMapKeeper, config *settings.Snapshot,
	copyRenamed func(context.Context) error,
) {
	ctx, cancel := config.UntilReplaced(ctx)
	defer cancel()
	// These events don't pass through NATS, so they can't be forged there and need no signature.
	announce := func(ctx context.Context, event rules.Deployment) error {
		owning, err := r.Partition.ClaimIfPlanned(ctx, event.LaneID())
		if err != nil {
			return err
		}
		if owning != r.Partition.Name {
			return r.Partition.CheckRolloutIsRecorded(ctx, owning, event)
		}
		if followed, _ := r.Inventory.Followed(event.LaneID()); len(followed.FormerLanes) > 0 {
			if err := copyRenamed(ctx); err != nil {
				r.Log.Error("copying what protects a renamed service failed; it is watched all the same", "lane", event.LaneID().String(), "err", err)
			}
		}
		if event.Step != rules.DeploymentCancelled {
			r.Deriver.Prepare(ctx, event.LaneID())
		}
		if plan := owner.PlanForDeployment(event); plan != nil && !derive.NeedsPinnedImage(config.DaemonConfig, *plan) {
			event.FloatingVersions = nil
		}
		err = owner.SubmitDeploymentEvent(ctx, event)
		r.countResult(err)
		return err
	}
	var following sync.WaitGroup
	for _, source := range config.EventCatalog().ClusterSources {
		connection, setProblemCount := config.Clusters[source.Name], func(n int) {
			r.Metrics.SourceProblems.WithLabelValues(source.Name).Set(float64(n))
			r.FailingSources.Store(source.Name, n > 0)
		}
		if connection == nil {
			setProblemCount(1)
			continue
		}
		onFollowed := func(f rollouts.Followed) {
			r.Inventory.SetFollowed(source.Name, f)
			keeper.Follow(ctx, source.Name, connection.Client, f.Workload, string(f.UID)+f.Version)
		}
		following.Go(func() {
			rollouts.Follow(ctx, rollouts.Config{
				Source: source, Client: connection.Client, Plans: ListPlansWithWorkloads(config.Files.PlansInForce, config.Executors), ResolveAliases: config.ResolveAliases,
				Deriver: r.Deriver.ForSource(config.DaemonConfig, source.Name),
				Store:   rolloutStore{r.Facts, source.Name + " "}, Announce: announce,
				Edits:      editSource{settings.ConfigMapStore{Facts: r.Facts}, owner},
				OnFollowed: onFollowed, OnListed: func() { r.Inventory.SetListed(source.Name) },
				SetProblemCount: setProblemCount, Now: r.Clock.Now, Log: r.Log.With("source", source.Name),
			})
		})
	}
	<-ctx.Done()
	following.Wait()
	r.Metrics.SourceProblems.Reset()
}

// ListPlansWithWorkloads asks the executors what each plan rolls back.
func ListPlansWithWorkloads(files []rules.Plan, executors map[string]actions.ExecutorFactory) (plans []rollouts.Plan) {
	for i := range files {
		plan := rollouts.Plan{Plan: &files[i]}
		plan.Workload, plan.Container = kubernetes.FindWorkloadOfExecutor(newExecutorOf(plan.Plan, executors))
		plans = append(plans, plan)
	}
	return plans
}

// newExecutorOf returns nil if the plan has no usable executor for rollouts.
func newExecutorOf(plan *rules.Plan, executors map[string]actions.ExecutorFactory) actions.Executor {
	for _, strategy := range []rules.DeploymentStrategy{rules.StrategyRolling, rules.StrategyCanary, rules.StrategyBlueGreen} {
		rollback, _ := plan.RollbackForStrategy(strategy)
		if factory := executors[rollback.ExecutorName]; factory != nil {
			if executor, err := factory.NewExecutor(rollback.ExecutorOptions, actions.RollbackSubject{Service: plan.Service}); err == nil {
				return executor
			}
		}
	}
	return nil
}

// rolloutStore implements rollouts.Store in NATS.
type rolloutStore struct {
	factStore *nats.FactStore
	keyPrefix string
}

func (s rolloutStore) Put(ctx context.Context, key string, value []byte) error {
	return s.factStore.Put(ctx, nats.FactKindRollout, s.keyPrefix+key, value)
}

func (s rolloutStore) LoadAll(ctx context.Context) (map[string][]byte, error) {
	facts, err := s.factStore.ListFactsOfKind(ctx, nats.FactKindRollout)
	values := map[string][]byte{}
	for _, fact := range facts {
		if key, isOwn := strings.CutPrefix(fact.Key, s.keyPrefix); isOwn {
			values[key] = fact.Value
		}
	}
	return values, err
}
