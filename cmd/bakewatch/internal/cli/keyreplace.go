package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon"
)

func newReplaceKeysCommand(p *Program) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "replace",
		Short: "Replace the keys of personal links and logins",
		Long: `Replace the keys of personal links and logins. The links in sent messages stop working, and everyone has
to log in again. It connects with the daemon's credentials. With partitions, run it with the file of each.`,
		Example: "  bakewatch key replace --config /etc/bakewatch/bakewatch.toml",
		Args:    requireExactArguments(),
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, _ []string) error {
			if !fileExists(file) && !cmd.Flags().Changed("config") && p.Getenv("BAKEWATCH_URL") != "" {
				return errNeedsNATS
			}
			to, err := p.readConnectionAndExecutors(file)
			if err != nil {
				return err
			}
			if err := replaceSharedKeys(cmd.Context(), to); err != nil {
				return withErrorHint(err, "%s", to.hintAfterFailedConnection())
			}
			if p.outputFormat == outputFormatJSON {
				return p.printJSON(map[string]bool{"replaced": true})
			}
			p.newTerminalPrinter().printLine(noStyle, "Replaced the keys. Earlier personal links and logins no longer work.")
			return nil
		}),
	}
	cmd.Flags().StringVarP(&file, "config", "c", DefaultDaemonConfigFile, "the config file")
	return cmd
}

func replaceSharedKeys(ctx context.Context, to connectionOptions) error {
	ctx, cancel := withDaemonRequestTimeout(ctx)
	defer cancel()
	conn, err := connectToNATS(ctx, to, true)
	if err != nil {
		return err
	}
	defer conn.RawConn().Close()
	facts, err := conn.FactStore(ctx)
	if err != nil {
		return err
	}
	return daemon.ReplaceSharedKeys(ctx, facts)
}
