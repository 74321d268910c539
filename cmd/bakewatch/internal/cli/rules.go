package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/record"
)

func newRuleRecordsCommand(p *Program) *cobra.Command {
	since := model.Duration(record.DefaultPeriod)
	environment, owner := "", ""
	var fromJournal bool
	cmd := &cobra.Command{
		Use:   "rules [SERVICE]",
		Short: "Show how often people agreed with each rule, and suggest its next mode",
		Long: `Show for each rule how often it was breached, what it would have done, and how often people agreed.
From that, suggest the rule's next mode: shadow, notify or enforce. This changes nothing: to follow
a suggestion, edit the plan.

People agree by voting for the rollback, or by rolling back themselves. They disagree by keeping the
version, marking the alarm wrong, or not going back. Automatic rollbacks count as neither. PRECISION
is the share that agreed, with its 95% interval, and FOUND IN the median time to the breach.

A step up needs 20 deployments, and an interval that begins at 50% for notify, 65% for ask and 80%
for auto. If you change what a rule asks, its record starts again.`,
		Example: `  bakewatch rules
  bakewatch rules checkout --since 30d`,
		Args: requireAtMostOneService,
		RunE: p.toCobraRunFuncWithDaemon(func(ctx context.Context, daemon *daemonClient, args []string) error {
			now := p.now()
			query := releaserow.Query{Since: now.Add(-time.Duration(since)), OfRules: true}
			if len(args) > 0 && owner == "" { // otherwise all services say whether there is such a team
				query.Service = args[0]
			}
			if len(args) > 0 {
				p.noteOtherNames(ctx, daemon.desk, args[0], "bakewatch rules")
			}
			read, err := p.readPast(ctx, daemon, query, fromJournal)
			if err != nil {
				return err
			}
			owners, _ := listOwnersOfPast(read, owner)
			if err := owners.check(owner, "the journal has no deployment of"); err != nil {
				return err
			}
			records := slices.DeleteFunc(read.Records.BuildRecords(now), func(r record.RuleTrackRecord) bool {
				lane := rules.LaneID{Service: r.Service, Environment: r.Environment}
				isRequested := isLaneOfRequestedService(lane, args) && cmp.Or(environment, r.Environment) == r.Environment
				return !isRequested || cmp.Or(owner, owners[lane]) != owners[lane]
			})
			return p.printRuleRecords(records, args)
		}),
	}
	cmd.Flags().Var(&since, "since", "only deployments of this period, such as 30d")
	cmd.Flags().StringVarP(&environment, "environment", "e", "", "only this environment")
	addOwnerFlag(cmd, &owner)
	addFromJournalFlag(cmd, &fromJournal)
	return p.addConnectionFlags(cmd)
}

func requireAtMostOneService(_ *cobra.Command, args []string) error {
	if len(args) > 1 {
		return fmt.Errorf("unexpected argument %q", args[1])
	}
	return nil
}

func isLaneOfRequestedService(lane rules.LaneID, args []string) bool {
	return len(args) == 0 || lane.Service == args[0]
}

func (p *Program) printRuleRecords(records []record.RuleTrackRecord, args []string) error {
	if len(records) == 0 && len(args) > 0 {
		return withErrorHint(fmt.Errorf("the journal has no deployment of %s", args[0]), "to see all services: bakewatch list")
	}
	if p.outputFormat == outputFormatJSON {
		return p.printJSON(records)
	}
	out := p.newTerminalPrinter()
	if len(records) == 0 && out.isTerminal {
		out.printLine(faintStyle, "The journal has no deployments yet. To announce one: bakewatch announce --service SERVICE --version VERSION")
		return nil
	}
	names := map[string][]string{}
	for _, r := range records {
		names[r.Service] = append(names[r.Service], r.RuleName)
	}
	rows := make([]tableRow, len(records))
	for i, r := range records {
		name := phrase.RuleAmongNames(names[r.Service], r.RuleName)
		rows[i] = tableRow{style: styleForPowerProposal(r.PowerProposal.Direction), cells: []string{
			r.Environment + "/" + r.Service, name, r.DescribeMode(), fmt.Sprint(r.WatchCount), fmt.Sprint(r.BreachedWatchCount), r.BreachCountsByPowerIfEnforced.String(), fmt.Sprint(r.RollbackCount),
			fmt.Sprint(r.AgreedBreachCount), fmt.Sprint(r.DisagreedBreachCount), r.AgreedBreachShare.String(), formatMedianDetectionTime(r), r.DescribeProposal(),
		}}
	}
	out.printTable("", []string{
		"SERVICE", "RULE", "NOW", "WATCHED", "BREACHED", "WOULD HAVE", "DID", "AGREED", "DISAGREED", "PRECISION", "FOUND IN", "PROPOSAL",
	}, rows)
	return nil
}

func formatMedianDetectionTime(r record.RuleTrackRecord) string {
	if r.BreachedWatchCount == 0 {
		return "-"
	}
	return phrase.Duration(time.Duration(r.MedianDetectionTime))
}

func styleForPowerProposal(step record.PowerProposalDirection) terminalStyle {
	switch step {
	case record.PowerProposalRaise:
		return greenStyle
	case record.PowerProposalLower:
		return yellowStyle
	case record.PowerProposalKeep:
	}
	return noStyle
}
