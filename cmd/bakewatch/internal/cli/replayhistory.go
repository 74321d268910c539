package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bakewatch/bakewatch/cmd/internal/incidents"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/prometheus/history"
	"github.com/bakewatch/bakewatch/internal/rename"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/backtest"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// The values of --from, besides a file.
const (
	fromVersions    = "versions"
	fromReplicaSets = "replicasets"
	fromJournal     = "journal"
)

// historyReplay is one run of replay.
type historyReplay struct {
	*Program
	options replayOptions
	period  rules.TimeRange

	config              *configs.DaemonConfig
	plans, changedPlans []rules.Plan // without and with --set; those of other services tell of shared outages
	lanes               []replayedLane
	sampler             *history.Sampler
	notes               []string
	dataStart           time.Time // of the series that show deployments; zero: unknown
}

type replayedLane struct {
	rules.LaneID
	plan rules.Plan
}

// loadPlans refuses broken plans, because the report would silently lack their services.
func (r *historyReplay) loadPlans() error {
	file := cmp.Or(r.connectionFlagValues.daemonConfigFile, DefaultDaemonConfigFile)
	if !fileExists(file) {
		return newUsageError("there is no %s: write one with bakewatch init, or name it with --config", file)
	}
	config, problems := configs.LoadDaemonConfig(file, NewComponentCatalog())
	if config != nil {
		r.plans, problems = configs.LoadConfiguredPlans(config, NewComponentCatalog())
	}
	if r.config = config; problems.HasErrors() {
		return problems.WithoutWarnings()
	}
	if len(r.options.settings) > 0 {
		changed, err := config.WithPlanOverrides(r.options.settings, r.plans)
		if err != nil {
			return newUsageError("--set %w", err)
		}
		if r.changedPlans, problems = configs.LoadConfiguredPlans(changed, NewComponentCatalog()); problems.HasErrors() {
			return newUsageError("--set: %w", problems.WithoutWarnings()[:1])
		}
	}
	return r.chooseLanes()
}

// chooseLanes takes one environment of each service, because the metrics often don't tell them apart.
func (r *historyReplay) chooseLanes() error {
	environment := cmp.Or(r.options.environment, "production")
	names := rename.IndexNames(rename.IndexPlans(r.plans).ListServiceRenames(nil))
	for i, service := range r.options.services {
		r.options.services[i] = names.ResolveService(service)
	}
	for _, isFallback := range []bool{false, true} {
		for _, p := range r.plans {
			switch {
			case len(r.options.services) > 0 && !slices.Contains(r.options.services, p.Service), r.findLane(p.Service) != nil:
			case p.CoversEnvironment(environment):
				r.lanes = append(r.lanes, replayedLane{rules.LaneID{Service: p.Service, Environment: environment}, p})
			case isFallback && r.options.environment == "":
				r.lanes = append(r.lanes, replayedLane{rules.LaneID{Service: p.Service, Environment: p.CoveredEnvironments[0]}, p})
			}
		}
	}
	for _, service := range r.options.services {
		if r.findLane(service) == nil {
			return newUsageError("no plan is for %q in %s: write one with bakewatch init", service, environment)
		}
	}
	if len(r.lanes) == 0 {
		return newUsageError("no plan is for %s: write plans with bakewatch init", environment)
	}
	if r.lanes = slices.DeleteFunc(r.lanes, func(l replayedLane) bool { return l.plan.JudgesOnlyPods() }); len(r.lanes) == 0 {
		return newUsageError("these plans judge only pods, whose past isn't stored: try them with bakewatch test")
	}
	return nil
}

func (r *historyReplay) findLane(service string) *replayedLane {
	if i := slices.IndexFunc(r.lanes, func(l replayedLane) bool { return l.Service == service }); i >= 0 {
		return &r.lanes[i]
	}
	return nil
}

