package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/shop"
	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/rules"
)

func newDemoCommand(p *Program) *cobra.Command {
	bad, outage, once, verbose := string(shop.BehaviorErrors), false, false, false
	ask, answer, noEvents := false, "", false
	showsControls := false
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Try Bakewatch on your machine: a good deployment, a bad one, and a rollback",
		Long: `Try Bakewatch on your machine. A small web shop gets a good version, then a bad one, which is rolled
back. This takes about half a minute, needs nothing else, and leaves nothing behind.

The demo prints the address of its dashboard, which also shows a simulated month of six services. It
runs until you press Ctrl-C. With --once, it skips the month and exits after both deployments.

With --ask, you decide: answer on the dashboard, or type r to roll back, k to keep the version or l
for more time, then Enter. Without an answer within 5m (1m with --once), the version stays live.

With --no-events, Bakewatch finds both versions in Prometheus, and asks before it rolls back. The demo
answers for you, unless you add --ask.

With --control, errors begin once the old version is gone, and Bakewatch starts one old instance to
compare. One version has a late bug and goes back. The next one meets an outage and stays. This
takes two to three minutes.

With --once or --output json, it exits 1 if something didn't go as expected.`,
		Example: "  bakewatch demo --bad latency\n  bakewatch demo --ask\n  bakewatch demo --control\n  bakewatch demo --bad none --outage\n" +
			"  bakewatch demo --once --output json\n  bakewatch demo --once --ask --answer keep",
		Args: requireExactArguments(),
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, _ []string) error {
			behaviour, err := shop.ParseBehavior(bad)
			if err != nil {
				return &exitError{exitCode: exitCodeUsage, err: err}
			}
			if showsControls && slices.ContainsFunc([]string{"bad", "outage", "ask", "answer", "no-events"}, cmd.Flags().Changed) {
				return &exitError{exitCode: exitCodeUsage, err: errors.New("--control has its own deployments"), hint: "leave out --bad, --outage, --ask, --answer and --no-events"}
			}
			if outage && behaviour != shop.BehaviorGood {
				return &exitError{exitCode: exitCodeUsage, err: errors.New("--outage needs a good version: it shows that Bakewatch doesn't flag it"), hint: "add --bad none"}
			}
			if noEvents && behaviour == shop.BehaviorDead {
				return &exitError{exitCode: exitCodeUsage, err: errors.New("a version that never starts has no series, so it can't be discovered"), hint: "leave out --no-events"}
			}
			if noEvents && !ask && behaviour != shop.BehaviorGood { // a discovered version needs a vote
				ask, answer = true, cmp.Or(answer, string(authority.ChoiceRollBack))
			}
			asks, err := p.newDemoVotingOptions(ask, authority.VoteChoice(answer), behaviour)
			if err != nil {
				return err
			}
			cfg := demo.Config{BadBehavior: behaviour, SimulateOutage: outage, ShowsControls: showsControls, SendsNoEvents: noEvents, VotingOptions: asks, ExitAfterBothDeployments: once || p.outputFormat == outputFormatJSON, StoryOutput: printable.Unwrap(p.stdout), ComponentCatalog: NewComponentCatalog(), Log: slog.New(slog.DiscardHandler)}
			if p.outputFormat == outputFormatJSON {
				cfg.StoryOutput = p.demoStoryWriterForJSONOutput(asks)
			}
			if verbose {
				cfg.Log = slog.New(slog.NewTextHandler(p.stderr, nil))
			}
			report, err := demo.Run(cmd.Context(), cfg)
			if cmd.Context().Err() != nil && !cfg.ExitAfterBothDeployments {
				return nil // Ctrl-C
			}
			if err != nil {
				return err
			}
			return p.printDemoReportAndReturnFailure(report)
		}),
	}
	cmd.Flags().StringVar(&bad, "bad", bad, "what is wrong with the second version: "+rules.JoinOr(shop.AllBehaviors()))
	cmd.Flags().BoolVar(&outage, "outage", false, "make all versions fail during the second deployment, with --bad none")
	cmd.Flags().BoolVar(&showsControls, "control", false, "show how one old instance tells a late bug from an outage")
	cmd.Flags().BoolVar(&ask, "ask", false, "decide yourself whether to roll back")
	cmd.Flags().StringVar(&answer, "answer", "", "with --ask, answer automatically: "+rules.JoinOr(demo.AutomaticVoteChoices()))
	cmd.Flags().BoolVar(&noEvents, "no-events", false, "announce nothing, so that Bakewatch discovers the versions in Prometheus")
	cmd.Flags().BoolVar(&once, "once", false, "exit when both deployments have ended")
	cmd.Flags().BoolVar(&verbose, "verbose", false, "print the daemon's log to stderr")
	return cmd
}

// newDemoVotingOptions returns nil without --ask.
func (p *Program) newDemoVotingOptions(ask bool, answer authority.VoteChoice, bad shop.VersionBehavior) (*demo.VotingOptions, error) {
	switch {
	case !ask && answer != "":
		return nil, &exitError{exitCode: exitCodeUsage, err: errors.New("--answer needs --ask")}
	case !ask:
		return nil, nil
	case answer != "" && !slices.Contains(demo.AutomaticVoteChoices(), answer):
		return nil, &exitError{exitCode: exitCodeUsage, err: fmt.Errorf("unknown answer %q: use %s", answer, rules.JoinOr(demo.AutomaticVoteChoices()))}
	case bad == shop.BehaviorGood:
		return nil, &exitError{exitCode: exitCodeUsage, err: errors.New("--ask needs a bad version, so it doesn't work with --bad none")}
	}
	return &demo.VotingOptions{AutomaticVote: answer, VoteInput: p.stdin}, nil
}

// demoStoryWriterForJSONOutput returns where to print the story if stdout has the JSON report. It is only needed if a
// person must read the question.
func (p *Program) demoStoryWriterForJSONOutput(asks *demo.VotingOptions) io.Writer {
	if asks != nil && asks.AutomaticVote == "" {
		return printable.Unwrap(p.stderr)
	}
	return io.Discard
}

// printDemoReportAndReturnFailure returns an error if something didn't go as expected.
func (p *Program) printDemoReportAndReturnFailure(report demo.Report) error {
	if p.outputFormat == outputFormatJSON {
		if err := p.printJSON(report); err != nil {
			return err
		}
	}
	if !report.WentAsExpected {
		return &exitError{exitCode: exitCodeFailed, err: fmt.Errorf("the demo didn't go as expected: %+v", report.Deployments)}
	}
	if p.outputFormat == outputFormatText {
		p.newTerminalPrinter().printLine(greenStyle, "Everything went as expected.")
	}
	return nil
}
