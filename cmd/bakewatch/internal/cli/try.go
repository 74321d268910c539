package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/scaffold"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

// maxTriedServices keeps the wait for the report to minutes.
const maxTriedServices = 50

// trial is one run of try.
type trial struct {
	*Program
	initOptions
	replayOptions
	opensReport bool
	findings    overview
}

func newTryCommand(p *Program) *cobra.Command {
	t := &trial{Program: p, replayOptions: replayOptions{since: defaultReplayPeriod, format: "html", deploymentSource: fromVersions, enforcesRules: true}}
	cmd := &cobra.Command{
		Use:   "try [PROMETHEUS-URL] [SERVICE…]",
		Short: "See what Bakewatch would have caught in your last month",
		Long: `Find the services in a Prometheus, check their plans and replay their deployments, as init,
check --live --offline and replay --enforce do. Write bakewatch-report.html, and leave bakewatch.toml
and the plans ready for run. It only reads from Prometheus, and overwrites no file.

If there is a bakewatch.toml, such as one with the login of a managed Prometheus, it is used and you
need no address. Of more than 50 services, the busiest are tried unless you name others.
Exits 0 if the report is complete, whatever it says.`,
		Example: `  bakewatch try http://prometheus:9090
  bakewatch try checkout payments --since 90d`,
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, args []string) error {
			if t.services = args; len(args) > 0 && strings.Contains(args[0], ":") {
				t.prometheusURL, t.services = args[0], args[1:]
			}
			return t.writePlansAndReport(cmd.Context())
		}),
	}
	t.addFileFlags(cmd)
	cmd.Flags().Var(&t.since, "since", "how far to look back, such as 90d")
	cmd.Flags().StringVar(&t.cacheFolder, "cache", "", "keep Prometheus' answers in this folder for later replays")
	cmd.Flags().BoolVar(&t.opensReport, "open", true, "open the report in a browser, if this is a terminal on a desktop")
	return cmd
}

func (t *trial) writePlansAndReport(ctx context.Context) error {
	period, err := t.checkAndGetPeriod(t.now())
	if err != nil {
		return err
	}
	address, err := t.parseAddress()
	if err != nil {
		return err
	}
	if err := t.writePlans(ctx, address); err != nil {
		return err
	}
	t.connectionFlagValues.daemonConfigFile = t.daemonConfigFile
	r := &historyReplay{Program: t.Program, options: t.replayOptions, period: period}
	if err := r.loadPlans(); err != nil {
		return withErrorHint(err, "nothing was replayed. Mend that, or start in an empty folder")
	}
	t.limitLanes(r)
	if err := t.checkPlans(ctx, r); err != nil {
		return err
	}
	report, err := r.buildReport(ctx)
	if err != nil {
		return err
	}
	t.findings.DataStart, t.findings.NextSteps = r.dataStart, t.listNextSteps(r.lanes[0], address)
	return t.showReport(ctx, t.findings.AddTo(*report))
}

// parseAddress also puts a password where the new daemon's file looks for it.
func (t *trial) parseAddress() (scaffold.PrometheusAddress, error) {
	address, err := scaffold.ParsePrometheusAddress(t.prometheusURL)
	switch {
	case slices.ContainsFunc(t.services, func(s string) bool { return strings.Contains(s, "://") }):
		return address, newUsageError("give one address, before the services")
	case err != nil && (t.prometheusURL != "" || !fileExists(t.daemonConfigFile)):
		return address, newUsageError("try needs your Prometheus: %w", err)
	case address.Password != "":
		return address, os.Setenv(scaffold.PasswordVariable, address.Password)
	}
	return address, nil
}

func (t *trial) writePlans(ctx context.Context, address scaffold.PrometheusAddress) error {
	folder, newDaemonFile, err := t.openFolder(address)
	if err != nil {
		return err
	}
	services, err := t.surveyServices(ctx, folder, address, t.services)
	if err != nil {
		return err
	}
	existing, _ := configs.LoadConfiguredPlans(folder.Daemon, folder.Catalog) // the replay reports their problems
	if len(services)+len(existing) == 0 {
		return withErrorHint(errors.New("this Prometheus has no targets now, and no requests that Bakewatch knows"),
			"nothing was written. Give the address of the Prometheus that scrapes your services")
	}
	if busiest, count := survey.KeepBusiest(services, maxTriedServices); count > maxTriedServices && len(t.services) == 0 {
		services = busiest
		t.noteLimit(count, "services")
	}
	if t.findings.Plans, err = t.writeInitFiles(folder, newDaemonFile, services); err != nil {
		return err
	}
	if t.outputFormat == outputFormatText {
		t.printInitTable(t.findings.Plans)
	}
	if len(existing) > 0 { // they may need no preset
		return nil
	}
	return t.requireService(services)
}

// limitLanes prefers the plans of the services that were just found.
func (t *trial) limitLanes(r *historyReplay) {
	if len(r.lanes) <= maxTriedServices || len(t.services) > 0 {
		return
	}
	rank := map[string]int{}
	for _, p := range t.findings.Plans {
		rank[p.Service] = -1
	}
	slices.SortStableFunc(r.lanes, func(a, b replayedLane) int { return cmp.Compare(rank[a.Service], rank[b.Service]) })
	t.noteLimit(len(r.lanes), "plans")
	r.lanes = r.lanes[:maxTriedServices]
}

func (t *trial) noteLimit(count int, noun string) {
	t.findings.Notes = []string{fmt.Sprintf("There are %d %s, so only %d are tried, the busiest first. For others: bakewatch try SERVICE…. For all: bakewatch init, then bakewatch replay.",
		count, noun, maxTriedServices)}
}

func (t *trial) checkPlans(ctx context.Context, r *historyReplay) error {
	defer t.startProgressBar("Checking plans").finish()
	plans := make([]rules.Plan, len(r.lanes))
	for i, lane := range r.lanes {
		plans[i] = lane.plan
	}
	checks, forecasts, err := t.checkPlansLive(ctx, r.config, plans, true)
	t.findings.Tried, t.findings.Checks = plans, checks
	for _, lines := range describeProtection(forecasts) {
		t.findings.Forecasts = append(t.findings.Forecasts, strings.Join(lines, " "))
	}
	return err
}
