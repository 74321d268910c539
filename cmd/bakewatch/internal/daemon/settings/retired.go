package settings

import (
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clients"
	"github.com/bakewatch/bakewatch/watcher"
)

// retire returns the removed executors and channels that stay, because an open watch keeps the plan that it began
// with. No new plan can name them.
func (l *Loader) retire(before *Snapshot, now clients.Set) clients.Set {
	watches, areKnown := l.OpenWatches()
	used, retired := findRemovedButUsed(now, watches), clients.Set{}
	for _, earlier := range []clients.Set{before.retired, before.clients} {
		for section, c := range earlier {
			_, isWritten := now[section]
			_, isUsed := used[section]
			// Holds and pull requests need an executor after their watch, and it does nothing unasked. A channel may take votes.
			mayBeNeeded := section.Kind == clients.Executor || section.Kind == clients.Channel && (isUsed || !areKnown)
			if !isWritten && mayBeNeeded {
				retired[section] = c
			}
		}
	}
	return retired
}

// findRemovedButUsed returns the newest watch that needs each removed section.
func findRemovedButUsed(now clients.Set, watches []*watcher.Watch) map[clients.Section]uint64 {
	used := map[clients.Section]uint64{}
	for _, w := range watches {
		for _, section := range clients.ListUsedBy(*w.Plan) {
			if _, exists := now[section]; !exists {
				used[section] = max(used[section], w.Seq)
			}
		}
	}
	return used
}
