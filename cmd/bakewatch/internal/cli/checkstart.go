package cli

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clients"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
)

// checkStart fails if the daemon would refuse its config file. The packages ask before they restart it. It writes
// nothing, and reads no plan, because a broken one keeps its last good version.
func checkStart(cmd *cobra.Command, args []string, c configCheckOptions) error {
	otherFlagCount := cmd.Flags().NFlag() - 1
	if cmd.Flags().Changed("config") {
		otherFlagCount--
	}
	if len(args) > 0 || otherFlagCount > 0 {
		return newUsageError("--start takes only --config")
	}
	file, problems := settings.LoadDaemonConfigWithinPlanLimit(cmp.Or(c.daemonConfigFile, DefaultDaemonConfigFile), NewComponentCatalog())
	if file == nil {
		return problems.WithoutWarnings()
	}
	return clients.CheckStartWithoutEnvironment(file)
}
