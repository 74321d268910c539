package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/backup"
	"github.com/bakewatch/bakewatch/internal/printable"
)

// pipedBackup in place of a file's name means standard input or output.
const pipedBackup = "-"

func newBackupCommand(p *Program) *cobra.Command {
	return p.addNATSFlags(&cobra.Command{
		Use:   "backup FILE",
		Short: "Save the journal, disarms, holds, keys and events in a new file",
		Long: `Save the journal, disarms, holds, keys and events of all partitions in a new file, and check that it can be
restored. The daemon may be running. Keep the file secret, because it has the keys of links and logins.

If FILE is -, the backup goes to standard output, and the report to standard error. It then works in $TMPDIR,
or in the store if it can't write there.

If the store is damaged, it saves what is left and exits 1.

It needs room for three times the store. The file holds at most 1 TiB, and isn't encrypted. It lacks your
configuration, nats.nk, damaged/, metrics, a stream of events that isn't named DEPLOYMENTS, and the disarm
files of other machines. With --nats, it has no disarm file.`,
		Args: requireExactArguments("FILE"),
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, args []string) error {
			store, err := p.findStore()
			if err != nil {
				return err
			}
			report, err := p.saveBackup(cmd.Context(), store, args[0])
			if err != nil {
				return err
			}
			saved, reporter := args[0], *p
			if saved == pipedBackup {
				saved, reporter.stdout = "the backup", p.stderr
			}
			return reporter.printBackupReport(report, "Saved "+saved+". Keep it secret, because it has the keys of links and logins.",
				withErrorHint(errors.New("the store is damaged, and the backup has only what is left"), "keep your earlier backups"))
		}),
	})
}

func (p *Program) saveBackup(ctx context.Context, from backup.Store, name string) (backup.Report, error) {
	if name != pipedBackup {
		return backup.Save(ctx, from, name, p.now())
	}
	if isTerminal(p.stdout) {
		return backup.Report{}, newUsageError("a terminal would garble the backup; add >FILE, and leave out -t with docker or kubectl")
	}
	return backup.SaveTo(ctx, from, printable.Unwrap(p.stdout), p.now())
}

const adviceAfterRestore = `Restored the backup of %s. You can start the daemon.
It may have missed deployments that can't be undone, so it pages once, and rollbacks of a service need a person until
its next version passes. Repeat later disarms and rejections. To allow automatic rollbacks sooner:
  1. Announce what bakewatch list lacks, oldest first, with --reversible false where that applies.
  2. Run: bakewatch arm --after-damage --service NAME`

func newRestoreCommand(p *Program) *cobra.Command {
	return p.addNATSFlags(&cobra.Command{
		Use:   "restore FILE",
		Short: "Restore a backup to an empty store or NATS",
		Long: `Restore a backup to an empty store or NATS, of either kind. Stop all daemons first. It never overwrites data.
If FILE is -, it reads standard input.

Afterwards, rollbacks of a service need a person until its next version passes.

If the backup is of a damaged store, it restores what is left and exits 1.

An external server must not be older than the one that was backed up. If restore is killed, delete the
streams that it made there. The numbers of later watches and messages are used again.`,
		Args: requireExactArguments("FILE"),
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, args []string) error {
			store, err := p.findStoreToRestore()
			if err != nil {
				return err
			}
			report, err := p.restoreBackup(cmd.Context(), args[0], store)
			if err != nil {
				return err
			}
			return p.printBackupReport(report, fmt.Sprintf(adviceAfterRestore, report.At.Format(time.DateTime+" MST")),
				withErrorHint(errors.New("the backup is restored, but its store was damaged"), `use an earlier backup, or check "bakewatch list" and end any disarm with "bakewatch arm --local"`))
		}),
	})
}

func (p *Program) restoreBackup(ctx context.Context, name string, to backup.Store) (backup.Report, error) {
	if name != pipedBackup {
		return backup.Restore(ctx, name, to)
	}
	if err := p.checkBackupIsPiped(); err != nil {
		return backup.Report{}, err
	}
	return backup.RestoreFrom(ctx, p.stdin, to)
}

func (p *Program) checkBackupIsPiped() error {
	if file, isFile := p.stdin.(*os.File); isFile && isTerminal(file) {
		return newUsageError("a backup can't come from a terminal; add <FILE, and leave out -t with docker or kubectl")
	}
	return nil
}

// findStoreToRestore ignores $BAKEWATCH_URL, because a restore needs no store to exist, and no daemon.
func (p *Program) findStoreToRestore() (backup.Store, error) {
	store, err := p.findStore()
	if errors.Is(err, errNeedsNATS) && p.connectionFlagValues.http.URL == "" {
		p.connectionFlagValues.storeDir = defaultStoreDir
		return p.findStore()
	}
	return store, err
}

func (p *Program) findStore() (backup.Store, error) {
	if p.connectionFlagValues.partition != "" {
		return backup.Store{}, newUsageError("a backup always has all partitions, so leave out --cluster")
	}
	to, err := p.resolveConnectionAndExecutors()
	return backup.Store{DisarmFile: to.rollbackDisarmFile, NATS: to.natsConfig()}, err
}

func (p *Program) printBackupReport(r backup.Report, text string, ifDamaged error) error {
	if p.outputFormat == outputFormatJSON {
		fmt.Fprintln(p.stderr, text)
		if err := p.printJSON(r); err != nil {
			return err
		}
	} else {
		p.printJournalVerificationAsText(journalVerificationReport{JournalVerificationReport: r.JournalVerificationReport, Violations: r.Violations})
		for _, name := range r.KeptStreams {
			fmt.Fprintf(p.stdout, "The stream %s exists, and stays as it is.\n", name)
		}
		fmt.Fprintln(p.stdout, text)
	}
	if len(r.Violations) > 0 {
		return ifDamaged
	}
	return nil
}
