package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/watcher"
)

// namesTimeout is short, because the commands that read the journal also work without a daemon.
const namesTimeout = 2 * time.Second

// listOtherNames returns the name that a service has by now, or "", and its former ones. It returns none if the daemon doesn't say.
func listOtherNames(ctx context.Context, desk watcher.Desk, service string) (newName string, formerNames []string) {
	if service == "" {
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, namesTimeout)
	defer cancel()
	lanes, _ := desk.ListLanes(ctx)
	for _, l := range lanes {
		if l.RenamedTo == service {
			formerNames = append(formerNames, l.Lane.Service)
		}
	}
	slices.Sort(formerNames)
	return findNewName(lanes, service), slices.Compact(formerNames)
}

func findNewName(lanes []watcher.LaneView, service string) string {
	for _, l := range lanes {
		if l.Lane.Service == service && l.RenamedTo != "" {
			return l.RenamedTo
		}
	}
	return ""
}

// noteOtherNames is for commands about the past, which stays under the name that it had.
func (p *Program) noteOtherNames(ctx context.Context, desk watcher.Desk, service, command string) {
	newName, formerNames := listOtherNames(ctx, desk, service)
	if newName != "" {
		p.printNoteOnce(fmt.Sprintf("%s was renamed to %s. For its releases since then: %s %[2]s", service, newName, command))
	}
	for _, name := range formerNames {
		p.printNoteOnce(fmt.Sprintf("%s was called %s. For its releases until then: %s %[2]s", service, name, command))
	}
}
