package cli

import (
	"fmt"

	"github.com/spf13/cobra"
)

// requireExactArguments accepts exactly these arguments. Its error names the missing one.
func requireExactArguments(names ...string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) < len(names) {
			return fmt.Errorf("missing argument: %s", names[len(args)])
		}
		if len(args) > len(names) {
			return fmt.Errorf("unexpected argument %q", args[len(names)])
		}
		return nil
	}
}
