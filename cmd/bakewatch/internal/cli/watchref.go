package cli

import (
	"os/user"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/watcher"
)

func addEnvironmentFlag(cmd *cobra.Command, ref *watcher.WatchRef) {
	cmd.Flags().StringVarP(&ref.Environment, "environment", "e", "", "the environment, if the service is in several")
}

func addPersonFlag(cmd *cobra.Command, person *string) {
	cmd.Flags().StringVar(person, "as", "", "your name (default: your user name on this machine)")
}

// resolvePersonName returns who gives the command: the value of --as, or the user.
func resolvePersonName(as string) (string, error) {
	if as != "" {
		return as, nil
	}
	me, err := user.Current()
	if err != nil {
		return "", withErrorHint(err, "name yourself with --as PERSON")
	}
	return me.Username, nil
}
