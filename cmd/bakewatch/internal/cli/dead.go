package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/printable"
)

// deadLetterClient reads and replays refused events.
type deadLetterClient interface {
	ListDeadLetters(ctx context.Context, limit int) ([]nats.DeadLetter, error)
	ReadDeadLetter(ctx context.Context, seq uint64) (nats.DeadLetter, error)
	RequestDeadLetterReplay(ctx context.Context, seq uint64) (string, error)
}

func newDeadCommandWithSubcommands(p *Program) *cobra.Command {
	cmd := newListDeadLettersCommand(p)
	cmd.Use, cmd.Short = "dead", "List, show and replay events that were refused"
	cmd.AddCommand(newListDeadLettersCommand(p), newShowDeadLetterCommand(p), newReplayDeadLetterCommand(p))
	return cmd
}

func newListDeadLettersCommand(p *Program) *cobra.Command {
	var limit uint16
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List refused events with their reasons",
		Args:  cobra.NoArgs,
		RunE: p.toCobraRunFuncWithNATS(func(ctx context.Context, daemon *daemonClient, _ []string) error {
			ctx, cancel := withDaemonRequestTimeout(ctx)
			defer cancel()
			letters, err := daemon.deadLetters.ListDeadLetters(ctx, int(limit))
			switch {
			case err != nil:
				return fmt.Errorf("list dead letters: %w", err)
			case p.outputFormat == outputFormatJSON:
				return p.printJSON(letters)
			case len(letters) == 0:
				fmt.Fprintln(p.stderr, "There are no dead letters.")
				return nil
			case len(letters) == int(limit):
				fmt.Fprintf(p.stderr, "These are the newest %d. For more, raise --limit.\n", limit)
			}
			var rows []tableRow
			for _, l := range letters {
				rows = append(rows, tableRow{cells: []string{fmt.Sprint(l.Seq), formatTime(l.RefusedAt, p.now()), cmp.Or(l.Path, l.Subject), l.Reason}})
			}
			p.newTerminalPrinter().printTable("", []string{"NUMBER", "REFUSED", "SENT TO", "REASON"}, rows)
			return nil
		}),
	}
	cmd.Flags().Uint16Var(&limit, "limit", 50, "list this many of the newest")
	return p.addNATSFlags(cmd)
}

func newShowDeadLetterCommand(p *Program) *cobra.Command {
	onlyBody := false
	cmd := &cobra.Command{
		Use:   "show NUMBER",
		Short: "Show a refused event with its headers and body",
		Args:  requireExactArguments("NUMBER"),
		RunE: p.toCobraRunFuncWithDeadLetterNumber(func(ctx context.Context, client deadLetterClient, seq uint64) error {
			letter, err := client.ReadDeadLetter(ctx, seq)
			switch {
			case err != nil:
				return err
			case onlyBody && isTerminal(p.stdout):
				_, err = fmt.Fprintln(p.stdout, replaceUnprintable(string(letter.Body)))
			case onlyBody:
				_, err = printable.Unwrap(p.stdout).Write(letter.Body)
			case p.outputFormat == outputFormatJSON:
				err = p.printJSON(struct {
					nats.DeadLetter
					Body string `json:"body"`
				}{letter, string(letter.Body)})
			default:
				p.printDeadLetter(letter)
			}
			return err
		}),
	}
	cmd.Flags().BoolVar(&onlyBody, "body", false, "print only the body, for bakewatch check --event")
	return p.addNATSFlags(cmd)
}

func (p *Program) printDeadLetter(letter nats.DeadLetter) {
	out := p.newTerminalPrinter()
	out.printLine(noStyle, "Sent to %s, refused at %s", cmp.Or(letter.Path, letter.Subject), formatTimeWithAge(letter.RefusedAt, p.now()))
	out.printLine(redStyle, "%s", letter.Reason)
	var headers []string
	for _, name := range slices.Sorted(maps.Keys(letter.Headers)) {
		headers = append(headers, name+": "+strings.Join(letter.Headers[name], ", "))
	}
	out.printSection("Headers", headers)
	out.printSection(joinNonEmpty(", ", "Body", letter.Truncation), nil)
	fmt.Fprintln(p.stdout, replaceUnprintable(strings.TrimSpace(string(letter.Body))))
	if !letter.IsUnverified {
		out.printSection("After you have corrected the configuration", []string{fmt.Sprint("bakewatch dead replay ", letter.Seq)})
	}
}

func newReplayDeadLetterCommand(p *Program) *cobra.Command {
	return p.addNATSFlags(&cobra.Command{
		Use:   "replay NUMBER",
		Short: "Read a refused event again, with the current configuration",
		Long: `Read a refused event again, with the daemon's current configuration. If it is accepted, the dead letter
is removed. Otherwise, this prints the reason and exits 1.

The event keeps its time and its sender's rights. It never replaces a newer deployment.`,
		Args: requireExactArguments("NUMBER"),
		RunE: p.toCobraRunFuncWithDeadLetterNumber(func(ctx context.Context, client deadLetterClient, seq uint64) error {
			result, err := client.RequestDeadLetterReplay(ctx, seq)
			if err != nil {
				return fmt.Errorf("replay dead letter %d: %w", seq, err)
			}
			if p.outputFormat == outputFormatJSON {
				return p.printJSON(map[string]any{"number": seq, "result": result})
			}
			p.newTerminalPrinter().printLine(noStyle, "%s", result)
			return nil
		}),
	})
}

func (p *Program) toCobraRunFuncWithDeadLetterNumber(do func(context.Context, deadLetterClient, uint64) error) func(*cobra.Command, []string) error {
	return p.toCobraRunFunc(func(cmd *cobra.Command, args []string) error {
		seq, err := strconv.ParseUint(args[0], 10, 64)
		if err != nil || seq == 0 {
			return newUsageError(`%q is not a number from "bakewatch dead"`, args[0])
		}
		return p.withNATSClient(cmd.Context(), func(daemon *daemonClient) error {
			ctx, cancel := withDaemonRequestTimeout(cmd.Context())
			defer cancel()
			return do(ctx, daemon.deadLetters, seq)
		})
	})
}
