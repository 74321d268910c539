package daemon

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// connectToClusters leaves out the clusters whose credentials it can't read.
func (f *activeConfig) connectToClusters() (problems []error) {
	f.clustersBySource = map[string]*kubernetes.Connection{}
	for _, source := range f.eventCatalog().ClusterSources {
		options := kubernetes.ConnectionOptions{Kubeconfig: source.Kubeconfig, Context: source.Context}
		if cluster, err := options.Connect(); err != nil {
			problems = append(problems, fmt.Errorf("[events.%s]: %w", source.Name, err))
		} else {
			f.clustersBySource[source.Name] = cluster
		}
	}
	return problems
}

// followClusters starts again after each reload, because the plans say which workloads count.
func (d *Daemon) followClusters(ctx context.Context, owner *loop.Owner) error {
	for ctx.Err() == nil {
		d.followClustersUntilReload(ctx, owner, d.activeConfig.Load())
	}
	return nil
}

func (d *Daemon) followClustersUntilReload(ctx context.Context, owner *loop.Owner, config *activeConfig) {
	ctx, cancel := config.contextUntilReplaced(ctx)
	defer cancel()
	// These events don't pass through NATS, so they can't be forged there and need no signature.
	announce := func(ctx context.Context, event rules.Deployment) error {
		partition, err := d.claimLaneIfPlanned(ctx, event.LaneID())
		if err != nil {
			return err
		}
		if partition != d.partitionName() {
			return d.checkOwnerHasRecordedRollout(ctx, partition, event)
		}
		err = owner.SubmitDeploymentEvent(ctx, event)
		d.metrics.countDeploymentEventResult(err)
		return err
	}
	var following sync.WaitGroup
	for _, source := range config.eventCatalog().ClusterSources {
		cluster, problems := config.clustersBySource[source.Name], d.metrics.sourceProblemsGauge.WithLabelValues(source.Name)
		if cluster == nil {
			problems.Set(1)
			continue
		}
		following.Go(func() {
			rollouts.Follow(ctx, rollouts.Config{
				Source: source, Client: cluster.Client, Plans: config.listPlansWithWorkloads(), ResolveAliases: config.resolveAliases,
				Store: rolloutStore{d.factStore, source.Name + " "}, Announce: announce,
				SetProblemCount: func(n int) { problems.Set(float64(n)) }, Now: d.clock.now, Log: d.cfg.Log.With("source", source.Name),
			})
		})
	}
	<-ctx.Done()
	following.Wait()
	d.metrics.sourceProblemsGauge.Reset()
}

func (f *activeConfig) listPlansWithWorkloads() (plans []rollouts.Plan) {
	for i := range f.loadedConfig.PlansInForce {
		plan := rollouts.Plan{Plan: &f.loadedConfig.PlansInForce[i]}
		rollback, _ := plan.RollbackForStrategy(rules.StrategyRolling)
		if factory := f.executorFactories[rollback.ExecutorName]; factory != nil {
			if executor, err := factory.NewExecutor(rollback.ExecutorOptions, actions.RollbackSubject{Service: plan.Service}); err == nil {
				plan.Workload, plan.Container = kubernetes.FindWorkloadOfExecutor(executor)
			}
		}
		plans = append(plans, plan)
	}
	return plans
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
