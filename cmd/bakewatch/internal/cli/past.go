package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/past"
	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/watcher"
)

func addFromJournalFlag(cmd *cobra.Command, fromJournal *bool) {
	cmd.Flags().BoolVar(fromJournal, "from-journal", false, "read and verify the whole journal instead of the daemon's rows, which can take minutes")
}

// readPast reads the journal if the daemon has no rows for it, whatever the reason. Both give the same result.
func (p *Program) readPast(ctx context.Context, daemon *daemonClient, q releaserow.Query, fromJournal bool) (*past.Past, error) {
	if !fromJournal && daemon.listReleaseRows != nil {
		read, err := past.ReadRows(ctx, daemon.listReleaseRows, q)
		if err == nil {
			return read, nil
		}
		if errors.Is(err, watcher.ErrRefused) && p.newTerminalPrinter().isTerminal {
			p.printNoteOnce("Reading the whole journal: " + watcher.DescribeRefusal(err))
		}
	}
	read := past.New(q)
	found, err := daemon.readAndVerifyJournal(ctx, read.AddEntry)
	if err == nil && len(found.Violations) > 0 {
		fmt.Fprintln(p.stderr, "The journal was changed after it was written. For details: bakewatch journal verify")
	}
	return read, err
}

// listOwnersOfPast returns the latest owner of each lane, and whether the owner has ever had one.
func listOwnersOfPast(read *past.Past, owner string) (owners laneOwners, hasOwner bool) {
	owners, hasOwner = laneOwners{}, owner == ""
	for _, l := range read.Releases.ListLanes("") {
		for _, r := range l.Releases {
			owners[l.ID], hasOwner = r.Owner, hasOwner || r.Owner == owner
		}
	}
	return owners, hasOwner
}
