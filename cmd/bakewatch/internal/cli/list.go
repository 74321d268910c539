package cli

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

func newListLanesCommand(p *Program) *cobra.Command {
	var open, withQueries, onlyProtection bool
	var owner string
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List all services: what is live, and what is being watched",
		Long: `List all services: what is live, and what is being watched.

In a terminal, also say what would happen to a bad release now, and which line takes the next step
towards a rollback. Scripts get that with --protection.`,
		Args: requireExactArguments(),
		RunE: p.toCobraRunFuncWithDaemon(func(ctx context.Context, daemon *daemonClient, _ []string) error {
			listCtx, cancel := withDaemonRequestTimeout(ctx)
			defer cancel()
			p.noteOnlyPartition()
			if onlyProtection {
				return p.listProtection(ctx, daemon.desk, owner)
			}
			lanes, err := watcher.ListLanes(listCtx, daemon.desk, withQueries)
			if err != nil {
				return err
			}
			if err := checkOwnerHasPlan(ctx, daemon.desk, owner, lanes); err != nil {
				return err
			}
			out := p.newTerminalPrinter()
			if err := p.printLanes(keepLanesOf(owner, lanes), open); err != nil || open || !out.isTerminal || p.outputFormat == outputFormatJSON {
				return err
			}
			if planned, err := fetchProtection(ctx, daemon.desk); err == nil { // the list is of use without it
				out.printLine(noStyle, "")
				printProtection(out, keepLanesOf(owner, planned))
			}
			return nil
		}),
	}
	cmd.Flags().BoolVar(&open, "open", false, "list only services that are being watched now, or wait for an approval")
	cmd.Flags().BoolVar(&withQueries, "query", false, "with --output json, include the PromQL of the latest evaluations")
	cmd.Flags().BoolVar(&onlyProtection, "protection", false, "list what would happen to a bad release, and the next step, also for services without a deployment")
	addOwnerFlag(cmd, &owner)
	return p.addConnectionFlags(cmd)
}

func (p *Program) printLanes(lanes []watcher.LaneView, open bool) error {
	chosen := []watcher.LaneView{} // an empty list is [] in JSON, not null
	for _, lane := range lanes {
		if !open || lane.OpenWatch != nil || len(lane.PendingApprovals) > 0 {
			chosen = append(chosen, lane)
		}
	}
	if p.outputFormat == outputFormatJSON {
		return p.printJSON(chosen)
	}
	out := p.newTerminalPrinter()
	if len(chosen) == 0 && out.isTerminal {
		out.printLine(faintStyle, "No deployment is being watched. To announce one: bakewatch announce --service SERVICE --version VERSION")
		return nil
	}
	rows := make([]tableRow, len(chosen))
	for i, lane := range chosen {
		rows[i] = p.newLaneTableRow(lane)
	}
	out.printTable("", []string{"SERVICE", "LIVE", "WATCHED", "STATE", "UNTIL", "DETAILS"}, rows)
	return nil
}

func (p *Program) newLaneTableRow(lane watcher.LaneView) tableRow {
	version, state, until, color := "", "", "", noStyle
	switch {
	case lane.OpenWatch != nil:
		version, state = lane.OpenWatch.Version, describeWatchState(*lane.OpenWatch)
		if newWatchStatus(*lane.OpenWatch, p.now()).IsAutoRollbackExpected() {
			state = "rolls back if this goes on"
		}
		until, color = p.formatPhaseEndTime(*lane.OpenWatch), styleForPhaseOrOutcome(*lane.OpenWatch)
	case len(lane.PastWatches) > 0:
		last := lane.PastWatches[len(lane.PastWatches)-1].ToView(lane.Lane)
		version, state, color = last.Version, describeWatchState(last), styleForPhaseOrOutcome(last)
	}
	cells := []string{formatLaneName(lane.Lane), cmp.Or(lane.LiveMismatch.LiveVersion, lane.LiveVersion), version, state, until, strings.Join(formatLaneDetails(lane), " ")}
	for i := range cells {
		cells[i] = cmp.Or(cells[i], "-")
	}
	return tableRow{style: color, cells: cells}
}

// describeWatchState returns the outcome of a watch, or its phase, as people say it.
func describeWatchState(w watcher.WatchView) string {
	action, running, countdown := "rollback", "rolling back", "rolls back unless you object"
	if w.AwaitsMerge() {
		running = "waits for a merge"
	}
	if w.FallbackExecutorName != "" {
		action, running = "fallback "+w.FallbackExecutorName, "running "+w.FallbackExecutorName
	}
	if (messages.WatchStatus{WatchView: w}).IsBreachOutOfSight() {
		countdown = "waits to see the breach again"
	}
	if w.IsCleared {
		return "rolled back, cleared"
	}
	if w.HasFailedInShadow {
		return "passed only in shadow"
	}
	if w.Outcome != "" {
		return cmp.Or(map[watcher.WatchOutcome]string{
			watcher.OutcomeRolledBack: "rolled back", watcher.OutcomeRollbackFailed: action + " failed", watcher.OutcomeRollbackResultUnknown: action + " unclear",
			watcher.OutcomeKeptByVotes: "kept by vote", watcher.OutcomeBreachedButLeftLive: "left live", watcher.OutcomeUndecided: "no result", watcher.OutcomeSuperseded: "replaced",
		}[w.Outcome], string(w.Outcome))
	}
	return cmp.Or(map[watcher.WatchPhase]string{
		watcher.PhaseRollingOut: "rolling out", watcher.PhaseAwaitingVotes: "needs an answer", watcher.PhaseVetoCountdown: countdown,
		watcher.PhaseRollingBack: running, watcher.PhaseVerifyingRollback: "checking recovery",
	}[w.Phase], string(w.Phase))
}

