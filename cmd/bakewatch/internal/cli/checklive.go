package cli

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// maxConcurrentLiveChecks is also how many requests Prometheus gets at a time.
const maxConcurrentLiveChecks = 4

func (p *Program) addLiveFindings(ctx context.Context, found *configCheckResult, isOffline bool) error {
	for d, plans := range found.plansByDaemonConfig {
		if d == nil && !found.problems.HasErrors() {
			return newUsageError("--live needs the config file, which says where Prometheus is: name it with --config")
		}
		if d == nil || len(plans) == 0 {
			continue
		}
		findings, forecasts, err := p.checkPlansLive(ctx, d, plans, isOffline)
		if err != nil {
			return err
		}
		found.liveFindings = append(found.liveFindings, findings...)
		found.liveFindings = append(found.liveFindings, checkLogStores(ctx, d, plans, p.now())...)
		found.protection = append(found.protection, forecasts...)
	}
	return nil
}

// checkPlansLive asks the servers, executors and channels of a daemon's file about its valid plans, and forecasts their lanes.
func (p *Program) checkPlansLive(ctx context.Context, d *configs.DaemonConfig, plans []rules.Plan, isOffline bool) ([]livecheck.LocatedFinding, []watcher.LaneView, error) {
	sampler, err := openSampler(d)
	if err != nil {
		return nil, nil, err
	}
	defer sampler.Close()
	checker := &livecheck.Checker{Prometheus: sampler, Now: p.now, Presets: d.PresetsWithErrorRate(NewComponentCatalog())}
	if !isOffline {
		checker.FindExecutorFactory = newExecutorFactoryFinder(d)
		checker.FindNotifier = func(name string) (actions.Notifier, error) {
			return settings.NewChannelNotifier(name, d.Channels[name], slog.New(slog.DiscardHandler))
		}
	}
	byPlan := make([][]livecheck.LocatedFinding, len(plans))
	var checks errgroup.Group
	checks.SetLimit(maxConcurrentLiveChecks)
	for i, plan := range plans {
		checks.Go(func() error {
			for _, finding := range checker.CheckPlan(ctx, plan) {
				byPlan[i] = append(byPlan[i], finding.Locate(d, plan))
			}
			return ctx.Err()
		})
	}
	err = checks.Wait()
	return slices.Concat(byPlan...), forecastPlans(ctx, d, plans, checker, nil), err
}

// newExecutorFactoryFinder builds each executor once, when a plan needs it.
func newExecutorFactoryFinder(d *configs.DaemonConfig) func(name string) (actions.ExecutorFactory, error) {
	builders := map[string]func() (actions.ExecutorFactory, error){}
	for name, tool := range d.Executors {
		builders[name] = sync.OnceValues(func() (actions.ExecutorFactory, error) {
			options, isExecutor := tool.Options.(actions.ExecutorOptions)
			if onNATS, ok := options.(*nats.ExecutorOptions); !isExecutor || ok && onNATS.ServerURLs == "" {
				return nil, fmt.Errorf("%w outside the daemon", actions.ErrNoDryRun)
			}
			if cluster, ok := options.(*kubernetes.Options); ok {
				options = cluster.WithoutArgoCDAPI() // as without --live
			}
			return options.BuildExecutorFactory(name, slog.New(slog.DiscardHandler))
		})
	}
	return func(name string) (actions.ExecutorFactory, error) { return builders[name]() }
}
