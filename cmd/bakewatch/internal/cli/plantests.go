package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
)

const planTestLanguage = `Write one command a line, and put words with spaces in double quotes. # begins a comment.
Lines above the first test run before each test.

  test NAME                       begin a test from a clean state; it must expect something
  plan FILE                       add a plan, above the first test (default: the .toml of the same name)
  start TIME                      set the clock first (default: 2026-01-12T12:00:00Z, a Monday)
  load STEP [from -DURATION]      add the indented series below; use the plan's interval as STEP
  load STEP as control            the same for series that begin with each control, and end with it
  passed VERSION [KEY=VALUE…]     make the version live and passed; keys: service, environment
  announce VERSION [KEY=VALUE…]   announce a deployment (default: rolling and finished)
  evidence VERSION RESULT [KEY=VALUE…]   report a test as passed, failed or incomplete
  advance DURATION                let up to 31 days pass
  later-looks                     look at live versions again in this test, as the daemon does
  answer PERSON CHOICE [refused]  vote roll-back, keep, looking or withdraw; it must count, or not
  answer PERSON accept|unaccept   the same for a finding, also after its rollback; takes rule=, route=, up_to=
  expect verdict RULE VERDICT     healthy, breached, inconclusive, low-traffic, no-data or blind
  expect ruling ACTION            the allowed action: none, notify, ask, veto or auto
  expect outcome OUTCOME          open, or how the watch ended, such as passed or rolled-back
  expect control STATE            running, fine, as-bad, worse, broken, failed or unanswered
  expect no control               the watch has started none
  expect rollback VERSION         a rollback to this version has begun
  expect no rollback              nor one before the latest announce, unless it was expected
  expect [no] message ["TEXT"] [to=CHANNEL] [topic=TOPIC]
  expect pages N                  how often people were paged, with reminders and without all-clears

answer and expect are about the latest announce. Its keys are service, environment, strategy, step,
stage, slot, flag, cohort, previous, by, author, release, commit, reversible, retry, label.NAME and
failed=STATUS. Without by, a question needs one more vote. The keys of evidence are name, kind,
summary, service, environment, flag, commit, and a scan's findings, such as high=CVE-1,CVE-2.

Series need all labels that the plan selects. With select.pods, name the pods of 2.4.0 like 2.4.0-a.
A later load replaces a series from that time on. Values are written as for promtool:

  1 2 5       three samples
  0+150x120   0, then 120 more that grow by 150
  7x3         7, and three more of it
  _x20        20 missing samples
  stale       the series ends
  {{count:0}}+{{count:10 buckets:[10]}}x120   a native histogram

Rollbacks succeed after the plan's takes, and your series decide whether the service recovers. Every
channel but the log confirms delivery. People are who they say, and a schedule is its fallback.
Aliases, channels' templates and the discovery of versions aren't tested.`

// planTestOptions are the flags of test.
type planTestOptions struct {
	daemonConfigFile, namePattern, junitFile string
}

func newTestPlansCommand(p *Program) *cobra.Command {
	var o planTestOptions
	cmd := &cobra.Command{
		Use:   "test [FILE or FOLDER…]",
		Short: "Run unit tests for plans, with made-up metrics and a simulated clock",
		Long: `Run the tests in *.plantest files, by default all below the current folder. They need no daemon, no
Prometheus and no secrets, and never run an executor or send a message. Exits 1 if a test fails or
has a mistake, and 2 if there is no test to run.

` + planTestLanguage,
		Example: `  bakewatch test
  bakewatch test plans/checkout.plantest --run night
  bakewatch test plans/ --junit report.xml`,
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, args []string) error {
			results, err := p.runPlanTests(cmd.Context(), o, args)
			if err != nil {
				return err
			}
			return p.reportPlanTestsAndReturnFailure(results, o)
		}),
	}
	cmd.Flags().StringVarP(&o.daemonConfigFile, "config", "c", "", "the config file (default: the bakewatch.toml nearest to each plan)")
	cmd.Flags().StringVar(&o.namePattern, "run", "", "only run tests whose name matches this regular expression")
	cmd.Flags().StringVar(&o.junitFile, "junit", "", "also write the results to this file, as JUnit XML")
	return cmd
}