func (r *historyReplay) findAndReplayDeployments(ctx context.Context) (*backtest.Report, error) {
	marks, err := r.loadBadList()
	if err != nil {
		return nil, err
	}
	deployments, err := r.findDeployments(ctx)
	if err != nil {
		return nil, err
	}
	deployments = r.keepDeploymentsOfLanes(deployments)
	r.notes = append(r.notes, backtest.ApplyMarks(deployments, marks)...)
	results, err := r.replayWithPlans(ctx, "Replaying", r.plans, deployments)
	if slices.ContainsFunc(results, backtest.Result.WasOnlyNotified) && !r.options.enforcesRules {
		r.notes = append(r.notes, "Some plans only notify. To see when they would roll back, add --enforce.")
	}
	isBad := func(result backtest.Result) bool { return result.IsBad }
	if r.options.deploymentSource != fromJournal && slices.ContainsFunc(results, isBad) {
		r.notes = append(r.notes, "Mistaken rollbacks count as bad releases here. "+
			"To leave out those that you reported as false alarms: bakewatch replay --from journal")
	}
	if err == nil {
		err = r.measureTroubles(ctx, results)
	}
	report := backtest.NewReport(r.period, results, r.notes)
	for _, lane := range r.lanes {
		report.Services = append(report.Services, lane.Service)
	}
	if err == nil {
		report.Pretended, err = r.pretendDeployments(ctx, r.plans, deployments)
	}
	if err == nil && r.changedPlans != nil {
		results, err = r.replayWithPlans(ctx, "Replaying with --set", r.changedPlans, deployments)
		if report = report.WithAlternative(r.options.settings, results); err == nil {
			report.Alternative.Pretended, err = r.pretendDeployments(ctx, r.changedPlans, deployments)
		}
	}
	return &report, err
}

// measureTroubles asks for plots only if they are shown.
func (r *historyReplay) measureTroubles(ctx context.Context, results []backtest.Result) error {
	defer r.startProgressBar("Measuring the impact").finish()
	c := backtest.Config{Simulation: r.newSimulationConfig(r.plans), Period: r.period}
	backtest.MeasureSpared(ctx, c, results)
	if r.options.format != "html" {
		return context.Cause(ctx)
	}
	return backtest.PlotTroubles(ctx, c, results)
}

func (r *historyReplay) loadBadList() (marks []backtest.Deployment, err error) {
	if r.options.badListFile == "" {
		return nil, nil
	}
	marks, err = incidents.LoadDeploymentList(r.options.badListFile, false)
	return slices.DeleteFunc(marks, func(d backtest.Deployment) bool {
		return len(r.options.services) > 0 && r.findLane(d.Event.Service) == nil
	}), err
}

func (r *historyReplay) findDeployments(ctx context.Context) ([]backtest.Deployment, error) {
	switch source := r.options.deploymentSource; {
	case source == fromVersions, source == fromReplicaSets:
		return r.findDeploymentsInMetrics(ctx)
	case source == fromJournal:
		var journal backtest.JournalReader
		err := r.withDaemonClient(ctx, func(daemon *daemonClient) error {
			_, err := daemon.readAndVerifyJournal(ctx, journal.AddEntry)
			return err
		})
		return journal.Deployments, err
	case !fileExists(source):
		return nil, newUsageError("--from %s: use versions, replicasets, journal, or a CSV file that exists", source)
	}
	return incidents.LoadDeploymentList(r.options.deploymentSource, true)
}

func (r *historyReplay) findDeploymentsInMetrics(ctx context.Context) ([]backtest.Deployment, error) {
	found, notes := make([][]backtest.Deployment, len(r.lanes)), make([][]string, len(r.lanes))
	starts := make([]time.Time, len(r.lanes))
	progress := r.startProgressBar("Finding deployments")
	defer progress.finish()
	var searches errgroup.Group
	var doneCount atomic.Int64
	searches.SetLimit(maxConcurrentReplayQueries)
	for i, lane := range r.lanes {
		searches.Go(func() error {
			search := backtest.Search{Sampler: r.sampler, Plan: lane.plan, Environment: lane.Environment, Period: r.period, UsesReplicaSets: r.options.deploymentSource == fromReplicaSets}
			search.OnData = func(at time.Time) { starts[i] = cmp.Or(starts[i], at) }
			found[i], notes[i] = search.FindDeployments(ctx)
			progress.update(int(doneCount.Add(1)), len(r.lanes))
			return context.Cause(ctx)
		})
	}
	err := searches.Wait()
	r.noteDataStarts(starts)
	// The same note for many services, such as an outage of Prometheus, is given once.
	all := slices.Concat(notes...)
	for _, note := range slices.Compact(slices.Sorted(slices.Values(all))) {
		var services []string
		for i, lane := range r.lanes {
			if slices.Contains(notes[i], note) {
				services = append(services, lane.Service)
			}
		}
		if len(services) == len(r.lanes) && len(services) > 1 {
			services = []string{"All services"}
		}
		r.notes = append(r.notes, rules.JoinAnd(services)+": "+note)
	}
	return slices.Concat(found...), err
}