// formatLaneName names a lane. A disarmed service without deployments has no environment.
func formatLaneName(id rules.LaneID) string {
	switch {
	case id.Environment != "":
		return id.String()
	case id.Service == watcher.AllServicesWildcard:
		return "all services"
	}
	return id.Service
}

// formatPhaseEndTime returns when the watch's phase ends, or "" if that isn't known.
func (p *Program) formatPhaseEndTime(w watcher.WatchView) string {
	switch {
	case newWatchStatus(w, p.now()).IsAutoRollbackExpected():
		return formatDeadline(w.AutoRollbackExpectedAt, p.now())
	case w.Question != nil && !w.Question.CurrentLevelDeadline.IsZero():
		return formatDeadline(w.Question.CurrentLevelDeadline, p.now())
	case w.Phase == watcher.PhaseVerifyingRollback && !w.VerificationEndsAt.IsZero():
		return formatDeadline(w.VerificationEndsAt, p.now())
	case w.Phase == watcher.PhaseBaking && !w.BakeEndsAt.IsZero():
		return formatDeadline(w.BakeEndsAt, p.now())
	}
	return ""
}

func formatLaneDetails(lane watcher.LaneView) (details []string) {
	if lane.RenamedTo != "" {
		details = append(details, "Renamed to "+lane.RenamedTo+".")
	}
	if text := lane.LiveMismatch.Text; text != "" {
		details = append(details, rules.FirstSentenceWithoutPeriod(text)+".")
	}
	if w := lane.OpenWatch; w != nil && w.Ruling != nil && len(w.Ruling.Reasons) > 0 {
		details = append(details, rules.FirstSentenceWithoutPeriod(w.Ruling.Reasons[0])+".")
	}
	if w := lane.OpenWatch; w != nil {
		if text := (messages.WatchStatus{WatchView: *w}).DescribeBlindness(); text != "" {
			details = append(details, rules.FirstSentenceWithoutPeriod(text)+".")
		}
	}
	for _, a := range lane.PendingApprovals {
		details = append(details, formatPendingApproval(a))
	}
	if lane.DisarmedReason != "" {
		details = append(details, formatRollbacksDisarmed(lane.DisarmedReason))
	}
	if len(lane.ArmGroups) > 0 {
		details = append(details, "Someone in "+rules.JoinOr(lane.ArmGroups)+" can arm them.")
	}
	if lane.SuspendedReason != "" {
		details = append(details, "Not watched until you restart Bakewatch. "+lane.SuspendedReason)
	}
	if lane.DamageReason != "" {
		details = append(details, lane.DamageReason+" The next deployment is watched as usual.")
	}
	if len(lane.QuarantinedVersions) > 0 {
		details = append(details, "Quarantined: "+strings.Join(lane.QuarantinedVersions, ", ")+".")
	}
	if len(lane.ClearedVersions) > 0 {
		details = append(details, "Rolled back, and cleared: "+strings.Join(lane.ClearedVersions, ", ")+".")
	}
	if hold := lane.Hold.String(); hold != "" {
		details = append(details, hold)
	}
	return details
}

// formatRollbacksDisarmed says that rollbacks are disarmed. The reason is text that a person typed.
func formatRollbacksDisarmed(reason string) string {
	return "Rollbacks are disarmed: " + strings.TrimSuffix(reason, ".") + "."
}

func styleForPhaseOrOutcome(w watcher.WatchView) terminalStyle {
	switch w.Phase {
	case watcher.PhaseAwaitingVotes, watcher.PhaseVetoCountdown, watcher.PhaseRollingBack:
		return redStyle
	case watcher.PhaseVerifyingRollback:
		return yellowStyle
	case watcher.PhaseClosed:
		if w.HasFailedInShadow {
			return yellowStyle
		}
		return styleForOutcome(w.Outcome)
	case watcher.PhaseRollingOut, watcher.PhaseBaking:
	}
	return noStyle
}

func styleForOutcome(o watcher.WatchOutcome) terminalStyle {
	switch o {
	case watcher.OutcomePassed:
		return greenStyle
	case watcher.OutcomeRollbackFailed, watcher.OutcomeRollbackResultUnknown:
		return redStyle
	case watcher.OutcomeRolledBack, watcher.OutcomeKeptByVotes, watcher.OutcomeBreachedButLeftLive, watcher.OutcomeUndecided:
		return yellowStyle
	case watcher.OutcomeSuperseded, watcher.OutcomeCancelled:
	}
	return faintStyle
}
