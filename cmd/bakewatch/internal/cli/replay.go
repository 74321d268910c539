package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bakewatch/bakewatch/cmd/internal/incidents"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/backtest"
)

const defaultReplayPeriod = model.Duration(30 * 24 * time.Hour)

// replayOptions are the flags of replay.
type replayOptions struct {
	services                      []string
	since                         model.Duration
	until, environment, format    string
	deploymentSource, badListFile string
	dataPath, cacheFolder         string
	settings                      []string
	pretendCount                  int
	enforcesRules, listsAll       bool
}

func newReplayCommand(p *Program) *cobra.Command {
	o := replayOptions{since: defaultReplayPeriod}
	var recordings recordingOptions
	recordingFlags := recordings.newFlagSet()
	cmd := &cobra.Command{
		Use:   "replay [SERVICE…]",
		Short: "Show what Bakewatch would have done about your past deployments",
		Long: `Run your plans over the past in Prometheus, and show which deployments Bakewatch would have stopped,
how soon and why. A deployment that you rolled back counts as bad, and so does a blamed one whose
regression ended with a later release. It changes nothing and notifies no one.

--from says where to find the deployments:

  versions     in the plan's version label or join. If the plan has neither, in ReplicaSets. If there
               are none, the replacement of all instances counts as a deployment. That doesn't show
               your rollbacks, so list the bad deployments with --bad.
  replicasets  in kube_replicaset_created, even if the plan has a version label
  journal      in what the running daemon was told
  FILE.csv     in a file with the columns time,service,version

See docs/reference/replay.md.`,
		Example: `  bakewatch replay --since 90d --enforce
  bakewatch replay checkout --set error-rate.max=2%
  bakewatch replay --from deployments.csv --data snapshot/ --format html`,
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, args []string) (err error) {
			o.services = args
			cmd.Flags().Visit(func(f *pflag.Flag) {
				switch isForRecordings := recordingFlags.Lookup(f.Name) != nil; {
				case isForRecordings && recordings.recordingsDir == "":
					err = newUsageError("--%s needs --incidents FOLDER; to change your plans in a replay, use --set", f.Name)
				case !isForRecordings && recordings.recordingsDir != "" && f.Name != "output":
					err = newUsageError("--%s can't be used with --incidents", f.Name)
				}
			})
			switch {
			case err != nil:
				return err
			case recordings.recordingsDir == "":
				return p.replayHistory(cmd.Context(), o)
			case len(args) > 0:
				return newUsageError("unexpected argument %q", args[0])
			}
			return p.replayRecordings(cmd.Context(), recordings)
		}),
	}
	flags := cmd.Flags()
	flags.Var(&o.since, "since", "how far to look back, such as 90d")
	flags.StringVar(&o.until, "until", "", "when the period ends, such as 2026-01-31T00:00:00Z (default: now)")
	flags.StringVarP(&o.environment, "environment", "e", "", "environment (default: production, or a plan's first)")
	flags.StringVar(&o.deploymentSource, "from", fromVersions, "where to find deployments: versions, replicasets, journal or the path of a CSV file")
	flags.StringVar(&o.badListFile, "bad", "", "CSV file of bad deployments that weren't rolled back, with the columns service,version")
	flags.StringVar(&o.dataPath, "data", "", "read metrics from this TSDB folder or OpenMetrics file instead of Prometheus")
	flags.StringVar(&o.cacheFolder, "cache", "", "keep Prometheus' answers in this folder for later replays")
	flags.StringArrayVar(&o.settings, "set", nil, "also replay with another value, such as error-rate.max=2% or bake=1h")
	flags.BoolVar(&o.enforcesRules, "enforce", false, "as if every rule were enforced; plans without an authority roll back by themselves")
	flags.IntVar(&o.pretendCount, "pretend", 0, "A/A test: also pretend this many deployments of each service at quiet moments, and print its false-alarm rate")
	flags.BoolVar(&o.listsAll, "all", false, "also list the healthy deployments")
	flags.StringVar(&o.format, "format", "text", "text, md, html or json")
	flags.AddFlagSet(recordingFlags)
	return p.addConnectionFlags(cmd)
}

// replayHistory prints what it has even if it is stopped.
func (p *Program) replayHistory(ctx context.Context, o replayOptions) error {
	period, err := o.checkAndGetPeriod(p.now())
	if err != nil {
		return err
	}
	r := &historyReplay{Program: p, options: o, period: period}
	if err := r.loadPlans(); err != nil {
		return err
	}
	report, err := r.buildReport(ctx)
	if report != nil {
		err = errors.Join(p.printReplayReport(*report, o), err)
	}
	return err
}

// buildReport needs the plans. If it is stopped, it may return a part of the report with the error.
func (r *historyReplay) buildReport(ctx context.Context) (*backtest.Report, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	closeMetrics, err := r.openMetrics(ctx, stop)
	if err != nil {
		return nil, err
	}
	report, err := r.findAndReplayDeployments(ctx)
	closeMetrics(err == nil)
	if err != nil && ctx.Err() != nil && r.sampler.Folder != "" {
		err = withErrorHint(fmt.Errorf("the replay is incomplete: %w", err), "run the same command again to resume it")
	}
	return report, err
}

func (o replayOptions) checkAndGetPeriod(now time.Time) (period rules.TimeRange, err error) {
	if period.To = now.UTC(); o.until != "" {
		period.To, err = incidents.ParseUnixOrRFC3339Time(o.until)
	}
	switch {
	case err != nil:
		return period, newUsageError("--until: %w; write it like 2026-01-31T00:00:00Z", err)
	case period.To.After(now):
		return period, newUsageError("--until %s is in the future", o.until)
	case o.since <= 0 || period.To.Add(-time.Duration(o.since)).Year() < 2000:
		return period, newUsageError("--since %s is no period: use one such as 90d", o.since)
	case o.pretendCount < 0 || o.pretendCount > maxPretendedDeployments:
		return period, newUsageError("--pretend %d: use a number from 0 to %d, such as 100", o.pretendCount, maxPretendedDeployments)
	case !slices.Contains([]string{"text", "md", "html", "json"}, o.format):
		return period, newUsageError("unknown --format %q: use text, md, html or json", o.format)
	}
	period.From = period.To.Add(-time.Duration(o.since))
	return period, nil
}

func (p *Program) printReplayReport(r backtest.Report, o replayOptions) error {
	listed := r.Noteworthy()
	if o.listsAll {
		listed = r.Deployments
	}
	switch {
	case o.format == "json", p.outputFormat == outputFormatJSON:
		return p.printJSON(r)
	case o.format == "html":
		return dashboard.WriteReplayFile(p.stdout, r, listed)
	case o.format == "md":
		_, err := io.WriteString(p.stdout, r.Markdown(listed))
		return err
	}
	out := p.newTerminalPrinter()
	for _, s := range slices.Concat(backtest.DeploymentSections(listed), r.SummarySections()) {
		out.printSection(s.Title, s.Lines)
	}
	out.printSection(r.Headline, nil)
	out.printLine(faintStyle, "%s", r.Tally)
	return nil
}
