package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/testreport"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher"
)

// evidenceOptions are the flags of evidence.
type evidenceOptions struct {
	announceOptions
	kind, name, summary, link string
	hasPassed, hasFailed      bool
	failingSeverity           testreport.Severity
	maxErrors                 string
}

func newReportEvidenceCommand(p *Program) *cobra.Command {
	o := evidenceOptions{failingSeverity: testreport.SeverityHigh}
	cmd := &cobra.Command{
		Use:   "evidence --service SERVICE --version VERSION [FILE...]",
		Short: "Report the results of a version's tests and scans",
		Long: `Report the results of a version's tests, for "bakewatch ready", the release's record,
and rules of kind check and security-scan.
It reads JUnit XML, summaries of k6 and JMeter, SARIF, and the JSON of Trivy and Grype; - is stdin.
Only summaries are sent. It exits 0 once they are recorded, even if tests failed.

A later result replaces the one with the same kind and name. All JUnit files of one command are
one result. A pass is refused if it is older than the known result, or is evidence for another
recent version. A failure always counts.

Scans: suppressed findings don't count, and those without a severity are low. In SARIF without
security-severity, error is high, warning medium and note low.

k6: the machine-readable summary has neither thresholds nor p(99). Prefer --summary-export, and add
p(99) to summaryTrendStats.

JMeter: give statistics.json, keep aggregate_rpt_pct1 to 3 at 90, 95 and 99, and name no sampler
Total. Percentiles cover the last 20,000 samples (jmeter.reportgenerator.statistic_window).`,
		Example: `  bakewatch evidence --service checkout --version 2.4.0 junit.xml k6.json trivy.json
  bakewatch evidence --service checkout --version 2.4.0 --kind user-experience --passed --summary "5 of 5 users paid"`,
		Args: o.checkArguments,
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, paths []string) error {
			d, err := o.buildRequest(paths, p.stdin)
			if err != nil {
				return &exitError{exitCode: exitCodeUsage, err: err, hint: "nothing was sent"}
			}
			return p.withDaemonClient(cmd.Context(), func(daemon *daemonClient) error { return p.reportEvidence(cmd.Context(), daemon, d) })
		}),
	}
	o.addVersionFlags(cmd)
	flags := cmd.Flags()
	flags.StringVar(&o.Artifact, "artifact", "", "image that scans must be about (default: one with the service's name and the version)")
	flags.StringVar(&o.Commit, "commit", "", "commit that was tested; the results count for no other")
	flags.StringVar(&o.kind, "kind", "", rules.JoinOr(rules.TestKind("").ValidValues())+" (default: by the report's format)")
	flags.StringVar(&o.name, "name", "", "a later result of the same kind and name replaces this one (default: the suite or the tool)")
	flags.StringVar(&o.summary, "summary", "", "one line about a result without a file")
	flags.StringVar(&o.link, "link", "", "URL of the full report")
	flags.BoolVar(&o.hasPassed, "passed", false, "without a file: the test passed")
	flags.BoolVar(&o.hasFailed, "failed", false, "without a file: the test failed")
	flags.Var(&o.failingSeverity, "fail-on", "a scan fails with a finding of this severity or above: low, medium, high or critical")
	flags.StringVar(&o.maxErrors, "max-errors", "1%", "a load test without thresholds fails with more errors")
	cmd.MarkFlagsMutuallyExclusive("passed", "failed")
	p.addSigningKeyFlag(cmd)
	return p.addConnectionFlags(cmd)
}

func (o *evidenceOptions) checkArguments(cmd *cobra.Command, paths []string) error {
	kinds, isStated := rules.TestKind("").ValidValues(), cmd.Flags().Changed("passed") || o.hasFailed
	switch {
	case o.kind != "" && !slices.Contains(kinds, o.kind):
		return fmt.Errorf("unknown --kind %q: use %s", o.kind, rules.JoinOr(kinds))
	case len(paths) > 0 && (isStated || o.summary != ""):
		return errors.New("a report has its own result: leave out --passed, --failed and --summary, or the file")
	case len(paths) == 0 && (!isStated || o.kind == ""):
		return errors.New("name a report's file, or state a result with --kind and --passed or --failed")
	}
	return nil
}

func (o *evidenceOptions) buildRequest(paths []string, stdin io.Reader) (d rules.Deployment, err error) {
	// The artifact stays here: it is the scanner's name for the image, which may not be the name that is deployed.
	d = rules.Deployment{Service: o.Service, Environment: o.Environment, Version: o.Version, FeatureFlag: o.FeatureFlag, Commit: o.Commit}
	if d.FeatureFlag != "" {
		d.Strategy = rules.StrategyFeatureToggle
	}
	if d.Evidence = []rules.TestResult{{HasPassed: o.hasPassed, Summary: o.summary}}; len(paths) > 0 {
		if d.Evidence, err = o.summarizeReports(paths, stdin); err != nil {
			return d, err
		}
	}
	usesByName := map[string]int{}
	for i := range d.Evidence {
		r := &d.Evidence[i]
		r.Kind, r.Name, r.Link = cmp.Or(rules.TestKind(o.kind), r.Kind), cmp.Or(o.name, r.Name), o.link
		key := string(r.Kind) + " " + r.Name
		if usesByName[key]++; usesByName[key] > 1 { // it would replace the other, which may have failed
			r.Name += fmt.Sprintf(" %d", usesByName[key])
		}
	}
	_, err = events.EncodeRequest(events.Request{Deployment: d})
	return d, err
}

func (o *evidenceOptions) summarizeReports(paths []string, stdin io.Reader) ([]rules.TestResult, error) {
	maxErrors, err := quantity.Parse(o.maxErrors)
	if err != nil || maxErrors.Unit() != quantity.UnitRatio || maxErrors.Value() < 0 || maxErrors.Value() > 1 {
		return nil, fmt.Errorf("--max-errors must be a percentage such as 0.5%%, not %q", o.maxErrors)
	}
	files := make([]testreport.File, len(paths))
	for i, path := range paths {
		files[i] = testreport.File{Name: path, Open: func() (io.ReadCloser, error) { return os.Open(path) }}
		if path == "-" {
			files[i] = testreport.File{Name: "stdin", Open: func() (io.ReadCloser, error) { return io.NopCloser(stdin), nil }}
		}
	}
	return testreport.Summarize(files, testreport.Options{Release: o.Deployment, FailingSeverity: o.failingSeverity, MaxErrorRatio: maxErrors.Value()})
}

func (p *Program) reportEvidence(ctx context.Context, daemon *daemonClient, d rules.Deployment) error {
	ctx, cancel := withDaemonRequestTimeout(ctx)
	defer cancel()
	receipt, err := daemon.reportEvidence(ctx, d)
	switch {
	case errors.Is(err, watcher.ErrSenderNotTrusted):
		return withErrorHint(err, "sign it with --key FILE; the key must be in [trust.announcer.NAME] of the config file")
	case err != nil:
		return err
	case p.outputFormat == outputFormatJSON:
		return p.printJSON(receipt)
	}
	out := p.newTerminalPrinter()
	out.printLine(noStyle, "Evidence for %s %s in %s:", receipt.Lane.Service, receipt.Version, receipt.Lane.Environment)
	for _, r := range receipt.TestResults {
		out.printLine(noStyle, "  %s", r.Describe())
	}
	if receipt.Note != "" {
		out.printLine(noStyle, "%s", receipt.Note)
	}
	return nil
}
