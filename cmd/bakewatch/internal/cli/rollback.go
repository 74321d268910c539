package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func newRequestRollbackCommand(p *Program) *cobra.Command {
	var flags watcher.WatchRef
	var with []string
	prepare := func(ctx context.Context, desk watcher.Desk, ref watcher.WatchRef) (watcher.WatchRef, error) {
		ref.WholeRelease, ref.FromVersion, ref.ToVersion = flags.WholeRelease, flags.FromVersion, flags.ToVersion
		ref.ChoosesTarget, ref.WithServices = flags.ChoosesTarget, strings.Join(with, ",")
		if ref.FromVersion != "" || !p.canPrompt() {
			return ref, nil
		}
		return p.confirmLateRollback(ctx, desk, ref)
	}
	cmd := p.setUpWatchActionCommand(&cobra.Command{
		Use:   "rollback SERVICE|ID --reason WHY",
		Short: "Roll back the live version, or ask for that",
		Long: `Roll back the live version, during its watch or at any time after it. Where the plan lets Bakewatch roll
back by itself, this starts at once. Otherwise the people whom the plan or a policy names must agree.
If you are one of them, this is your vote.

After the watch has ended, you confirm both versions: at a prompt, or with --from and --to. The command
fails if another version is live by then, so you can safely repeat it.

To roll back to another version that served here, name it with --to and add --choose.

With --release, everything that was released with it goes back too, under the strictest of their plans.
That also tries again where a part's rollback failed. Name the parts of other owners with --with.`,
		Example: `  bakewatch rollback checkout --reason "customers can't pay"
  bakewatch rollback checkout --from 2.4.0 --to 2.3.9 --reason "invoices are wrong"
  bakewatch rollback checkout --from 2.4.0 --to 2.3.8 --choose --reason "2.3.9 has the bug too"
  bakewatch rollback checkout --release --reason "the worker needs the same version"`,
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			isAnyGiven := cmd.Flags().Changed("from") || cmd.Flags().Changed("to") || flags.ChoosesTarget
			if isAnyGiven && (flags.FromVersion == "" || flags.ToVersion == "") { // an empty variable must not skip the check
				return newUsageError("name both versions, with --from and --to")
			}
			return nil
		},
	}, watchAction{prepare: prepare, send: watcher.Desk.OpenRollbackQuestion})
	cmd.Flags().BoolVar(&flags.WholeRelease, "release", false, "roll back all parts of its release that are still live")
	cmd.Flags().StringVar(&flags.FromVersion, "from", "", "the version to undo; fails if another one is live")
	cmd.Flags().StringVar(&flags.ToVersion, "to", "", "the version to roll back to; fails if Bakewatch would choose another one")
	cmd.Flags().BoolVar(&flags.ChoosesTarget, "choose", false, "roll back to the version of --to, even if Bakewatch would choose another one")
	cmd.Flags().StringSliceVar(&with, "with", nil, "with --release, also take this `service` of another owner")
	_ = cmd.MarkFlagRequired("reason") // fails only for an unknown flag
	return cmd
}

func (p *Program) canPrompt() bool {
	file, isFile := p.stdin.(*os.File)
	return isFile && term.IsTerminal(int(file.Fd())) && isTerminal(p.stderr)
}

// confirmLateRollback asks if the watch has ended, and returns a reference to exactly what the person has seen.
func (p *Program) confirmLateRollback(ctx context.Context, desk watcher.Desk, ref watcher.WatchRef) (watcher.WatchRef, error) {
	showCtx, cancel := withDaemonRequestTimeout(ctx)
	defer cancel()
	w, err := desk.ShowWatch(showCtx, ref)
	if err != nil {
		return ref, withErrorHint(err, "to see all services: bakewatch list")
	}
	offer := w.RollbackOffer
	if !offer.IsOpen() { // the daemon takes the order as it is, or says why not
		return ref, nil
	}
	for _, line := range p.describeOffer(w.Lane, *offer) {
		fmt.Fprintln(p.stderr, toPrintableLine(line))
	}
	company := ""
	if ref.WholeRelease {
		company = ", with the rest of its release"
	}
	fmt.Fprint(p.stderr, toPrintableLine(fmt.Sprintf("Roll back from %s to %s%s? [y/N]", offer.From, offer.To, company)), " ")
	if !p.readYes(ctx) {
		return ref, errors.New("not confirmed, so nothing was changed")
	}
	ref.NumberEventIDOrService, ref.FromVersion, ref.ToVersion = strconv.FormatUint(offer.WatchSeq, 10), offer.From, offer.To
	return ref, nil
}

func (p *Program) describeOffer(lane rules.LaneID, offer watcher.RollbackOffer) []string {
	lines := []string{fmt.Sprintf("%s runs %s, deployed %s. Its watch has ended.", lane, offer.From, formatTimeWithAge(offer.DeployedAt, p.now()))}
	return append(lines, offer.DescribeEffects()...)
}

// readYes gives up when the context ends, because Ctrl-C doesn't interrupt the read.
func (p *Program) readYes(ctx context.Context) bool {
	answers := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(p.stdin).ReadString('\n')
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case answer := <-answers:
		return answer == "y" || answer == "yes"
	case <-ctx.Done():
		return false
	}
}

// addLateRollback says what became of a version after its watch, or how to roll it back.
func (s watchSummarizer) addLateRollback(summary *watchSummary) {
	switch offer := s.RollbackOffer; {
	case s.ReopenedAsWatchSeq != 0:
		summary.details = append(summary.details, fmt.Sprintf("Later, watch %d decided to roll it back.", s.ReopenedAsWatchSeq))
		summary.suggestedCommands = []suggestedCommand{{"To see the result", fmt.Sprintf("bakewatch show %d", s.ReopenedAsWatchSeq)}}
	case s.IsCleared: // it has been seen to go
	case offer.IsOpen() && offer.IsRetry:
		summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{"To try again", offer.Command()})
	case offer.IsOpen():
		summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{"To roll back " + offer.From, offer.Command()})
	}
}

// addAlternative offers the version that was live for long, and that the rollback would skip.
func (s watchSummarizer) addAlternative(summary *watchSummary) {
	if version := s.RulingOrEmpty().RollbackTarget.Alternative; version != "" && s.Outcome == "" && s.RollbackDecision == nil {
		summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{"To roll back to " + version + " instead", watcher.ChooseCommand(s.WatchSeq, s.Version, version)})
	}
}
