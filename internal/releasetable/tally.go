package releasetable

import (
	"time"

	"github.com/bakewatch/bakewatch/watcher/report"
)

// Tally sums up some releases.
type Tally struct {
	Releases, Bad, RolledBack, FalseAlarms int
	// FailedRequests are those of the bad releases. They are a lower bound if some weren't counted.
	FailedRequests FailedRequests
	// Restore is the median over the bad releases that were confirmed healthy again, which are RestoredCount.
	Restore       time.Duration
	RestoredCount int
}

// Count adds up only what was measured.
func Count(releases []*report.Release) Tally {
	t := Tally{Releases: len(releases)}
	t.Restore, t.RestoredCount = report.MedianDuration(releases, TimeToRestore)
	for _, r := range releases {
		if r.IsFalseAlarm {
			t.FalseAlarms++
		}
		if WasRolledBack(r) {
			t.RolledBack++
		}
		if r.HasFailed() {
			t.Bad++
			t.FailedRequests.add(CountFailedRequests(r))
		}
	}
	return t
}

func (f *FailedRequests) add(more FailedRequests) {
	f.Count += more.Count
	f.IsKnown = f.IsKnown || more.IsKnown
	f.IsLowerBound = f.IsLowerBound || more.IsLowerBound || !more.IsKnown
}
