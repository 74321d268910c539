package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

func newShowWatchCommand(p *Program) *cobra.Command {
	return p.setUpWatchPrintingCommand(&cobra.Command{
		Use:   "show SERVICE|ID",
		Short: "Show what happened to a deployment, what comes next, and what you can do",
		Long: `Show what happened to a deployment, what comes next and when, and the commands to act on it.
Name it by its service (the open watch or the last one), its event's ID or its watch's number.`,
		Example: `  bakewatch show checkout
  bakewatch show 17`,
	}, p.printWatch)
}

// setUpWatchPrintingCommand completes a command that finds one watch and prints it.
func (p *Program) setUpWatchPrintingCommand(cmd *cobra.Command, print func(w watcher.WatchView, reference string) error) *cobra.Command {
	var ref watcher.WatchRef
	cmd.Args = requireExactArguments("SERVICE or ID")
	cmd.RunE = p.toCobraRunFuncWithDaemon(func(ctx context.Context, daemon *daemonClient, args []string) error {
		ctx, cancel := withDaemonRequestTimeout(ctx)
		defer cancel()
		ref.NumberEventIDOrService, ref.SearchesJournal = args[0], true
		w, err := daemon.desk.ShowWatch(ctx, ref)
		if err != nil {
			return withErrorHint(err, "a service appears with its first deployment; to see those that have a plan: bakewatch list --protection")
		}
		if w.PreparedCandidate != nil || w.WatchSeq == 0 { // it has no ruling to explain
			print = p.printWatch
		}
		return print(w, formatWatchRefArguments(ref))
	})
	addEnvironmentFlag(cmd, &ref)
	return p.addConnectionFlags(cmd)
}

// formatWatchRefArguments returns the arguments that name the watch in another command.
func formatWatchRefArguments(ref watcher.WatchRef) string {
	return joinNonEmpty(" ", ref.NumberEventIDOrService, prefixNonEmpty("-e ", ref.Environment))
}

// printWatch prints the summary of a watch, and the verdicts of its rules.
func (p *Program) printWatch(w watcher.WatchView, reference string) error {
	if p.outputFormat == outputFormatJSON {
		return p.printJSON(w)
	}
	w = messages.BesideReasoning(w)
	p.printWatchSummary(w, reference)
	if w.PreparedCandidate != nil {
		return nil
	}
	out := p.newTerminalPrinter()
	printRelease(out, w.Release)
	printReasoning(out, w.Reasoning)
	printWorseRoutes(out, w.Evaluations)
	printLinks(out, w, p.now())
	if len(w.Evaluations) > 0 {
		rows := make([]tableRow, len(w.Evaluations))
		for i, e := range w.Evaluations {
			rows[i] = tableRow{style: styleForVerdict(e.Verdict), cells: []string{e.Verdict.String(), phrase.Rule(w.Plan, e.RuleName), rules.FirstSentenceWithoutPeriod(e.Reason)}}
		}
		out.printSection("Rules", nil)
		out.printTable("  ", nil, rows)
	}
	if w.WatchSeq == 0 { // an event that has no watch
		return nil
	}
	out.printLine(noStyle, "")
	out.printLine(faintStyle, "Watch %d, event %s, since %s. Evidence: bakewatch explain %s", w.WatchSeq, w.EventID, formatTimeWithAge(w.OpenedAt, p.now()), reference)
	return nil
}

func printLinks(out terminalPrinter, w watcher.WatchView, now time.Time) {
	if w.Plan == nil || w.Deployment == nil {
		return
	}
	var lines []string
	for _, link := range messages.ListLinksOfWatch(w, now) {
		lines = append(lines, link.Label+": "+link.Address)
	}
	if len(lines) > 0 {
		out.printSection("Links", lines)
	}
}

func printReasoning(out terminalPrinter, why *rules.Reasoning) {
	if why == nil {
		return
	}
	out.printSection("Reasoning", nil)
	for _, line := range messages.ListReasoning(why) {
		if line.Answer != "" {
			out.printLine(noStyle, "  %-8s %s", line.Question+":", line.Answer)
		}
	}
}

// printWatchSummary prints what happened, what comes next, and the commands to type.
func (p *Program) printWatchSummary(w watcher.WatchView, reference string) {
	summary, out := watchSummarizer{newWatchStatus(w, p.now()), reference, p.configuredExecutors}.summarizeWatch(), p.newTerminalPrinter()
	if m := w.LiveMismatch; m.Text != "" {
		summary.details = append([]string{m.Text}, summary.details...)
		summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{"If " + m.LiveVersion + " should be live", m.AnnounceCommand})
	}
	out.printLine(styleForPhaseOrOutcome(w), "%s", summary.headline)
	for _, line := range summary.details {
		if line != "" {
			out.printLine(noStyle, "%s", line)
		}
	}
	if len(summary.suggestedCommands) == 0 {
		return
	}
	out.printLine(noStyle, "")
	width := 0
	for _, c := range summary.suggestedCommands {
		width = max(width, len(c.purpose))
	}
	for _, c := range summary.suggestedCommands {
		out.printLine(noStyle, "%-*s  %s", width+1, c.purpose+":", c.commandOrLink)
	}
}

func styleForVerdict(verdict rules.Verdict) terminalStyle {
	switch verdict {
	case rules.VerdictBreached:
		return redStyle
	case rules.VerdictHealthy:
		return greenStyle
	case rules.VerdictBlind, rules.VerdictNoData, rules.VerdictLowTraffic:
		return yellowStyle
	case rules.VerdictInconclusive:
	}
	return noStyle
}
