package cli

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/backup"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
)

func newJournalCommandWithSubcommands(p *Program) *cobra.Command {
	return newCommandGroup("journal", "Check the record of all decisions and rollbacks", newVerifyJournalCommand(p))
}

func newVerifyJournalCommand(p *Program) *cobra.Command {
	authority := false
	cmd := &cobra.Command{
		Use:   "verify [BACKUP or STORE]",
		Short: "Check that no journal entry was changed or removed",
		Long: `Check that no entry of the journal was changed or removed. Old entries that expired are fine. With
--authority, also check that the plan allowed every rollback: votes, deadlines and budgets.

It reads a backup, or a stopped or copied store, by itself and without changing it. That needs room in $TMPDIR.
If BACKUP is -, it reads standard input.

It also finds lost facts, events and dead letters, as the daemon does, if your NATS user may read them.

Exits 1 if something is wrong.`,
		Args: cobra.MaximumNArgs(1),
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, args []string) error {
			auditor := audit.NewAuditor()
			incomplete := []nats.IntegrityViolation{}
			found, err := p.verifyJournal(cmd.Context(), args, func(e watcher.Entry) {
				if field := e.MissingRequiredField(); field != "" {
					incomplete = append(incomplete, nats.IntegrityViolation{Lane: e.Lane, Seq: e.Seq, Description: "has no " + field, IsUnreadable: true})
					return
				}
				auditor.AuditNextEntry(e)
			})
			if err != nil {
				return err
			}
			report := journalVerificationReport{JournalVerificationReport: found.JournalVerificationReport, BackupAt: found.At, Violations: append(incomplete, found.Violations...)}
			if authority {
				report.AuthorityAudit = &auditor.Result
			}
			return p.printJournalVerificationAndReturnFailure(report)
		}),
	}
	cmd.Flags().BoolVar(&authority, "authority", false, "also check that every rollback was allowed")
	return p.addNATSFlags(cmd)
}

// verifyJournal asks a daemon only if it runs in the very store that is named, or has an external NATS.
func (p *Program) verifyJournal(ctx context.Context, args []string, each func(watcher.Entry)) (found backup.Report, _ error) {
	if slices.Contains(args, pipedBackup) {
		if err := p.checkBackupIsPiped(); err != nil {
			return found, err
		}
		return backup.VerifyFrom(ctx, p.stdin, each)
	}
	if len(args) > 0 {
		if _, err := os.Stat(args[0]); err != nil {
			return found, err
		}
		p.connectionFlagValues = connectionOptions{storeDir: args[0]}
	}
	to, err := p.resolveConnectionAndExecutors()
	if err != nil {
		return found, err
	}
	if info, err := os.Stat(to.storeDir); err == nil {
		if !info.IsDir() {
			return backup.VerifyFile(ctx, to.storeDir, each)
		}
		found, err = backup.VerifyStore(ctx, to.storeDir, each)
		if _, isRunning := errors.AsType[*nats.StoreLockedError](err); !isRunning {
			return found, err
		}
	}
	err = p.withNATSClient(ctx, func(daemon *daemonClient) (err error) {
		found.JournalVerificationReport, err = daemon.readAndVerifyJournal(ctx, each)
		return err
	})
	return found, err
}

type journalVerificationReport struct {
	nats.JournalVerificationReport
	Violations     []nats.IntegrityViolation `json:"flaws"` // [] when there are none
	AuthorityAudit *audit.Result             `json:"authority,omitempty"`
	BackupAt       time.Time                 `json:"backup_at,omitzero"`
}

func (p *Program) printJournalVerificationAndReturnFailure(r journalVerificationReport) error {
	if p.outputFormat == outputFormatJSON {
		if err := p.printJSON(r); err != nil {
			return err
		}
	} else {
		p.printJournalVerificationAsText(r)
	}
	switch {
	case slices.ContainsFunc(r.Violations, func(v nats.IntegrityViolation) bool { return v.IsLoss }):
		return withErrorHint(errors.New("the store is damaged, or entries were deleted"),
			`check its disk and who can write to it; "bakewatch list" names the services that are affected`)
	case slices.ContainsFunc(r.Violations, func(v nats.IntegrityViolation) bool { return !v.IsUnreadable }):
		return withErrorHint(errors.New("the journal was changed after it was written"),
			"keep a copy of the stream, and find out who can write to it")
	case r.AuthorityAudit != nil && len(r.AuthorityAudit.Findings) > 0:
		return withErrorHint(errors.New("a rollback wasn't allowed by its plan"),
			"disarm rollbacks, keep a copy of the stream, and report this as a bug")
	case len(r.Violations) > 0:
		return withErrorHint(errors.New("the journal has damaged entries, but its hashes show no later change"),
			`if "bakewatch list" still names one, announce the live version of that service again with --retry`)
	}
	return nil
}

func (p *Program) printJournalVerificationAsText(r journalVerificationReport) {
	out := p.newTerminalPrinter()
	if !r.BackupAt.IsZero() {
		out.printLine(noStyle, "backup of %s", r.BackupAt.Format(time.DateTime+" MST"))
	}
	for _, flaw := range r.Violations {
		out.printLine(redStyle, "%s", flaw)
	}
	out.printLine(noStyle, "entries: %d, lanes: %d, violations: %d", r.EntryCount, r.LaneCount, len(r.Violations))
	if r.AuthorityAudit == nil {
		return
	}
	for _, finding := range r.AuthorityAudit.Findings {
		out.printLine(redStyle, "%s", finding)
	}
	out.printLine(noStyle, "watches: %d, decisions: %d, votes: %d, refused votes: %d (unproven identity: %d), not allowed: %d",
		r.AuthorityAudit.WatchCount, r.AuthorityAudit.DecisionCount, r.AuthorityAudit.AcceptedVoteCount, r.AuthorityAudit.RefusedVoteCount, r.AuthorityAudit.UnprovenVoteCount, len(r.AuthorityAudit.Findings))
	if n := r.AuthorityAudit.UnknownBudgetDecisionCount; n > 0 {
		out.printLine(noStyle, "The budget of all services wasn't checked for %s, because older versions of Bakewatch didn't record it.", quantity.FormatCountWithNoun(float64(n), "decisions"))
	}
}
