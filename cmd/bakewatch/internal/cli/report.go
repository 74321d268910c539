package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/internal/releasetable"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/report"
)

func newReleaseReportCommand(p *Program) *cobra.Command {
	since, format := model.Duration(report.DefaultPeriod), ""
	var scope report.Scope
	var fromJournal bool
	cmd := &cobra.Command{
		Use:   "report [ID]",
		Short: "Report how releases went: DORA figures, disruption and recovery",
		Long: `Report how the releases of a period went. With the number of a watch or the ID of its event,
report on that release: what changed, who decided what, and what it cost.
The HTML is a single file that you can print or mail.

A deployment is a watch of a new version. Going back, retries and rollouts that were cancelled without
a problem don't count, and feature flags aren't in the DORA figures. A service is restored when its rollback
is verified, or else when the next healthy version is live. A degraded minute counts fully against the
error budget. Reports reach back as far as the journal, and about 60,000 releases.`,
		Example: `  bakewatch report
  bakewatch report --since 90d --service checkout --format html
  bakewatch report --since 365d --owner pay --format csv
  bakewatch report 4711`,
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case !slices.Contains([]string{"html", "md", "json", "csv", "excel"}, format):
				return fmt.Errorf("unknown --format %q: use html, md, json, csv or excel", format)
			case since <= 0:
				return fmt.Errorf("--since %s is no period: use one such as 30d", since)
			}
			return requireAtMostOneService(cmd, args)
		},
		RunE: p.toCobraRunFuncWithDaemon(func(ctx context.Context, daemon *daemonClient, args []string) error {
			scope.To = p.now()
			scope.From = scope.To.Add(-time.Duration(since))
			query := releaserow.Query{Since: scope.From}
			if scope.Owner == "" { // otherwise all services say whether there is such a team
				query.Service = scope.Service
			}
			if len(args) > 0 {
				query = releaserow.Query{Release: args[0]}
			}
			p.noteOtherNames(ctx, daemon.desk, scope.Service, "bakewatch report --service")
			read, err := p.readPast(ctx, daemon, query, fromJournal)
			if err != nil {
				return err
			}
			if p.outputFormat == outputFormatJSON {
				format = "json"
			}
			if len(args) > 0 {
				return p.printReleaseReport(&read.Releases, args[0], format)
			}
			if owners, hasOwner := listOwnersOfPast(read, scope.Owner); !hasOwner {
				return owners.check(scope.Owner, "the journal has no deployment of")
			}
			return p.printPeriodReport(read.Releases.BuildReport(scope), format)
		}),
	}
	cmd.Flags().Var(&since, "since", "only deployments of this period, such as 90d")
	cmd.Flags().StringVarP(&scope.Service, "service", "s", "", "only this service")
	cmd.Flags().StringVarP(&scope.Environment, "environment", "e", "", "environment (default: production, or the one most like it)")
	addOwnerFlag(cmd, &scope.Owner)
	cmd.Flags().StringVar(&format, "format", "md", "html, md, json, csv for a row for each release, or excel for that CSV with a byte order mark")
	addFromJournalFlag(cmd, &fromJournal)
	return p.addConnectionFlags(cmd)
}

func (p *Program) printPeriodReport(r report.Report, format string) error {
	switch {
	case r.Service != "" && len(r.Environments) == 0:
		return withErrorHint(fmt.Errorf("the journal has no deployment of %s", r.Service), "to see all services: bakewatch list")
	case len(r.Environments) > 0 && !slices.Contains(r.Environments, r.Environment):
		return withErrorHint(fmt.Errorf("the journal has no deployment in %s", r.Environment), "use --environment %s", rules.JoinOr(r.Environments))
	case format == "json":
		return p.printJSON(r)
	case format == "html":
		return dashboard.WriteReportFile(p.stdout, r)
	case format == "csv", format == "excel":
		return p.printCSV(format, r.Releases, r.To.Location())
	}
	_, err := io.WriteString(p.stdout, r.Markdown())
	return err
}

func (p *Program) printCSV(format string, releases []*report.Release, zone *time.Location) error {
	if format == "excel" {
		fmt.Fprint(p.stdout, releasetable.ByteOrderMark)
	}
	return releasetable.WriteCSV(p.stdout, releases, zone)
}

func (p *Program) printReleaseReport(history *report.History, id, format string) error {
	r := history.FindRelease(id)
	switch {
	case r == nil:
		return withErrorHint(fmt.Errorf("the journal has no watch or event %q", id), "for a service, use --service; to see watches: bakewatch list")
	case format == "json":
		return p.printJSON(struct {
			*report.Release
			Figures []report.Figure `json:"figures"`
		}{r, listFiguresOfRelease(r)})
	case format == "html":
		return dashboard.WriteReleaseFile(p.stdout, r, p.now().Location())
	case format == "csv", format == "excel":
		return p.printCSV(format, []*report.Release{r}, p.now().Location())
	}
	_, err := io.WriteString(p.stdout, r.Markdown(p.now().Location()))
	return err
}

// listFiguresOfRelease puts the counts of requests last, because programs may take the other figures by their index.
func listFiguresOfRelease(r *report.Release) []report.Figure {
	cost := r.ComputeCost()
	counts := slices.IndexFunc(cost, func(f report.Figure) bool { return f.Key == "failed_requests" })
	if counts < 0 {
		counts = len(cost)
	}
	return slices.Concat(cost[:counts], r.ComputeDelivery(), cost[counts:])
}
