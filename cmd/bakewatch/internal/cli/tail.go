package cli

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/rename"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

func newTailJournalCommand(p *Program) *cobra.Command {
	var since time.Duration
	var service, environment, owner string
	cmd := &cobra.Command{
		Use:   "tail",
		Short: "Follow what happens in all services, one line each",
		Long: `Follow the journal: one line for each entry, until you interrupt it. With --output json, each line
is a JSON object.`,
		Example: `  bakewatch tail --since 1h
  bakewatch tail --service checkout --output json`,
		Args: requireExactArguments(),
		RunE: p.toCobraRunFuncWithDaemon(func(ctx context.Context, daemon *daemonClient, _ []string) error {
			print := p.newJournalEntryPrinter()
			var from time.Time
			if since > 0 {
				from = p.now().Add(-since)
			}
			owners, err := fetchOwners(ctx, daemon.desk, owner)
			if err != nil {
				return err
			}
			newName, formerNames := listOtherNames(ctx, daemon.desk, service)
			err = daemon.followJournalSince(ctx, from, func(e watcher.Entry) error {
				owners.addEntry(e)
				if !owners.concerns(owner, e) {
					return nil
				}
				if e.NoteTopic == rename.Topic {
					newName, formerNames = listOtherNames(ctx, daemon.desk, service)
				}
				isOfService := slices.Contains(append(formerNames, service, newName), e.Lane.Service)
				if service != "" && !isOfService {
					return nil
				}
				if environment != "" && e.Lane.Environment != environment {
					return nil
				}
				return print(e)
			})
			if errors.Is(err, context.Canceled) {
				return nil // interrupted
			}
			return err
		}),
	}
	cmd.Flags().DurationVar(&since, "since", 0, "also print what happened before, such as in the last 15m")
	cmd.Flags().StringVarP(&service, "service", "s", "", "only this service")
	cmd.Flags().StringVarP(&environment, "environment", "e", "", "only this environment")
	addOwnerFlag(cmd, &owner)
	return p.addConnectionFlags(cmd)
}

func (p *Program) newJournalEntryPrinter() func(watcher.Entry) error {
	if p.outputFormat == outputFormatJSON {
		encoder := json.NewEncoder(p.stdout)
		encoder.SetEscapeHTML(false)
		return func(e watcher.Entry) error {
			return encoder.Encode(struct {
				Seq  uint64 `json:"seq"`
				Hash string `json:"hash,omitempty"`
				watcher.Entry
			}{e.Seq, e.Hash, e})
		}
	}
	out := p.newTerminalPrinter()
	return func(e watcher.Entry) error {
		out.printLine(styleForJournalEntry(e), "%s %s: %s", e.At.In(p.now().Location()).Format(time.DateTime), formatLaneName(e.Lane), messages.DescribeEntry(e))
		return nil
	}
}

func styleForJournalEntry(e watcher.Entry) terminalStyle {
	switch e.Kind {
	case watcher.EntryRulingChanged, watcher.EntryRemindedOrEscalated, watcher.EntryRollbackDecided, watcher.EntryRollbackIntended:
		return yellowStyle
	case watcher.EntryRollbackEnded:
		if e.RollbackResult != nil && e.RollbackResult.Status != actions.ResultDone {
			return redStyle
		}
		return yellowStyle
	case watcher.EntryRollbackVerification:
		if e.ServiceRecovered {
			return greenStyle
		}
		return redStyle
	case watcher.EntryWatchClosed:
		return styleForOutcome(e.Outcome)
	case watcher.EntryVerdicts, watcher.EntryNotificationDeliveryEnded, watcher.EntryBudgetCharged:
		return faintStyle
	case watcher.EntryWatchOpened, watcher.EntryStepReported, watcher.EntryVoted, watcher.EntryNoted, watcher.EntryCandidatePrepared:
	}
	return noStyle
}