// noteDataStarts says once that the history is short, and names only the services whose history is shorter still.
func (r *historyReplay) noteDataStarts(startsByLane []time.Time) {
	// Services that are scraped by the same server begin within minutes of each other.
	const tolerance, layout = 10 * time.Minute, "2006-01-02 15:04 UTC"
	known := slices.DeleteFunc(slices.Clone(startsByLane), time.Time.IsZero)
	if len(known) == 0 {
		return
	}
	r.dataStart = slices.MinFunc(known, time.Time.Compare)
	var sentences, later []string
	if r.dataStart.Sub(r.period.From) > tolerance {
		sentences = append(sentences, "The history begins only at "+r.dataStart.UTC().Format(layout)+". To replay more, use a server that keeps more, or try again later.")
	}
	for i, start := range startsByLane {
		if start.Sub(r.dataStart) > tolerance {
			later = append(later, r.lanes[i].Service+" ("+start.UTC().Format(layout)+")")
		}
	}
	if len(later) > 0 {
		sentences = append(sentences, "The metrics of "+rules.JoinAnd(later)+" begin later than the others.")
	}
	if len(sentences) > 0 {
		r.notes = append(r.notes, strings.Join(sentences, " "))
	}
}

// keepDeploymentsOfLanes gives each its environment.
func (r *historyReplay) keepDeploymentsOfLanes(all []backtest.Deployment) (kept []backtest.Deployment) {
	var withoutPlan []string
	for _, d := range all {
		switch lane := r.findLane(d.Event.Service); {
		case lane != nil && cmp.Or(d.Event.Environment, lane.Environment) == lane.Environment:
			d.Event.Environment = lane.Environment
			kept = append(kept, d)
		case len(r.options.services) == 0 && r.period.Contains(d.Event.OccurredAt):
			withoutPlan = append(withoutPlan, d.Event.Service+prefixNonEmpty(" in ", d.Event.Environment))
		}
	}
	if len(withoutPlan) > 0 {
		r.notes = append(r.notes, fmt.Sprintf("Left out for lack of a plan, or because of their environment: the deployments of %s.", rules.JoinAnd(slices.Compact(slices.Sorted(slices.Values(withoutPlan))))))
	}
	return kept
}

func (r *historyReplay) replayWithPlans(ctx context.Context, title string, plans []rules.Plan, deployments []backtest.Deployment) ([]backtest.Result, error) {
	progress := r.startProgressBar(title)
	defer progress.finish()
	return backtest.Replay(ctx, backtest.Config{Simulation: r.newSimulationConfig(plans), Period: r.period, OnProgress: progress.update}, deployments)
}

func (r *historyReplay) newSimulationConfig(plans []rules.Plan) simulation.Config {
	c := simulation.Config{Sampler: r.sampler, BuildRules: NewComponentCatalog().BuildRules, OverallBudget: r.config.UnattendedRollbackBudgets.Overall(), LogChannels: r.config.LogChannelNames()}
	for _, p := range plans {
		environment := cmp.Or(r.options.environment, "production")
		if lane := r.findLane(p.Service); lane != nil {
			environment = lane.Environment
		}
		if !p.CoversEnvironment(environment) {
			continue
		}
		if p = NewComponentCatalog().PlanWithReferenceServicesInRules(p, environment, plans); r.options.enforcesRules {
			p = backtest.WithEnforcedRules(p)
		}
		c.Plans = append(c.Plans, r.withoutPods(p))
	}
	return c
}

// withoutPods judges versions together, because only a running daemon knows their pods.
func (r *historyReplay) withoutPods(p rules.Plan) rules.Plan {
	const note = "Plans with pods in [select] are replayed without a control: the old and the new version are judged together."
	if p.SeriesSelection.PodLabel == "" {
		return p
	}
	if r.findLane(p.Service) != nil && !slices.Contains(r.notes, note) {
		r.notes = append(r.notes, note)
	}
	p.SeriesSelection.PodLabel = ""
	p.Rules = slices.DeleteFunc(slices.Clone(p.Rules), func(spec rules.RuleSpec) bool { return spec.Kind == "traffic" })
	return p
}
