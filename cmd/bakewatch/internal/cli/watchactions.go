package cli

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
)

// watchAction is how a person acts on a watch. Only send is required.
type watchAction struct {
	// prepare completes the reference. It has no timeout, because it may wait for the person.
	prepare func(context.Context, watcher.Desk, watcher.WatchRef) (watcher.WatchRef, error)
	send    func(desk watcher.Desk, ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error)
	then    func(watcher.WatchView) // after the summary
}

func newCancelWatchCommand(p *Program) *cobra.Command {
	return p.setUpWatchActionCommand(&cobra.Command{
		Use:   "cancel SERVICE|ID",
		Short: "Stop watching a deployment; it stays live",
		Long: `Stop watching a deployment. It stays live. During a question or countdown, you can cancel only if
your vote to keep would end it.`,
		Example: `  bakewatch cancel checkout --reason "load test"`,
	}, watchAction{send: watcher.Desk.CancelWatch})
}

func newReportFalseAlarmCommand(p *Program) *cobra.Command {
	cmd := p.setUpWatchActionCommand(&cobra.Command{
		Use:   "false-alarm ID --reason WHY",
		Short: "Report a false alarm, so that the version can be deployed again",
		Long: `Report that an ended watch was a false alarm. Its version is no longer quarantined, its metrics count
as normal, and "bakewatch rules" counts it against the rule. Its former name, wrong, still works.`,
		Example: `  bakewatch false-alarm 17 --reason "the load balancer was at fault"`,
	}, watchAction{send: watcher.Desk.ReportFalseAlarm, then: func(w watcher.WatchView) {
		p.newTerminalPrinter().printLine(noStyle, "After you have deployed it again: %s", announceAgainCommandLine(w))
	}})
	_ = cmd.MarkFlagRequired("reason")
	return cmd
}

// newWrongCommand is false-alarm under its former name. Unlike an alias, it keeps that name in its usage.
func newWrongCommand(p *Program) *cobra.Command {
	cmd := newReportFalseAlarmCommand(p)
	cmd.Use, cmd.Hidden = "wrong ID --reason WHY", true
	return cmd
}

// setUpWatchActionCommand completes a command by which a person acts on a watch. It prints the summary of the watch.
func (p *Program) setUpWatchActionCommand(cmd *cobra.Command, action watchAction) *cobra.Command {
	var ref watcher.WatchRef
	var as, reason string
	cmd.Args = requireExactArguments("SERVICE or ID")
	cmd.RunE = p.toCobraRunFuncWithDaemon(func(ctx context.Context, daemon *daemonClient, args []string) error {
		by, err := p.resolveIdentityProof(as)
		if err != nil {
			return err
		}
		ref.NumberEventIDOrService = args[0]
		prepared := ref
		if action.prepare != nil {
			if prepared, err = action.prepare(ctx, daemon.desk, ref); err != nil {
				return err
			}
		}
		ctx, cancel := withDaemonRequestTimeout(ctx)
		defer cancel()
		w, err := action.send(daemon.desk, ctx, prepared, by, reason)
		switch {
		case err != nil:
			return p.withRefusalHint(err, "for its state: bakewatch show %s", formatWatchRefArguments(ref))
		case p.outputFormat == outputFormatJSON:
			return p.printJSON(w)
		}
		if w.Release != nil || prepared.FromVersion != "" { // the answer may be about another part, or a new watch
			ref = watcher.WatchRef{NumberEventIDOrService: strconv.FormatUint(w.WatchSeq, 10)}
		}
		p.printWatchSummary(w, formatWatchRefArguments(ref))
		if action.then != nil {
			action.then(w)
		}
		return nil
	})
	addEnvironmentFlag(cmd, &ref)
	p.addPersonIdentityFlags(cmd, &as)
	cmd.Flags().StringVar(&reason, "reason", "", "why; recorded in the journal")
	return p.addConnectionFlags(cmd)
}