func (p *Program) runPlanTests(ctx context.Context, o planTestOptions, args []string) (results []plantest.Result, err error) {
	pattern, err := regexp.Compile(o.namePattern)
	if err != nil {
		return nil, newUsageError("--run: %w", err)
	}
	files, err := findPlanTestFiles(args)
	if err != nil {
		return nil, err
	}
	runner := plantest.Runner{
		Catalog:              NewComponentCatalog(),
		FindDaemonConfigFile: func(plan string) string { return cmp.Or(o.daemonConfigFile, findDaemonConfigFileForPlan(plan)) },
	}
	for _, file := range files {
		ofFile := runPlanTestFile(ctx, runner, file, pattern)
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		p.printPlanTestResultsAsText(ofFile)
		results = append(results, ofFile...)
	}
	if len(results) == 0 {
		return nil, newUsageError("no test's name matches --run %q", o.namePattern)
	}
	return results, nil
}

// findPlanTestFiles replaces folders by the scripts in them, and a plan by the script beside it.
func findPlanTestFiles(args []string) ([]string, error) {
	paths := slices.Clone(args)
	for i, path := range paths {
		if name, isPlan := strings.CutSuffix(path, ".toml"); isPlan {
			paths[i] = name + plantest.FileExtension
		}
	}
	if len(paths) == 0 {
		paths = []string{"."}
	}
	files, err := expandFoldersToFiles(paths, "tests", plantest.FileExtension)
	for i, file := range files {
		files[i] = filepath.Clean(file)
	}
	return slices.Compact(slices.Sorted(slices.Values(files))), err
}

func runPlanTestFile(ctx context.Context, runner plantest.Runner, file string, pattern *regexp.Regexp) []plantest.Result {
	script, err := plantest.ReadScript(file)
	if err != nil {
		return []plantest.Result{plantest.NewScriptErrorResult(file, err)}
	}
	script.Tests = slices.DeleteFunc(script.Tests, func(t *plantest.Test) bool { return !pattern.MatchString(t.Name) })
	if len(script.Tests) == 0 {
		return nil
	}
	return runner.RunScript(ctx, script)
}

func (p *Program) printPlanTestResultsAsText(results []plantest.Result) {
	if p.outputFormat != outputFormatText {
		return
	}
	out := p.newTerminalPrinter()
	for _, r := range results {
		style := redStyle
		if r.Status == plantest.StatusPassed {
			style = greenStyle
		}
		out.printLine(style, "%-6s  %s", r.Status, strings.TrimSuffix(r.File+": "+r.Name, ": "))
		for _, line := range r.Details {
			out.printLine(noStyle, "    %s", line)
		}
	}
}

func (p *Program) reportPlanTestsAndReturnFailure(results []plantest.Result, o planTestOptions) error {
	counts := map[plantest.Status]int{}
	for _, r := range results {
		counts[r.Status]++
	}
	hasPassed := counts[plantest.StatusPassed] == len(results)
	if p.outputFormat != outputFormatJSON {
		fmt.Fprintf(p.stderr, "passed: %d, failed: %d, errors: %d\n", counts[plantest.StatusPassed], counts[plantest.StatusFailed], counts[plantest.StatusError])
	} else if err := p.printJSON(map[string]any{"ok": hasPassed, "tests": results}); err != nil {
		return err
	}
	if o.junitFile != "" {
		text, err := plantest.EncodeJUnitReport(results)
		if err = cmp.Or(err, os.WriteFile(o.junitFile, text, 0o644)); err != nil { //nolint:gosec // CI may read it as another user
			return fmt.Errorf("--junit: %w", err)
		}
	}
	if !hasPassed {
		return &exitError{exitCode: exitCodeFailed}
	}
	return nil
}
