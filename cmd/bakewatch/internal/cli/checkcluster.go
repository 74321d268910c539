package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes"
	"github.com/bakewatch/bakewatch/rules"
)

const clusterCheckTimeout = 10 * time.Second

func (c configCheckOptions) newCatalog() configs.ComponentCatalog {
	catalog := NewComponentCatalog()
	catalog.KeepsSources = true
	return catalog
}

// newCatalogWithClusterCheck returns a catalog that tries each rollback on Kubernetes as a dry run: only the cluster knows
// whether GitOps would undo it.
func (c configCheckOptions) newCatalogWithClusterCheck() configs.ComponentCatalog {
	catalog := c.newCatalog()
	if c.isOffline || c.isLive { // --live tries all executors itself
		return catalog
	}
	timedOut := map[string]bool{} // by executor, so that a hundred plans wait once
	catalog.DryRunRollback = func(options rules.ComponentOptions, service string, rollback rules.RollbackSpec) error {
		cluster, isKubernetes := options.(*kubernetes.Options)
		if !isKubernetes {
			return nil
		}
		if !timedOut[rollback.ExecutorName] {
			ctx, cancel := context.WithTimeout(context.Background(), clusterCheckTimeout)
			defer cancel()
			if err := dryRunRollback(ctx, cluster.WithoutArgoCDAPI(), service, rollback); ctx.Err() == nil {
				return err
			}
		}
		timedOut[rollback.ExecutorName] = true
		return fmt.Errorf("the cluster didn't answer within %s", clusterCheckTimeout)
	}
	return catalog
}

func dryRunRollback(ctx context.Context, options actions.ExecutorOptions, service string, rollback rules.RollbackSpec) error {
	factory, err := options.BuildExecutorFactory(rollback.ExecutorName, slog.New(slog.DiscardHandler))
	if err != nil {
		return errors.New(err.Error()) // no key of the plan is to blame
	}
	x, err := factory.NewExecutor(rollback.ExecutorOptions, actions.RollbackSubject{Service: service})
	if err != nil {
		return err
	}
	return probe.TryRollback(ctx, x)
}
