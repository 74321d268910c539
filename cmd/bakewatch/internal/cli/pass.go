package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/earlypass"
	"github.com/bakewatch/bakewatch/watcher"
)

func newPassCommand(p *Program) *cobra.Command {
	var ref watcher.WatchRef
	vote := authority.Vote{Choice: earlypass.Choice}
	cmd := &cobra.Command{
		Use:   "pass SERVICE|ID --reason WHY",
		Short: "Let a hotfix go on before its bake is over",
		Long: `Release those who wait for a version: "bakewatch wait" exits 0, gates promote, and "bakewatch ready"
allows the next environment. Bakewatch watches it to the end of its bake, and can still roll it back.

It takes someone in the plan's pass_by who neither deployed nor wrote the version. It skips no
approval, test or scan, and is refused while the version is worse than its rollback target.`,
		Example: `  bakewatch pass checkout --environment staging --reason "fixes the outage"`,
		Args:    requireExactArguments("SERVICE or ID"),
		PreRunE: func(*cobra.Command, []string) error {
			if vote.Reason == "" {
				return errors.New("pass needs --reason")
			}
			return nil
		},
		RunE: p.toVoteRunFunc(&ref, &vote),
	}
	addEnvironmentFlag(cmd, &ref)
	p.addPersonIdentityFlags(cmd, &vote.Person)
	cmd.Flags().StringVar(&vote.Reason, "reason", "", "why it can't wait; recorded in the journal")
	return p.addConnectionFlags(cmd)
}
