package cli

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/derive"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/intake"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// addDerivedPlans derives plans as a daemon does at its first start. What can't be read is a warning.
func (p *Program) addDerivedPlans(ctx context.Context, found *configCheckResult, d *configs.DaemonConfig, c configCheckOptions) error {
	if c.isOffline || !c.explainPlans && !c.isLive {
		fmt.Fprintln(p.stderr, "The workloads' plans aren't counted. To read them from the cluster: bakewatch check --explain")
		return nil
	}
	sampler, err := openSampler(d)
	if err != nil {
		return err
	}
	defer sampler.Close()
	var result derive.Result
	files := configs.LoadedConfig{DaemonConfig: d, PlansInForce: found.validPlans}
	deriver := &derive.Deriver{Catalog: c.newCatalog(), Query: sampler.QueryInstant, Now: p.now, Log: slog.New(slog.DiscardHandler)}
	deriver.Configure(files, func(latest derive.Result) { result = latest })
	for _, source := range d.Events.ClusterSources {
		if err := readWorkloads(ctx, files, source, deriver.ForSource(d, source.Name)); err != nil {
			warning := d.LocateKey("events." + source.Name)
			warning.Message, warning.Hint, warning.IsWarning = fmt.Sprintf("can't list all workloads, so plans may be missing: %v", err), "--offline skips this", true
			found.problems = append(found.problems, warning)
		}
	}
	deriver.SurveyAll(ctx)
	found.validPlans, found.problems, found.unprotected = files.WithDerivedPlans(result.Plans).PlansInForce, append(found.problems, result.Warnings...), result.Unprotected
	found.obstacles = result.Obstacles
	found.plansByDaemonConfig[d] = found.validPlans
	return nil
}

func readWorkloads(ctx context.Context, files configs.LoadedConfig, source *eventsource.Source, deriver rollouts.Deriver) error {
	if !files.DaemonConfig.DerivesPlans(source.Name) {
		return nil
	}
	connection, err := (&kubernetes.ConnectionOptions{Kubeconfig: source.Kubeconfig, Context: source.Context}).Connect()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	all, err := rollouts.ListCandidates(ctx, rollouts.Config{
		Source: source, Client: connection.Client, Plans: listKubernetesPlans(files), ResolveAliases: files.ResolveAliases, Deriver: deriver,
	})
	deriver.Update(all, func(workload.ID) bool { return true })
	return err
}

func listKubernetesPlans(files configs.LoadedConfig) []rollouts.Plan {
	executors, find := map[string]actions.ExecutorFactory{}, newExecutorFactoryFinder(files.DaemonConfig)
	for name, executor := range files.DaemonConfig.Executors {
		if _, isCluster := executor.Options.(*kubernetes.Options); isCluster {
			executors[name], _ = find(name) // the dry run of its plans reports it
		}
	}
	return intake.ListPlansWithWorkloads(files.PlansInForce, executors)
}
